"""The options of `alkstore enqueue`."""

import json
import signal
import subprocess

import pytest

pytestmark = [pytest.mark.slow, pytest.mark.oldest, pytest.mark.usefixtures("blocking_calls")]


def test_enqueue_stores_its_options_on_the_job(told, do, alkstore):
    """`enqueue` is given options such as `--delay`, `--priority`, `--max-attempts` and `--header`.
    The job that it stores has the value of each option.
    """
    options = "--delay 15m --priority 7 --max-attempts 9 --expires 2h --header a=b --header c=d=e"
    stamps = "--visibility-timeout 60 --backoff 1 --retention 1d --create"
    made = told("enqueue", "mail", '{"to": "ä"}', *options.split(), *stamps.split())

    job = do(lambda store: store.queue("mail").get_job(made["id"]))

    assert {"to": "ä"} == job.payload_as(dict)
    assert (7, 9, {"a": "b", "c": "d=e"}) == (job.priority, job.max_attempts, job.headers)
    assert (900, 7_200) == (job.run_at - job.created_at, job.expires_at - job.created_at)
    assert (60, 1, 86_400) == (
        job.visibility_timeout_s,
        job.backoff_base_s,
        job.dead_letter_retention_s,
    )
    assert f"{made['id'] + 1}\n" == alkstore("enqueue", "mail", "-", stdin="[1]").stdout


@pytest.mark.parametrize(
    "options",
    [
        ("--visibility-timeout", 0),
        ("--delay", 5, "--run-at", 2_000_000_000),
        ("--header", "a=b", "--header", "c=d", "--header", "a=c"),
    ],
)
def test_invalid_or_conflicting_options_are_a_usage_error(alkstore, path, options):
    """`alkstore enqueue --create` is given invalid options, such as both `--delay` and `--run-at`.
    It exits with status 2, and creates no database.
    """
    assert 2 == alkstore("enqueue", "q", "1", "--create", *options).exit_code
    assert not path.exists()


def test_invalid_line_keeps_only_the_completed_batches(do, alkstore):
    """`enqueue --lines` stops at an input line that is not JSON. Batches that were already
    committed stay enqueued, and the error gives the bad line's number and the number of jobs
    enqueued.
    """
    done = alkstore(
        "enqueue", "q", "--lines", "--batch", 2, "--create", stdin='1\n\n{"a":2}\n3\nNaN\n5\n'
    )

    assert 2 == done.exit_code
    assert "line 5: " in done.stderr
    assert "2 jobs were enqueued up to line 3, the last one with id 2; later" in done.stderr
    assert 2 == len(done.stdout.split())
    jobs = do(lambda store: store.queue("q").jobs())
    assert [1, {"a": 2}] == [json.loads(job.payload) for job in jobs]


@pytest.mark.parametrize("number", [signal.SIGINT, signal.SIGTERM])
def test_enqueue_from_an_open_pipe_stops_on_a_signal(do, start, number):
    """`enqueue --lines` has enqueued one line from a pipe, and is waiting for more input. SIGINT or
    SIGTERM makes it exit with 130. The job from that line stays enqueued, and the command says so
    on stderr.
    """
    process = start("enqueue", "q", "--lines", "--batch", "1", "--create", stdin=subprocess.PIPE)
    process.stdin.write("7\n")
    process.stdin.flush()
    assert "1\n" == process.stdout.readline()
    process.send_signal(number)

    told = "1 job was enqueued up to line 1, the last one with id 1; later lines were not enqueued"
    assert (130, told) == (process.wait(timeout=30), process.stderr.read().strip())
    assert 1 == do(lambda store: store.queue("q").stats()).ready


def test_enqueue_into_an_outbox_uses_the_outboxs_options(do, alkstore):
    """`alkstore enqueue --outbox` adds messages to an outbox. They get the default visibility
    timeout of outboxes, 60 seconds. Adding `--backoff`, which applies only to queues, is a usage
    error.
    """
    done = alkstore("enqueue", "hooks", "--outbox", "--lines", "--create", stdin="1\n2\n")

    assert 2 == len(done.stdout.split())
    assert [60, 60] == [
        job.visibility_timeout_s for job in do(lambda store: store.outbox("hooks").backing.jobs())
    ]
    assert 2 == alkstore("enqueue", "hooks", "1", "--outbox", "--backoff", 3).exit_code


@pytest.mark.parametrize("payload", ["{", "NaN", "'a'", ""])
def test_a_payload_that_is_not_json_is_a_usage_error(alkstore, path, payload):
    """`alkstore enqueue` is given a payload that is not valid JSON. It exits with status 2, and
    creates no database even though `--create` was passed.
    """
    assert 2 == alkstore("enqueue", "q", payload, "--create").exit_code
    assert not path.exists()
