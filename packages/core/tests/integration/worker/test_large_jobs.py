"""A job that may not fit in memory is claimed before its payload is read, and fails by itself."""

import asyncio
import os
import sys

import pytest
from task_rig import reaches, running
from waiting import until

from alkstore_core import App, DeadJob, EnqueueOpts, current_job, open_store
from alkstore_core._app.supervisor.recovery import claimed_jobs
from alkstore_core._store.records import Records
from alkstore_core._worker.jobs import isolation, slots
from alkstore_core.fleet import Fleet
from alkstore_core.spi import Share
from alkstore_core.sql.ops import claims, oversized
from alkstore_core.support import memory
from alkstore_core.support.sizes import LARGE_PAYLOAD_BYTES

LARGE = "x" * 2000


@pytest.fixture(params=["sqlite", "postgres"])
async def store(request, tmp_path):
    """Open an empty store."""
    is_file = request.param == "sqlite"
    url = f"sqlite:///{tmp_path}/app.db" if is_file else request.getfixturevalue("postgres_url")
    async with open_store(url) as opened:
        yield opened


on_sqlite = pytest.mark.parametrize("store", ["sqlite"], indirect=True)


@pytest.fixture(autouse=True)
def small_limits(monkeypatch):
    """Make claims treat a payload of over 1,000 bytes as large."""
    monkeypatch.setattr(claims, "LARGE_PAYLOAD_BYTES", 1000)
    monkeypatch.setattr(slots, "BATCH_BYTES", 1000)


@pytest.fixture
def room(monkeypatch):
    """A list whose item is the largest payload that SQLite has the memory to change."""
    room = [1000]
    monkeypatch.setattr(oversized, "_writable_at", lambda _: room[0])
    oversized.report.cache_clear()
    return room


@pytest.mark.parametrize("queues", [["q"], ["q", "other"]])
@pytest.mark.parametrize("limit", [1, 5])
async def test_a_claim_leaves_a_large_payload_unread(store, queues, limit):
    """A worker's claim counts the attempt, ends at that job and does not call the queue empty."""
    large, _ = await store.queue("q").enqueue_many([LARGE, "small"])
    share = Share(dict.fromkeys(queues, limit), limit)
    claimed = await store._runtime.engine.auto.claim_many([share], "w", max_bytes=500)
    assert [(job.id, job.attempts, job.payload) for job in claimed.jobs] == [(large, 1, b"")]
    assert "q" not in claimed.empty


async def test_a_raw_claim_has_the_whole_payload(store):
    """The core contract's claims read every payload."""
    await store.queue("q").enqueue_many([LARGE, LARGE])
    assert [h.job.payload_as(str) for h in await store.queue("q").claim_batch("w", 5)] == [
        LARGE
    ] * 2


async def test_a_large_job_runs_alone_with_its_payload(store):
    """Among quick jobs, which are prefetched, each large one runs when no other is claimed."""
    app, beside, attempts = App(store), [], []

    @app.task
    async def work(text: str) -> None:
        attempts.append(current_job().attempt)
        if text:
            beside.append((text, (await store.queue(work.name).stats()).processing))

    for text in [""] * 80 + [LARGE, "", LARGE] + [""] * 20:
        await work.enqueue(text)
    async with running(app):
        await until(lambda: len(attempts) == 103 and len(beside) == 2)
    assert (beside, set(attempts)) == ([(LARGE, 1)] * 2, {1})


async def test_an_unreadable_job_dies_by_itself(store, monkeypatch):
    """If reading raises `MemoryError`, the job uses its own attempts and its error names it."""
    app, ran, alerts = App(store), [], []

    @app.task
    async def alert(dead: DeadJob) -> None:
        alerts.append(dead.error)

    @app.task(max_attempts=2, backoff=0, on_dead=alert)
    async def work(text: str) -> None:
        ran.append((text, current_job().attempt))

    async def get_job(*_):
        raise MemoryError

    monkeypatch.setattr(type(store._runtime.engine.auto), "get_job", get_job)
    _, ref, _ = [await work.enqueue(text) for text in ("a", LARGE, "b")]
    async with running(app):
        await until(lambda: alerts and len(ran) == 2)
    assert sorted(ran) == [("a", 1), ("b", 1)]
    assert alerts[0].startswith("cannot read job 2: its payload of over 16 MiB")
    assert (await ref.status()).attempts == 2


@on_sqlite
async def test_a_long_large_job_does_not_block_the_next(store, monkeypatch):
    """A large job that waits for another large job gets it started after `LARGE_S`."""
    monkeypatch.setattr(isolation, "LARGE_S", 0.05)
    monkeypatch.setattr(isolation, "DRAIN_S", 0.05)
    app, both = App(store, grace=0), asyncio.Barrier(2)

    @app.task(keep_result=60)
    async def work(text: str) -> None:
        await both.wait()

    refs = [await work.enqueue(LARGE) for _ in range(2)]
    async with running(app):
        for ref in refs:
            await reaches(ref, state="succeeded")


@pytest.mark.slow
async def test_supervisors_and_operators_do_not_read_a_large_payload(store, monkeypatch):
    """A supervisor finds the claimed job, and an operator cancels it, without its payload."""
    job_id = await store.queue("q").enqueue("x" * LARGE_PAYLOAD_BYTES)
    session = store._runtime.engine.auto
    await session.claim_many([Share({"q": 1}, 1)], "w", max_bytes=1)
    report = type("Report", (), {"worker_ids": ["w"]})
    found = [job async for job in claimed_jobs(Records(store), report, 0)]
    assert [(job.id, job.payload) for job in found] == [(job_id, b"")]
    assert await session.sample_payloads(["q"]) == {}
    monkeypatch.setattr(type(session), "get_job", None)
    assert await Fleet(store).cancel("q", job_id)


@on_sqlite
@pytest.mark.parametrize("queues", [["q"], ["q", "other"]])
async def test_sqlite_passes_over_a_job_that_it_cannot_change(
    store, room, queues, monkeypatch, caplog
):
    """The job is named once and stays pending. With more memory, its queue is woken to claim it."""
    session, share = store._runtime.engine.auto, Share(dict.fromkeys(queues, 5), 5)
    monkeypatch.setattr(oversized, "RECHECK_S", 0)
    large, small = await store.queue("q").enqueue_many([LARGE, "small"])
    claimed = await session.claim_many([share], "w", max_bytes=500)
    assert [job.id for job in claimed.jobs] == [small]
    assert caplog.text.count(f"job {large} stays pending") == 1
    room[0] = 5000
    assert (await session.next_due(["q"]))["q"] == 0
    claimed = await session.claim_many([share], "w", max_bytes=500)
    assert [(job.id, job.attempts) for job in claimed.jobs] == [(large, 1)]


async def test_sqlite_does_not_promote_or_sweep_such_a_job(tmp_path, clock, room, caplog):
    """A due or expired job is left as it is too, and the jobs behind it are not."""
    async with open_store(f"sqlite:///{tmp_path}/app.db", clock=clock) as store:
        queue = store.queue("q")
        large, small = await queue.enqueue_many([LARGE, "small"], EnqueueOpts(delay=1))
        await queue.enqueue_many([LARGE, "small"], EnqueueOpts(expires=1))
        await clock.advance(2)
        assert [handle.job.id for handle in await queue.claim_batch("w", 5)] == [small]
        assert await queue.claim_batch("w", 5) == []
        assert await queue.sweep_expired() == 1
    assert f"job {large} stays pending" in caplog.text


@pytest.mark.skipif(os.name == "nt", reason="it describes Linux's files")
@pytest.mark.parametrize(
    ("files", "spare"),
    [
        ({}, sys.maxsize),
        ({"meminfo": "MemAvailable: 7 kB\nSwapFree: 1 kB"}, 8192),
        (
            {"self/limits": "Max address space  5000  unlimited", "self/status": "VmSize: 1 kB"},
            3976,
        ),
        ({"self/limits": "Max data size  unlimited  unlimited"}, sys.maxsize),
        (
            {
                "self/cgroup": "0::/a/b",
                "a/b/memory.max": "max",
                "a/memory.max": "900\n",
                "a/memory.stat": "anon_thp 5\nanon 200\nfile 700",
            },
            700,
        ),
        (
            {
                "self/cgroup": "4:memory:/docker/hidden",
                "memory/memory.limit_in_bytes": "900",
                "memory/memory.stat": "total_rss 100",
            },
            800,
        ),
    ],
)
def test_spare_memory(tmp_path, monkeypatch, files, spare):
    """The host, an rlimit and each enclosing cgroup can limit the memory."""
    for name, text in files.items():
        (tmp_path / name).parent.mkdir(parents=True, exist_ok=True)
        (tmp_path / name).write_text(text)
    monkeypatch.setattr(memory, "PROC", tmp_path)
    monkeypatch.setattr(memory, "CGROUPS", tmp_path)
    assert memory.spare_memory() == spare
