"""A Postgres role can manage queues and streams without the tables of records and locks."""

import uuid
from types import SimpleNamespace

import asyncpg
import pytest

from alkstore_core import App, EnqueueOpts, Fail
from alkstore_core._app.activity import _has_events
from alkstore_core._store.job_records.schedule_runs import death_record
from alkstore_core._store.job_records.stop_requests import request_keys
from alkstore_core._store.joined import JoinedStore
from alkstore_core._store.records import Records, record
from alkstore_core.fleet import Fleet
from alkstore_core.fleet._checks.attention import findings_by_worker
from alkstore_core.fleet._checks.failures import check_setbacks
from alkstore_core.fleet._checks.scope import Scope
from alkstore_core.overview import overview, stream_overview
from alkstore_core.sql.tables import dead_jobs, jobs
from alkstore_mem.testing import drain


@pytest.mark.slow
async def test_dead_jobs_and_consumers_need_no_other_tables(postgres_store, postgres_url, caplog):
    """The role redrives, purges and lists consumers, in a transaction that a denial would abort."""
    role, app = f"narrow_{uuid.uuid4().hex}", App(postgres_store)

    @app.task(name="bad", keep_logs=True)
    async def bad() -> None:
        raise Fail("no")

    await bad.enqueue()
    await bad.enqueue()
    await drain(app, collect_errors=True)
    dead, _ = await postgres_store.queue("bad").dead_jobs(5)
    (key,) = request_keys(dead)
    await (await Records(postgres_store).writer()).put_records([record(key, None, 60)])
    await postgres_store.stream("s").save_offset("c", 5)
    own = await asyncpg.connect(postgres_url)
    try:
        for privilege, table in [
            ("DELETE", "records"),
            *(("ALL", each) for each in ("records", "locks", "events_offset_seq")),
        ]:
            await own.execute(
                f"BEGIN; CREATE ROLE {role}; GRANT {role} TO CURRENT_USER;"
                f"GRANT USAGE ON SCHEMA alkstore TO {role};"
                f"GRANT ALL ON ALL TABLES IN SCHEMA alkstore TO {role};"
                f"GRANT ALL ON ALL SEQUENCES IN SCHEMA alkstore TO {role};"
                f"REVOKE {privilege} ON alkstore.__alkstore_{table} FROM {role}; SET ROLE {role}"
            )
            store = JoinedStore(postgres_store.join(own))
            (consumer,) = (await stream_overview(store, "s")).details
            assert (consumer.offset, consumer.state) == (5, "unknown")
            assert await Fleet(store).consumers("s") == [consumer]
            caplog.clear()
            assert await store.queue("bad").redrive(dead.id)
            assert ("earlier request to stop" in caplog.text) == (privilege == "DELETE")
            assert await store.queue("bad").purge_dead() == 1
            await own.execute("ROLLBACK")
    finally:
        await own.close()


@pytest.fixture
async def restrict(postgres_store, postgres_url):
    """Return a function that runs SQL on a role with all privileges, and returns its store."""
    role, own = f"narrow_{uuid.uuid4().hex}", await asyncpg.connect(postgres_url)

    async def store_after(sql):
        await own.execute(
            f"BEGIN; CREATE ROLE {role}; GRANT {role} TO CURRENT_USER;"
            f"GRANT USAGE ON SCHEMA alkstore TO {role};"
            f"GRANT ALL ON ALL TABLES IN SCHEMA alkstore TO {role};"
            f"GRANT ALL ON ALL SEQUENCES IN SCHEMA alkstore TO {role};"
            f"{sql.format(role=role)}; SET ROLE {role}"
        )
        return JoinedStore(postgres_store.join(own))

    yield store_after
    await own.close()


@pytest.mark.slow
@pytest.mark.parametrize("table", [jobs, dead_jobs], ids=["jobs", "dead_jobs"])
async def test_an_overview_needs_no_payloads(postgres_store, restrict, table):
    """The role can read every other column. Without the jobs' payloads, retries are unknown."""
    await postgres_store.queue("q").enqueue(1, EnqueueOpts(delay=600))
    columns = ", ".join(f'"{each.name}"' for each in table.c if each.name != "payload")
    store = await restrict(
        f"REVOKE ALL ON alkstore.{table.name} FROM {{role}};"
        f"GRANT SELECT ({columns}) ON alkstore.{table.name} TO {{role}}"
    )
    (queue,) = (await overview(store)).queues
    assert (queue.stats.delayed, queue.is_retrying_partial) == (1, table is jobs)


@pytest.mark.slow
async def test_a_redrive_into_a_group_deletes_no_record(postgres_store, restrict):
    """The job has no request to stop."""
    app = App(postgres_store)

    @app.task(name="bad")
    async def bad() -> None:
        raise Fail("no")

    await bad.using(group="g").enqueue()
    await drain(app, collect_errors=True)
    (dead,) = await postgres_store.queue("bad").dead_jobs(5)
    store = await restrict("REVOKE DELETE ON alkstore.__alkstore_records FROM {role}")
    assert await store.queue("bad").redrive(dead.id)


@pytest.mark.slow
async def test_a_burst_finds_events_without_records(postgres_store, restrict):
    """It cannot see a pause, and neither can its consumer."""
    await postgres_store.stream("s").publish(1)
    store = await restrict("REVOKE ALL ON alkstore.__alkstore_records FROM {role}")
    assert await _has_events(SimpleNamespace(store=store, stream="s", name="c"))


@pytest.mark.slow
@pytest.mark.parametrize("table", [jobs, dead_jobs], ids=["jobs", "dead_jobs"])
async def test_a_failing_schedule_runs_without_access_to_payloads(postgres_store, restrict, table):
    """One run has died and another is unfinished. The checks for findings work too."""
    await postgres_store.schedule("s", "@every 1h", "q", None)
    for _ in range(2):
        await Fleet(postgres_store).run_schedule("s")
    claimed = await postgres_store.queue("q").claim_one("w")
    await (await Records(postgres_store).writer()).put_records([death_record(claimed.job, "boom")])
    columns = ", ".join(f'"{each.name}"' for each in table.c if each.name != "payload")
    store = await restrict(
        f"REVOKE SELECT ON alkstore.{table.name} FROM {{role}};"
        f"GRANT SELECT ({columns}) ON alkstore.{table.name} TO {{role}}"
    )
    assert await Fleet(store).run_schedule("s")
    assert await check_setbacks(await Scope.read(store, await overview(store), 300, 1)) == []


@pytest.mark.slow
async def test_workers_are_listed_without_the_counts_of_jobs(restrict):
    """None of them is marked then."""
    store = await restrict("REVOKE ALL ON alkstore.__alkstore_dead_jobs FROM {role}")
    assert await findings_by_worker(store, [SimpleNamespace(last_failed_at=1)]) == {}
