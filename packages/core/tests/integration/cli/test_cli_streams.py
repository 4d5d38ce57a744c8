"""`alkstore stream` and `alkstore listen`."""

import json
import signal

import pytest
from cli_rig import fill

pytestmark = [pytest.mark.slow, pytest.mark.oldest, pytest.mark.usefixtures("blocking_calls")]


def test_a_stream_is_read_from_where_it_is_said(do, alkstore):
    """From an offset on, or from where a consumer stands, whose place stays."""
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
def test_a_followed_stream_goes_on_until_a_signal(do, start, number):
    """New events are printed as they come, and a signal is the ordinary end."""
    do(fill)
    process = start("stream", "read", "orders", "--from", "5", "--follow", "--json")
    assert 5 == json.loads(process.stdout.readline())["offset"]

    do(lambda store: store.stream("orders").publish("new"))
    assert "new" == json.loads(process.stdout.readline())["payload"]
    process.send_signal(number)
    out, err = process.communicate(timeout=30)

    assert (0, "", "") == (process.returncode, out, err)


def test_trim_spares_what_a_consumer_has_not_read(do, told, alkstore):
    """With `--consumed`; `--to` asks, and says who loses what."""
    do(fill)

    assert {"stream": "orders", "horizon": 3, "trimmed": 3} == told(
        "stream", "trim", "orders", "--consumed", "--yes"
    )
    asked = alkstore("stream", "trim", "orders", "--to", 5, stdin="n\n")
    assert 1 == asked.exit_code
    assert "'billing' may not have read all" in asked.stderr
    assert 2 == told("status")["streams"][0]["count"]
    assert 2 == alkstore("stream", "trim", "orders").exit_code


def test_consumers_and_their_lag(do, told, alkstore):
    """Of one stream, or of all."""
    do(fill)
    place = {"stream": "orders", "name": "billing", "offset": 3, "lag": 2}

    assert {"consumers": [place]} == told("stream", "consumers")
    assert {"consumers": [place]} == told("stream", "consumers", "orders")
    assert "billing" in alkstore("stream", "consumers").stdout


def test_listen_ends_after_as_many_wakes_as_it_was_told(do, start):
    """It says when it listens; a wake is a line."""
    do(fill)
    process = start("listen", "news", "--count", "1", "--json")
    assert "listening to 'news'\n" == process.stderr.readline()

    do(lambda store: store.notify("news", 1))
    out, _ = process.communicate(timeout=30)

    assert (0, "news") == (process.returncode, json.loads(out)["channel"])


def test_listen_ends_at_its_timeout(do, alkstore):
    """With status 1: what was awaited did not come."""
    do(fill)

    assert 1 == alkstore("listen", "news", "--timeout", "0").exit_code
