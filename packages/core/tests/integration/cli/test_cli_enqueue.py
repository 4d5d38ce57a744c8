"""The options of `alkstore enqueue`."""

import json
import signal
import subprocess

import pytest

pytestmark = [pytest.mark.slow, pytest.mark.oldest, pytest.mark.usefixtures("blocking_calls")]


def test_enqueue_takes_what_its_options_say(told, do, alkstore):
    """All of `EnqueueOpts` and the stamps of `QueueOpts`."""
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
def test_options_that_mean_nothing_are_a_wrong_call(alkstore, path, options):
    """A claim that lasts no time, and two times or values of which one would be dropped."""
    assert 2 == alkstore("enqueue", "q", "1", "--create", *options).exit_code
    assert not path.exists()


def test_enqueue_of_lines_commits_whole_batches(do, alkstore):
    """A line that is no JSON is told with its number, and what was committed before it."""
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
def test_enqueue_from_a_live_pipe_ends_at_a_signal(do, start, number):
    """Also while it waits for a line, and what was printed is in."""
    process = start("enqueue", "q", "--lines", "--batch", "1", "--create", stdin=subprocess.PIPE)
    process.stdin.write("7\n")
    process.stdin.flush()
    assert "1\n" == process.stdout.readline()
    process.send_signal(number)

    told = "1 job was enqueued up to line 1, the last one with id 1; later lines were not enqueued"
    assert (130, told) == (process.wait(timeout=30), process.stderr.read().strip())
    assert 1 == do(lambda store: store.queue("q").stats()).ready


def test_enqueue_into_an_outbox(do, alkstore):
    """With the outbox's own stamps, and no others."""
    done = alkstore("enqueue", "hooks", "--outbox", "--lines", "--create", stdin="1\n2\n")

    assert 2 == len(done.stdout.split())
    assert [60, 60] == [
        job.visibility_timeout_s for job in do(lambda store: store.outbox("hooks").backing.jobs())
    ]
    assert 2 == alkstore("enqueue", "hooks", "1", "--outbox", "--backoff", 3).exit_code


@pytest.mark.parametrize("payload", ["{", "NaN", "'a'", ""])
def test_a_payload_that_is_no_json_is_a_wrong_call(alkstore, path, payload):
    """Nothing is opened for it."""
    assert 2 == alkstore("enqueue", "q", payload, "--create").exit_code
    assert not path.exists()
