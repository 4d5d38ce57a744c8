"""Order, limits, selection and pauses in a worker that serves more than ten named queues."""

import asyncio
import collections
import contextlib

import pytest
from task_rig import ENGINES, counts, running, url_for
from waiting import until

from alkstore_core import App, EnqueueOpts, StopToken
from alkstore_core.fleet import Fleet

QUEUES = [f"q{number}" for number in range(1, 13)]
"""As text, these names sort in another order."""


@pytest.fixture
def url(request):
    """The memory engine, unless a test asks for others."""
    return url_for(getattr(request, "param", "mem"), request)


class Site:
    """An App whose tasks record their argument, which defaults to the task's name."""

    def __init__(self, store, queues=()):
        self.app = App(store, queues=queues, grace=0)
        self.started = []
        self._permits = collections.defaultdict(lambda: asyncio.Semaphore(0))

    def task(self, name, *, holds=False, **options):
        """Declare a task. With `holds`, each of its jobs runs until `finish` ends it."""

        async def record(label: str = name) -> None:
            self.started.append(label)
            if holds:
                await self._permits[label].acquire()

        return self.app.task(record, name=name, **options)

    def finish(self, label, count):
        """Let `count` of the jobs with this label return."""
        for _ in range(count):
            self._permits[label].release()

    async def starts(self, count):
        """Wait until `count` more jobs have started, and return their labels."""
        await until(lambda: len(self.started) >= count)
        started, self.started = self.started, []
        return started


@pytest.mark.parametrize("url", ENGINES, indirect=True)
async def test_jobs_of_many_tasks_start_by_priority_then_age(store):
    """Twelve tasks with various priorities each enqueue two jobs in the named queue "mail". A
    worker with one slot starts the jobs with the highest priority first, and the oldest first among
    equal priorities.
    """
    site = Site(store, ["mail", "other"])
    homes = ["mail", "other", None] * 4
    priorities = [2, 10, -1, 9] * 3
    tasks = [site.task(f"t{n}", queue=homes[n], priority=priorities[n]) for n in range(12)]
    jobs = list(enumerate([*range(12), *reversed(range(12))]))
    await site.app.enqueue_many(tasks[n].using(queue="mail").bind(str(age)) for age, n in jobs)
    async with running(site.app, concurrency=1):
        started = await site.starts(24)
    assert started == [str(age) for age, n in sorted(jobs, key=lambda job: -priorities[job[1]])]


@pytest.mark.parametrize(
    ("queues", "expected"),
    [
        (None, [*QUEUES, "by-decorator", "own"]),
        (QUEUES[::-1], QUEUES[::-1]),
        (["q10", "q2", "own2", "own"], ["q10", "q2", "own2", "own"]),
        (["own", "q10", "own2", "q2", "q1"], ["own", "q10", "own2", "q2", "q1"]),
    ],
    ids=["declared", "listed", "tasks last", "tasks first"],
)
async def test_in_order_follows_the_listed_or_declared_order(store, queues, expected):
    """Several named queues have two jobs each. A worker with `in_order=True` empties the queues one
    after another, in the order of its `queues` option. Without that option, it uses the order in
    which the queues were declared.
    """
    site = Site(store, QUEUES)
    await site.app.enqueue_many([site.task("own", priority=9).bind()] * 2)
    for queue in ["by-decorator", *sorted(QUEUES)]:
        await site.app.enqueue_many([site.task(f"in-{queue}", queue=queue).bind(queue)] * 2)
    if "own2" in expected:
        await site.app.enqueue_many([site.task("own2").bind()] * 2)
    async with running(site.app, concurrency=1, queues=queues, in_order=True):
        started = await site.starts(2 * len(expected))
    assert started == [label for label in expected for _ in range(2)]


@pytest.mark.parametrize("is_listed", [False, True])
async def test_free_slot_goes_to_the_queue_with_the_fewest_running_jobs(store, is_listed):
    """A worker serves 14 queues that all have a backlog, and it runs two jobs from each. When a job
    finishes, its queue has the fewest running jobs, so the freed slot goes to that queue. A task
    without a named queue counts as a queue of its own.
    """
    site, labels = Site(store, QUEUES), [*QUEUES, "own1", "own2"]
    for label in labels:
        task = site.task(f"t-{label}", holds=True, queue=label if label in QUEUES else None)
        await site.app.enqueue_many([task.bind(label)] * 6)
    queues = [*QUEUES, "t-own1", "t-own2"] if is_listed else None
    async with running(site.app, concurrency=28, queues=queues):
        assert sorted(await site.starts(28)) == sorted(labels * 2)
        for label in ("q11", "own2", "q11"):
            site.finish(label, 1)
            assert await site.starts(1) == [label]


async def test_the_limit_of_a_queue_is_per_process(store):
    """The named queue "mail" has a concurrency of 11, and holds jobs of two tasks. Each of two
    workers runs 11 of these jobs at a time, because the limit applies to each worker separately.
    """
    sites = [Site(store, {"mail": 11, "rest": None}) for _ in range(2)]
    for site in sites:
        send, other = (site.task(f"in-{q}", holds=True, queue=q) for q in ("mail", "rest"))
    calls = [send.bind("mail"), other.using(queue="mail").bind("mail"), other.bind("rest")]
    await sites[1].app.enqueue_many(calls * 25)
    async with contextlib.AsyncExitStack() as stack:
        for site in sites:
            # The later queue gets a slot only because the earlier one is at its limit.
            await stack.enter_async_context(running(site.app, concurrency=12, in_order=True))
            assert sorted(await site.starts(12)) == ["mail"] * 11 + ["rest"]
            site.finish("mail", 11)
            assert await site.starts(11) == ["mail"] * 11
            site.finish("rest", 1)
            assert await site.starts(1) == ["rest"]


@pytest.mark.parametrize(
    "limit", [{"concurrency": 2}, {"global_concurrency": 2}, {"rate_limit": "2/h"}], ids=str
)
async def test_the_limits_of_a_task_span_its_queues(store, limit):
    """A task is limited to two jobs, and has a job in each of twelve named queues. Only two of
    those jobs start in total, while all the jobs of another task in the same queues run. The cases
    set the limit with `concurrency`, `global_concurrency` and `rate_limit`.
    """
    site = Site(store, QUEUES)
    limited, other = site.task("limited", holds=True, priority=9, **limit), site.task("other")
    await site.app.enqueue_many(t.using(queue=q).bind() for t in (limited, other) for q in QUEUES)
    async with running(site.app, concurrency=3):
        assert sorted(await site.starts(14)) == ["limited"] * 2 + ["other"] * 12


@pytest.mark.parametrize(
    ("options", "expected"),
    [
        ({"queues": QUEUES[1:]}, QUEUES[1:]),
        ({"queues": ["q1"]}, ["q1"]),
        ({"exclude_queues": ["q1"]}, QUEUES[1:]),
        ({"exclude_queues": QUEUES[:11]}, ["q12"]),
    ],
)
async def test_queue_selection_matches_exact_names(store, options, expected):
    """The named queues "q1" to "q12" have one job each. A worker with `queues=["q1"]` runs only the
    job in "q1", and not the one in "q10". A worker with `exclude_queues=["q1"]` runs all the other
    jobs, including the one in "q10".
    """
    site = Site(store, QUEUES)
    task = site.task("t", queue="q1")
    await site.app.enqueue_many(task.using(queue=queue).bind(queue) for queue in QUEUES)
    async with running(site.app, concurrency=20, **options):
        assert sorted(await site.starts(len(expected))) == sorted(expected)
    assert not site.started


async def test_each_pause_is_resumed_by_its_own_name(store):
    """The task "send" uses the named queue "mail". Three pauses are set, under the names "send",
    "mail" and "send@mail". The task's job runs only after all three names have been resumed.
    """
    site, fleet = Site(store, ["mail", "last"]), Fleet(store)
    send = site.task("send", queue="mail")
    markers = [f"marker{number}" for number in range(6)]
    for name in markers:
        await fleet.pause(name)
        await site.task(name, queue="last").enqueue("marker")

    async def runs_until_marker():
        # A worker that runs the marker has seen every earlier pause, and has no other job to run.
        await fleet.resume(markers.pop())
        await until(lambda: "marker" in site.started)
        return await site.starts(1)

    async with running(site.app, concurrency=1, in_order=True):
        for names in (["send", "mail", "send@mail"], ["send@mail", "send", "mail"]):
            assert [await fleet.pause(name) for name in names] == [True] * 3
            assert await runs_until_marker() == ["marker"]
            await send.enqueue()
            for name in names[:2]:
                await fleet.resume(name)
                assert await runs_until_marker() == ["marker"]
            await fleet.resume(names[2])
            assert await site.starts(1) == ["send"]


async def test_a_name_of_a_task_and_a_queue_covers_both(store):
    """A task and a named queue are both called "q1". `Fleet.stats("q1")` and `Fleet.pause("q1")`
    apply to the jobs of that task in any queue, and also to the jobs of other tasks in that queue.
    """
    site, fleet = Site(store, [*QUEUES, "last"]), Fleet(store)
    both, other = site.task("q1"), site.task("other", queue="q1")
    await site.app.enqueue_many([other.bind(), *(both.using(queue=q).bind() for q in QUEUES)])
    await other.using(queue="last").enqueue("last")
    assert (await fleet.stats("q1")).ready == 13
    await fleet.pause("q1")
    async with running(site.app, concurrency=1, in_order=True):
        assert await site.starts(1) == ["last"]
        await fleet.resume("q1")
        assert sorted(await site.starts(13)) == ["other"] + ["q1"] * 12


async def test_jobs_in_removed_queues_follow_their_task_to_its_new_queue(store):
    """A task has jobs in several named queues. A deploy moves the task to the queue "new", and
    removes all the old queues except "kept". A worker of "new" runs the jobs that were left in the
    removed queues. The job in "kept" is run by a worker of "kept".
    """
    before = Site(store, ["kept", *QUEUES]).task("t")
    for queue in ("kept", *QUEUES):
        await before.using(queue=queue).enqueue(queue)
    await before.enqueue("own")
    site = Site(store, ["kept"])
    site.task("t", queue="new")
    for queue, expected in (("kept", ["kept"]), ("new", [*QUEUES, "own"])):
        async with running(site.app, queues=[queue], concurrency=20):
            assert sorted(await site.starts(len(expected))) == sorted(expected)
            await counts(store.queue("t@kept"), ready=0, processing=0)
        assert not site.started


async def test_moved_jobs_obey_the_pause_of_the_new_queue(store):
    """A job is enqueued in the named queue "old", and a deploy then moves its task to the queue
    "new". While "new" is paused, a worker does not run that job, although it is stored in "old".
    The job runs once "new" is resumed.
    """
    before = Site(store).task("t", queue="old")
    site, fleet = Site(store, ["new", "last"]), Fleet(store)
    await before.enqueue("old")
    await Site(store).task("t").enqueue("own")
    await site.task("t", queue="new").using(queue="last").enqueue("last")
    await fleet.pause("new")
    async with running(site.app, concurrency=1, in_order=True):
        assert await site.starts(1) == ["last"]
        await fleet.resume("new")
        assert sorted(await site.starts(2)) == ["old", "own"]


async def test_a_worker_looks_for_moved_jobs_every_30_seconds(store, clock, monkeypatch):
    """A task has moved to a new named queue, but older code keeps enqueuing it in queues that are
    no longer declared. A running worker finds each such job within 30 seconds.
    """
    before, site = Site(store, QUEUES).task("t"), Site(store)
    site.task("t", queue="new")
    # The interval is in the event loop's time, so move that together with the store's clock.
    loop, start, stop = asyncio.get_running_loop(), clock.now(), StopToken()
    real_time = loop.time
    monkeypatch.setattr(loop, "time", lambda: real_time() + clock.now() - start)
    await before.using(queue="q1").enqueue("q1")
    worker = asyncio.create_task(site.app.run(stop=stop, signals=False))
    try:
        for queue, following in (("q1", "q2"), ("q2", "q3")):
            assert await site.starts(1) == [queue]
            await counts(store.queue(f"t@{queue}"), processing=0)
            await before.using(queue=following).enqueue(following)
            await clock.advance(30)
        assert await site.starts(1) == ["q3"]
    finally:
        stop.stop()
        await worker


async def test_a_named_queue_is_remembered_for_about_a_week(store, clock):
    """A worker records in the database that the task "send" uses the named queue "mail", and then
    stops. Six days later, `Fleet.stats("mail")` still counts a delayed job of that task. After nine
    days, that record has expired and the job is no longer counted.
    """
    site, fleet = Site(store), Fleet(store)
    site.task("send", queue="mail")
    await store.queue("send@mail").enqueue({}, EnqueueOpts(delay=30 * 86_400))

    async def covered():
        return (await fleet.stats("mail")).delayed

    async with running(site.app):
        await until(covered)
    for days, expected in ((6, 1), (3, 0)):
        await clock.advance(days * 86_400)
        assert await covered() == expected
