"""`once` across a new epoch, on every kind of connection."""

import asyncio
import contextlib

import asyncpg
import psycopg
import pytest
from django.db import transaction
from join_clients import KINDS, connect, done
from server import sqlalchemy_url
from sqlalchemy import create_engine, text
from task_rig import counts, running
from waiting import until

from alkstore_core import DeadJob, InvalidArgument, current_job
from alkstore_core._state import keys
from alkstore_core._store.records import Records, record
from alkstore_core.worker import Fail, TaskFailed

pytestmark = [pytest.mark.slow, pytest.mark.drivers]

ALL = [kind for kind in KINDS if "sqlite" not in kind]
UNWATCHED = [kind for kind in ALL if kind.startswith("raw-psycopg")]
WATCHED = [kind for kind in ALL if kind not in UNWATCHED]
OWNERS = ["pool-asyncpg", "connection-psycopg", "scoped-asyncpg", "django-psycopg"]


@pytest.fixture(autouse=True)
def _allow_django_on_the_loop(monkeypatch):
    monkeypatch.setenv("DJANGO_ALLOW_ASYNC_UNSAFE", "1")


async def book(client, entry):
    """Add an entry once, in the client's open transaction."""
    if await current_job().once(client.subject, entry):
        await client.execute(f"INSERT INTO ledger VALUES ('{entry}')")


def savepoint(client):
    """Return the savepoint that the driver or framework provides."""
    is_asyncpg = isinstance(client.subject, asyncpg.Connection)
    return client.subject.transaction() if is_asyncpg else client.savepoint()


@contextlib.asynccontextmanager
async def undone(manager):
    """Roll a transaction or savepoint back after the block."""
    with contextlib.suppress(KeyError):
        async with manager as entered:
            yield entered
            raise KeyError


async def repeat_debit(client):
    """Use that name again, and roll back. `once` raises unless the first use has been lost."""
    with contextlib.suppress(InvalidArgument):
        async with undone(client.transaction()):
            await book(client, "debit")


async def across_failover(bank, kind, before, **options):
    """Run a job that calls `before` with a client, fails over, and then books a credit."""

    @bank.task(**options)
    async def transfer():
        bank.runs += 1
        bank.lag()
        async with connect(kind, bank.url) as client:
            await before(client)
        await bank.fail_over_async()
        async with connect(kind, bank.url) as client, client.transaction():
            await book(client, "credit")

    status = await bank.finish(await transfer.enqueue())
    assert (status.state, status.attempts) == ("succeeded", 1)
    return bank.runs, bank.ledger()


@pytest.mark.parametrize("kind", ALL)
async def test_lost_debit_is_repeated_before_the_credit(bank, kind):
    """The rollbacks around a committed `once` do not hide its loss."""

    async def debit(client):
        async with client.transaction(), savepoint(client):
            await book(client, "debit")
            async with undone(savepoint(client)):
                await client.execute("SELECT 1")
        await repeat_debit(client)

    assert await across_failover(bank, kind, debit) == (2, ["debit", "credit"])
    assert len(bank.logged("job.commits_lost")) == 1
    assert not bank.logged("settling.late")


@pytest.mark.parametrize("kind", WATCHED)
async def test_rolled_back_once_is_no_loss(bank, kind):
    """After a rollback, a rolled-back savepoint or a failed commit, a restart repeats nothing."""
    bank.loses = False

    async def roll_back(client):
        async with undone(client.transaction()):
            await book(client, "whole")
            await client.execute("SELECT 1 AS transaction, 'commit'")
        for _ in range(2):
            async with client.transaction(), undone(savepoint(client)):
                await book(client, "outer")
                async with savepoint(client):
                    await book(client, "inner")
        async with client.transaction():
            await book(client, "debit")
        with pytest.raises(Exception, match="duplicate key"):  # noqa: PT012 - the commit raises.
            async with client.transaction():
                await book(client, "rejected")
                await client.execute("INSERT INTO ledger VALUES ('debit')")

    assert await across_failover(bank, kind, roll_back) == (1, ["debit", "credit"])


@pytest.mark.parametrize("kind", OWNERS)
async def test_once_on_a_broken_connection_is_no_loss(bank, kind):
    """A job that carries on after the restart has ended its transaction is not repeated."""
    bank.loses = False

    async def break_off(client):
        with contextlib.suppress(Exception):
            async with client.transaction():
                await book(client, "broken")
                await client.execute("SELECT pg_terminate_backend(pg_backend_pid())")

    assert await across_failover(bank, kind, break_off) == (1, ["credit"])


@pytest.mark.parametrize(
    ("kind", "then"),
    [("raw-asyncpg", None), *(("connection-psycopg", then) for then in (None, "read", "once"))],
)
async def test_commit_in_plain_sql_is_not_taken_for_a_rollback(bank, kind, then):
    """The rollback that follows an application's own COMMIT undoes nothing."""

    async def debit(client):
        async with undone(client.transaction()):
            await book(client, "debit")
            await client.execute("/* early */ commit")
            if then:
                await (client.execute("SELECT 1") if then == "read" else book(client, "fee"))

    assert await across_failover(bank, kind, debit) == (2, ["debit", "credit"])


async def test_failing_django_hook_is_not_taken_for_a_rollback(bank):
    """Django drops the commit hooks behind one that raises, although it has committed."""

    async def debit(client):
        with contextlib.suppress(ZeroDivisionError), transaction.atomic():
            transaction.on_commit(lambda: 1 / 0)
            await book(client, "debit")

    assert await across_failover(bank, "django-psycopg", debit) == (2, ["debit", "credit"])


async def test_django_with_manual_commits(bank):
    """Without autocommit, Django runs no commit hooks, so they say nothing."""

    async def debit(client):
        transaction.set_autocommit(False)
        with transaction.atomic():
            await book(client, "debit")
        transaction.commit()

    assert await across_failover(bank, "django-psycopg", debit) == (2, ["debit", "credit"])


async def test_rollbacks_of_the_stores_own_transactions_are_no_loss(bank):
    """That includes a savepoint on `tx.connection`."""
    bank.loses = False

    async def roll_back(_):
        async with undone(bank.store.transaction()) as tx:
            await current_job().once(tx, "whole")
        async with bank.store.transaction() as tx, undone(tx.connection.begin_nested()):
            await current_job().once(tx, "part")

    assert await across_failover(bank, "raw-asyncpg", roll_back) == (1, ["credit"])


@pytest.mark.parametrize(("name", "runs"), [("other", 2), ("credit", 1)])
async def test_unreported_rollback_repeats_the_job_unless_its_name_comes_next(bank, name, runs):
    """A plain psycopg connection does not report its rollbacks."""
    bank.loses = False

    async def roll_back(client):
        async with undone(client.transaction()):
            await book(client, name)

    assert await across_failover(bank, "raw-psycopg", roll_back) == (runs, ["credit"])


async def test_failure_after_an_unreported_rollback_is_saved(bank):
    """A job whose error has rolled a `once` back keeps that error across a restart."""

    @bank.task()
    def refuse():
        bank.runs += 1
        with psycopg.connect(bank.url) as connection:
            current_job().once_sync(connection)
            bank.fail_over()
            raise Fail("no funds")

    status = await bank.finish(await refuse.enqueue())
    assert (status.last_error, bank.runs) == ("no funds", 1)


@pytest.mark.parametrize("ending", ["success", "sleep"])
async def test_unwatched_once_is_checked_before_a_success_or_a_wait(bank, ending):
    """Only a failure is taken as a sign that a missing marker was rolled back."""

    @bank.task()
    async def debit():
        bank.lag()
        async with connect("raw-psycopg", bank.url) as client, client.transaction():
            await book(client, "debit")
        if not bank.has_failed_over:
            await bank.fail_over_async()
            await done(ending == "sleep" and current_job().sleep("nap", 3600))

    await bank.finish(await debit.enqueue())
    assert bank.ledger() == ["debit"]


@pytest.mark.parametrize("level", ["REPEATABLE READ", "SERIALIZABLE"])
async def test_old_snapshot_is_no_loss(bank, loses, level):
    """A transaction may hold two markers, and its snapshot may lack a step of the new epoch."""
    engine = create_engine(sqlalchemy_url(bank.url, "psycopg"), isolation_level=level)

    @bank.task()
    def transfer():
        job, bank.runs = current_job(), bank.runs + 1
        bank.lag()
        job.step_sync("before", int)
        bank.fail_over()
        with engine.begin() as tx:
            tx.execute(text("SELECT 1"))
            assert job.once_sync(tx, "debit")
            job.step_sync("after", int)
            assert job.once_sync(tx, "credit")

    status = await bank.finish(await transfer.enqueue())
    engine.dispose()
    assert (status.state, status.attempts, bank.runs) == ("succeeded", 1, 1 + loses)


async def test_transaction_checks_for_itself_without_a_second_connection(bank, loses, monkeypatch):
    """The check does not depend on a free connection in the store's pool."""
    monkeypatch.setattr("alkstore_core._tasks.running.once.OUTSIDE_TIMEOUT_S", 0.05)
    engine, has_checked = bank.store._runtime.engine, asyncio.Event()
    begin = engine.begin

    async def begin_later():
        await has_checked.wait()
        return await begin()

    @bank.task()
    async def transfer():
        bank.runs += 1
        bank.lag()
        await bank.book("debit")
        await bank.fail_over_async()
        monkeypatch.setattr(engine, "begin", begin_later)
        try:
            async with connect("raw-asyncpg", bank.url) as client, client.transaction():
                await book(client, "credit")
        finally:
            has_checked.set()

    await bank.finish(await transfer.enqueue())
    assert (bank.runs, bank.ledger()) == (1 + loses, ["debit", "credit"])


async def test_marker_of_an_overlapping_delivery_is_relied_on(bank):
    """A `once` that has returned false is repeated if the marker that it saw is lost."""

    async def skip(client):
        if not bank.has_failed_over:
            marker = keys.once(current_job().id, "debit")
            await (await Records(bank.store).writer()).put_records([record(marker, None)])
        async with client.transaction():
            await book(client, "debit")

    assert await across_failover(bank, "raw-asyncpg", skip) == (2, ["debit", "credit"])


async def test_step_that_a_timeout_interrupts_is_not_saved_without_its_once(bank, monkeypatch):
    """The value of such a step commits with the attempt's failure, which must check it."""
    add = bank.store._runtime.engine.auto.add_records_in

    async def interrupted(*arguments):
        if not bank.has_failed_over:
            await bank.fail_over_async()
            raise asyncio.CancelledError
        return await add(*arguments)

    async def debit():
        async with connect("raw-psycopg", bank.url) as client, client.transaction():
            await book(client, "debit")

    @bank.task()
    async def transfer():
        bank.lag()
        await current_job().step("debit", debit)

    monkeypatch.setattr(bank.store._runtime.engine.auto, "add_records_in", interrupted)
    await bank.finish(await transfer.enqueue())
    assert bank.ledger() == ["debit"]


async def test_two_servers_do_not_vouch_for_each_other(bank, monkeypatch):
    """If the store's pool reaches another server, the application's transaction checks itself."""

    @contextlib.asynccontextmanager
    async def on_old_primary(_records):
        yield None, "the old primary"

    monkeypatch.setattr("alkstore_core._tasks.running.once.transaction_with_epoch", on_old_primary)
    result = await across_failover(bank, "raw-asyncpg", lambda _: bank.book("debit"))
    assert result == (2, ["debit", "credit"])


@pytest.mark.parametrize("dependent", ["parent", "on_dead"])
async def test_unwatched_once_is_checked_before_a_refund(bank, dependent):
    """A death that other jobs act on is not taken as a sign of a rollback."""

    @bank.task()
    async def refund(_dead: DeadJob):
        await bank.book("refund")

    @bank.task(**{"on_dead": refund} if dependent == "on_dead" else {})
    async def debit():
        # If the parent's suspension were lost too, it would go on only when its claim expires.
        await counts(bank.store.queue(parent.name), processing=0)
        bank.lag()
        async with connect("raw-psycopg", bank.url) as client, client.transaction():
            await book(client, "debit")
        await bank.fail_over_async()
        raise Fail("rejected")

    @bank.task()
    async def parent():
        with pytest.raises(TaskFailed):
            await current_job().call("debit", debit.bind())
        await bank.book("refund")

    await (parent if dependent == "parent" else debit).enqueue()
    async with running(bank.app):
        await until(lambda: "refund" in bank.ledger())
    assert bank.ledger() == ["debit", "refund"]


async def test_repeat_that_is_rolled_back_does_not_replace_a_lost_once(bank):
    """The job still relies on its first commit."""

    async def debit_twice(client):
        await bank.book("debit")
        await bank.fail_over_async()
        await repeat_debit(client)

    assert await across_failover(bank, "raw-asyncpg", debit_twice) == (2, ["debit", "credit"])


async def test_rolled_back_two_phase_transaction_is_no_loss(bank):
    """SQLAlchemy reports it with an event of its own."""
    bank.loses = False

    async def roll_back(client):
        with contextlib.closing(client.subject.begin_twophase()):
            await book(client, "debit")

    assert await across_failover(bank, "connection-psycopg", roll_back) == (1, ["credit"])


@pytest.mark.parametrize(
    "query",
    [
        "SELECT CASE WHEN true THEN 1 ELSE 2 -- the usual fee\n END",
        "SELECT CASE WHEN true THEN 1 /* the usual fee */ END",
        "SELECT 'a; commit', 1 AS \"b; end\" -- c; begin",
        "DO $body$ DECLARE n int; BEGIN n := 1; END $body$",
    ],
)
async def test_comments_and_quoted_text_do_not_hide_a_rollback(bank, query):
    """Only the text of a query says whether asyncpg has committed."""
    bank.loses = False

    async def roll_back(client):
        async with undone(client.transaction()):
            await book(client, "debit")
            await client.execute(query)

    assert await across_failover(bank, "raw-asyncpg", roll_back) == (1, ["credit"])


@pytest.mark.parametrize(
    "query",
    [
        "-- early\nEND",
        "SELECT '--'; -- it's early\n commit",
        "SELECT 1 AS a$b$; COMMIT; SELECT 1 AS c$b$",
        "SELECT E'\\''; COMMIT; SELECT ''",
        "SELECT 1 /* /* */ ' */; COMMIT; SELECT ''",
    ],
)
async def test_comments_and_quoted_text_do_not_hide_a_commit(bank, query):
    """The rollback that follows must not excuse the loss of that commit."""

    async def debit(client):
        async with undone(client.transaction()):
            await book(client, "debit")
            await client.execute(query)

    assert await across_failover(bank, "raw-asyncpg", debit) == (2, ["debit", "credit"])


@pytest.mark.parametrize("kind", [*WATCHED, "store"])
@pytest.mark.parametrize("is_lost_later", [False, True])
async def test_open_once_is_checked_only_after_its_commit(bank, kind, is_lost_later):
    """Another transaction's check cannot see its marker, and must look again afterwards."""
    bank.loses = False

    @contextlib.asynccontextmanager
    async def debiting():
        if kind == "store":
            async with bank.store.transaction() as tx:
                assert await current_job().once(tx, "debit")
                yield
        else:
            async with connect(kind, bank.url) as client, client.transaction():
                assert await current_job().once(client.subject, "debit")
                yield

    @bank.task()
    async def transfer():
        bank.runs += 1
        async with debiting():
            await bank.fail_over_async()
            await bank.book("fee")
        if is_lost_later and bank.runs == 1:
            marker = keys.once(current_job().id, "debit")
            await (await Records(bank.store).writer()).delete_record(marker, None)
        await bank.book("credit")

    status = await bank.finish(await transfer.enqueue())
    assert (status.state, bank.runs) == ("succeeded", 1 + is_lost_later)
    assert bank.ledger() == ["fee", "credit"]


@pytest.mark.parametrize("kind", ["raw-asyncpg", "connection-psycopg"])
async def test_commit_in_plain_sql_ends_the_transaction(bank, kind):
    """Its block is still open when the job builds on the commit, which is lost."""

    @bank.task()
    async def transfer():
        bank.lag()
        async with connect(kind, bank.url) as client, client.transaction():
            await book(client, "debit")
            await client.execute("COMMIT")
            await bank.fail_over_async()
            await bank.book("credit")

    await bank.finish(await transfer.enqueue())
    assert bank.ledger() == ["debit", "credit"]


async def test_at_most_once_does_not_start_over_in_a_later_attempt(bank):
    """Its marker is lost too, but the worker knows that it has called the function."""

    async def fail_first(handle, call_next):
        if handle.job.attempts == 1:
            raise OSError
        return await call_next()

    @bank.task(at_most_once=True, middlewares=[fail_first])
    async def pay():
        bank.runs += 1
        bank.lag()
        await bank.book("debit")
        await bank.fail_over_async("DELETE FROM alkstore.__alkstore_records WHERE key ~ '^begun/'")

    status = await bank.finish(await pay.enqueue())
    assert (status.state, bank.runs) == ("failed", 1)
    assert "lost commits" in status.last_error
