"""Workers claim quick jobs before their slots are free. The simulator checks the time bounds."""

import asyncio
import contextlib
import json
from contextvars import ContextVar

import pytest

from alkstore_core import EnqueueOpts, JobState, StopToken
from alkstore_core._execution.admission import checks
from alkstore_core._state.limits import Limiter, Limits, Rate
from alkstore_core._store.records import Records, new_id
from alkstore_core._worker.jobs import intake, pool, prefetch, prefetched, slots
from alkstore_core._worker.state import Executor, QueueGroup, Route, Run
from alkstore_core.fleet import Fleet
from alkstore_core.spi import Share
from alkstore_core.support.shards import active_shard
from alkstore_core.worker import App, Worker, current_job
from alkstore_mem import MemStore
from alkstore_mem.testing import drain

SLOTS, FIRST, JOBS = 2, 50, 70
NEXT = FIRST + SLOTS
TENANT = ContextVar("tenant", default=None)
in_memory = pytest.mark.parametrize("url", ["mem"], indirect=True)


@pytest.fixture(autouse=True)
def _long_bounds(monkeypatch):
    """Prefetch as many jobs as have ended, for the whole test, on a machine of any speed."""
    monkeypatch.setattr(prefetched, "MAX_WAIT_S", 1000)
    for name in ("QUICK_S", "BATCH_S"):
        monkeypatch.setattr(prefetch, name, 1000)


async def until(condition):
    """Wait until an async function returns true."""
    async with asyncio.timeout(30):
        while not await condition():  # noqa: ASYNC110
            await asyncio.sleep(0.005)


class Shop:
    """An App whose jobs from number `FIRST` on block until `gate` is set."""

    def __init__(self, store, task=(), **options):
        self.store, self.started = store, []
        self.tenants, self.shards = set(), set()
        self.gate, self.stop, self._full = asyncio.Event(), StopToken(), asyncio.Event()
        self.app = App(store, **{"concurrency": SLOTS, **options})

        async def work(number: int) -> None:
            self.tenants.add(TENANT.get())
            TENANT.set(number)
            self.shards.add((current_job().shard, active_shard.get()))
            self.started.append((number, current_job().attempt))
            if number >= FIRST:
                self._full.set()
                await self.gate.wait()

        self.task = self.app.task(work, name="work", **dict(task))

    async def claimed(self):
        """Return the numbers of the claimed jobs."""
        jobs = await self.store.queue("work").jobs(state=JobState.PROCESSING)
        return [job.id - 1 for job in jobs]

    async def until_claimed(self, end):
        async def reached():
            return await self.claimed() == list(range(FIRST, end))

        await until(reached)

    async def finish(self):
        """Run all jobs, and return their numbers in the order of their starts."""

        async def is_empty():
            return not await self.store.queue("work").jobs()

        self.gate.set()
        await until(is_empty)
        assert {attempt for _, attempt in self.started} == {1}
        return [number for number, _ in self.started]

    @contextlib.asynccontextmanager
    async def blocked(self, **options_of_job_55):
        self.refs = await self.app.enqueue_many(
            self.task.using(**(options_of_job_55 if n == 55 else {})).bind(n) for n in range(JOBS)
        )
        running = asyncio.create_task(self.app.run(stop=self.stop, signals=False))
        try:
            await asyncio.wait_for(self._full.wait(), 30)
            yield self
        finally:
            self.stop.stop()
            self.gate.set()
            await running
        assert self.tenants == {None}, "a job has inherited another's context"


async def test_quick_jobs_are_prefetched(store):
    """A worker has finished 50 quick jobs, and the next ones block all of its slots. The worker
    claims the remaining jobs in advance, without starting them. When the slots become free, it
    starts each of them once, in order.
    """
    async with Shop(store).blocked() as shop:
        await shop.until_claimed(JOBS)
        assert len(shop.started) == NEXT
        assert await shop.finish() == list(range(JOBS))


@in_memory
@pytest.mark.parametrize(
    "options",
    [
        {"prefetch": False},
        {"task": {"max_attempts": 1}},
        {"task": {"rate_limit": "75/h"}},
        {"task": {"global_concurrency": 3}},
    ],
    ids=str,
)
async def test_worker_does_not_prefetch_when_disabled_or_unsafe(store, options):
    """With `prefetch=False`, a worker whose slots are all busy claims no further jobs. The same
    holds if the jobs' task allows only one attempt, or is close to its rate limit or concurrency
    limit.
    """
    async with Shop(store, **options).blocked() as shop:
        await shop.until_claimed(NEXT)
        await asyncio.sleep(0.05)
        assert len(await shop.claimed()) == SLOTS


@pytest.mark.parametrize("option", ["lock", "unique_key"])
async def test_jobs_with_options_are_prefetched(store, option):
    """A task has rate and concurrency limits that are far from being reached, and one of its
    waiting jobs has a lock or a unique key. These options do not prevent prefetching: a worker
    whose slots are all busy claims all the waiting jobs in advance.
    """
    limits = {"rate_limit": "1000/s", "global_concurrency": 1000}
    async with Shop(store, limits).blocked(**{option: "a"}) as shop:
        await shop.until_claimed(JOBS)
        assert sorted(await shop.finish()) == list(range(JOBS))


@in_memory
@pytest.mark.parametrize("options", [{"max_attempts": 2}, {"expires": 99}], ids=str)
async def test_job_with_few_attempts_or_an_expiry_is_not_prefetched(store, options):
    """A busy worker normally prefetches jobs, that is, claims them before a slot is free. One job
    in a backlog has `max_attempts=2` or `expires`, which rules that out. The worker does not claim
    this job unless it can start at once, and the job keeps its place in the order.
    """
    async with Shop(store).blocked(**options) as shop:
        await asyncio.sleep(0.05)
        if 55 in await shop.claimed():
            await asyncio.sleep(0.05)
            assert (55, 1) in shop.started
        assert (await shop.finish()).index(55) <= 55


@in_memory
@pytest.mark.parametrize(
    "options",
    [{"max_attempts": 2}, {"lock": "a"}, {"unique_key": "a", "unique_until": "started"}],
    ids=str,
)
async def test_one_slot_keeps_the_order(store, options):
    """A worker with one slot prefetches (claims in advance) a backlog of jobs. It starts them in
    queue order, even if one of them has `max_attempts=2`, a lock or a unique key.
    """
    async with Shop(store, concurrency=1).blocked(**options) as shop:
        assert await shop.finish() == list(range(JOBS))


@in_memory
async def test_prefetched_job_absorbs_duplicates_until_it_starts(store):
    """A job has a unique key with `unique_until="started"`, and a worker prefetches it (claims it
    in advance) without starting it. An enqueue with the same key is a duplicate, both then and
    after the worker has stopped and released the job.
    """
    options = {"unique_key": "a", "unique_until": "started"}
    async with Shop(store).blocked(**options) as shop:
        await shop.until_claimed(JOBS)
        assert (await shop.task.using(**options).enqueue(55)).duplicate
    assert (await shop.task.using(**options).enqueue(55)).duplicate


@in_memory
@pytest.mark.parametrize("when", ["admitted", "being admitted"])
async def test_returned_jobs_free_their_locks_and_limits(store, monkeypatch, when):
    """A worker stops while it holds jobs that it has claimed in advance and not started. It
    releases those jobs without using an attempt. They no longer count against their task's rate
    limit, and their locks are free for other jobs.
    """
    acquire, reached, go = checks.acquire, asyncio.Event(), asyncio.Event()

    async def slowly(*arguments):
        await acquire(*arguments)
        reached.set()
        if when == "being admitted":
            await go.wait()

    monkeypatch.setattr(checks, "acquire", slowly)
    shop = Shop(store, {"rate_limit": "1000/h"})
    await shop.app.enqueue_many(
        shop.task.using(lock="a" if n == 55 else None).bind(n) for n in range(JOBS)
    )
    running = asyncio.create_task(shop.app.run(stop=shop.stop, signals=False))
    await asyncio.wait_for(reached.wait(), 30)
    await asyncio.sleep(0.05)
    shop.stop.stop()
    await asyncio.sleep(0.05)
    shop.gate.set()
    go.set()
    await running
    starts = json.loads((await Records(store).get("limit/work")).value)["starts"]
    assert sum(count for _, count, _ in starts) == len(shop.started)
    assert {job.attempts for job in await store.queue("work").jobs()} == {0}
    await shop.task.using(lock="a", priority=9).enqueue(-1)
    shop.started.clear()
    await drain(shop.app)
    assert shop.started[0] == (-1, 1)


@in_memory
@pytest.mark.parametrize("limit", [(Rate(10, 60), None), (None, 10)], ids=["rate", "concurrency"])
@pytest.mark.parametrize(("without_slot", "admitted"), [(12, 5), (5, 7), (0, 10)])
async def test_prefetched_jobs_leave_half_of_a_limit(store, limit, without_slot, admitted):
    """A task has a rate limit or concurrency limit of ten jobs, and a worker asks to admit twelve.
    If none of them has a free slot, because all are claimed in advance, only five are admitted. If
    all of them can start at once, ten are admitted.
    """
    limiter = Limiter(Records(store), Limits("work", "limit/work", *limit))
    assert await limiter.admit([new_id() for _ in range(12)], without_slot) == admitted


@pytest.mark.parametrize("queues", ["a", "ab"])
async def test_claim_ahead_stops_at_the_first_ineligible_job(store, queues):
    """An engine's `claim_ahead` claims jobs before a slot is free, but only those that are allowed
    at least three attempts. Of five waiting jobs, the fourth has `max_attempts=2`. `claim_ahead`
    claims the first three, and does not skip to the fifth.
    """
    ids = [
        await store.queue(queues[n % len(queues)]).enqueue(n, EnqueueOpts(max_attempts=attempts))
        for n, attempts in enumerate([3, 3, 3, 2, 3])
    ]
    share = Share(dict.fromkeys(queues, 9), 9)
    claimed = await store._runtime.session().claim_ahead([share], "worker", ())
    assert [job.id for job in claimed.jobs] == ids[:3]


async def test_pausing_a_queue_releases_its_prefetched_jobs(store):
    """A busy worker has prefetched jobs (claimed them in advance), and their queue is then paused.
    The worker returns those jobs to the queue. After the queue is resumed, they run in their
    original order.
    """
    async with Shop(store).blocked() as shop:
        await shop.until_claimed(JOBS)
        await Fleet(store).pause("work")
        await shop.until_claimed(NEXT)
        await Fleet(store).resume("work")
        assert await shop.finish() == list(range(JOBS))


@in_memory
async def test_shutdown_releases_prefetched_jobs_at_once(store):
    """A worker's slots are all busy, and it has prefetched more jobs (claimed them in advance).
    When the worker is told to stop, it returns the prefetched jobs to their queue without waiting
    for the running ones to end. The returned jobs have not started, and have used no attempt.
    """
    async with Shop(store).blocked() as shop:
        await shop.until_claimed(JOBS)
        shop.stop.stop()
        await shop.until_claimed(NEXT)
    assert len(shop.started) == NEXT
    assert [job.attempts for job in await store.queue("work").jobs()] == [0] * (JOBS - NEXT)


@in_memory
async def test_prefetched_jobs_that_wait_too_long_are_released(store, monkeypatch):
    """A worker has prefetched jobs (claimed them in advance), but its slots stay busy for longer
    than `MAX_WAIT_S`. It returns those jobs to their queue. Once slots are free, the jobs run in
    their original order.
    """
    monkeypatch.setattr(prefetched, "MAX_WAIT_S", 0.1)
    async with Shop(store).blocked() as shop:
        await shop.until_claimed(NEXT)
        assert await shop.finish() == list(range(JOBS))


@pytest.mark.parametrize("through", ["ref", "queue"])
@pytest.mark.parametrize("url", ["mem", "postgres"], indirect=True)
async def test_cancelled_job_does_not_start(store, through):
    """A busy worker has prefetched a job (claimed it in advance). The job is cancelled, and the
    worker's slots become free right afterwards. The worker runs all its other jobs, and never
    starts the cancelled one.
    """
    async with Shop(store).blocked() as shop:
        await shop.until_claimed(JOBS)
        ref, queue = shop.refs[NEXT], store.queue("work")
        assert await (ref.cancel() if through == "ref" else queue.cancel(NEXT + 1))
        assert await shop.finish() == [n for n in range(JOBS) if n != NEXT]


@in_memory
async def test_cancellation_needs_no_slot(store):
    """A worker has prefetched a job (claimed it in advance), and all of the worker's slots are
    busy. When the job is cancelled, its state becomes `cancelled` without waiting for a free slot.
    """

    async def is_cancelled():
        return (await shop.refs[NEXT].status()).state == "cancelled"

    async with Shop(store).blocked() as shop:
        await shop.until_claimed(JOBS)
        await shop.refs[NEXT].cancel()
        await until(is_cancelled)
        assert len(shop.started) == NEXT


@in_memory
async def test_prefetched_payloads_count_towards_the_byte_limit(store, monkeypatch):
    """A busy worker prefetches jobs (claims them in advance). It stops doing so when the payloads
    of its claimed jobs reach the size limit `CLAIMED_BYTES`. Once its slots are free, it still runs
    every job in order.
    """
    monkeypatch.setattr(slots, "CLAIMED_BYTES", 100)
    async with Shop(store).blocked() as shop:
        await asyncio.sleep(0.05)
        jobs = await store.queue("work").jobs(state=JobState.PROCESSING)
        assert sum([len(job.payload) for job in jobs if job.id > FIRST][:-1]) < 100
        assert await shop.finish() == list(range(JOBS))


@in_memory
async def test_shard_with_single_attempt_jobs_runs_every_job_once(store, monkeypatch):
    """A worker prefetches (claims in advance) hundreds of jobs from a shard. Every twelfth job has
    `max_attempts=1`, and so may be claimed only when a slot is free for it. The worker starts every
    job of both kinds exactly once.
    """
    add, with_slots = prefetched.PrefetchedJobs.add, []

    def spy(self, runs, misses):
        with_slots.extend(misses)
        add(self, runs, misses)

    async def all_started():
        return len(shop.started) == 400

    monkeypatch.setattr(prefetched.PrefetchedJobs, "add", spy)
    async with MemStore() as other:
        shop = Shop(store, shards={"other": other}, concurrency=10)
        shop.gate.set()
        await shop.app.enqueue_many(
            shop.task.using(shard="other", max_attempts=3 if n % 12 else 1).bind(n)
            for n in range(JOBS, 400)
        )
        async with shop.blocked():
            await until(all_started)
    assert sorted(shop.started) == [(n, 1) for n in range(400)]
    assert any(run.job.max_attempts == 1 for run in with_slots)


@in_memory
async def test_shards_share_the_slots(store):
    """A worker prefetches (claims in advance) jobs from its main database and from a shard. It
    never runs more jobs at once than it has slots, and it starts every job exactly once.
    """
    async with MemStore() as other:
        shop = Shop(store, shards={"other": other})
        await shop.app.enqueue_many(shop.task.using(shard="other").bind(n) for n in range(JOBS))

        async def prefetches_more():
            return len(await shop.claimed()) + (await other.queue("work").stats()).processing > 9

        async def all_started():
            return len(shop.started) == 2 * JOBS

        async with shop.blocked():
            await until(prefetches_more)
            await asyncio.sleep(0.05)
            assert sum(number >= FIRST for number, _ in shop.started) <= SLOTS
            shop.gate.set()
            await until(all_started)
        assert sorted(shop.started) == sorted([(n, 1) for n in range(JOBS)] * 2)
        assert shop.shards == {(None, None), ("other", "other")}


@in_memory
async def test_prefetch_option_must_be_a_bool(store):
    """`App` and `Worker` raise `TypeError` if `prefetch` is a string or a number, instead of
    treating it as true.
    """
    with pytest.raises(TypeError, match="prefetch must be True or False, not 'false'"):
        App(store, prefetch="false")
    with pytest.raises(TypeError, match="prefetch must be True or False, not 4"):
        Worker(store, "work", lambda _: None, prefetch=4)


@in_memory
@pytest.mark.parametrize(
    ("ranks", "expected"), [((0, 0), {"long": 10, "short": 100}), ((0, 1), {"long": 110})]
)
async def test_prefetch_gives_queues_equal_slot_time(store, monkeypatch, ranks, expected):
    """A worker plans how many jobs to prefetch (claim in advance) from two queues, whose jobs take
    40 ms and 4 ms. At equal priority, it plans 10 long jobs and 100 short ones, which take the same
    total time. If the queue of long jobs has priority, it plans only long jobs.
    """
    monkeypatch.undo()
    groups = [QueueGroup(rank=rank) for rank in ranks]
    for group, name, seconds in zip(groups, ("long", "short"), (0.04, 0.004), strict=True):
        executor = Executor(name, None, concurrency=10)
        executor.duration.add(seconds)
        group.ready[Route(store.queue(name), executor, group)] = None
    ten = slots.Slots(10)
    planner = prefetch.Prefetch(ten, prefetched.PrefetchedJobs(ten, None, None), enabled=True)
    shares = planner.plan(groups, (), 110).shares
    assert {name: count for share in shares for name, count in share.queues.items()} == expected


def quick_route(store, name, group):
    """Return a queue of quick jobs with a backlog."""
    executor = Executor(name, None, concurrency=10)
    executor.duration.add(0.01)
    group.ready[route := Route(store.queue(name), executor, group)] = None
    return route


async def claimed_run(route):
    """Enqueue and claim a job."""
    await route.source.enqueue(0)
    return Run(await route.source.claim_one("worker"), route, 0)


@in_memory
@pytest.mark.parametrize(("seconds", "prefetches"), [(0.01, False), (9999, True)])
async def test_low_priority_jobs_are_prefetched_only_behind_a_slow_urgent_job(
    store, seconds, prefetches
):
    """A worker is running a job from an urgent queue that is limited to one job at a time. If that
    job is expected to end soon, the worker claims no low-priority jobs in advance, since they could
    delay the next urgent job. If the job is expected to take hours, the worker does claim them in
    advance.
    """
    urgent = quick_route(store, "urgent", QueueGroup(limit=1))
    bulk = quick_route(store, "bulk", QueueGroup(rank=1))
    urgent.executor.duration.seconds = seconds
    ten = slots.Slots(10)
    ten.take(await claimed_run(urgent))
    planner = prefetch.Prefetch(ten, prefetched.PrefetchedJobs(ten, None, None), enabled=True)
    assert bool(planner.plan([urgent.group, bulk.group], (), 50).shares) == prefetches


@in_memory
@pytest.mark.parametrize("limit", [1, None])
async def test_worker_claims_at_once_when_a_limited_queue_has_room(store, monkeypatch, limit):
    """A worker has claimed nine jobs of a bulk queue in advance, so it puts off its next claim.
    Then a running job of a mail queue ends. If the mail queue is limited to one job at a time, the
    worker decides to claim at once, to fill that vacancy. If the queue has no limit, the worker
    still puts off the claim.
    """
    ten = slots.Slots(10)
    jobs, bulk = (
        prefetched.PrefetchedJobs(ten, None, None),
        quick_route(store, "bulk", QueueGroup()),
    )
    planner = prefetch.Prefetch(ten, jobs, enabled=True)
    monkeypatch.setattr(planner, "_measure_rate", lambda: 10 / prefetch.BATCH_S)
    jobs.add([await claimed_run(bulk) for _ in range(9)], [])
    ten.take(run := await claimed_run(quick_route(store, "mail", QueueGroup(limit))))
    assert not planner.wanted()
    ten.release(run)
    assert bool(planner.wanted()) == bool(planner.slots_to_keep) == bool(limit)


@in_memory
@pytest.mark.parametrize(("behind", "place"), [("other", 0), ("own", 1), ("urgent", 1)])
async def test_next_job_of_a_group_or_lock_overtakes_other_queues(store, behind, place):
    """A worker has claimed jobs A and B in advance, in that order, and both wait for a slot. B is
    next in a group, or for a lock, whose previous job has just ended. B moves ahead of A if A is
    from another queue of equal priority. B stays behind if A is from the same queue or a more
    urgent one.
    """
    ranks = {"urgent": 0, "own": 1, "other": 1}
    routes = {name: quick_route(store, name, QueueGroup(rank=n)) for name, n in ranks.items()}
    first, run = await claimed_run(routes[behind]), await claimed_run(routes["own"])
    jobs = prefetched.PrefetchedJobs(ten := slots.Slots(10), None, None)
    jobs.admission.to_check = list
    jobs.admission.continues_series = lambda each: each is run
    jobs.add([first, run], [])
    assert len(jobs) == 2
    assert jobs.runs().index(run) == place
    ten.take(run)
    ten.release(run)
    assert ten.refills == 1


@in_memory
async def test_endless_jobs_of_a_shard_do_not_starve_quick_jobs(store, monkeypatch):
    """A worker has two databases. The shard has enough never-ending jobs to fill all of the
    worker's slots, and the main database has 200 quick jobs. While the worker claims more quick
    jobs, it does not give their idle slot to a never-ending job, so it reaches the last quick job.
    """
    session = store._runtime.session()
    claim_ahead = session.claim_ahead

    async def across_a_network(*arguments, **options):
        await asyncio.sleep(0.02)
        return await claim_ahead(*arguments, **options)

    monkeypatch.setattr(session, "claim_ahead", across_a_network)
    monkeypatch.setattr(pool, "SHORTEST_S", 1000)
    monkeypatch.setattr(pool, "LONGEST_S", 1000)
    async with MemStore() as other:
        app, stop = App(store, shards={"other": other}, concurrency=SLOTS), StopToken()
        slow_started = asyncio.Event()

        @app.task
        async def slow() -> None:
            slow_started.set()
            await stop.wait()

        @app.task
        async def quick(number: int) -> None:
            if number == 0:
                await app.enqueue_many(slow.using(shard="other").bind() for _ in range(5))
                await slow_started.wait()
                await app.enqueue_many(quick.bind(n) for n in range(1, 200))
                await asyncio.sleep(0.1)
            elif number == 199:
                stop.stop()

        await quick.enqueue(0)
        await asyncio.wait_for(app.run(stop=stop, signals=False), 20)
        assert (await other.queue(slow.name).stats()).ready >= 3


@in_memory
@pytest.mark.parametrize("task", [{"concurrency": 1}, {"global_concurrency": 1}], ids=str)
async def test_sharded_worker_claims_at_once_when_a_limit_has_room(store, monkeypatch, task):
    """A worker normally puts off claiming until it can fetch many jobs together. Here, a worker
    with two databases runs 50 jobs of a task that is limited to one job at a time. For most of
    them, it claims the job as soon as the previous one has ended.
    """
    fetch, release, refills = intake.Intake._fetch, slots.Slots.release, []

    async def spy(self, *arguments):
        due = self._slots.refills
        runs = await fetch(self, *arguments)
        refills.extend([due] * len(runs))
        return runs

    def release_without_refill(self, run):
        before = self.refills
        release(self, run)
        self.refills = before

    monkeypatch.setattr(intake.Intake, "_fetch", spy)
    monkeypatch.setattr(slots.Slots, "release", release_without_refill)
    async with MemStore() as other, Shop(store, task, shards={"other": other}).blocked():
        assert sum(map(bool, refills)) > FIRST / 2


@in_memory
async def test_room_under_a_limit_triggers_a_claim_despite_prefetched_jobs(store, monkeypatch):
    """A worker has claimed 18 jobs in advance from two databases, so it puts off its next claim.
    Then a task that was at its concurrency limit becomes able to start another job. The worker now
    decides to claim at once, although the 18 jobs have not started.
    """
    ten, bulk = slots.Slots(10), quick_route(store, "bulk", QueueGroup())
    own, others = (prefetched.PrefetchedJobs(ten, None, None) for _ in range(2))
    planner = prefetch.Prefetch(ten, own, enabled=True)
    planner.shards.append(others)
    monkeypatch.setattr(planner, "_measure_rate", lambda: 10 / prefetch.BATCH_S)
    for jobs in planner.shards:
        jobs.add([await claimed_run(bulk) for _ in range(9)], [])
    assert not planner.wanted()
    ten.refills = 1
    assert planner.wanted()


@in_memory
@pytest.mark.parametrize(("are_empty", "width"), [(True, 20), (False, 10)])
async def test_claim_asks_more_queues_if_each_has_few_jobs(store, are_empty, width):
    """Ten queues were asked for two jobs each and had one, so the next claim asks twenty."""
    routes = [quick_route(store, f"q{n}", QueueGroup()) for n in range(30)]
    groups, ten = [route.group for route in routes], slots.Slots(10)
    planner = prefetch.Prefetch(ten, prefetched.PrefetchedJobs(ten, None, None), enabled=True)
    plan, runs = planner.plan(groups, (), 20), [await claimed_run(each) for each in routes[:10]]
    planner.observe(plan, runs, 0, 0, [run.route.queue for run in runs if are_empty])
    assert (len(plan.shares), len(planner.plan(groups, (), 40).shares)) == (10, width)
