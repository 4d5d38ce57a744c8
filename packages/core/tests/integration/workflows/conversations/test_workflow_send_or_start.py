"""`send` and `ask` on a bound call, and calls that meet a job which is being cancelled."""

import asyncio
import contextlib
import sqlite3
import threading

import pytest
from flow_rig import OnMemory, error_of, redrive
from task_rig import OnEveryEngine, running
from waiting import until

from alkstore_core import App, Fail, InvalidArgument, ResultUnavailable, current_job
from alkstore_core._state.flows import inboxes
from alkstore_core.sql.session import SqlSession
from alkstore_mem.testing import drain, eager


def declare(app, broken=()):
    """Return a function that binds a counter. It dies of the amounts in `broken`."""

    @app.workflow(name="counter")
    async def counter(total: int = 0) -> None:
        job = current_job()
        for _ in range(2):
            request_id, amount = await job.receive("add", tuple[str, int])
            if amount in broken:
                raise Fail("broken")
            total += amount
            job.publish(request_id, total)
        job.continue_with(counter.bind(total))

    def bind(request=None, key="k", **options):
        return counter.using(unique_key=key, idempotency_key=request, **options).bind()

    return bind


def declare_batch(app):
    """Return a workflow that takes the messages so far, closes its topic and awaits a signal."""

    @app.workflow(name="batch", keep_result="1h")
    async def batch() -> list:
        job, items = current_job(), []
        with contextlib.suppress(TimeoutError):
            while True:
                items.append(await job.receive("in", timeout=0, close=True))
        if await job.wait_for("end"):
            raise Fail("broken")
        return items

    return batch.using(unique_key="k")


class TestOnEngines(OnEveryEngine):
    """Senders beside workers and transactions."""

    @pytest.mark.pooler
    async def test_concurrent_requests_count_once(self, app):
        """Each request is sent twice at once, to a counter that does not exist yet."""
        bind = declare(app)
        async with running(app):
            asks = [bind(n).ask("add", 1, int, timeout=None) for n in range(6)]
            asks += [asyncio.to_thread(bind(n).ask_sync, "add", 1, int, "1m") for n in range(6)]
            replies = await asyncio.gather(*asks)
        assert replies[:6] == replies[6:]
        assert sorted(replies[:6]) == [1, 2, 3, 4, 5, 6]

    async def test_a_dead_job_keeps_its_state_and_messages(self, app, store, clock, caplog):
        """A redrive days later handles what was sent meanwhile, and the retry gets its reply."""
        bind = declare(app, broken := [5])
        first = await bind().send("add", ("a", 100))
        second = await bind().send("add", ("b", 5))
        assert (first.duplicate, second.duplicate) == (False, True)
        await drain(app, collect_errors=True)
        await clock.advance(2 * 86_400)
        await store._runtime.session().prune_records(99)
        assert await bind().send("add", ("c", 1)) == first
        with pytest.raises(ResultUnavailable, match=r"is dead.*message is kept"):
            await bind("d").ask("add", 2)
        assert caplog.text.count("keeps the messages") == 1
        broken.clear()
        await redrive(store, first)
        await drain(app)
        assert await bind("d").ask("add", 2) == 108

    async def test_a_closed_topic_sends_to_the_next_job(self, app, store):
        """A transaction is refused at once and can commit. Another sender waits for the end."""
        batch = declare_batch(app)
        first = await batch.bind().send("in", 1)
        await drain(app)
        async with store.transaction() as tx:
            with pytest.raises(TimeoutError, match=r"closed that topic.*retry the transaction"):
                await batch.using(tx=tx, idempotency_key=2).bind().send("in", 2)
        sender = asyncio.create_task(batch.using(idempotency_key=2).bind().send("in", 2))
        with pytest.raises(TimeoutError, match=r"nothing was sent.*within 0.1 s"):
            await batch.bind().ask("in", 3, timeout=0.1)
        await first.signal("end")
        await drain(app)
        await (second := await sender).signal("end")
        await drain(app)
        assert [await first.result(), await second.result()] == [[1], [2]]

    async def test_a_job_that_is_being_cancelled_swallows_no_message(self, app):
        """The sender waits for the job's end, and then starts the next one."""
        started, gate = threading.Event(), threading.Event()

        @app.workflow(name="export")
        def export() -> None:
            started.set()
            gate.wait(30)

        task = export.using(unique_key="k")
        first = await task.enqueue()
        async with running(app), contextlib.AsyncExitStack() as stack:
            stack.callback(gate.set)
            await asyncio.to_thread(started.wait, 30)
            await first.cancel()
            with pytest.raises(TimeoutError, match="is being cancelled"):
                await task.bind().ask("in", timeout=0)
            gate.set()
            assert await task.bind().send("in") != first


class TestRules(OnMemory):
    """What does not depend on the engine."""

    async def test_a_key_belongs_to_its_job_and_topic(self, app, clock):
        """One event reaches two counters. After its TTL it is a new request with a new reply."""
        bind = declare(app)
        async with eager(app):
            await bind("event", "a").send("other")
            asked = [await bind("event", key).ask("add", ord(key)) for key in "abab"]
            assert asked == [97, 98, 97, 98]
            await clock.advance(7 * 86_400)
            assert await bind("event", "a").ask("add", 3) == 100

    async def test_errors_say_what_became_of_the_message(self, app, clock):
        """A request times out without a worker, and is repeated after its reply has expired."""
        bind = declare(app)
        with pytest.raises(TimeoutError, match="message is kept"):
            await bind(1).ask("add", 1, timeout=0)
        await bind(2).send("add", ("id", 1))
        with pytest.raises(InvalidArgument, match="has this idempotency_key"):
            await bind(2).ask("add", 1)
        await drain(app)
        await clock.advance(86_400)
        async with running(app):
            with pytest.raises((ResultUnavailable), match="was delivered"):
                await bind(1).ask("add", 1, timeout=1)
        await bind(3).send("other", 1)
        with pytest.raises(InvalidArgument, match="so there is no reply"):
            await bind(3).ask("other", 1)

    async def test_deleting_a_dead_job_starts_afresh(self, app, store):
        """Until then, a sender to its closed topic is told so at once."""
        call = declare_batch(app).bind()
        await (await call.send("in", 1)).signal("end", "die")
        await drain(app, collect_errors=True)
        with pytest.raises(TimeoutError, match="redrive or delete it"):
            await call.send("in", 2)
        await store.queue("batch").purge_dead(await store.now() + 1)
        assert not (await call.send("in", 2)).duplicate

    async def test_a_job_that_dies_during_the_call_keeps_its_key(self, app, monkeypatch):
        """The sender's first read misses the job, as when a successor starts and dies at once."""
        bind, real = declare(app, [5]), SqlSession.get_records
        first = await bind().send("add", ("a", 5))
        await drain(app, collect_errors=True)
        stale = iter([["none"]])
        monkeypatch.setattr(SqlSession, "get_records", lambda s, keys: real(s, next(stale, keys)))
        assert await bind().send("add", ("b", 1)) == first

    async def test_a_repeat_that_is_overtaken_starts_no_job(self, app, monkeypatch):
        """The first call commits, and its job ends, just after the repeat has looked for them."""
        bind, real = declare(app), SqlSession.get_records
        await (first := await bind(1).send("in")).cancel()
        stale = iter([["none"]])
        monkeypatch.setattr(SqlSession, "get_records", lambda s, keys: real(s, next(stale, keys)))
        assert await bind(1).send("in") == first
        assert not (await bind().send("in")).duplicate

    async def test_a_full_topic_does_not_use_up_the_key(self, app, monkeypatch):
        """The retry is delivered once the topic has room."""
        monkeypatch.setattr(inboxes, "MAX_UNREAD", 1)
        bind = declare(app)
        await bind().send("add", ("a", 1))
        with pytest.raises(InvalidArgument, match="at its limit"):
            await bind("b").ask("add", 1)
        await drain(app)
        async with eager(app):
            assert await bind("b").ask("add", 1) == 2

    async def test_duplicate_tells_a_repeat_from_a_new_message(self, app):
        """With an idempotency key, a new message for an existing job is no duplicate."""
        bind = declare(app)
        assert [(await bind(n).send("in")).duplicate for n in (1, 2, 2)] == [False, False, True]

    async def test_each_expired_job_keeps_its_key_with_a_warning(self, app, clock, caplog):
        """No worker has moved the jobs to the dead letters yet."""
        bind = declare(app)
        firsts = [await bind(key=key, expires=5).send("in") for key in "ab"]
        await clock.advance(9)
        assert [await bind(key=key).send("in") for key in "abab"] == firsts * 2
        assert caplog.text.count("keeps the messages") == 2

    async def test_ask_fails_in_a_workflows_transaction(self, app, store):
        """It fails even without `tx=`."""
        bind = declare(app)

        async def ask(_):
            await bind().ask("add", 1)

        @app.workflow(max_attempts=1)
        async def transfer():
            await current_job().transaction("ask", store.transaction, ask)

        ref = await transfer.enqueue()
        await drain(app, collect_errors=True)
        assert "inside a transaction" in await error_of(store, ref)

    async def test_a_forgotten_await_is_logged(self, app, caplog):
        """The error names the method."""
        call = declare(app)()
        for name in ("send", "ask"):
            getattr(call, name)("in").close()
            assert f"{name}() was never awaited" in caplog.text

    async def test_mistakes_store_nothing(self, app, store):
        """Each error names what to change."""
        bind, plain = declare(app), app.task(name="plain")(lambda: None)
        async with store.transaction() as tx:
            for call, advice in (
                (bind(tx=tx), "inside a transaction"),
                (bind(key=None), "unique_key"),
                (bind(replace=True), "remove replace"),
                (bind(unique_until="started"), "remove replace"),
                (plain.using(unique_key=1).bind(), "@app.workflow"),
            ):
                with pytest.raises(InvalidArgument, match=advice):
                    await call.ask("add", 1)
        assert not await drain(app)


@pytest.mark.slow
async def test_a_job_that_ends_during_the_call_does_not_get_the_message(
    postgres_store, monkeypatch
):
    """The job is deleted after the sender has read it, and before the sender locks its topic."""
    bind, real = declare(App(postgres_store)), inboxes.lock_topic
    first = await bind().enqueue()

    async def lock_late(*arguments):
        await first.cancel()
        await real(*arguments)

    monkeypatch.setattr(inboxes, "lock_topic", lock_late)
    assert await bind().send("add", ("a", 1)) != first


@pytest.mark.parametrize("url", ["postgres"], indirect=True)
async def test_a_refused_sender_lets_the_job_close_its_topic(store, clock):
    """The job is overdue, and can end while the sender's transaction is still open."""
    app = App(store)

    @app.workflow(keep_result=60)
    async def idle() -> None:
        with contextlib.suppress(TimeoutError):
            await current_job().receive("in", timeout=5, close=True)

    ref = await idle.using(unique_key="k").enqueue()
    await drain(app)
    await clock.advance(9)
    async with store.transaction() as tx:
        with pytest.raises(TimeoutError, match="retry the transaction"):
            await idle.using(unique_key="k", tx=tx).bind().send("in")
        await drain(app)
        assert (await ref.status()).state == "succeeded"


async def test_a_waiting_repeat_does_not_deadlock(postgres_store, sql):
    """A transaction has the topic, and then sends the message for which another is waiting."""
    bind = declare(App(postgres_store))
    await bind().enqueue()

    async def repeat():
        async with postgres_store.transaction() as other:
            return await bind(2, tx=other).send("in")

    async with postgres_store.transaction() as tx:
        await bind(1, tx=tx).send("in")
        waiting = asyncio.create_task(repeat())
        await until(lambda: sql.fetchval("SELECT count(*) FROM pg_locks WHERE NOT granted"))
        assert not (await bind(2, tx=tx).send("in")).duplicate
    assert (await waiting).duplicate


async def test_a_deferred_transaction_takes_the_write_lock_first(sqlite_store, path, monkeypatch):
    """No other connection can commit after the sender's first read, which would fail its write."""
    bind, real = declare(App(sqlite_store)), SqlSession.get_records

    async def read(session, keys):
        with pytest.raises(sqlite3.OperationalError, match="locked"):
            other.execute("BEGIN IMMEDIATE")
        return await real(session, keys)

    monkeypatch.setattr(SqlSession, "get_records", read)
    tx, other = sqlite3.connect(path), sqlite3.connect(path, timeout=0)
    with contextlib.closing(tx), contextlib.closing(other):
        tx.execute("BEGIN")
        assert not (await bind(tx=tx).send("in")).duplicate


async def test_a_failed_send_leaves_no_message(sqlite_store, path, monkeypatch):
    """Its last statement fails, and the caller commits. The retry then counts once."""
    bind = declare(app := App(sqlite_store))
    with contextlib.closing(sqlite3.connect(path)) as tx, tx, monkeypatch.context() as patch:
        tx.execute("BEGIN")
        patch.delattr(inboxes.layout, "WATCH_CHANNEL")
        with pytest.raises(AttributeError):
            await bind(1, tx=tx).send("add", ("a", 5))
    async with eager(app):
        await bind(1).send("add", ("a", 5))
        assert await bind().ask("add", 0) == 5
