"""`alkstore stream` and `alkstore listen`."""

import json
import signal

import pytest
from cli_rig import fill

pytestmark = [pytest.mark.slow, pytest.mark.oldest, pytest.mark.usefixtures("blocking_calls")]


def test_stream_read_starts_at_an_offset_or_a_consumer(do, alkstore):
    """`stream read --from N` prints a stream's events from offset N. `stream read --consumer NAME`
    prints the events that this consumer has not read, and leaves its saved offset unchanged. Giving
    both options is a usage error.
    """
    do(fill)

    def offsets(*arguments):
        done = alkstore("stream", "read", "orders", *arguments, "--json")
        assert 0 == done.exit_code, done.output
        return [json.loads(line)["offset"] for line in done.stdout.splitlines()]

    assert [1, 2, 3, 4, 5] == offsets()
    assert [2, 3] == offsets("--from", 2, "--limit", 2)
    assert [4, 5] == offsets("--consumer", "billing") == offsets("--consumer", "billing")
    assert 2 == alkstore("stream", "read", "orders", "--from", 1, "--consumer", "c").exit_code
    assert 6 == len(alkstore("stream", "read", "orders").stdout.splitlines())


@pytest.mark.parametrize("number", [signal.SIGINT, signal.SIGTERM])
@pytest.mark.repeat_on("15")
def test_stream_read_follows_until_a_signal(do, start, number):
    """`stream read --follow` prints new events as they are published, and exits with 0 on SIGINT or
    SIGTERM.
    """
    do(fill)
    process = start("stream", "read", "orders", "--from", "5", "--follow", "--json")
    assert 5 == json.loads(process.stdout.readline())["offset"]

    do(lambda store: store.stream("orders").publish("new"))
    assert "new" == json.loads(process.stdout.readline())["payload"]
    process.send_signal(number)
    out, err = process.communicate(timeout=30)

    assert (0, "", "") == (process.returncode, out, err)


def test_trim_spares_what_a_consumer_has_not_read(do, told, alkstore):
    """`stream trim --consumed` deletes only events that the consumers have read. `stream trim --to`
    warns which consumers would lose unread events, and deletes nothing if the user declines.
    """
    do(fill)

    assert {"stream": "orders", "horizon": 3, "trimmed": 3} == told(
        "stream", "trim", "orders", "--consumed", "--yes"
    )
    asked = alkstore("stream", "trim", "orders", "--to", 5, stdin="n\n")
    assert 1 == asked.exit_code
    assert "'billing' may not have read all" in asked.stderr
    assert 2 == told("status")["streams"][0]["count"]
    assert 2 == alkstore("stream", "trim", "orders").exit_code


def test_stream_consumers_lists_offsets_and_lag(do, told, alkstore):
    """`stream consumers` shows each consumer's offset and lag, for one stream or for all."""
    do(fill)
    place = {"stream": "orders", "name": "billing", "offset": 3, "lag": 2}

    for names in ((), ("orders",)):
        (listed,) = told("stream", "consumers", *names)["consumers"]
        assert place.items() <= listed.items()
    assert "billing" in alkstore("stream", "consumers").stdout


def test_listen_exits_after_count_notifications(do, start):
    """`alkstore listen news --count 1` waits for one notification on the channel "news". When one
    is sent, the command prints it and exits with status 0.
    """
    do(fill)
    process = start("listen", "news", "--count", "1", "--json")
    assert "listening to 'news'\n" == process.stderr.readline()

    do(lambda store: store.notify("news", 1))
    out, _ = process.communicate(timeout=30)

    assert (0, "news") == (process.returncode, json.loads(out)["channel"])


def test_listen_exits_with_1_at_its_timeout(do, alkstore):
    """`alkstore listen --timeout` waits for a notification on a channel. None arrives in time, so
    the command exits with status 1.
    """
    do(fill)

    assert 1 == alkstore("listen", "news", "--timeout", "0").exit_code
