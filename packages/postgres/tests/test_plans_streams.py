"""Counting and finding a stream's events does not read those of other streams."""

import json

import pytest
from test_plans_records import POOL, compiler, most_rows

from alkstore_core.sql.ops.many_streams import BOUNDS_MANY, COUNT_EVENTS_MANY
from alkstore_core.sql.ops.stream_control import COUNT_EVENTS, FIRST_SINCE

pytestmark = [pytest.mark.slow, pytest.mark.oldest]

EVENTS = "alkstore.__alkstore_events"
ARGUMENTS = {"after": 0, "until": 2**63 - 1, "limit": 50, "since": 1}
SETTINGS = (POOL, *(f"SET plan_cache_mode = force_{kind}_plan" for kind in ("generic", "custom")))


@pytest.mark.parametrize(
    "statement",
    [COUNT_EVENTS, FIRST_SINCE, COUNT_EVENTS_MANY, BOUNDS_MANY],
    ids=["count", "since", "count many", "bounds many"],
)
@pytest.mark.parametrize("analyze", [False, True], ids=["no statistics", "analyzed"])
async def test_a_stream_is_read_in_index_order(store, sql, statement, analyze):
    """Two streams have 20,000 events each, one after the other, and a third has five. In each
    stream, the statement uses the index on stream and offset, and reads at most 100 rows.
    """
    await sql.execute(
        f"ALTER TABLE {EVENTS} SET (autovacuum_enabled = false);"
        f"INSERT INTO {EVENTS} (stream, payload, created_at) "
        "SELECT 's' || g / 20000, '1', 1 FROM generate_series(0, 40004) AS g"
    )
    if analyze:
        await sql.execute(f"ANALYZE {EVENTS}")
    for stream in ("s0", "s1", "s2"):
        given = {"stream": stream, "streams": '["s2"]', "ranges": f'[["{stream}", 0, 99999]]'}
        text, values, _ = compiler.request(statement, ARGUMENTS | given)
        call = f"EXECUTE probe ({', '.join(map(repr, values))})"
        for settings in SETTINGS:
            await sql.execute(f"RESET ALL; {settings}; PREPARE probe AS {text}")
            plan = await sql.fetchval(f"EXPLAIN (ANALYZE, FORMAT JSON) {call}")
            await sql.execute("DEALLOCATE probe")
            assert "__alkstore_events_stream" in plan, (settings, plan)
            assert '"Sort"' not in plan or statement is BOUNDS_MANY, (settings, plan)
            assert most_rows(json.loads(plan)[0]["Plan"]) <= 100, (settings, plan)
