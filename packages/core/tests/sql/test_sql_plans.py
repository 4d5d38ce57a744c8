"""SQLite's query plans for the frequent statements use the intended indexes."""

import random
import re
from collections import defaultdict

import pytest
from sqlalchemy.dialects import sqlite

from alkstore_core.spi import Entry
from alkstore_core.sql.drivers.compile import Compiler
from alkstore_core.sql.ops import (
    children,
    claim_shares,
    claims,
    dead_letters,
    inspection,
    job_control,
    many_streams,
    queues,
    record_previews,
    record_pruning,
    records,
    search,
    settling,
    signals,
    stream_control,
    streams,
    waits,
)

READY = "SEARCH __alkstore_jobs USING INDEX __alkstore_jobs_ready (queue=?)"
DELAYED = "SEARCH __alkstore_jobs USING INDEX __alkstore_jobs_delayed"
PROCESSING = "SEARCH __alkstore_jobs USING INDEX __alkstore_jobs_processing"
EXPIRY = "SEARCH __alkstore_jobs USING INDEX __alkstore_jobs_expiry"
BY_ID = "SEARCH __alkstore_jobs USING INTEGER PRIMARY KEY (rowid=?)"
STREAM = "SEARCH __alkstore_events USING INDEX __alkstore_events_stream (stream=? AND offset>?)"
STREAM_ONLY = "SEARCH __alkstore_events USING INDEX __alkstore_events_stream"
STREAM_RANGE = f"{STREAM_ONLY} (stream=? AND offset>? AND offset<?)"
DEAD = "SEARCH __alkstore_dead_jobs USING INDEX __alkstore_dead_jobs_queue"
RECORD = "SEARCH __alkstore_records USING INDEX sqlite_autoindex___alkstore_records_1"
BY_KEY = f"{RECORD} (key=?)"
BY_REF = {
    f"SEARCH __alkstore_{table} USING INDEX __alkstore_{table}_ref (headers>? AND headers<?)"
    for table in ("jobs", "dead_jobs")
}

PLANS = {
    "find jobs": (job_control.FIND_JOBS, {*BY_REF, BY_ID, BY_ID.replace("_jobs", "_dead_jobs")}),
    "locate jobs": (
        job_control.LOCATE_JOBS,
        {*BY_REF, BY_ID, BY_ID.replace("_jobs", "_dead_jobs")},
    ),
    "ended refs": (job_control.ENDED_REFS, {step for step in BY_REF if "dead" not in step}),
    "claimed refs": (
        job_control.CLAIMED_REFS,
        {BY_ID, f"{PROCESSING} (queue=? AND claim_expires_at>?)", max(BY_REF)},
    ),
    "locate waits": (waits.LOCATE_WAITS, {*BY_REF, BY_ID, BY_ID.replace("_jobs", "_dead_jobs")}),
    "locate delayed": (waits.LOCATE_DELAYED, {BY_ID, f"{DELAYED} (queue=? AND run_at>?)"}),
    "samples": (search.SAMPLES, {READY, *(f"{i} (queue=?)" for i in (DELAYED, PROCESSING, DEAD))}),
    "list dead": (dead_letters.LIST_DEAD, {f"{DEAD} (queue=? AND id>?)"}),
    "claim by id": (claims.SMALL_BY_ID, {BY_ID}),
    "end waits": (waits.END_WAITS, {BY_ID}),
    "settle: KEEP": (settling.KEEP, {BY_ID}),
    "settle: WAIT": (settling.WAIT, {BY_ID}),
    "promote to": (job_control.PROMOTE_TO, {BY_ID}),
    **{
        f"settle: {name}": (getattr(settling, name), {BY_ID})
        for name in ("ACK", "LIVE", "EXTEND", "RETRY", "RELEASE", "SNOOZE", "REFUND")
    },
    "delete records": (settling.DELETE_RECORDS, {BY_KEY}),
    "unclaimed past expiry": (
        dead_letters.UNCLAIMED_PAST_EXPIRY,
        {f"{EXPIRY} (queue=? AND state=? AND expires_at<?)"},
    ),
    "snooze": (job_control.SNOOZE, {BY_ID}),
    "promote one": (job_control.PROMOTE, {BY_ID}),
    "promote many": (job_control.PROMOTE_MANY, {BY_ID}),
    "delete unclaimed": (job_control.DELETE_UNCLAIMED, {BY_ID}),
    "delete many unclaimed": (job_control.DELETE_UNCLAIMED_MANY, {BY_ID}),
    "count children": (children.COUNT_CHILDREN, {*BY_REF, f"{RECORD} (key>? AND key<?)"}),
    "first unfinished child": (children.FIRST_UNFINISHED, {max(BY_REF)}),
    "last unfinished child": (children.LAST_UNFINISHED, {max(BY_REF)}),
    "get records": (records.GET, {BY_KEY}),
    "scan records": (records.SCAN, {f"{RECORD} (key>? AND key<?)"}),
    # This statement sorts its input batch, not the table.
    "add records": (records.ADD, {BY_KEY, "USE TEMP B-TREE FOR ORDER BY"}),
    "get previews": (record_previews.GET, {BY_KEY}),
    "scan previews": (record_previews.SCAN, {f"{RECORD} (key>? AND key<?)"}),
    "swap record": (records.SWAP, {BY_KEY}),
    "swap records": (records.SWAP_MANY, {BY_KEY, "USE TEMP B-TREE FOR ORDER BY"}),
    "scan prefixes": (
        records.SCAN_PREFIXES,
        {f"{RECORD} (key>? AND key<?)", BY_KEY.replace("__alkstore_records", "found", 1)},
    ),
    "delete record": (records.DELETE, {BY_KEY}),
    "expired records": (
        record_pruning.EXPIRED,
        {"SEARCH __alkstore_records USING INDEX __alkstore_records_expiry (expires_at<?)"},
    ),
    "delete orphans": (record_pruning.DELETE_ORPHANS, {BY_KEY, *BY_REF}),
    "keep owned": (record_pruning.KEEP_OWNED, {BY_KEY}),
    "probe": (
        claims.PROBE,
        {
            f"{DELAYED} (queue=? AND run_at<?)",
            f"{PROCESSING} (queue=? AND claim_expires_at<?)",
            f"{EXPIRY} (queue=? AND state=? AND expires_at<?)",
        },
    ),
    "read chosen": (claim_shares.READ_IF_SMALL, {BY_ID}),
    "candidates": (
        claim_shares.CANDIDATES,
        {
            READY,
            f"{DELAYED} (queue=? AND run_at<?)",
            f"{PROCESSING} (queue=? AND claim_expires_at<?)",
            f"{EXPIRY} (queue=? AND state=? AND expires_at<?)",
        },
    ),
    "best": (claims.BEST, {READY}),
    "best if small": (claims.BEST_IF_SMALL, {READY}),
    "claim": (claims.CLAIM, {BY_ID}),
    "claim many": (claims.CLAIM_MANY, {BY_ID}),
    "promote": (claims.PROMOTE, {BY_ID, f"{DELAYED} (queue=? AND run_at<?)"}),
    "set aside": (claims.SET_ASIDE, {BY_ID, f"{EXPIRY} (queue=? AND state=? AND expires_at<?)"}),
    "lapsed": (claims.LAPSED, {f"{PROCESSING} (queue=? AND claim_expires_at<?)"}),
    "requeue expired": (claims.REQUEUE_EXPIRED, {BY_ID}),
    "ack": (queues.ACK, {BY_ID}),
    "ack many": (queues.ACK_MANY, {BY_ID}),
    "ack ids": (queues.ACK_IDS, {BY_ID}),
    "extend": (queues.EXTEND, {BY_ID}),
    "extend many": (queues.EXTEND_MANY, {BY_ID}),
    "requeue": (queues.REQUEUE, {BY_ID}),
    "release": (queues.RELEASE, {BY_ID}),
    "bury": (dead_letters.BURY, {BY_ID}),
    "bury ids": (dead_letters.BURY_IDS, {BY_ID}),
    "drop ids": (dead_letters.DROP_IDS, {BY_ID}),
    "past expiry": (
        dead_letters.PAST_EXPIRY,
        {f"{EXPIRY} (queue=? AND state=? AND expires_at<?)"},
    ),
    "next due": (inspection.NEXT_DUE, {f"{DELAYED} (queue=?)", f"{PROCESSING} (queue=?)"}),
    "count events": (stream_control.COUNT_EVENTS, {STREAM_RANGE}),
    "count events of many": (many_streams.COUNT_EVENTS_MANY, {STREAM_RANGE}),
    "bounds of many": (many_streams.BOUNDS_MANY, {f"{STREAM_ONLY} (stream=?)"}),
    "first since": (stream_control.FIRST_SINCE, {STREAM_RANGE}),
    "read": (streams.READ, {STREAM}),
    "read from": (
        streams.READ_FROM,
        {STREAM, "SEARCH __alkstore_consumers USING PRIMARY KEY (stream=? AND consumer=?)"},
    ),
    "trim": (
        streams.TRIM,
        {
            "SEARCH __alkstore_events USING INTEGER PRIMARY KEY (rowid=?)",
            f"{STREAM_ONLY} (stream=? AND offset<?)",
        },
    ),
    "ready queues": (
        signals.READY_QUEUES,
        {"SEARCH __alkstore_jobs USING INDEX __alkstore_jobs_ready (queue>?)"},
    ),
    "stream tails": (
        signals.STREAM_TAILS,
        {f"{STREAM_ONLY} (stream=?)"},
    ),
    "channels since": (
        signals.CHANNELS_SINCE,
        {"SEARCH __alkstore_channels USING INTEGER PRIMARY KEY (rowid>?)"},
    ),
    "last notify": (signals.LAST_NOTIFY, {"SEARCH __alkstore_channels"}),
}

compiler = Compiler(sqlite.dialect())


def plan(db, statement):
    """How SQLite will run a statement: its steps on our tables, and every sort."""
    sql = compiler.request(statement, defaultdict(type(None))).sql
    steps = db.connection.exec_driver_sql(f"EXPLAIN QUERY PLAN {sql}", (None,) * sql.count("?"))
    # Which index counts as covering, and whether joins are marked, depends on SQLite's version.
    # Remove the words that differ between versions of SQLite.
    return {
        re.sub(r"COVERING |TABLE (\w+ AS )?| LEFT-JOIN$", "", step)
        for *_, step in steps
        if "__alkstore" in step or "TEMP B-TREE" in step
    }


def one_queue(db, put, take):
    """Insert 50,000 ready jobs into one queue, and nearly all events into one stream."""
    put(*[b"1"] * 50_000)
    db(streams.append, "s", [Entry(b"1")] * 50_000)
    db(streams.append, "t", [Entry(b"1")])


def skewed(db, put, take):
    """Insert jobs in every state into a few queues, most of them delayed, and fill two streams."""
    chance = random.Random(7)
    put(*[b"1"] * 30_000, delay=500, priority=9)
    for queue in ("q", "r", "s"):
        for _ in range(100):
            expires = chance.choice([None, 5, 5_000])
            delay = chance.choice([None, 5, 50])
            priority = chance.randrange(5)
            put(*[b"1"] * 60, queue=queue, delay=delay, expires=expires, priority=priority)
    take(5_000)
    take(2_000, queue="r")
    db.now = 1_100
    take(100)
    db(dead_letters.sweep, "s", 1_000)
    for stream in ("s", "t"):
        db(streams.append, stream, [Entry(b"1")] * 10_000)


@pytest.mark.slow
@pytest.mark.parametrize("analyze", [False, True], ids=["no statistics", "analyzed"])
@pytest.mark.parametrize("fill", [one_queue, skewed])
def test_frequent_statements_use_their_indexes(db, put, take, fill, analyze):
    """A SQLite database holds tens of thousands of jobs. The query plan of each frequently run SQL
    statement matches an expected plan, which uses the intended indexes. The cases vary the jobs'
    states, and whether `ANALYZE` has run.
    """
    fill(db, put, take)
    if analyze:
        db.connection.exec_driver_sql("ANALYZE")
    db.connection.commit()
    found = {name: plan(db, statement) for name, (statement, _) in PLANS.items()}
    assert {name: steps for name, (_, steps) in PLANS.items()} == found


@pytest.mark.slow
def test_stale_statistics_do_not_change_the_plans(db, put, take):
    """SQLite's `ANALYZE` gathers statistics while 50,000 jobs are ready. All the jobs are then
    claimed, which makes those statistics out of date. Each frequently run SQL statement still gets
    its expected query plan, which uses the intended indexes.
    """
    one_queue(db, put, take)
    db.connection.exec_driver_sql("ANALYZE")
    db.connection.commit()
    while take(10_000):
        pass
    found = {name: plan(db, statement) for name, (statement, _) in PLANS.items()}
    assert {name: steps for name, (_, steps) in PLANS.items()} == found
