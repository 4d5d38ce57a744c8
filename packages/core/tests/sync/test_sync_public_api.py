"""The synchronous classes mirror the async public API, apart from the differences listed here."""

import inspect
import re

import pytest

from alkstore_core import sync
from alkstore_core._store.jobs import JobHandle
from alkstore_core._store.locks import Lock
from alkstore_core._store.outboxes import Outbox
from alkstore_core._store.queues import JobSource, Queue
from alkstore_core._store.store import Store
from alkstore_core._store.streams import EventReceiver, StreamHandle
from alkstore_core._store.transactions import TxHandle
from alkstore_core._store.wakes import WakeReceiver

PAIRS = {
    Store: sync.SyncStore,
    JobSource: sync.SyncJobSource,
    Queue: sync.SyncQueue,
    JobHandle: sync.SyncJobHandle,
    StreamHandle: sync.SyncStreamHandle,
    EventReceiver: sync.SyncEventReceiver,
    WakeReceiver: sync.SyncWakeReceiver,
    Outbox: sync.SyncOutbox,
    Lock: sync.SyncLock,
    TxHandle: sync.SyncTxHandle,
}
each_pair = pytest.mark.parametrize("kind", PAIRS, ids=lambda kind: kind.__name__)

# Public async members that synchronous callers do not need, with the reason.
LEFT_OUT = {
    Store: {
        "check": "for runners, on the loop",
        "mark": "for runners, on the loop",
        "sleep_until": "for runners, on the loop",
    },
    JobHandle: {
        "claim": "for batch calls, which unwrap the handle",
        "may_settle": "for batch calls, which unwrap the handle",
        "mark_settled": "for batch calls, which unwrap the handle",
        "on_heartbeat": "for workers, which run on the loop",
    },
    Queue: {"spec": "for transactions, which unwrap the handle"},
    WakeReceiver: {"end": "for the store that closes"},
    EventReceiver: {"end": "for the store that closes"},
}

ADDED = {
    Store: {"call", "join", "run", "wrapped"},
    JobHandle: {"wrapped"},
    Queue: {"wrapped"},
    WakeReceiver: {"until_idle"},
    EventReceiver: {"until_idle"},
    TxHandle: {"call"},
}

DIFFERENT = {
    (WakeReceiver, "recv"): "(self, timeout: 'float | timedelta | None' = None) -> 'T | None'",
    (
        EventReceiver,
        "recv",
    ): "(self, timeout: 'float | timedelta | None' = None) -> 'StreamEvent | None'",
}

NAMES = sorted({kind.__name__ for kind in PAIRS} | {"Delivery", "Transaction"}, key=len)


def public(kind):
    """The public names of a class."""
    return {name for name in dir(kind) if not name.startswith("_")}


def signature(kind, name):
    """Return a member's signature as text, without the annotation of `self`."""
    member = inspect.getattr_static(kind, name)
    if isinstance(member, property):
        return f"property{inspect.signature(member.fget)}"
    return re.sub(r"self: '[^']+'", "self", str(inspect.signature(member)))


def translated(text):
    """Rewrite an async signature into the expected synchronous one."""
    text = re.sub(r"(Attaching|Awaitable)\[(\w+)\]", r"\2", text)
    text = re.sub(r"BeginTx\[(\w+)\]", r"\1", text)
    text = text.replace("[TxHandle]'", "'")
    return re.sub(rf"\b({'|'.join(NAMES)})\b", r"Sync\1", text)


@each_pair
def test_sync_classes_have_the_same_public_names(kind):
    """Each synchronous class, such as `SyncStore`, mirrors an async class, such as `Store`. The two
    have the same public attribute names, apart from the intended differences that this file lists.
    """
    expected = public(kind) - LEFT_OUT.get(kind, {}).keys() | ADDED.get(kind, set())

    assert expected == public(PAIRS[kind])


@each_pair
def test_sync_methods_have_matching_signatures(kind):
    """Each synchronous class, such as `SyncStore`, mirrors an async class, such as `Store`. Their
    methods have the same signatures, with synchronous types in place of async ones. The only
    exception is `recv`, whose synchronous version takes a timeout.
    """
    for name in public(kind) - LEFT_OUT.get(kind, {}).keys():
        expected = DIFFERENT.get((kind, name)) or translated(signature(kind, name))

        assert expected == signature(PAIRS[kind], name).replace(
            "SyncTxHandle[H]", "SyncTxHandle"
        ).replace("SyncTransaction[H]", "SyncTransaction"), name


@each_pair
def test_no_method_of_a_sync_class_is_a_coroutine_function(kind):
    """No public method of a synchronous class, such as `SyncStore`, is a coroutine function."""
    facade = PAIRS[kind]

    assert [] == [n for n in public(facade) if inspect.iscoroutinefunction(getattr(facade, n))]


@each_pair
def test_sync_classes_support_with_statements_and_for_loops(kind):
    """Each async class, such as `Store`, has a synchronous counterpart, such as `SyncStore`. If the
    async class supports `async with`, its counterpart supports `with`. If it supports `async for`,
    its counterpart supports `for`.
    """
    for asynchronous, blocking in [("__aenter__", "__enter__"), ("__aiter__", "__iter__")]:
        if hasattr(kind, asynchronous):
            assert hasattr(PAIRS[kind], blocking)


def test_everything_is_exported():
    """Every synchronous class is listed in `alkstore_core.sync.__all__`, and every listed name
    exists.
    """
    assert set(sync.__all__) >= {kind.__name__ for kind in PAIRS.values()}
    assert [] == [name for name in sync.__all__ if not hasattr(sync, name)]
