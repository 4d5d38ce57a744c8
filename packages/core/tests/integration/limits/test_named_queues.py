"""Named queues: priority across tasks, selection, fairness, limits, pauses and moves."""

import asyncio
import random

import pytest
from task_rig import OnEveryEngine, counts, reaches, running
from waiting import until

from alkstore_core import App, current_job, open_store
from alkstore_core._store.records import Records
from alkstore_core._worker.jobs.fairness import divide
from alkstore_core._worker.state import Executor, QueueGroup, Route
from alkstore_core.fleet import Fleet
from alkstore_mem.testing import assert_enqueued, drain


class Log(list):
    """Declares tasks that record their argument, and can hold them until `gate` is set."""

    def __init__(self, app):
        super().__init__()
        self.app, self.gate = app, asyncio.Event()

    def task(self, name, *, holds=False, **options):
        """Declare a task."""

        async def record(label: str = name) -> str:
            self.append(label)
            if holds:
                await self.gate.wait()
            return label

        return self.app.task(record, name=name, keep_result=600, **options)

    async def has(self, count):
        """Wait for this many starts, and check that no more follow at once."""
        await until(lambda: len(self) >= count)
        await asyncio.sleep(0.05)
        assert len(self) == count


class TestNamedQueues(OnEveryEngine):
    """Named queues in one worker process."""

    @pytest.mark.parametrize("how", ["worker", "drain"])
    async def test_priority_then_age_across_tasks(self, app, how):
        """The jobs of a named queue start by priority and then by age,
        whichever task they belong to.
        """
        log, draw = Log(app), random.Random(1)
        tasks = [log.task(f"t{n}", queue="q") for n in range(5)]
        priorities = [draw.randrange(3) for _ in range(25)]
        for number, priority in enumerate(priorities):
            await draw.choice(tasks).using(priority=priority).enqueue(str(number))
        if how == "drain":
            await drain(app)
        else:
            async with running(app, concurrency=1):
                await log.has(25)
        assert log == [str(n) for n in sorted(range(25), key=lambda n: -priorities[n])]

    async def test_queue_concurrency_limits_all_of_its_tasks_together(self, store):
        """With `queues={"mail": 3}`, three jobs of the queue's tasks run at a time in total, and
        other queues are not limited.
        """
        log = Log(App(store, queues={"mail": 3}, grace=0))
        a, b, other = (
            log.task(n, holds=True, queue=q)
            for n, q in zip("abc", ("mail", "mail", None), strict=True)
        )
        for task in (a, b, other) * 4:
            await task.enqueue()
        async with running(log.app):
            await log.has(7)
            assert log.count("c") == 4
            log.gate.set()
            await log.has(12)

    async def test_unique_keys_and_refs_work_across_named_queues(self, store):
        """One task has jobs in two named queues. A unique key that is held in one queue makes an
        enqueue in the other a duplicate. `task.ref` finds the task's jobs by id in either queue.
        """
        log = Log(App(store, queues=["x", "y"], grace=0))
        task = log.task("t", holds=True, concurrency=1)
        first = await task.using(queue="x", unique_key=1).enqueue("x")
        assert (await task.using(queue="y", unique_key=1).enqueue()).id == first.id
        second = await task.using(queue="y").enqueue("y")
        cancelled = await task.using(queue="y", delay=60).enqueue()
        await assert_enqueued(task, count=3)
        await assert_enqueued(store, "y", count=2)
        await assert_enqueued(task.using(queue="x"), count=1)
        assert await task.ref(cancelled.id).cancel()
        async with running(log.app):
            await log.has(1)
            log.gate.set()
            assert [await task.ref(ref.id).result() for ref in (first, second)] == ["x", "y"]
            assert [(await ref.status()).attempts for ref in (first, second)] == [1, 1]
        assert (await cancelled.status()).state == "cancelled"

    async def test_queues_share_slots_fairly(self, app):
        """Two named queues get half of a worker's slots each, although one has
        more tasks and older jobs.
        """
        log = Log(app)
        for task in [log.task(f"t{n}", holds=True, queue="many") for n in range(6)] * 2:
            await task.enqueue("many")
        for task in [log.task("one", holds=True, queue="one")] * 6:
            await task.enqueue()
        async with running(app, concurrency=6):
            await log.has(6)
        assert log.count("one") == 3

    @pytest.mark.parametrize("queues", [None, ["c", "b", "a"]])
    async def test_in_order_fills_earlier_queues_first(self, store, queues):
        """A worker with `in_order=True` has six slots and three queues of three jobs each. It
        starts two jobs from the first queue, which is limited to two. It then starts all three from
        the second queue, and gives only the remaining slot to the third.
        """
        declared = {"a": None, "b": None, "c": 2} if queues else {"c": 2, "b": None, "a": None}
        log = Log(App(store, queues=declared, grace=0))
        for task in [log.task(f"t{name}", holds=True, queue=name) for name in "abc"] * 3:
            await task.enqueue()
        async with running(log.app, concurrency=6, queues=queues, in_order=True):
            await log.has(6)
        assert sorted(log) == ["ta", "tb", "tb", "tb", "tc", "tc"]

    @pytest.mark.parametrize(
        ("options", "expected"),
        [
            ({"queues": ["mail"]}, "send"),
            ({"queues": ["urgent"]}, "own! send!"),
            ({"queues": ["send"]}, "send send!"),
            ({"exclude_queues": ["urgent"]}, "own send"),
            ({"exclude_queues": ["send"]}, "own own!"),
            ({"queues": ["urgent"], "exclude_queues": ["own"]}, "send!"),
        ],
    )
    async def test_worker_selects_and_excludes_queues_and_tasks(self, store, options, expected):
        """Two tasks have jobs in several queues. A worker with `queues=["urgent"]` runs only the
        jobs in that named queue, and one with `exclude_queues=["urgent"]` runs only the others.
        Both options also accept the name of a task.
        """
        log = Log(App(store, queues=["urgent"]))
        for task in (log.task("send", queue="mail"), log.task("own")):
            await task.enqueue()
            await task.using(queue="urgent").enqueue(f"{task.name}!")
        async with running(log.app, **options):
            await log.has(len(expected.split()))
        assert sorted(log) == expected.split()

    @pytest.mark.parametrize(("name", "left"), [("mail", ["a!"]), ("a", ["b"])])
    async def test_pause_stops_only_the_named_queue_or_task(self, store, name, left):
        """`Fleet.pause` holds the jobs of a named queue or of a task until
        `resume`, while other jobs run.
        """
        log = Log(App(store, queues=["urgent"]))
        a, b = log.task("a", queue="mail", priority=9), log.task("b", queue="mail")
        await Fleet(store).pause(name)
        await asyncio.gather(a.enqueue(), b.enqueue(), a.using(queue="urgent").enqueue("a!"))
        async with running(log.app, concurrency=1):
            await log.has(1)
            assert log == left
            await Fleet(store).resume(name)
            await log.has(3)

    async def test_limited_or_unknown_task_delays_no_other(self, app, store):
        """A named queue has high-priority jobs that a worker cannot start: one task has reached its
        rate limit, and another is unknown to the worker. The lower-priority jobs of a third task in
        that queue still run.
        """
        log, newer = Log(app), Log(App(store))
        limited = log.task("limited", queue="q", rate_limit="1/h", priority=9)
        unknown, plain = newer.task("unknown", queue="q", priority=9), log.task("plain", queue="q")
        refs = [await task.enqueue() for task in (unknown, limited, plain) * 3]
        async with running(app, concurrency=1):
            await log.has(4)
        assert log == ["limited", "plain", "plain", "plain"]
        assert [(await ref.status()).attempts for ref in refs[-3:]] == [0, 0, 1]

    @pytest.mark.parametrize("how", ["worker", "drain"])
    @pytest.mark.parametrize(("old", "new"), [(None, "b"), ("a", "b"), ("a", None)])
    async def test_moved_task_leaves_no_job_behind(self, app, store, old, new, how):
        """A job is pending in one queue when a deploy moves its task to another queue. A worker
        that serves only the new queue still runs that job.
        """
        ref = await Log(App(store)).task("t", queue=old).enqueue()
        await store.queue("t@foreign").enqueue({})
        task = Log(app).task("t", queue=new)
        if how == "drain":
            await drain(task)
        async with running(app, queues=[new or "t"]):
            assert await task.ref(ref.id).result() == "t"
        await counts(store.queue("t@foreign"), ready=1)

    async def test_worker_still_serves_and_cleans_a_tasks_former_queue(self, app, store, clock):
        """A deploy moves two tasks from the named queue "a" to "b", and a new worker starts. That
        worker still runs a job that was left in "a". It also deletes a dead job in "a" that is
        older than its task's `keep_dead`.
        """
        old, log = Log(App(store)), Log(app)
        dies = old.app.task(lambda: 1 / 0, name="u", queue="a", max_attempts=1, keep_dead=30)
        old.task("t", queue="a")
        async with running(old.app):
            await reaches(await dies.enqueue(), state="failed")
            await until(lambda: Records(store).get("task/t"))
        await store.queue("t@a").enqueue({"label": "by hand"})
        await clock.advance(61)
        log.task("t", queue="b"), log.task("u", queue="b")
        async with running(app):
            await log.has(1)
            await clock.advance(61)
            await counts(store.queue("u@a"), dead=0)
        assert log == ["by hand"]

    async def test_periodic_task_is_enqueued_in_its_named_queue(self, app, store, clock):
        """A periodic task is declared with `queue="q"`, and a worker serves only that named queue.
        When the task is due, the worker enqueues its job in "q" and runs it.
        """
        queues = []

        @app.task(name="t", queue="q", every=60)
        async def tick():
            queues.append(current_job().job.queue)

        async with running(app, queues=["q"]):
            await until(Fleet(store).periodic)
            await clock.advance(60)
            await until(lambda: queues)
        assert queues == ["t@q"]

    async def test_jobs_of_many_tasks_are_claimed_and_acknowledged_in_batches(
        self, app, store, monkeypatch
    ):
        """A hundred tasks have one job each. A worker claims and acknowledges these jobs in
        batches, with fewer than 70 calls to the database engine instead of two for each job.
        """
        log, session, calls = Log(app), Records(store).reader(), []
        claim_many, settle = session.claim_many, session.settle

        async def claiming(*args, **options):
            claimed = await claim_many(*args, **options)
            calls.extend(claimed.jobs[:1])
            return claimed

        async def settling(settlements, **options):
            calls.append(settlements)
            return await settle(settlements, **options)

        monkeypatch.setattr(session, "claim_many", claiming)
        monkeypatch.setattr(session, "settle", settling)
        refs = await asyncio.gather(*(log.task(f"t{n}").enqueue() for n in range(100)))
        async with running(app):
            await log.has(100)
            await reaches(refs[-1], state="succeeded")
        assert len(calls) < 70

    async def test_queue_with_a_concurrency_of_one_runs_its_jobs(self, store):
        """An App declares `queues={"q": 1}`, which allows one running job at a time in the named
        queue "q". Two jobs are enqueued there, and a worker runs both to completion.
        """
        app = App(store, queues={"q": 1})
        task = app.task(lambda: 7, queue="q", keep_result=60)
        refs = [await task.enqueue() for _ in range(2)]
        async with running(app):
            assert [await ref.result(20) for ref in refs] == [7, 7]

    @pytest.mark.slow
    async def test_overlong_queue_name_does_not_hide_jobs_in_another_queue(self, store):
        """A task has a 230-character name, and its App has two named queues. Jobs are stored under
        the name `task@queue`, which would be too long with the first queue's name. A job that is
        enqueued in the second queue, whose name is short, still runs.
        """
        app = App(store, queues={"q" * 60: None, "short": None})
        task = app.task(lambda: 7, name="t" * 230, keep_result=60)
        async with running(app):
            await (await task.enqueue()).result()
            assert await (await task.using(queue="short").enqueue()).result(20) == 7


def test_invalid_or_unknown_queue_names_are_rejected():
    """A malformed queue name, such as "a@b", raises an error when it is declared. A name that was
    never declared, such as the typo "mial", raises an error when a call or a worker uses it.
    """
    app = App("mem:", queues={"urgent": None})
    first = app.task(lambda: None, name="first")
    app.task(lambda: None, name="second", queue="mail")
    first.using(queue="mail")
    with pytest.raises(ValueError, match=r"unknown queue 'mial'.*'mail', 'urgent'"):
        first.using(queue="mial")
    for name in ("", "a@b", "__alkstore_x", 7):
        with pytest.raises(ValueError, match="task 'bad'"):
            app.task(lambda: None, name="bad", queue=name)
        with pytest.raises(ValueError, match="queue"):
            App(queues=[name])
    with pytest.raises(ValueError, match="queue 'q': concurrency must be at least 1, not 0"):
        App(queues={"q": 0})
    with pytest.raises(TypeError, match="not 'mail'"):
        App(queues="mail")
    store = open_store("mem:")
    for options in ({"queues": ["mial"]}, {"exclude_queues": ["mial"]}):
        with pytest.raises(ValueError, match="'mial'"):
            app.runners(store, **options)
    for number in range(20):
        app.task(lambda: None, name=f"t{number:02}")
    with pytest.raises(ValueError, match=r"queue 'urgent' and 12 more tasks; .* without commas"):
        app.runners(store, queues=["urgent,mail"])
    app.task(lambda: None, name="first@mail")
    with pytest.raises(ValueError, match="'first@mail' names both"):
        app.runners(store)


@pytest.mark.parametrize("seed", range(5))
def test_slots_go_to_the_queue_with_the_fewest_running_jobs(seed):
    """`divide` distributes a worker's free slots among queues. Among queues of equal precedence,
    each slot goes to the one with the fewest running jobs. For random inputs, the result equals
    that of a simple model that hands out one slot at a time.
    """
    draw, store = random.Random(seed), open_store("mem:")
    for _ in range(200):
        groups = [
            QueueGroup(draw.choice([None, 3]), draw.randrange(2)) for _ in range(draw.randrange(6))
        ]
        most, free = {}, draw.randrange(1, 12)
        for number, group in enumerate(groups):
            group.running, room = draw.randrange(4), draw.randrange(5)
            options = {"is_async": True, "timeout": None, "has_middlewares": False}
            executor = Executor("", None, concurrency=room, **options)
            group.ready[Route(store.queue(str(number)), executor, group)] = None
            most[number] = min(room, group.room())
        given = dict.fromkeys(most, 0)
        for _ in range(free):
            if able := [n for n in given if given[n] < most[n]]:
                need = {n: (groups[n].rank, groups[n].running + given[n]) for n in able}
                given[min(able, key=lambda n: (need[n], groups[n].running))] += 1
        shares = divide(groups, free, Route.room)
        assert {q: n for share in shares for q, n in share.queues.items()} == {
            str(number): count for number, count in given.items() if count
        }
