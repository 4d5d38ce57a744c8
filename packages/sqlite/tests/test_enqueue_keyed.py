"""Enqueues with a new unique or idempotency key share a commit, and keep the rules of keys."""

import asyncio
import json

import pytest

from alkstore_core import App, DatabaseError, IdempotencyConflict
from alkstore_core.spi import Session, Topic
from alkstore_core.sql.drivers.group_commit import Runner
from alkstore_sqlite import _keyed
from alkstore_sqlite._cleanup import AutoSession

either_key = pytest.mark.parametrize("option", ["unique_key", "idempotency_key"])


@pytest.fixture
def app(store):
    """An App whose store is on the test's event loop, so that concurrent calls arrive together."""
    app = App()
    with app.use_store(store):
        yield app


@pytest.fixture
def mail(app):
    """A task that takes a number."""

    @app.task(name="mail")
    async def mail(user: int) -> None: ...

    return mail


@pytest.fixture
def users(sql):
    """A function that returns the arguments of the stored jobs, in order."""
    return lambda: [
        json.loads(payload)["user"]
        for (payload,) in sql("SELECT payload FROM __alkstore_jobs ORDER BY id")
    ]


@pytest.fixture
def units(monkeypatch):
    """The number of calls in each statement that the writer runs for keyed enqueues."""
    sizes, run_unit = [], Runner._run_unit

    def counting(self, connection, calls):
        if calls[0].op is _keyed.insert_with_new_key:
            sizes.append(len(calls))
        run_unit(self, connection, calls)

    monkeypatch.setattr(Runner, "_run_unit", counting)
    return sizes


@either_key
async def test_concurrent_calls_share_a_statement(mail, option, units, users, monkeypatch):
    """Fifty calls with new keys are written together, without a transaction of their own."""
    monkeypatch.delattr("alkstore_core._store.records.Records.transaction")

    await asyncio.gather(*(mail.using(**{option: n}).enqueue(n) for n in range(50)))

    assert units == [50]
    assert users() == list(range(50))


async def test_large_jobs_get_statements_of_their_own(mail, units, monkeypatch):
    """Calls are merged only up to a size."""
    monkeypatch.setattr("alkstore_core.sql.drivers.group_commit.MERGE_BYTES", 1)
    await asyncio.gather(*(mail.using(unique_key=n).enqueue(n) for n in range(2)))
    assert units == [1, 1]


@either_key
async def test_only_a_new_job_wakes_its_queue(store, mail, option, monkeypatch):
    """The store's own workers hear of the job at once, and hear nothing of a repeated call."""
    woken = []
    monkeypatch.setattr(store._runtime.engine.auto, "_fire", lambda topic, _: woken.append(topic))
    for _ in range(2):
        await mail.using(**{option: 1}).enqueue(1)
    assert woken == [Topic("queue", "mail")]


async def test_a_repeated_idempotency_key_needs_no_transaction(mail, monkeypatch):
    """The repeat of a call only reads the first call's record."""
    monkeypatch.delattr("alkstore_core._store.records.Records.transaction")
    first, again = [await mail.using(idempotency_key=1).enqueue(1) for _ in range(2)]
    assert first.id == again.id


@either_key
@pytest.mark.parametrize("owner", [AutoSession, Session], ids=["shortcut", "general"])
async def test_equal_keys_in_one_commit_store_one_job(mail, option, owner, users, monkeypatch):
    """The first call with each key stores its job, and every other gets that job's ref."""
    for name in ("try_insert_unique", "try_insert_once"):
        monkeypatch.setattr(AutoSession, name, getattr(owner, name))
    earlier = await mail.using(**{option: 1}).enqueue(1)
    keys = [2, 1, 3, 2, 3, 4, 2]

    refs = await asyncio.gather(*(mail.using(**{option: key}).enqueue(key) for key in keys))

    assert users() == [1, 2, 3, 4]
    assert len({(1, earlier.id), *zip(keys, (ref.id for ref in refs), strict=True)}) == 4
    assert [(await ref.status()).state for ref in refs] == ["pending"] * len(keys)


async def test_other_arguments_in_one_commit_conflict(mail, units, users):
    """Of two concurrent calls with one idempotency key and other arguments, the second raises."""
    calls = (mail.using(idempotency_key="k").enqueue(user) for user in (1, 2))

    _, second = await asyncio.gather(*calls, return_exceptions=True)

    assert isinstance(second, IdempotencyConflict)
    assert (units, users()) == ([2], [1])


async def test_each_call_keeps_its_queue_and_options(app, mail, sql):
    """Calls of different tasks, with different options, can share a commit."""

    @app.task(name="sms")
    async def sms(user: int) -> None: ...

    calls = [(mail, 1), (sms, 2), (mail, 3)]
    await asyncio.gather(*(t.using(unique_key=n, priority=n).enqueue(n) for t, n in calls))

    rows = sql("SELECT queue, priority FROM __alkstore_jobs ORDER BY priority")
    assert rows == [("mail", 1), ("sms", 2), ("mail", 3)]


@either_key
@pytest.mark.parametrize("verdict", ["ABORT, 'unlucky'", "IGNORE"])
async def test_a_rejected_job_leaves_its_key_free(mail, option, verdict, sql, users):
    """A trigger rejects or skips one job of a commit. Only that call fails. Its retry works."""
    sql(
        "CREATE TRIGGER picky BEFORE INSERT ON __alkstore_jobs "
        f"WHEN CAST(NEW.payload AS TEXT) LIKE '%13%' BEGIN SELECT RAISE({verdict}); END"
    )
    calls = (mail.using(**{option: n}).enqueue(n) for n in (12, 13, 14))

    outcomes = await asyncio.gather(*calls, return_exceptions=True)

    assert [isinstance(each, DatabaseError) for each in outcomes] == [False, True, False]
    assert outcomes[1].not_written
    sql("DROP TRIGGER picky")
    await mail.using(**{option: 13}).enqueue(13)
    assert users() == [12, 14, 13]


@either_key
@pytest.mark.parametrize("is_committed", [False, True])
async def test_a_cancelled_call_stores_both_or_neither(
    mail, option, is_committed, users, monkeypatch
):
    """A call is cancelled before or after its commit. Its retry leaves exactly one job."""
    keyed, run = mail.using(**{option: "k"}), Runner.run

    def cancelling(self, *arguments):
        future = run(self, *arguments)
        if is_committed:
            future.add_done_callback(lambda _: call.cancel())
        else:
            call.cancel()
        return future

    with monkeypatch.context() as patch:
        patch.setattr(Runner, "run", cancelling)
        call = asyncio.create_task(keyed.enqueue(1))
        await asyncio.wait([call])

    assert call.cancelled()
    assert users() == [1] * is_committed
    assert (await (await keyed.enqueue(1)).status()).state == "pending"
    assert users() == [1]
