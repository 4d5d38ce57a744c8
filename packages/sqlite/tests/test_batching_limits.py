"""Concurrent writes share statements, and no batch grows without bound."""

import asyncio
import random
import sqlite3
from contextlib import closing

import attrs
import pytest

from alkstore_core import EnqueueOpts, QueueOpts
from alkstore_core.sql.drivers import group_commit as runner
from alkstore_sqlite import _cleanup


@pytest.fixture
def writes(monkeypatch, store):
    """Record how many ops each transaction of the writer runs."""
    writer, seen = store._runtime.engine._writer, []
    execute, run_op = writer._execute, writer._run_op

    def counted(*arguments):
        seen[-1] += 1
        return run_op(*arguments)

    monkeypatch.setattr(runner, "GROUP_SECONDS", 60)
    monkeypatch.setattr(writer, "_execute", lambda *given: seen.append(0) or execute(*given))
    monkeypatch.setattr(writer, "_run_op", counted)
    return seen


async def test_concurrent_enqueues_with_different_options_share_one_statement(store, writes):
    """Many jobs are enqueued concurrently, with different priorities, delays and headers. The store
    combines the calls into one SQL statement. Each job is still stored with its own options, as if
    it had been enqueued alone.
    """
    choose = random.Random(14).choice
    top = 2**63 - 1
    options = [
        EnqueueOpts(
            priority=choose([0, 7, top, -top - 1]),
            max_attempts=choose([None, 1, top]),
            expires=choose([None, 60, top]),
            **choose([{}, {"delay": 0}, {"delay": 9}, {"delay": top}, {"run_at": 5}]),
            **choose([{}, {"headers": {"trace": f'é"\\😀{n}'}}]),
        )
        for n in range(60)
    ] + [EnqueueOpts(run_at=top)]
    handles = [store.queue("q"), store.queue("q", QueueOpts(dead_letter_retention_s=3))]
    calls = [(choose(handles), [n, "\0😀"], opts) for n, opts in enumerate(options)]

    ids = await asyncio.gather(*(queue.enqueue(*rest) for queue, *rest in calls))

    assert [1] == writes
    assert sorted(ids) == ids
    for id_, (queue, *rest) in zip(ids, calls, strict=True):
        alone = await queue.get_job(await queue.enqueue(*rest))
        assert attrs.evolve(alone, id=id_) == await queue.get_job(id_)


@pytest.mark.parametrize("kind", ["jobs", "events"])
async def test_statements_and_commits_are_bounded_by_bytes(store, writes, monkeypatch, kind):
    """Concurrent enqueues or publishes normally share SQL statements and commits. When their
    payloads together exceed a size limit, they are divided over several statements and commits. The
    ids that they return still follow the order of the calls.
    """
    monkeypatch.setattr(runner, "MERGE_BYTES", 25_000)
    monkeypatch.setattr(runner, "GROUP_BYTES", 50_000)
    write = store.queue("q").enqueue if kind == "jobs" else store.stream("s").publish

    ids = await asyncio.gather(*(write("x" * size) for size in [10_000] * 6 + [90_000, 1]))

    assert list(range(1, 9)) == ids
    assert [2, 1, 1, 1] == writes


async def test_purge_searches_without_the_write_lock(store, clock, path, sql, monkeypatch):
    """`purge_dead` first searches for old dead jobs and then deletes them. The search succeeds even
    while another connection holds SQLite's write lock. Only old dead jobs of the requested queue
    are deleted.
    """
    monkeypatch.setattr(_cleanup, "WINDOW", 4)
    for name in ("q", "other"):
        await store.queue(name).enqueue_many(range(30), EnqueueOpts(expires=1))
        await clock.advance(2)
        await store.queue(name).sweep_expired()
    sql("UPDATE __alkstore_dead_jobs SET died_at = 5 WHERE id % 10 IN (0, 9)")

    with closing(sqlite3.connect(path, isolation_level=None)) as other:
        read = _cleanup.AutoSession._rows

        async def read_while_locked(*args, **kwargs):
            other.execute("BEGIN IMMEDIATE")
            rows = await read(*args, **kwargs)
            other.execute("ROLLBACK")
            return rows

        with monkeypatch.context() as patch:
            patch.setattr(_cleanup.AutoSession, "_rows", read_while_locked)
            assert 0 == await store.queue("q").purge_dead(5)

    assert 3 == await store._runtime.engine.auto.purge_dead("q", 6, 3)
    assert 3 == await store.queue("q").purge_dead(6)
    assert [("other", 30), ("q", 24)] == sql(
        "SELECT queue, count(*) FROM __alkstore_dead_jobs GROUP BY 1"
    )


async def test_bulk_deletes_are_bounded_by_bytes(store, clock, writes, monkeypatch):
    """A bulk delete removes only a limited number of bytes in each transaction. With five large
    rows of which only two fit that limit, `sweep_expired`, `purge_dead` and `trim_to` each use
    three transactions to delete all five.
    """
    monkeypatch.setattr(_cleanup, "BATCH_BYTES", 25_000)
    monkeypatch.setattr(_cleanup, "MAX_DEFERRALS", 0)
    queue, stream, payloads = store.queue("q"), store.stream("s"), ["x" * 10_000] * 5
    await queue.enqueue_many(payloads, EnqueueOpts(expires=1))
    await asyncio.gather(*map(stream.publish, payloads))
    await clock.advance(2)

    # Each search begins with an empty write, and a sweep also searches for retired jobs.
    for call, searches in (
        (queue.sweep_expired, 2),
        (queue.purge_dead, 1),
        (lambda: stream.trim_to(5), 1),
    ):
        writes.clear()
        assert 5 == await call()
        assert [1] * (3 + searches) == writes
