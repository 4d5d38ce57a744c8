"""Searches and lists read few rows beside another queue's backlog, also behind a pooler."""

import json
from collections import defaultdict

import pytest
from sqlalchemy import CompoundSelect, Select
from test_plans_queues import PLANNER_SETTINGS, literal
from test_plans_records import ANALYZE, ROWS, TABLES, compiler, fill, most_rows

from alkstore_core.sql.ops import dead_letters, inspection, monitoring, search

pytestmark = [pytest.mark.slow, pytest.mark.oldest]

STATEMENTS = {
    f"{module.__name__}.{name}": value
    for module in (search, inspection, dead_letters, monitoring)
    for name, value in vars(module).items()
    if name.isupper() and isinstance(value, Select | CompoundSelect)
}
ARGUMENTS = {
    **dict.fromkeys(("pending", "running", "succeeded", "failed", "cancelled"), 1),
    **dict.fromkeys(("since", "after", "after_id"), 0),
    **dict.fromkeys(("until", "before_id", "before_time"), 2**40),
    **dict.fromkeys(("queue", "task"), "rare"),
    **dict.fromkeys(("limit", "span"), 10),
    **dict.fromkeys(("floor_time", "floor_id"), ROWS - 10),
    "few": search.FEW,
    "queues": '["rare", "empty"]',
    "ids": "[7, 9]",
}


@pytest.mark.parametrize("state", ["ready", "delayed"])
async def test_searching_a_queue_does_not_read_another_queues_jobs(store, sql, state):
    """One queue has 5,000 jobs. Each SQL statement that searches or lists the jobs of a different
    queue reads at most 100 rows.
    """
    await fill(sql, 1, ROWS)
    await sql.execute(
        f"UPDATE {TABLES[0]} SET state = '{state}'; UPDATE {TABLES[1]} SET id = -id;"
        f"UPDATE {TABLES[3]} SET enqueued_at = job_id;"
        f"UPDATE {TABLES[1]} SET queue = 'rare' WHERE id = {ROWS}; {ANALYZE}"
    )
    wrong = []
    runs = [(name, ARGUMENTS) for name in STATEMENTS]
    # These must also stop early in the long queue itself.
    long = ARGUMENTS | {"queue": "q", "queues": '["q"]'}
    bounded = ("SAMPLES", "LIST_DEAD", "COUNT_RETRIES", "LAST_DEATHS")
    runs += [(name, long) for name in STATEMENTS if name.endswith(bounded)]
    for name, arguments in runs:
        text, given, _ = compiler.request(STATEMENTS[name], defaultdict(lambda: None, arguments))
        call = "EXECUTE planned" + (f" ({', '.join(map(literal, given))})" if given else "")
        for settings in PLANNER_SETTINGS:
            await sql.execute(f"BEGIN; {settings}; PREPARE planned AS {text}")
            (run,) = json.loads(await sql.fetchval(f"EXPLAIN (ANALYZE, FORMAT JSON) {call}"))
            if most_rows(run["Plan"]) > 100:
                plan = await sql.fetch(f"EXPLAIN (COSTS OFF) {call}")
                wrong += [f"{name} with {settings}", *(line for (line,) in plan)]
            await sql.execute("ROLLBACK; DEALLOCATE planned")
    assert not wrong, "\n".join(wrong)
