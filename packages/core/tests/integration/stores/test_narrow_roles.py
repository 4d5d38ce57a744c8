"""A Postgres role can manage queues and streams without the tables of records and locks."""

import uuid

import asyncpg
import pytest

from alkstore_core import App, Fail
from alkstore_core._job_records.stop_requests import request_keys
from alkstore_core._store.joined import JoinedStore
from alkstore_core._store.records import Records, record
from alkstore_core.fleet import Fleet
from alkstore_core.overview import stream_overview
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
