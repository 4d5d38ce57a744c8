"""Signals, groups and `job.transaction` on every driver and isolation level, and in autocommit."""

import asyncio
import contextlib
import secrets
import sqlite3
from types import SimpleNamespace

import asyncpg
import psycopg
import pytest
import pytest_asyncio
from flow_rig import settle, slow
from join_clients import DRIVERS, KINDS, connect, done
from sqlalchemy import text
from sqlalchemy.ext.asyncio import create_async_engine
from task_rig import reaches, running

from alkstore_core import InvalidArgument, ManualClock
from alkstore_core.worker import App, current_job
from alkstore_mem.testing import drain, eager
from alkstore_postgres import PostgresStore
from alkstore_sqlite import SqliteOpts, SqliteStore

pytestmark = [pytest.mark.asyncio(loop_scope="module"), pytest.mark.slow, pytest.mark.drivers]

LEVELS = ["READ COMMITTED", "REPEATABLE READ", "SERIALIZABLE"]


@pytest_asyncio.fixture(scope="module", loop_scope="module")
async def sites(databases, tmp_path_factory):
    """A store with a ledger and its address, for each engine."""
    path = str(tmp_path_factory.mktemp("flows") / "app.db")
    sqlite = SqliteStore(path, opts=SqliteOpts(synchronous="NORMAL"), clock=ManualClock())
    with databases.empty() as url:
        async with PostgresStore(url, clock=ManualClock()) as postgres, sqlite:
            for store in (postgres, sqlite):
                async with store.transaction() as tx:
                    await tx.connection.execute(text("CREATE TABLE ledger (entry TEXT)"))
            yield {
                "postgres": SimpleNamespace(store=postgres, address=url),
                "sqlite": SimpleNamespace(store=sqlite, address=path),
            }


@pytest.fixture(autouse=True)
def _django_in_the_loop(monkeypatch):
    monkeypatch.setenv("DJANGO_ALLOW_ASYNC_UNSAFE", "1")


def _site(sites, kind):
    return sites["sqlite" if "sqlite" in kind else "postgres"]


def _method(site, owner, name, tx):
    return getattr(owner, f"{name}_sync" if hasattr(site.store.join(tx), "call") else name)


async def _booked(site, entry):
    async with site.store.transaction() as tx:
        return await tx.connection.scalar(
            text("SELECT count(*) FROM ledger WHERE entry = :entry"), {"entry": entry}
        )


async def _check_level(site, client, level):
    app, name, calls = App(site.store), secrets.token_hex(6), []

    @contextlib.asynccontextmanager
    async def begin():
        async with client.transaction():
            if level:
                await client.execute(f"SET TRANSACTION ISOLATION LEVEL {level}")
            yield client.subject

    async def book(_, number: int) -> None:
        await client.execute(f"INSERT INTO ledger VALUES ('{name}')")
        calls.append(number)
        if len(calls) == 1:
            raise ConnectionError

    @app.task(name=name)
    async def order(number: int) -> None:
        await current_job().transaction("book", begin, book, number)
        calls.append(await current_job().wait_for("go"))

    async def write(tx, value):
        grouped = order.using(group=name, tx=tx)
        refs = [await done(_method(site, grouped, "enqueue", tx)(number)) for number in (1, 2)]
        assert await done(_method(site, refs[1], "signal", tx)("go", value, tx=tx))
        return refs[0]

    with contextlib.suppress(KeyError):
        async with begin() as tx:
            await write(tx, "rolled back")
            raise KeyError
    async with begin() as tx:
        first = await write(tx, "second")
    await settle(app)
    async with begin() as tx:
        signal = _method(site, first, "signal", tx)
        assert [await done(signal("go", each, tx=tx)) for each in ("first", "no")] == [True, False]
    assert await settle(app) == []
    assert (calls, await _booked(site, name)) == ([1, 1, "first", 2, "second"], 2)
    await _check_messages(site, begin, level)
    await _check_repeats(site, begin)


async def _check_repeats(site, begin):
    app, seen = App(site.store), []

    @app.workflow(name=secrets.token_hex(6))
    async def note(value: str = "") -> None:
        seen.append(value or await current_job().receive("in", str))

    for value in ("rolled back", "first", "first"):
        with contextlib.suppress(KeyError):
            async with begin() as tx:
                task = note.using(idempotency_key="event", tx=tx)
                await done(_method(site, task, "enqueue", tx)(value))
                call = task.using(unique_key="k").bind()
                with pytest.raises(InvalidArgument, match="inside a transaction"):
                    await done(_method(site, call, "ask", tx)("in", value))
                await done(_method(site, call, "send", tx)("in", value))
                if value == "rolled back":
                    raise KeyError
        assert await settle(app) == []
    assert seen == ["first", "first"]


async def _check_messages(site, begin, level):
    app = App(site.store)

    @app.workflow(name=secrets.token_hex(6), keep_result=600)
    async def pair() -> list[int]:
        return [await current_job().receive("in", int) for _ in range(2)]

    async with begin() as tx:
        ref = await done(_method(site, pair.using(unique_key="k", tx=tx), "enqueue", tx)())
        assert await done(_method(site, ref, "send", tx)("in", 1, tx=tx))
        if level != "SERIALIZABLE":
            assert await pair.using(tx=tx).find("k") == ref
    for value in (0, 2):
        with contextlib.suppress(KeyError):
            async with begin() as tx:
                found = await pair.using(tx=tx).find("k")
                assert await done(_method(site, found, "send", tx)("in", value, tx=tx))
                if not value:
                    raise KeyError
    assert (await settle(app), await ref.result()) == ([], [1, 2])
    async with begin() as tx:
        assert not await ref.send("in", 3, tx=tx)


@pytest.mark.parametrize(
    "kind",
    [k if k in {"raw-asyncpg", "raw-sqlite3", "django-psycopg"} else slow(k) for k in KINDS],
)
async def test_groups_signals_and_transactions_at_each_isolation_level(sites, kind):
    """Jobs are enqueued into a group and sent signals and messages inside a caller's transaction.
    These writes take effect if the transaction commits, and vanish if it rolls back. The test
    repeats this with each database driver, and with each isolation level on Postgres.
    """
    site = _site(sites, kind)
    async with connect(kind, site.address) as client:
        for level in [None] if "sqlite" in kind else LEVELS:
            await _check_level(site, client, level)


@pytest.mark.parametrize("kind", KINDS)
async def test_eager_waits_for_the_commit(sites, kind):
    """In eager mode, enqueuing a job normally runs it at once. A job that is enqueued in a
    transaction with `tx=` runs only after the commit, and sees the rows that the transaction wrote.
    If the transaction rolls back, the job does not run.
    """
    site, name, seen = _site(sites, kind), secrets.token_hex(6), []
    app = App(f"sqlite:///{site.address}" if "sqlite" in kind else site.address)
    await app.open()

    @app.task(name=name)
    async def check(label: str) -> None:
        seen.append((label, await _booked(current_job(), name)))

    async def write(label):
        await client.execute(f"INSERT INTO ledger VALUES ('{name}')")
        await done(_method(site, check.using(tx=client.subject), "enqueue", client.subject)(label))

    async with contextlib.AsyncExitStack() as stack:
        stack.push_async_callback(app.close)
        client = await stack.enter_async_context(connect(kind, site.address))
        async with eager(app):
            with contextlib.suppress(KeyError):
                async with client.transaction():
                    await write("rolled back")
                    raise KeyError
            async with client.transaction():
                await write("committed")
                assert seen == []
            assert bool(seen) == kind.startswith(("connection", "scoped", "prepared"))
    assert seen == [("committed", 1)]


@pytest.mark.parametrize("driver", DRIVERS)
async def test_group_enqueue_and_signal_work_in_autocommit_mode(sites, driver):
    """An application enqueues a job into a group, and later sends that job a signal. Both calls
    pass a database connection in autocommit mode as `tx=`. Without an explicit commit, the job runs
    and receives the signal's value.
    """
    site, name = _site(sites, driver), secrets.token_hex(6)
    app = App(site.store)
    order = app.task(lambda: current_job().wait_for_sync("go"), name=name, keep_result=60)
    async with connect(f"raw-{driver}", site.address, autocommit=True) as client:
        tx = client.subject
        ref = await done(_method(site, order.using(group=name, tx=tx), "enqueue", tx)())
        await drain(app)
        assert await done(_method(site, ref, "signal", tx)("go", 7, tx=tx))
        await drain(app)
    assert await ref.result() == 7


@pytest.mark.parametrize(
    "kind", ["sqlite3", "psycopg connect", "psycopg block", "psycopg async", "asyncpg"]
)
async def test_transaction_accepts_a_drivers_own_context_manager(sites, kind):
    """`job.transaction` takes a factory that opens a transaction, and a function to run in it. Here
    the factory is a database driver's own `connect` or `connection.transaction`. The function
    receives the driver's connection, and the row that it inserts is committed exactly once.
    """
    site, name, opened = _site(sites, kind), secrets.token_hex(6), []
    app, address = App(site.store), site.address

    def new_sqlite():
        opened.append(sqlite3.connect(address, check_same_thread=False))
        return opened[-1]

    if kind == "psycopg block":
        opened.append(psycopg.connect(address))
    elif kind == "psycopg async":
        opened.append(await psycopg.AsyncConnection.connect(address))
    elif kind == "asyncpg":
        opened.append(await asyncpg.connect(address))
    factories = {"sqlite3": new_sqlite, "psycopg connect": lambda: psycopg.connect(address)}
    factory = factories.get(kind) or opened[0].transaction

    def book(connection):
        result = connection.execute(f"INSERT INTO ledger VALUES ('{name}')")
        return finish(result) if "async" in kind else None

    async def finish(result):
        await result

    @app.task(name=name)
    async def order() -> None:
        await current_job().transaction("book", factory, book)
        await current_job().sleep("pause", 1)

    await order.enqueue()
    errors = await settle(app)
    for connection in opened:
        await done(connection.close())
    assert (errors, await _booked(site, name)) == ([], 1)


class TestOpenTransactions:
    """Enqueues and signals in a Postgres transaction that stays open."""

    async def test_uncommitted_job_does_not_block_its_group(self, sites):
        """Job A is enqueued into a group in a transaction that stays open. Job B is enqueued into
        the same group later, and starts without waiting for the commit. After the commit, A waits
        until B has ended.
        """
        site, name, calls = sites["postgres"], secrets.token_hex(6), []
        app = App(site.store)

        @app.task(name=name)
        async def work(label: str) -> None:
            calls.append(label)
            if label == "later":
                await current_job().wait_for("go")

        async with connect("raw-asyncpg", site.address) as client, client.transaction():
            await work.using(group=name, tx=client.subject).enqueue("open")
            later = await work.using(group=name).enqueue("later")
            await drain(app)
        await drain(app)
        assert calls == ["later"]
        await later.signal("go")
        await drain(app)
        assert calls == ["later", "later", "open"]

    @pytest.mark.parametrize("commits", [True, False])
    async def test_uncommitted_signal_postpones_the_timeout(self, sites, commits):
        """A job waits for a signal with a timeout. The signal is sent in time, but in a transaction
        that stays open past that timeout, and the job keeps waiting. If the transaction commits,
        the job gets the signal. If it rolls back, the wait times out.
        """
        site = sites["postgres"]
        app = App(site.store)

        @app.task(name=secrets.token_hex(6), keep_result=600)
        async def order() -> str:
            with contextlib.suppress(TimeoutError):
                return await current_job().wait_for("go", str, timeout=5)
            return "timed out"

        ref = await order.enqueue()
        with contextlib.suppress(KeyError):
            async with connect("raw-asyncpg", site.address) as client, client.transaction():
                assert await ref.signal("go", "signalled", tx=client.subject)
                await drain(app, advance=10)
                assert (await ref.status()).state == "pending"
                if not commits:
                    raise KeyError
        await drain(app, advance=True)
        assert await ref.result() == ("signalled" if commits else "timed out")

    @pytest.mark.parametrize("commits", [True, False])
    async def test_uncommitted_message_keeps_its_topic_open(self, sites, commits):
        """A message is accepted in a transaction that outlasts a closing timeout. The job waits for
        that transaction, and receives the message if it commits.
        """
        site = sites["postgres"]
        app = App(site.store)

        @app.workflow(name=secrets.token_hex(6), keep_result=600)
        async def collect() -> str | None:
            with contextlib.suppress(TimeoutError):
                return await current_job().receive("in", str, timeout=5, close=True)

        ref = await collect.enqueue()
        with contextlib.suppress(KeyError):
            async with connect("raw-asyncpg", site.address) as client, client.transaction():
                assert await ref.send("in", "bid", tx=client.subject)
                await drain(app, advance=10)
                assert (await ref.status()).state == "pending"
                if not commits:
                    raise KeyError
        assert commits or not await ref.send("in", "late")
        await drain(app, advance=True)
        assert await ref.result() == ("bid" if commits else None)

    async def test_concurrent_sends_can_share_a_transaction(self, sites):
        """Three sends overlap on one SQLAlchemy connection. None replaces another's message."""
        site = sites["postgres"]
        app = App(site.store)

        @app.workflow(name=secrets.token_hex(6), keep_result=600)
        async def collect() -> set[int]:
            return {await current_job().receive("in", int) for _ in range(3)}

        ref = await collect.enqueue()
        engine = create_async_engine(site.address.replace("://", "+asyncpg://"))
        async with engine.begin() as tx:
            assert all(await asyncio.gather(*(ref.send("in", n, tx=tx) for n in range(3))))
        await engine.dispose()
        await drain(app)
        assert await ref.result(timeout=0) == {0, 1, 2}

    async def test_a_successor_waits_for_an_uncommitted_key(self, sites):
        """An open transaction has taken the successor's key. Other jobs finish meanwhile, and after
        the commit the key stays with that transaction's job.
        """
        site = sites["postgres"]
        app, has_continued = App(site.store), asyncio.Event()
        other = app.task(lambda: 1, name=secrets.token_hex(6), keep_result=600)

        @app.task(name=secrets.token_hex(6))
        async def first() -> None:
            current_job().continue_with(other.bind())
            has_continued.set()

        async with running(app):
            async with connect("raw-asyncpg", site.address) as client, client.transaction():
                holder = await other.using(unique_key="k", delay=60, tx=client.subject).enqueue()
                ref = await first.using(unique_key="k").enqueue()
                await has_continued.wait()
                assert await (await other.enqueue()).result() == 1
            await reaches(ref, state="failed")
        assert await other.find("k") == holder

    @pytest.mark.parametrize("level", LEVELS)
    async def test_uncommitted_message_follows_the_successor(self, sites, level):
        """A job that is newer than the sender's snapshot continues while the sender's transaction
        is open. The commit wakes its successor.
        """
        site, got = sites["postgres"], []
        app = App(site.store)

        @app.workflow(name=secrets.token_hex(6))
        async def relay(number: int) -> None:
            if number == 1:
                current_job().continue_with(relay.bind(2))
            else:
                got.append(await current_job().receive("in"))

        async with connect("raw-asyncpg", site.address) as client, client.transaction():
            await client.execute(f"SET TRANSACTION ISOLATION LEVEL {level}; SELECT 1")
            assert await (await relay.enqueue(1)).send("in", 7, tx=client.subject)
            assert len(await drain(app, replay=False)) == 2
        await drain(app, replay=False)
        assert got == [7]

    @pytest.mark.parametrize("level", ["READ COMMITTED", "REPEATABLE READ", "SERIALIZABLE"])
    @pytest.mark.parametrize("is_in_snapshot", [False, True])
    async def test_a_chain_gets_a_message_from_an_old_snapshot(self, sites, level, is_in_snapshot):
        """The chain continues twice after the sender's transaction has begun."""
        site = sites["postgres"]
        app = App(site.store)

        @app.workflow(name=secrets.token_hex(6), keep_result=600)
        async def relay(left: int) -> int | None:
            job = current_job()
            return job.continue_with(relay.bind(left - 1)) if left else await job.receive("in")

        ref = await relay.enqueue(2) if is_in_snapshot else None
        async with connect("raw-asyncpg", site.address) as client, client.transaction():
            await client.execute(f"SET TRANSACTION ISOLATION LEVEL {level}; SELECT 1")
            ref = ref or await relay.enqueue(2)
            await drain(app)
            assert await ref.chain.send("in", 7, tx=client.subject)
        await drain(app)
        assert await ref.chain.result(0) == 7

    async def test_signal_reaches_a_job_that_is_newer_than_the_senders_snapshot(self, sites):
        """A REPEATABLE READ transaction starts on Postgres. Another connection then enqueues a job,
        which that transaction's snapshot does not include. A signal sent to the job from inside the
        transaction is still delivered after the commit.
        """
        site = sites["postgres"]
        app, name = App(site.store), secrets.token_hex(6)
        order = app.task(lambda: current_job().wait_for_sync("go"), name=name, keep_result=60)
        async with connect("raw-asyncpg", site.address) as client, client.transaction():
            await client.execute("SET TRANSACTION ISOLATION LEVEL REPEATABLE READ; SELECT 1")
            ref = await order.enqueue()
            await drain(app)
            assert await ref.signal("go", 7, tx=client.subject)
        await drain(app)
        assert await ref.result() == 7
