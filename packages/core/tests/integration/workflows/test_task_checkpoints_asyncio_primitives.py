"""Checkpoints in `@app.task` beside asyncio's queues, semaphores and timeouts."""

import asyncio
import contextlib
import itertools
import time
import uuid
from datetime import UTC, datetime

import pytest
from flow_rig import error_of, redrive, settle, start
from task_rig import OnEveryEngine, reaches, running
from waiting import until

from alkstore_core.worker import Fail, Retry, current_job
from alkstore_core.worker._tasks.workflows.lenient import asyncio_run, branches
from alkstore_mem.testing import drain

pytestmark = pytest.mark.parametrize("url", ["mem"], indirect=True)


@pytest.fixture(autouse=True)
def _short_grace(monkeypatch):
    monkeypatch.setattr(branches, "GRACE_S", 0.01)
    monkeypatch.setattr(branches, "LOCK_SHARE", 0)
    monkeypatch.setattr(asyncio_run, "WATCH_S", 0.01)


async def ignore(*_):
    """Do nothing, as a step."""


class TestReplayOrder(OnEveryEngine):
    """Replays in which asyncio branches reach their steps in another order."""

    @pytest.mark.parametrize("names", ["numbered", "by item"])
    async def test_reordered_items_fail_only_numbered_steps(self, app, store, names):
        """A task runs one step for each item of a list, and a replay gets the items in a different
        order. If each step is named after its item, the job succeeds. If the steps are named by
        position, the job becomes dead.
        """
        items = [1, 2, 3]

        async def flow(job):
            limit = asyncio.Semaphore(1)

            async def fetch(item):
                async with limit:
                    return await job.step(f"fetch-{item}", int, item)

            items.reverse()
            tasks = [asyncio.create_task(fetch(item)) for item in items]
            for n, done in enumerate(asyncio.as_completed(tasks)):
                item = await done
                name = f"save-{n if names == 'numbered' else item}"
                await job.step(name, ignore, item, time.time(), datetime.now(UTC))
            await job.sleep("pause", 5)

        ref = await start(app, flow)
        if names == "numbered":
            assert "job.map" in await error_of(store, ref)
        else:
            assert await ref.result(0) is None

    async def test_changed_argument_after_a_redrive_makes_the_job_dead(self, app, store):
        """Two steps take turns at a semaphore, and the second is passed a list of the results so
        far. The first step fails, so the second runs with an empty list. After a redrive, the first
        step succeeds, so the second is passed a different list. The job becomes dead with
        "arguments differ".
        """
        texts = ["x"]

        async def flow(job):
            limit, done = asyncio.Semaphore(1), []

            async def parse():
                async with limit:
                    done.append(await job.step("parse", lambda: int(texts[0])))

            async def report():
                async with limit:
                    await job.step("report", ignore, list(done))

            await asyncio.gather(parse(), report())

        ref = await start(app, flow, max_attempts=1)
        texts[0] = "1"
        await redrive(store, ref)
        await settle(app)
        assert "arguments differ" in await error_of(store, ref)

    async def test_new_argument_after_a_retry_is_tolerated(self, app):
        """Two asyncio branches share a semaphore, and the first raises an error between its two
        steps, so the job is retried. In the retry, the second branch reaches its step later than
        before, and passes it a different argument. The job still succeeds.
        """
        errors, numbers = [ConnectionError()], itertools.count()

        async def flow(job):
            limit = asyncio.Semaphore(1)

            async def first():
                async with limit:
                    await job.step("a", int)
                    if errors:
                        raise errors.pop()
                    await job.step("b", int)

            async def second():
                async with limit:
                    await job.step("c", ignore, next(numbers))

            await asyncio.gather(first(), second())

        assert await (await start(app, flow)).result(0) is None

    async def test_saved_step_with_a_new_argument_after_a_redrive_fails(self, app, store):
        """Three concurrent steps are each passed a list of the steps that have finished so far. One
        step fails, and the job is redriven. A step that was already saved is now passed a different
        list, so the job becomes dead with "arguments differ".
        """
        errors, done, began = [Fail()], [], asyncio.Event()

        async def work(name, _done):
            if name == "a" and errors:
                raise errors.pop()
            await began.wait() if name == "b" else began.set()
            await until(lambda: name != "c" or "b" in done)

        async def flow(job):
            limit = asyncio.Semaphore(2)

            async def one(name):
                async with limit:
                    await job.step(name, work, name, list(done))
                    done.append(name)

            done.clear()
            results = await asyncio.gather(*map(one, "abc"), return_exceptions=True)
            for error in filter(None, results):
                raise error

        ref = await start(app, flow)
        await redrive(store, ref)
        await settle(app)
        assert "arguments differ" in await error_of(store, ref)

    async def test_steps_that_swap_items_make_the_job_dead(self, app, store):
        """Two numbered steps each take an item from an `asyncio.Queue`. When the replay fills the
        queue in the opposite order, the job is dead, with an error that recommends `job.map`.
        """
        items = [1, 2]

        async def flow(job):
            queue, taken = asyncio.Queue(), asyncio.Event()

            async def fetch(item):
                if item != items[0]:
                    await taken.wait()
                queue.put_nowait(item)

            items.reverse()
            tasks = asyncio.gather(fetch(1), fetch(2))
            for n in range(2):
                await job.step(f"save-{n}", ignore, n, await queue.get())
                taken.set()
            await tasks
            await job.sleep("pause", 5)

        assert "job.map" in await error_of(store, await start(app, flow))

    async def test_a_saved_step_does_not_overtake_a_sleep(self, app):
        """In a job's first run, an `asyncio.sleep` ends before a concurrent step does. In the
        replay, the step's value is saved and could be returned at once. The sleep still ends first,
        so the job takes the same path.
        """

        async def flow(job):
            decided = asyncio.Event()
            work = asyncio.create_task(job.step("work", decided.wait))
            timer = asyncio.create_task(asyncio.sleep(0.1))
            done, _ = await asyncio.wait([work, timer], return_when=asyncio.FIRST_COMPLETED)
            decided.set()
            await work
            await job.sleep("pause", 5)
            return "late" if timer in done else "on time"

        assert await (await start(app, flow)).result(0) == "late"

    async def test_a_replay_does_not_end_a_sleep_that_lost(self, app):
        """While a step is running, a task waits for either some I/O or an `asyncio.sleep`, and the
        I/O finishes first. In the replay, the step is already saved. The sleep is not cut short, so
        the I/O finishes first again.
        """

        async def flow(job):
            loop, decided = asyncio.get_running_loop(), asyncio.Event()
            work = asyncio.create_task(job.step("work", decided.wait))
            timer, answer = asyncio.create_task(asyncio.sleep(1)), loop.create_future()
            loop.call_later(0.05, answer.set_result, None)
            await asyncio.wait([answer, timer], return_when=asyncio.FIRST_COMPLETED)
            has_answer = answer.done()
            timer.cancel()
            decided.set()
            await work
            await job.sleep("pause", 5)
            return has_answer

        assert await (await start(app, flow)).result(0) is True

    async def test_a_cancelled_sleep_stays_cancelled(self, app, monkeypatch):
        """In a job's first run, a short `asyncio.sleep` ends before a concurrent `job.sleep`, which
        the task then cancels. By the time of the replay, the `job.sleep` would be over. The
        `asyncio.sleep` still ends first.
        """
        monkeypatch.setattr(branches, "GRACE_S", 30)

        async def flow(job):
            deadline = asyncio.create_task(job.sleep("deadline", 1))
            work = asyncio.create_task(asyncio.sleep(0.1))
            done, _ = await asyncio.wait([deadline, work], return_when=asyncio.FIRST_COMPLETED)
            deadline.cancel()
            await job.sleep("pause", 5)
            return work in done

        assert await (await start(app, flow)).result(0) is True

    async def test_concurrent_steps_may_get_other_arguments_in_a_replay(self, app):
        """Four concurrent steps each take one of two server names as an argument. The replay passes
        each step the name that it did not get in the first run. The job still succeeds.
        """
        servers = ["a", "b"]

        async def fetch(job, n):
            await asyncio.sleep(0.001 * n)
            await job.step(f"fetch-{n}", ignore, servers[n % 2])

        async def flow(job):
            servers.reverse()
            await asyncio.gather(*(fetch(job, n) for n in range(4)))
            await job.sleep("pause", 5)

        assert await (await start(app, flow)).result(0) is None

    async def test_arguments_may_differ_in_the_same_order(self, app):
        """A replay reaches a task's steps in the same order as before, but passes them different
        arguments. The job succeeds, and no step runs twice.
        """
        numbers, log = itertools.count(), []

        async def flow(job):
            for names in ("ab", "c", "de", "f"):
                steps = (job.step(name, list.append, log, next(numbers)) for name in names)
                await asyncio.gather(*steps)
                await job.sleep(f"after {names}", 5)

        assert (await (await start(app, flow)).result(0), len(log)) == (None, 6)


async def in_turn(items, function):
    """Return `function(item)` for each item, from branches that a semaphore runs one at a time."""
    limit = asyncio.Semaphore(1)

    async def one(item):
        async with limit:
            return await function(item)

    return await asyncio.gather(*map(one, items))


class TestUuidArguments(OnEveryEngine):
    """Reordered replays in which a saved step gets a different UUID."""

    @pytest.mark.parametrize("form", [lambda key: key, str, lambda key: key.hex])
    async def test_step_with_a_new_random_uuid_is_not_repeated(self, app, caplog, form):
        """A task passes each step a newly generated random UUID, and its replay reaches the steps
        in reverse order. Although the arguments have changed, the job succeeds and no step runs
        twice. One warning about the changed UUIDs is logged.
        """
        items, sent = [1, 2, 3, 4], []

        async def send(item, _key):
            sent.append(item)
            return item

        async def flow(job):
            def step(item):
                return job.step(f"send-{item}", send, item, form(uuid.uuid4()))

            items.reverse()
            results = await in_turn(items, step)
            await job.sleep("pause", 5)
            return sorted(results)

        assert (await (await start(app, flow)).result(0), sent) == ([1, 2, 3, 4], [4, 3, 2, 1])
        (warning,) = (each for each in caplog.messages if "another UUID" in each)
        assert "@app.workflow" in warning

    @pytest.mark.parametrize("source", ["job's arguments", "step's argument", "step's value"])
    async def test_saved_step_with_another_known_uuid_makes_the_job_dead(self, app, store, source):
        """A replay finishes its branches in a different order, and so passes a saved step a
        different UUID. The UUID is not newly generated, but comes from the job's arguments or from
        another step. The job becomes dead with "arguments differ".
        """
        ids, order = [str(uuid.uuid4()) for _ in range(2)], [0, 1]

        @app.task
        async def flow(_given: list[str]) -> None:
            job = current_job()

            async def fetch(n):
                if source == "step's value":
                    await job.step(f"fetch-{n}", ids.__getitem__, n)
                else:
                    await job.step(f"fetch-{n}", ignore, source == "step's argument" and ids[n])
                return ids[n]

            order.reverse()
            first, _ = await in_turn(order, fetch)
            await job.step("use", ignore, first)
            await job.sleep("pause", 5)

        ref = await flow.enqueue(ids if source == "job's arguments" else [])
        await settle(app)
        assert "arguments differ" in await error_of(store, ref)

    @pytest.mark.parametrize("form", ["uuid", "text"])
    async def test_numbered_steps_do_not_repeat_an_item(self, app, store, form):
        """A loop passes one UUID to each of the steps `save-0` and `save-1`, and the replay
        reverses the UUIDs after `save-0` is saved. The job is dead before `save-1` can process the
        same UUID again.
        """
        ids, saved = {n: uuid.uuid4() for n in range(2)}, []
        order = list(ids)

        async def flow(job):
            order.reverse()
            items = await in_turn(order, lambda n: job.step(f"fetch-{n}", int, n))
            for n, item in enumerate(items):
                value = ids[item] if form == "uuid" else f"{n},{ids[item]}"
                await job.step(f"save-{n}", saved.append, value)
                await job.sleep(f"pause-{n}", 5)

        assert "arguments differ" in await error_of(store, await start(app, flow))
        assert len(saved) == 1

    async def test_uuid_that_moves_to_an_earlier_step_makes_the_job_dead(self, app, store):
        """In the first run, a step is saved with a UUID as its argument. A replay finishes its
        branches in a different order. It passes that UUID to a new step, and a different UUID to
        the saved step. The job becomes dead with "arguments differ".
        """
        ids, order = {n: uuid.uuid4() for n in range(2)}, [0, 1]

        async def flow(job):
            order.reverse()
            items = await in_turn(order, lambda n: job.step(f"fetch-{n}", int, n))
            if items[0] == 0:
                await job.step("new", ignore, ids[1])
            await job.step("save", ignore, ids[items[0]])
            await job.sleep("pause", 5)

        assert "arguments differ" in await error_of(store, await start(app, flow))


class TestWaitsAndTimeouts(OnEveryEngine):
    """Waits and asyncio timeouts beside running branches."""

    @pytest.mark.parametrize("beside", ["step", "busy branch"])
    @pytest.mark.parametrize("event", ["sleep", "signal"])
    async def test_wait_ends_on_time(self, app, clock, monkeypatch, beside, event):
        """One asyncio branch of a job waits in `job.sleep` or for a signal, while a second branch
        keeps the job running. When the time passes or the signal arrives, the first branch
        continues at once. The job finishes without being suspended.
        """
        monkeypatch.setattr(branches, "GRACE_S", 3600)
        ended, runs = asyncio.Event(), []

        async def wait(job):
            await (job.sleep("a", 5) if event == "sleep" else job.wait_for("a"))
            ended.set()

        async def work(job):
            runs.append(await job.step("first", int))
            await (job.step("work", ended.wait) if beside == "step" else ended.wait())

        @app.task(keep_result=60)
        async def order() -> None:
            await asyncio.gather(wait(current_job()), work(current_job()))

        ref = await order.enqueue()
        async with running(app):
            await until(lambda: runs)
            await (clock.advance(5) if event == "sleep" else ref.signal("a"))
            await reaches(ref, state="succeeded")
        assert len(runs) == 1

    async def test_late_signal_is_rejected_before_a_worker_notices(self, app, store, clock):
        """A job waits for a signal with a timeout, and the timeout passes while no worker is
        running. Sending the signal now returns false. When the job next runs, it becomes dead
        because the signal did not arrive in time.
        """
        ref = await start(app, lambda job: job.wait_for("go", timeout=2), advance=False)
        await clock.advance(8)
        assert not await ref.signal("go")
        await settle(app)
        assert "did not arrive" in await error_of(store, ref)

    async def test_timeout_ends_a_step_that_hangs(self, app):
        """A task wraps a step that hangs in `asyncio.wait_for`. When the timeout expires, the task
        can catch the `TimeoutError` and return a fallback value.
        """

        async def flow(job):
            with contextlib.suppress(TimeoutError):
                await asyncio.wait_for(job.step("quote", asyncio.Event().wait), 0.01)
            return "fallback"

        assert await (await start(app, flow)).result(0) == "fallback"

    async def test_sleep_beside_a_timed_out_step_makes_the_job_dead(self, app, store):
        """A timeout from `asyncio.wait_for` interrupts a step, and the task then awaits a
        `job.sleep`. The job becomes dead instead of being suspended. Its error recommends
        `job.using`, which can give a step its own timeout.
        """

        async def flow(job):
            pause = asyncio.create_task(job.sleep("pause", 5))
            with contextlib.suppress(TimeoutError):
                await asyncio.wait_for(job.step("quote", asyncio.Event().wait), 0.01)
            await pause

        assert "job.using" in await error_of(store, await start(app, flow))

    @pytest.mark.parametrize("has_failed", [False, True])
    async def test_retry_after_an_asyncio_timeout_gets_the_saved_value(
        self, app, store, has_failed
    ):
        """A task waits for a step with `asyncio.wait`, and raises an error when that wait times
        out. The step still finishes and is saved. In the following retry or redrive, the wait finds
        the step done, and the job succeeds.
        """
        late = asyncio.Event()

        async def flow(job):
            work = asyncio.create_task(job.step("build", late.wait))
            await asyncio.wait([work], timeout=3600 if late.is_set() else 0.001)
            late.set()
            if not work.done():
                raise Fail if has_failed else TimeoutError

        ref = await start(app, flow)
        if has_failed:
            await redrive(store, ref)
            await settle(app)
        assert await ref.result(0) is None

    @pytest.mark.parametrize("slow_run", [0, 1])
    async def test_unrelated_asyncio_timeout_is_not_replayed(self, app, slow_run):
        """While a step is running, a task makes a request under an `asyncio.timeout`, outside any
        step. The request is slow in only one of the job's two runs. The timeout expires only in
        that run, and the job succeeds.
        """
        seen, called = [], asyncio.Event()

        async def request(is_slow):
            with contextlib.suppress(TimeoutError):
                async with asyncio.timeout(0.001 if is_slow else 3600):
                    return await asyncio.sleep(3600 if is_slow else 0.01, "answer")

        async def flow(job):
            work = asyncio.create_task(job.step("work", called.wait))
            await job.step("before", int)
            seen.append(await request(len(seen) == slow_run))
            await job.step("after", ignore, len(seen))
            called.set()
            await work
            await job.sleep("pause", 5)

        assert await (await start(app, flow)).result(0) is None
        assert (seen[slow_run], seen[1 - slow_run]) == (None, "answer")


class TestOtherAwaits(OnEveryEngine):
    """Branches that await something other than a checkpoint."""

    @pytest.mark.parametrize("how", ["retry", "plain task", "redrive"])
    async def test_producer_and_consumer_branches_resume_after_a_failed_step(self, app, store, how):
        """One asyncio branch fetches items in steps and puts them on an `asyncio.Queue`, and a
        second branch saves them in steps. One fetch fails. A retry or a redrive finishes the job,
        and each item is saved exactly once.
        """
        errors, saved = [Fail() if how == "redrive" else Retry("", 1)], []

        async def fetch(page):
            if page == 1 and errors:
                raise errors.pop()
            return page

        async def flow():
            job, queue = current_job(), asyncio.Queue()

            async def produce():
                for page in range(3):
                    queue.put_nowait(await job.step(f"fetch-{page}", fetch, page))

            async def consume():
                for n in range(3):
                    await job.step(f"save-{n}", saved.append, await queue.get())

            tasks = asyncio.create_task(produce()), asyncio.create_task(consume())
            await (asyncio.gather(*tasks) if how == "redrive" else tasks[1])

        function = (lambda: asyncio.run(flow())) if how == "plain task" else flow
        ref = await app.task(function, name="flow", keep_result=60).enqueue()
        async with asyncio.timeout(branches.MAX_GRACE_S):
            await settle(app)
            if how == "redrive":
                await redrive(store, ref)
                await settle(app)
        assert (await ref.result(0), saved) == (None, [0, 1, 2])

    async def test_branch_that_gathers_futures_is_tried_again(self, app):
        """A job is suspended while one asyncio branch waits for a signal, and a second awaits a
        future through `asyncio.gather`. The future then completes. Although no signal is sent, the
        job runs again, and the second branch runs its next step.
        """
        read, asked = asyncio.get_running_loop().create_future(), []

        async def ask(job):
            await asyncio.gather(asyncio.shield(read))
            await job.step("ask", asked.append, 1)

        await start(app, lambda job: asyncio.gather(ask(job), job.wait_for("go")), advance=False)
        read.set_result(None)
        await settle(app)
        assert asked == [1]

    async def test_background_tasks_and_the_event_loop_are_left_intact(self, app):
        """Background asyncio tasks that a job has started are not cancelled when the job is
        suspended. A worker replaces the event loop's `create_task` method while it is running, and
        restores the original when it stops.
        """
        loop, tasks, closed = asyncio.get_running_loop(), [], asyncio.Event()
        stop, before = loop.create_future(), set(vars(loop))

        async def flow(job):
            tasks.append(asyncio.create_task(asyncio.wait([stop])))
            tasks.append(asyncio.gather(closed.wait()))
            await job.sleep("pause", 5)

        await start(app, flow)
        async with running(app):
            await until(lambda: "create_task" in vars(loop))
            await drain(app)
            assert "create_task" in vars(loop)
        assert set(vars(loop)) == before
        stop.set_result(None)
        closed.set()
        await asyncio.gather(*tasks)

    async def test_signals_arrive_in_successive_event_loops(self, app):
        """A `def` task calls `asyncio.run` twice. In each event loop, one branch waits for a signal
        while a step is running in another branch. Both signals are received, and the job succeeds.
        """

        async def part(job, name):
            came = asyncio.Event()

            async def wait():
                await job.wait_for(name)
                came.set()

            async def send():
                await ref.signal(name)
                await came.wait()

            waiting = asyncio.create_task(wait())
            await job.step(f"before {name}", int)
            await asyncio.gather(waiting, job.step(f"send {name}", send))

        @app.task(keep_result=60)
        def order() -> None:
            for name in "ab":
                asyncio.run(part(current_job(), name))

        ref = await order.enqueue()
        async with running(app):
            await reaches(ref, state="succeeded")


class TestBesideMap(OnEveryEngine):
    """asyncio branches and timeouts must not overlap `map`, `parallel` or `race`."""

    @pytest.mark.parametrize("where", ["waits", "between steps", "starts during", "starts after"])
    async def test_asyncio_branch_beside_a_map_makes_the_job_dead(self, app, store, where):
        """A task calls `job.map` while a separate `asyncio.Task` that also uses steps or sleeps of
        the job is unfinished. The two kinds of concurrency may not be mixed, so the job becomes
        dead with an error that says so.
        """

        async def flow(job):
            reached, mapped = asyncio.Event(), asyncio.Event()

            async def beside():
                if where == "between steps":
                    await job.step("first", int)
                reached.set()
                if where in {"between steps", "starts after"}:
                    await mapped.wait()
                await job.sleep("beside", 5)

            task = asyncio.create_task(beside())
            if where != "starts during":
                await reached.wait()
            await job.map("map", ignore, [1])
            mapped.set()
            await task

        assert "mixes job.map" in await error_of(store, await start(app, flow))

    @pytest.mark.parametrize("is_inside", [False, True])
    @pytest.mark.parametrize("what", ["task", "timeout"])
    async def test_asyncio_task_or_timeout_with_a_map_makes_the_job_dead(
        self, app, store, what, is_inside
    ):
        """A task wraps `job.map`, or a step inside the map, in `asyncio.create_task` or
        `asyncio.timeout`. The job becomes dead before any step runs, with an error that recommends
        `job.race`.
        """
        calls = []

        async def wrapped(work):
            async with asyncio.timeout(3600 if what == "timeout" else None):
                await (asyncio.create_task(work) if what == "task" else work)

        async def item(n):
            step = current_job().step("a", calls.append, n)
            await (wrapped(step) if is_inside else step)

        async def flow(job):
            fork = job.map("map", item, [1])
            await (fork if is_inside else wrapped(fork))

        assert "job.race" in await error_of(store, await start(app, flow))
        assert not calls

    async def test_asyncio_branches_before_and_after_a_map_are_allowed(self, app):
        """A task runs steps with `asyncio.gather` before and after a `job.map`, but not during it.
        The job succeeds. An asyncio task that was cancelled just before the map does no harm, and
        neither does a background task without checkpoints.
        """

        async def flow(job):
            loser = asyncio.create_task(job.wait_for("never"))
            await asyncio.gather(job.step("a", int), job.sleep("b", 5))
            loser.cancel()
            background = asyncio.create_task(asyncio.Event().wait())
            try:
                await job.map("map", lambda n: job.sleep("nap", n), [1, 2])
            finally:
                background.cancel()
            await asyncio.gather(job.step("c", int), job.sleep("d", 5))

        assert await (await start(app, flow)).result(0) is None
