"""Record and ref lookups read a few rows, whatever the tables hold and the planner believes."""

import json

import pytest
from sqlalchemy.dialects.postgresql import asyncpg as dialect

from alkstore_core.sql.drivers.compile import Compiler
from alkstore_core.sql.ops import job_control, records

pytestmark = pytest.mark.once

TABLES = [f"alkstore.__alkstore_{name}" for name in ("jobs", "dead_jobs", "records")]
ANALYZE = f"ANALYZE {', '.join(TABLES)}"
ROWS = 5_000
REF = "7".zfill(32)
ARGUMENTS = {
    **dict.fromkeys(("now", "owner", "ttl", "expected")),
    "keys": '["k7", "k8"]',
    "refs": f'["{REF}"]',
    "writes": '[["k7", "1", "v", null, null]]',
    "record_key": "k7",
    "value": "1",
    "version": "v",
    "first": "k",
    "end": "l",
    "limit": 10,
}
STATEMENTS = {
    "FIND_JOBS": job_control.FIND_JOBS,
    **{
        name: getattr(records, name)
        for name in (
            "GET",
            "SCAN",
            "ADD",
            "SWAP",
            "DELETE",
            "EXPIRED",
            "DELETE_ORPHANS",
            "KEEP_OWNED",
        )
    },
}
POOL = "SET plan_cache_mode = force_generic_plan; SET enable_seqscan = off; SET jit = off"

compiler = Compiler(dialect.dialect()).for_schema("alkstore")


async def fill(sql, first, last):
    """Add live jobs, dead jobs and expired records, all with refs."""
    columns = (
        "id, headers, queue, payload, state, priority, run_at, created_at, attempts, "
        "max_attempts, visibility_timeout_s, backoff_base_s"
    )
    ref, series = "lpad(g::text, 32, '0')", f"FROM generate_series({first}, {last}) AS g"
    job = f"""g, '{{"alkstore-ref":"' || {ref} || '"}}', 'q', '1', 'ready', 0, 0, 0, 0, 1, 1, 1"""
    await sql.execute(
        f"INSERT INTO {TABLES[0]} ({columns}) SELECT {job} {series};"
        f"INSERT INTO {TABLES[1]} ({columns}, died_at) SELECT {job}, 0 {series};"
        f"INSERT INTO {TABLES[2]} SELECT 'k' || g, '1', 'v', g, {ref} {series}"
    )


def most_rows(node):
    """Return the largest number of rows that any step of a plan handled."""
    rows = (node["Actual Rows"] + node.get("Rows Removed by Filter", 0)) * node["Actual Loops"]
    return max([rows, *map(most_rows, node.get("Plans", ()))])


async def wasteful(sql):
    """Run the prepared statements, and return the plans of those that read many rows."""
    plans = []
    for name, statement in STATEMENTS.items():
        _, values, _ = compiler.request(statement, ARGUMENTS)
        listed = ", ".join("NULL" if value is None else f"'{value}'" for value in values)
        call = f'EXECUTE "{name}" ({listed})'
        await sql.execute("BEGIN")
        (run,) = json.loads(await sql.fetchval(f"EXPLAIN (ANALYZE, FORMAT JSON) {call}"))
        await sql.execute("ROLLBACK")
        if most_rows(run["Plan"]) > 100:
            plans += [name, *(line for (line,) in await sql.fetch(f"EXPLAIN (COSTS OFF) {call}"))]
    return "\n".join(plans)


@pytest.mark.parametrize("analyzed_at", [None, 0, 10, ROWS])
async def test_lookups_read_few_rows(store, sql, analyzed_at):
    """This holds for plans cached by the store's pool, and under an application's settings."""
    for table in TABLES:
        await sql.execute(f"ALTER TABLE {table} SET (autovacuum_enabled = false)")
    if analyzed_at is not None:
        await fill(sql, 1, analyzed_at)
        await sql.execute(ANALYZE)
    await sql.execute(POOL)
    for name, statement in STATEMENTS.items():
        await sql.execute(f'PREPARE "{name}" AS {compiler.request(statement, ARGUMENTS).sql}')
    await wasteful(sql)
    await fill(sql, (analyzed_at or 0) + 1, ROWS)

    found = {"cached": await wasteful(sql)}
    for settings in (
        POOL,
        "SET plan_cache_mode = force_generic_plan",
        "SET plan_cache_mode = force_custom_plan",
    ):
        await sql.execute(f"RESET ALL; DISCARD PLANS; {settings}")
        found[settings] = await wasteful(sql)
    assert not any(found.values()), "\n".join(f"{how}:\n{plan}" for how, plan in found.items())
