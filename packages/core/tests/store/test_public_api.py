"""The public API has the methods and signatures of the contract, and none that it excludes."""

import inspect

import pytest

import alkstore_core
from alkstore_core import DatabaseError, ManualClock, Store
from alkstore_core._store.jobs import JobHandle
from alkstore_core._store.locks import Lock
from alkstore_core._store.outboxes import Outbox
from alkstore_core._store.queues import JobSource, Queue
from alkstore_core._store.streams import EventReceiver, StreamHandle
from alkstore_core._store.transactions import TxHandle
from alkstore_core._store.wakes import WakeReceiver
from alkstore_core.sql.join import JoinedSyncTx, JoinedTx
from alkstore_core.sql.store import SqlStore, SqlTxHandle
from alkstore_core.stop import StopToken

JOB_SOURCE = {
    "claim_one": "worker_id",
    "claim_batch": "worker_id, n",
    "ack_batch": "handles_or_ids, worker_id",
    "release_batch": "handles",
    "heartbeat_batch": "handles, extend",
    "cancel": "job_id",
    "get_job": "job_id",
    "sweep_expired": "",
    "wakes": "stop=None",
    "stats": "",
    "jobs": "state=None, limit=100, after_id=0",
    "dead_jobs": "limit=100, after_id=0",
    "redrive": "job_id",
    "purge_dead": "before=None",
}

TX = {
    "enqueue_tx": "queue, payload, opts=None",
    "enqueue_many_tx": "queue, payloads, opts=None",
    "outbox_enqueue_tx": "outbox, payload, opts=None",
    "publish_tx": "stream, payload, headers=None",
    "publish_with_key_tx": "stream, key, payload, headers=None",
    "publish_many_tx": "stream, payloads",
    "notify_tx": "channel, payload=None",
    "save_offset_tx": "stream, consumer, offset",
    "get_job_tx": "queue, job_id",
    "get_offset_tx": "stream, consumer",
    "read_since_tx": "stream, offset, limit",
    "read_from_consumer_tx": "stream, consumer, limit",
}

SURFACE = {
    Store: {
        "open": "",
        "close": "",
        "queue": "name, opts=None",
        "stream": "name",
        "outbox": "name",
        "notify": "channel, payload=None",
        "listen": "channel, stop=None",
        "try_lock": "name, owner, ttl",
        "schedule": "name, spec, queue, payload, opts=None",
        "unschedule": "name",
        "run_schedules": "stop",
        "schedules": "",
        "queues": "",
        "streams": "",
        "outboxes": "",
        "locks": "",
        "diagnose": "",
        "begin_tx": "",
        "with_tx": "f",
        "transaction": "",
    },
    Lock: {"renew": "ttl", "release": ""},
    JobSource: JOB_SOURCE,
    Queue: {
        **JOB_SOURCE,
        "enqueue": "payload, opts=None",
        "enqueue_many": "payloads, opts=None",
    },
    JobHandle: {
        "ack": "",
        "retry": "err=None, delay=None",
        "fail": "err=None",
        "heartbeat": "extend",
        "release": "delay=0",
    },
    StreamHandle: {
        "publish": "payload, headers=None",
        "publish_with_key": "key, payload, headers=None",
        "publish_many": "payloads",
        "read_since": "offset, limit",
        "read_from_consumer": "consumer, limit",
        "save_offset": "consumer, offset",
        "get_offset": "consumer",
        "trim_to": "horizon",
        "subscribe": "consumer, stop=None",
        "consumers": "",
        "bounds": "",
        "end": "",
    },
    EventReceiver: {"recv": "", "save_offset": "", "close": ""},
    WakeReceiver: {"recv": "", "close": ""},
    Outbox: {"enqueue": "payload, opts=None", "run_once": "worker_id, delivery"},
    TxHandle: {**TX, "commit": "", "rollback": ""},
    JoinedTx: TX,
    JoinedSyncTx: TX,
    SqlStore: {"join": "transaction"},
    ManualClock: {"advance": "seconds", "now": "", "sleep_until": "t"},
    StopToken: {"stop": ""},
}

READABLE = {
    JobHandle: "job",
    Lock: "token",
    Outbox: "backing",
    SqlTxHandle: "connection",
    StopToken: "stopped",
}


def parameters(function):
    """Return a method's parameter names and defaults, without `self` and annotations."""
    found = list(inspect.signature(function).parameters.values())[1:]
    return ", ".join(
        p.name if p.default is inspect.Parameter.empty else f"{p.name}={p.default!r}" for p in found
    )


@pytest.mark.parametrize("kind", SURFACE, ids=lambda kind: kind.__name__)
def test_public_methods_have_the_expected_signatures(kind):
    """This file lists the methods that each public class must have. Each of those methods exists,
    with exactly the listed parameters and defaults.
    """
    expected = SURFACE[kind]

    assert expected == {name: parameters(getattr(kind, name)) for name in expected}


@pytest.mark.parametrize("kind", READABLE, ids=lambda kind: kind.__name__)
def test_public_properties_are_not_methods(kind):
    """Public attributes that users read without calling them, such as `JobHandle.job`, are defined
    as properties.
    """
    assert isinstance(inspect.getattr_static(kind, READABLE[kind]), property)


@pytest.mark.parametrize("kind", [WakeReceiver, EventReceiver], ids=lambda kind: kind.__name__)
def test_receivers_are_iterators_and_context_managers(kind):
    """`WakeReceiver` and `EventReceiver` support both `async for` and `async with`."""
    for method in ("__aiter__", "__anext__", "__aenter__", "__aexit__"):
        assert callable(getattr(kind, method))


ABSENT = {
    "claim_tx": (TxHandle, JoinedTx, JoinedSyncTx),
    "claim_one_tx": (TxHandle, JoinedTx, JoinedSyncTx),
    "claim_batch_tx": (TxHandle, JoinedTx, JoinedSyncTx),
    "lock_tx": (TxHandle, JoinedTx, JoinedSyncTx),
    "try_lock_tx": (TxHandle, JoinedTx, JoinedSyncTx),
    "commit": (JoinedTx, JoinedSyncTx),
    "rollback": (JoinedTx, JoinedSyncTx),
    "enqueue": (JobSource,),
    "enqueue_many": (JobSource,),
    "capabilities": (Store, SqlStore),
    "supports": (Store, SqlStore),
}


@pytest.mark.parametrize("name", ABSENT)
def test_deliberately_omitted_methods_do_not_exist(name):
    """Methods that the public API leaves out on purpose do not exist. For example, a transaction
    has no `claim_tx`, and a wrapper around the application's own transaction has no `commit`.
    """
    assert [] == [kind.__name__ for kind in ABSENT[name] if hasattr(kind, name)]


def test_subscribe_has_no_auto_save_option():
    """A stream's `subscribe` method has exactly two parameters, `consumer` and `stop`. In
    particular, it has no option to save the consumer's position automatically.
    """
    assert "consumer, stop=None" == parameters(StreamHandle.subscribe)


def test_everything_that_is_exported_exists():
    """Every name in `alkstore_core.__all__` is an attribute of that package."""
    assert [] == [n for n in alkstore_core.__all__ if not hasattr(alkstore_core, n)]


BULK = {
    "enqueue_many": lambda target, many: target.queue("q").enqueue_many(many),
    "publish_many": lambda target, many: target.stream("s").publish_many(many),
    "enqueue_many_tx": lambda target, many: target.enqueue_many_tx("q", many),
    "publish_many_tx": lambda target, many: target.publish_many_tx("s", many),
}


@pytest.fixture
async def target(request, store):
    """The store, or a transaction handle if the parametrized call ends in `_tx`."""
    if not request.node.callspec.params["call"].endswith("_tx"):
        yield store
        return
    async with store.begin_tx() as tx:
        yield tx


@pytest.mark.parametrize("call", BULK)
async def test_bulk_methods_make_one_engine_call(engine, target, call):
    """When a bulk method such as `enqueue_many` or `publish_many` is given three payloads, it
    stores them in one engine call. It returns their job ids or event offsets in input order.
    """
    engine.calls.clear()

    assert [1, 2, 3] == await BULK[call](target, ["a", "b", "c"])

    assert ["insert_jobs" if "enqueue" in call else "append"] == list(engine.calls)


@pytest.mark.parametrize("given", [None, 5, "text", b"bytes", {"a": 1}])
@pytest.mark.parametrize("call", BULK)
async def test_bulk_methods_reject_a_single_value(engine, target, call, given):
    """A bulk method such as `enqueue_many` is given a single value, such as a string or a dict,
    instead of a list of payloads. It raises `DatabaseError` without calling the engine.
    """
    engine.calls.clear()

    with pytest.raises(DatabaseError, match="payloads must be a sequence") as caught:
        await BULK[call](target, given)

    assert isinstance(caught.value.__cause__, TypeError)
    assert [] == list(engine.calls)
