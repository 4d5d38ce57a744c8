"""The checkpoints of concurrent workflows share a statement."""

import asyncio
import math

import pytest
from server import sqlalchemy_url
from sqlalchemy import text
from sqlalchemy.ext.asyncio import create_async_engine
from waiting import BLOCKED, until

from alkstore_core import App, DatabaseError, StopToken, current_job
from alkstore_core.spi import RecordWrite
from alkstore_core.support.failed_writes import not_written
from alkstore_postgres import PostgresOpts, PostgresStore
from alkstore_postgres._connection import batching
from alkstore_postgres._ops import step_batches

pytestmark = pytest.mark.slow

TABLE = "alkstore.__alkstore_records"
COMMITS = f"SELECT count(DISTINCT xmin::text) FROM {TABLE} WHERE key LIKE 'step/%'"
INSERT = f"INSERT INTO {TABLE} (key, value, version) VALUES ($1, '0', 'other')"
TRIGGER = f"""
CREATE SEQUENCE tries;
CREATE FUNCTION hook() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN {{}}; RETURN NEW; END $$;
CREATE TRIGGER hook BEFORE INSERT ON {TABLE} FOR EACH ROW EXECUTE FUNCTION hook();
"""


def step(name, value="1"):
    """Return the record of a step."""
    return RecordWrite(f"step/{name}", value, "mine", 60, "owner")


async def saver(store):
    """Return a function that starts to save a record, by default in the current epoch."""
    auto = store._runtime.engine.auto
    current = await auto.read_epoch()
    return lambda write, epoch=current: asyncio.create_task(auto.add_records_in(epoch, [write]))


async def test_concurrent_steps_share_a_commit(store, sql):
    """Each record is stored with its own value, version, lifetime and owner."""
    save, before = await saver(store), await store.now()
    writes = [step(n, f'"{n} é \\\\ {{,}}"') for n in range(9)]

    assert await asyncio.gather(*map(save, writes)) == [1] * 9

    assert await sql.fetchval(COMMITS) == 1
    rows = await sql.fetch(f"SELECT * FROM {TABLE} WHERE key LIKE 'step/%' ORDER BY key")
    assert [(r["key"], r["value"], r["version"], 60, r["owner"]) for r in rows] == writes
    assert before <= rows[0]["expires_at"] - 60 <= await store.now()


async def test_each_step_gets_its_own_answer(store, sql):
    """A key that is stored, or earlier in the batch, keeps its value unless it has expired."""
    save = await saver(store)
    await sql.executemany(INSERT, [("step/taken",), ("step/old",)])
    await sql.execute(f"UPDATE {TABLE} SET expires_at = 1 WHERE key = 'step/old'")
    writes = [step("taken"), step("new"), step("new", "2"), step("old")]

    assert await asyncio.gather(*map(save, writes)) == [0, 1, 0, 1]

    stored = dict(await sql.fetch(f"SELECT key, value FROM {TABLE} WHERE key LIKE 'step/%'"))
    assert stored == {"step/taken": "0", "step/new": "1", "step/old": "1"}


async def test_a_call_with_several_steps_saves_them_all(store, sql):
    """A batch takes only calls with a single record."""
    auto = store._runtime.engine.auto

    assert await auto.add_records_in(await auto.read_epoch(), [step("a"), step("b")]) == 2

    assert await sql.fetchval(f"SELECT count(*) FROM {TABLE} WHERE key LIKE 'step/%'") == 2


async def test_a_batch_is_limited_in_bytes(store, sql, monkeypatch):
    """Steps whose values together exceed the limit get separate statements."""
    monkeypatch.setattr(batching, "MAX_BYTES", 3)
    save = await saver(store)

    assert await asyncio.gather(save(step("a", "11")), save(step("b", "22"))) == [1, 1]

    assert await sql.fetchval(COMMITS) == 2


async def test_the_lock_timeout_ends_with_the_batch(postgres_url):
    """The next user of the application's connection finds its own setting."""
    engine = create_async_engine(
        sqlalchemy_url(postgres_url),
        pool_size=1,
        max_overflow=0,
        connect_args={"server_settings": {"lock_timeout": "77s"}},
    )
    try:
        async with PostgresStore(engine) as store:
            save = await saver(store)
            assert await asyncio.gather(save(step("a")), save(step("b"))) == [1, 1]
            async with engine.connect() as connection:
                assert await connection.scalar(text(COMMITS)) == 1
                assert await connection.scalar(text("SHOW lock_timeout")) == "77s"
    finally:
        await engine.dispose()


async def test_steps_of_another_epoch_are_not_saved(store, sql):
    """A workflow that may have lost commits cannot save a step in the batch of a newer one."""
    save = await saver(store)
    calls = [save(step("a")), save(step("b"), "old"), save(step("c"), "old"), save(step("d"))]

    assert await asyncio.gather(*calls) == [1, None, None, 1]

    keys = await sql.fetch(f"SELECT key FROM {TABLE} WHERE key LIKE 'step/%' ORDER BY key")
    assert [key for (key,) in keys] == ["step/a", "step/d"]


@pytest.mark.parametrize("commits", [True, False])
async def test_a_blocked_step_holds_up_no_other(postgres_url, sql, monkeypatch, commits):
    """Steps of the same batch and of later ones are saved while more steps than lanes wait."""
    monkeypatch.setattr(batching, "QUICK_COMMIT_S", math.inf)
    async with PostgresStore(postgres_url, opts=PostgresOpts(statement_timeout=600)) as store:
        save, blocked = await saver(store), []
        await save(step("first"))
        await sql.execute("BEGIN")
        try:
            for n in range(batching.LANES + 1):
                await sql.execute(INSERT, f"step/held{n}")
                before, held, after = (save(step(f"{name}{n}")) for name in ("a", "held", "z"))
                blocked.append(held)
                async with asyncio.timeout(25):
                    assert [await before, await after, await save(step(n))] == [1, 1, 1]
            assert not any(each.done() for each in blocked)
        finally:
            await sql.execute("COMMIT" if commits else "ROLLBACK")
        assert set(await asyncio.gather(*blocked)) == {0 if commits else 1}


async def test_workflows_finish_while_one_waits_for_a_lock(store, sql):
    """Five workflows save a step at once. The blocked one goes on later, without a retry."""
    app, stop, together, charged = App(store), StopToken(), asyncio.Barrier(5), []

    async def charge(n: int) -> None:
        charged.append(n)
        await together.wait()

    @app.workflow(keep_result=600)
    async def order(n: int) -> None:
        await current_job().step("charge", charge, n)
        await current_job().step("ship", asyncio.sleep, 0)

    held, *others = [await order.enqueue(n) for n in range(5)]
    wait = f"IF NEW.key LIKE 'step/{held.id}/%' THEN PERFORM pg_advisory_xact_lock(1); END IF"
    await sql.execute(TRIGGER.format(wait) + "SELECT pg_advisory_lock(1)")
    worker = asyncio.create_task(app.run(stop=stop, signals=False))
    try:
        for ref in others:
            await ref.result(timeout=25)
        await until(lambda: sql.fetchval(BLOCKED))
        await sql.execute("SELECT pg_advisory_unlock(1)")
        await held.result(timeout=25)
    finally:
        stop.stop()
        await worker
    assert sorted(charged) == list(range(5))


@pytest.mark.parametrize("is_quick", [True, False])
async def test_steps_wait_for_earlier_statements_only_on_a_quick_server(
    store, sql, monkeypatch, is_quick
):
    """On a slow server a step is sent at once, however many statements are in flight."""
    monkeypatch.setattr(batching, "QUICK_COMMIT_S", math.inf if is_quick else 0)
    save, calls = await saver(store), []
    await save(step("first"))
    waiting = (
        f"SELECT count(*) = $1 FROM pg_locks WHERE relation = '{TABLE}'::regclass AND NOT granted "
    )
    waiting += "AND database = (SELECT oid FROM pg_database WHERE datname = current_database())"
    async with sql.transaction():
        await sql.execute(f"LOCK {TABLE}")
        for n in range(1, 5):
            calls.append(save(step(n)))
            await until(lambda n=n: sql.fetchval(waiting, min(n, 2) if is_quick else n))
        (group,) = store._runtime.engine._driver._coalescer._groups.values()
        assert group.lanes == (2 if is_quick else 4)
    assert await asyncio.gather(*calls) == [1] * 4


async def test_a_rejected_step_fails_alone(store, sql):
    """The other steps of its batch are saved."""
    save = await saver(store)
    await sql.execute(f"ALTER TABLE {TABLE} ADD CHECK (key <> 'step/b')")

    a, b, c = await asyncio.gather(*(save(step(name)) for name in "abc"), return_exceptions=True)

    assert (a, b.not_written, c) == (1, True, 1)


async def test_a_batch_with_an_unknown_outcome_is_not_sent_again(store, sql):
    """The caller gets the error, because it could mistake its own record for another run's."""
    save = await saver(store)
    await sql.execute(
        TRIGGER.format(
            "PERFORM nextval('tries'), pg_terminate_backend(pg_backend_pid()), pg_sleep(9)"
        )
    )

    with pytest.raises(DatabaseError, match="unknown"):
        await save(step("a"))

    assert await sql.fetchval("SELECT last_value FROM tries") == 1


async def test_a_step_that_got_no_connection_is_not_tried_again(store, monkeypatch):
    """A second try would make the caller wait for the pool twice."""
    auto, tries = store._runtime.engine.auto, []
    save = await saver(store)

    async def fail(_mode, op, *_args):
        tries.append(op)
        raise not_written(DatabaseError("no free connection")) from TimeoutError()

    monkeypatch.setattr(auto._driver, "run", fail)

    with pytest.raises(DatabaseError, match="no free connection"):
        await save(step("a"))

    assert tries == [step_batches.try_add]


@pytest.mark.parametrize("reason", ["pooler", "no set_config", "large", "no step"])
async def test_some_records_are_saved_alone(postgres_url, sql, reason):
    """A batch needs `set_config` and a direct connection, and takes only small checkpoints."""
    if reason == "no set_config":
        await sql.execute("REVOKE EXECUTE ON FUNCTION set_config FROM PUBLIC")
    value = "1" * (step_batches.MAX_LENGTH + (reason == "large"))
    prefix = "once" if reason == "no step" else "step"
    async with PostgresStore(
        postgres_url, opts=PostgresOpts(pgbouncer=reason == "pooler")
    ) as store:
        save = await saver(store)
        await asyncio.gather(*(save(step(n, value)._replace(key=f"{prefix}/{n}")) for n in "ab"))
    assert await sql.fetchval(COMMITS.replace("step", prefix)) == 2
