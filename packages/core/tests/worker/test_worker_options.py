"""`Worker`, `OutboxWorker` and the `App` decorators validate their arguments."""

import math
import re
from decimal import Decimal

import pytest
from worker_rig import returned_coroutine

from alkstore_core import (
    InvalidName,
    Store,
)
from alkstore_core.sync import SyncStore
from alkstore_core.worker import App, Consumer, OutboxWorker, Worker


def test_a_sync_store_is_rejected_with_advice(store):
    """`Worker(...)` needs an async `Store`, but is given the blocking `SyncStore`. It raises a
    `TypeError` that advises calling the `SyncStore`'s own `run(app)` method instead.
    """
    with pytest.raises(TypeError, match=r"not a SyncStore; with a SyncStore, call its run\(app\)"):
        Worker(SyncStore(store), "q", print)


@pytest.mark.parametrize(
    ("options", "error"),
    [
        ({"concurrency": 0}, ValueError),
        ({"timeout": 0}, ValueError),
        ({"grace": -1}, ValueError),
        ({"worker_id": ""}, InvalidName),
    ],
)
def test_options_out_of_range_are_rejected(store, options, error):
    """`Worker(...)` raises an error for each of these options: `concurrency=0`, `timeout=0`,
    `grace=-1` and `worker_id=""`.
    """

    async def handler(_):
        pass

    with pytest.raises(error):
        Worker(store, "q", handler, **options)


NUMBERS = {
    "concurrency": "an int",
    "timeout": "a number of seconds or None",
    "grace": "a number of seconds",
}


@pytest.mark.parametrize("kind", [Worker, OutboxWorker])
@pytest.mark.parametrize("value", [b"5", True, False, object(), [], Decimal(5), 5j])
@pytest.mark.parametrize("option", NUMBERS)
def test_options_of_the_wrong_type_are_rejected(store, kind, option, value):
    """A numeric option of `Worker` or `OutboxWorker` is given a value of the wrong type, such as
    bytes or a bool. The `TypeError` names the option, the expected type and the value.
    """
    expected = f"{option} must be {NUMBERS[option]}, not {value!r}"
    with pytest.raises(TypeError, match=re.escape(expected)):
        kind(store, "q", returned_coroutine, **{option: value})


@pytest.mark.parametrize("kind", [Worker, OutboxWorker])
@pytest.mark.parametrize(
    ("options", "error", "message"),
    [
        ({"concurrency": 2.5}, TypeError, "concurrency must be an int, not 2.5"),
        ({"concurrency": None}, TypeError, "concurrency must be an int, not None"),
        ({"grace": None}, TypeError, "grace must be a number of seconds, not None"),
        ({"concurrency": 0}, ValueError, "concurrency must be at least 1, not 0"),
        ({"concurrency": 2**63}, ValueError, r"concurrency must be at most 2\*\*63-1, not 0x80+"),
        ({"timeout": math.nan}, ValueError, "timeout must be above 0 seconds, not nan"),
        ({"timeout": 10**400}, ValueError, r"timeout must be at most 2\*\*63-1, not 0x"),
        ({"grace": math.nan}, ValueError, "grace must be at least 0 seconds, not nan"),
        ({"grace": -0.5}, ValueError, "grace must be at least 0 seconds, not -0.5"),
        ({"middlewares": 5}, TypeError, "middlewares must be functions in a list or tuple, not 5"),
        ({"middlewares": None}, TypeError, "middlewares must be functions in a list .*, not None"),
        ({"middlewares": ["f"]}, TypeError, "middlewares must be functions in a list .*'f'"),
        ({"middlewares": min}, TypeError, "middlewares must be functions in a list .*function min"),
    ],
)
def test_option_errors_state_the_rule(store, kind, options, error, message):
    """`Worker(...)` or `OutboxWorker(...)` is given an invalid option, such as `concurrency=0`. The
    error says what is allowed and what was given: "concurrency must be at least 1, not 0".
    """
    with pytest.raises(error, match=message):
        kind(store, "q", returned_coroutine, **options)


def test_extreme_valid_options_are_accepted(store):
    """`Worker(...)` accepts options at the edges of their valid ranges, such as a grace period of
    zero or an infinite timeout.
    """
    for options in (
        {"concurrency": 1, "timeout": 1e-9, "grace": 0},
        {"concurrency": 2**63 - 1, "timeout": math.inf, "grace": math.inf},
        {"timeout": None, "middlewares": iter(())},
    ):
        Worker(store, "q", returned_coroutine, **options)


def test_a_middleware_outside_a_list_is_rejected():
    """`App` and its decorators raise `TypeError` when `middlewares` is a single function instead of
    a list or tuple.
    """
    app = App()
    for give in (
        lambda: App(middlewares=min),
        lambda: app.handler("q", middlewares=min),
        lambda: app.outbox("o", middlewares=min),
        lambda: app.consumer("s", "c", middlewares=min),
    ):
        with pytest.raises(TypeError, match="middlewares must be functions in a list or tuple"):
            give()


def test_a_queue_outbox_or_stream_in_the_wrong_worker_is_rejected(store):
    """`Worker` is given an outbox or a stream in place of a queue, and raises a `TypeError` that
    says what to use instead. `OutboxWorker` does the same when given a queue.
    """
    with pytest.raises(TypeError, match="'o' is an outbox; use an OutboxWorker"):
        Worker(store, store.outbox("o"), returned_coroutine)
    with pytest.raises(TypeError, match="queue must be a queue or its name"):
        Worker(store, store.stream("s"), returned_coroutine)
    with pytest.raises(TypeError, match="for a queue, use a Worker"):
        OutboxWorker(store, store.queue("q"), returned_coroutine)


def test_a_queue_outbox_or_stream_of_another_store_is_rejected(engine, store):
    """A `Worker` is given one store, and a queue that belongs to a different store. It raises
    `ValueError`. So do `OutboxWorker` and `Consumer` for another store's outbox or stream.
    """
    other = Store(engine)
    with pytest.raises(ValueError, match="queue 'q' belongs to another store"):
        Worker(store, other.queue("q"), returned_coroutine)
    with pytest.raises(ValueError, match="outbox 'o' belongs to another store"):
        OutboxWorker(store, other.outbox("o"), returned_coroutine)
    with pytest.raises(ValueError, match="stream 's' belongs to another store"):
        Consumer(store, other.stream("s"), "c", returned_coroutine)


def test_decorators_without_a_name_are_rejected():
    """`@app.handler`, `@app.outbox` and `@app.consumer` need a name, as in `@app.handler("queue")`.
    If the name is left out, a `TypeError` shows how to write the decorator.
    """
    app = App()
    with pytest.raises(TypeError, match=r'write @app.handler\("queue"\)'):
        app.handler(returned_coroutine)
    with pytest.raises(TypeError, match=r'write @app.outbox\("name"\)'):
        app.outbox(returned_coroutine)
    with pytest.raises(TypeError, match=r'write @app.consumer\("stream", "name"\)'):
        app.consumer("s", returned_coroutine)
