"""The patches from which mutants are made: what each replaces, and that it is undone."""

from __future__ import annotations

import asyncio

import pytest
from patches import (
    arguments,
    constant,
    core,
    engine,
    facts,
    harness,
    nothing,
    op,
    primitive,
    result,
    signals,
    statement,
    subscription,
)
from sabotage import SabotagedHarness, Saboteur, read_tables
from sqlalchemy import true

from alkstore_core._store import queues, requests
from alkstore_core.spi import Fired
from alkstore_core.support import names
from alkstore_core.support.policy import backoff


def under(patch, show):
    """Run `show(store)` on an engine with the patch at work."""
    bad = SabotagedHarness(Saboteur(patch))

    async def run():
        async with bad.home() as address, bad.store(address, None) as store:
            return await show(store)

    with bad.at_work():
        return asyncio.run(run())


async def _two_jobs(store):
    queue = store.queue("work")
    await queue.enqueue_many(["a", "b"])
    return [handle.job.payload for handle in await queue.claim_batch("w", 2)]


async def _job_of_a_transaction(store):
    async with store.begin_tx() as tx:
        await tx.enqueue_tx("work", "x")
        await tx.commit()
    return (await store.queue("work").stats()).ready


@pytest.mark.parametrize(
    ("patch", "payloads"),
    [
        (result("claim", lambda jobs: jobs[::-1]), [b'"b"', b'"a"']),
        (arguments("claim", lambda queue, worker, n: (queue, worker, n - 1)), [b'"a"']),
        (nothing("claim", []), []),
        (primitive("claim", lambda real, queue, worker, n: real.claim("other", worker, n)), []),
        (primitive("claim", lambda real, *args: real.notes.setdefault("jobs", [])), []),
        (op("ops.claims:claim", lambda real, queue, *rest: real("other", *rest)), []),
        (
            core(
                "_store.queues:Queue.claim_batch", lambda real, self, worker, n: real(self, "v", 0)
            ),
            [],
        ),
        (statement("ops.claims:BEST", lambda best: best.where(~true())), []),
    ],
)
def test_each_kind_of_patch_changes_the_claimed_jobs(patch, payloads):
    """A fault-injection patch can replace an engine method, a function of alkstore-core or a SQL
    statement. A patch of each kind is made to break the claiming of jobs, for example by reversing
    their order. Claiming two enqueued jobs then gives the expected wrong result.
    """
    assert under(patch, _two_jobs) == payloads


@pytest.mark.parametrize(("where", "stored"), [("all", 0), ("tx", 0), ("auto", 1)])
def test_where_selects_transactions_or_auto_commit(where, stored):
    """A fault-injection patch makes an engine's `insert_jobs` do nothing, and a job is enqueued
    in a transaction. The job is lost if the patch has `where="all"` or `where="tx"`. It is
    stored with `where="auto"`, which affects only calls outside transactions.
    """
    assert under(nothing("insert_jobs", [1], where=where), _job_of_a_transaction) == stored


def test_commit_can_be_patched():
    """A fault-injection patch replaces the engine's `commit` with a rollback. A job that is
    enqueued in a transaction is then not stored.
    """
    assert under(primitive("commit", lambda real: real.rollback()), _job_of_a_transaction) == 0


def test_a_patch_can_tell_whether_it_is_in_a_transaction():
    """A fault-injection patch replaces an engine's `insert_jobs`, and receives the unpatched
    database session as `real`. `real.in_tx` is False for an enqueue outside a transaction, and
    True for one inside.
    """
    asked = []
    patch = primitive(
        "insert_jobs", lambda real, *args, **wake: asked.append(real.in_tx) or [len(asked)]
    )

    async def both(store):
        await store.queue("work").enqueue("x")
        async with store.begin_tx() as tx:
            await tx.enqueue_tx("work", "x")

    under(patch, both)
    assert asked == [False, True]


def test_notification_methods_and_diagnose_can_be_patched():
    """Fault-injection patches replace three methods of an engine in turn: subscribing to
    notifications, waiting for one, and `diagnose`. Each time, using the store calls the
    replacement.
    """

    async def wake(store):
        async with store.listen("bell") as receiver:
            await store.notify("bell")
            return await receiver.recv()

    assert under(subscription("wait", lambda real: Fired.CLOSED), wake) is None
    channels = []
    under(
        signals("subscribe", lambda real, topic: channels.append(topic) or real.subscribe(topic)),
        wake,
    )
    assert [topic.name for topic in channels] == ["bell"]
    assert under(engine("diagnose", lambda real: ["ill"]), lambda store: store.diagnose()) == [
        "ill"
    ]


def test_a_patch_reaches_modules_that_already_imported_the_function():
    """A fault-injection patch replaces core's `check_name` function. A module that has already
    imported the function by name gets the replacement too. Removing the patch restores the
    original in both modules.
    """
    real = names.check_name
    patch = core("support.names:check_name", lambda real, kind, name: "same")
    with patch.installed():
        assert requests.check_name("queue", "any") == names.check_name("queue", "any") == "same"
    assert requests.check_name is names.check_name is real


def test_an_inherited_method_is_replaced_in_one_class():
    """A fault-injection patch replaces a method that `Queue` inherits. The base class keeps its
    own method, and `Queue` inherits that method again once the patch is removed.
    """
    before = queues.JobSource.sweep_expired, queues.Queue.sweep_expired
    with core("_store.queues:Queue.sweep_expired", lambda real, self: 7).installed():
        assert queues.JobSource.sweep_expired is before[0]
        assert queues.Queue.sweep_expired(None) == 7
    assert (queues.JobSource.sweep_expired, queues.Queue.sweep_expired) == before
    assert "sweep_expired" not in vars(queues.Queue)


def test_patching_clears_caches():
    """`check_name` caches its results. After it has checked a name, a fault-injection patch
    replaces the helper that it calls. Checking the same name again returns the patched result, not
    the cached one. Removing the patch brings back the original result.
    """
    assert names.check_name("queue", "known") == "known"
    with core("support.names:_legal", lambda real, kind, name: "changed").installed():
        assert names.check_name("queue", "known") == "changed"
    assert names.check_name("queue", "known") == "known"


def test_a_constant_is_replaced_and_put_back():
    """A fault-injection patch sets core's `MAX_BACKOFF_S` constant to 0, so the computed retry
    delay becomes 0. Removing the patch restores the constant.
    """
    with constant("support.policy.backoff:MAX_BACKOFF_S", 0).installed():
        assert backoff.MAX_BACKOFF_S == 0
        assert backoff.backoff_delay(5, 1) == 0
    assert backoff.MAX_BACKOFF_S == 3600


def test_facts_and_harness_methods_can_be_patched():
    """An engine's test harness declares the engine's limits in `facts`. A fault-injection patch
    sets one of those limits to 3, and the harness then reports 3. Another patch replaces a method
    of the harness, which then returns the replacement's result.
    """
    bad = SabotagedHarness(Saboteur(facts(notify_limit=3)))
    assert bad.facts.notify_limit == 3
    bad = SabotagedHarness(Saboteur(harness("written", lambda real, address: ["a row"])))
    assert bad.written("anywhere") == ["a row"]


@pytest.mark.parametrize(
    "make",
    [
        lambda: primitive("clame", lambda real: None),
        lambda: engine("clame", lambda real: None),
        lambda: facts(colour="red"),
        lambda: harness("clame", lambda real: None),
    ],
)
def test_a_misspelt_target_is_refused(make):
    """Creating a fault-injection patch raises `ValueError` if the method or harness setting
    that it should replace does not exist.
    """
    with pytest.raises(ValueError, match="no "):
        make()


def test_a_misspelt_function_is_refused():
    """A fault-injection patch names a function that alkstore-core does not have. Installing the
    patch raises `AttributeError`.
    """
    with (
        pytest.raises(AttributeError, match="there is no alkstore_core"),
        core("support.names:clame", lambda real: None).installed(),
    ):
        pass


def test_two_modules_cannot_define_a_mutant_for_one_property(tmp_path, monkeypatch):
    """Two modules each define a mutant (a deliberate engine fault) for the same contract property.
    Loading them with `read_tables` raises a `ValueError` that names that property.
    """
    package = tmp_path / "twice"
    package.mkdir()
    for name in ("__init__", "first", "second"):
        (package / f"{name}.py").write_text('SABOTEURS = {"names.empty": None}\n')
    monkeypatch.syspath_prepend(tmp_path)
    with pytest.raises(ValueError, match=r"twice\.second repeats names\.empty"):
        read_tables("twice")
