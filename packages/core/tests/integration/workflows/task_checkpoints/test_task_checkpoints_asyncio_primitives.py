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
        """A task has a "parse" step, and a concurrent "report" step that is passed a list of the
        parsed values. Parsing fails, so "report" is saved with an empty list, and the job dies.
        After a redrive, parsing succeeds, so the list no longer matches the saved call. The job
        dies with "arguments differ".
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
        """One asyncio branch of a task raises a temporary error. Another branch runs a step whose
        argument comes from a counter, and so differs in every run. When the job is retried, the
        changed argument is tolerated, and the job succeeds.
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
        """A task runs three concurrent steps, and passes each a list of the steps that have
        finished so far. One step fails and the job is redriven, so the steps finish in a new order.
        A step that is already saved is thus passed a different list than before, and the job dies
        with "arguments differ".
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
        """A task takes two items from an `asyncio.Queue`, and passes them to the steps `save-0` and
        `save-1`. In the replay, the items arrive in the opposite order, so they no longer match the
        saved steps. The job dies with an error that recommends `job.map`.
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
        """A task checks which finishes first, a slow step or a short `asyncio.sleep`. In the first
        run, the sleep does. In the replay, the step's value is saved and could be returned at once,
        but the task still sees the sleep finish first.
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

    async def test_replay_does_not_shorten_a_sleep_that_lost_to_io(self, app):
        """While a step runs in the background, a task checks which finishes first, a quick I/O call
        or a one-second `asyncio.sleep`. In the first run, the I/O does. The replay does not shorten
        the sleep, so the I/O finishes first again.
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

    async def test_cancelled_job_sleep_does_not_finish_first_in_the_replay(self, app, monkeypatch):
        """A task checks which ends first, a short `asyncio.sleep` or a one-second `job.sleep`. The
        `asyncio.sleep` does, and the task cancels the `job.sleep`. The job is replayed five seconds
        later, when the `job.sleep` would be over. The task still sees the `asyncio.sleep` end
        first.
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
        """A task runs four concurrent steps, and passes each the name of a server. The replay
        reaches the steps in the same order, but passes each the name of another server. An
        `@app.task` tolerates this change of arguments, so the job succeeds.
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

    async def test_replay_may_pass_new_arguments_if_the_steps_keep_their_order(self, app):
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
        """A task has two UUIDs. It passes one to a step in its first run, and the other to the same
        step in its replay. A newly generated UUID would be tolerated as a random value. This one
        already occurs in the job's saved data, so the job dies with "arguments differ".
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
        """A task loops over two UUIDs, and passes them to the steps `save-0` and `save-1`, with a
        sleep in between. The replay after the sleep gets the UUIDs in reverse order, so `save-1`
        would process the first UUID a second time. The job dies with "arguments differ" before that
        happens.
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
        """A task passes UUID A to a step named "save". Its replay takes another path, which passes
        A to a new step and a different UUID, B, to "save". Returning the saved result of "save"
        would leave B unprocessed, so the job dies with "arguments differ".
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
    async def test_wait_ends_while_another_branch_keeps_the_job_running(
        self, app, clock, monkeypatch, beside, event
    ):
        """One asyncio branch of a job calls `job.sleep`, while a second branch stays busy and keeps
        the job from being suspended. When the sleep is over, the first branch continues in the same
        run, and the job succeeds. Other cases wait for a signal instead of sleeping.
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
        """A task starts a `job.sleep` in the background, and cuts a hanging step short with
        `asyncio.wait_for`. It then awaits the sleep. That step has no saved outcome for a replay,
        so the job dies instead of being suspended. The error recommends `job.using`, which gives a
        step its own timeout.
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
        """A task makes a request under an `asyncio.timeout`, outside any step, and is later
        replayed. The request is slow in only one of the two runs. It times out in that run and gets
        its answer in the other: the replay does not copy the outcome of the first run.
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
        """One asyncio branch of a job waits for a signal, and a second is blocked on a future
        inside `asyncio.gather`. The job is suspended, and the future then completes. Although no
        signal is sent, the job is run again later, and the second branch goes on to its next step.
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
        """Running jobs leaves the application's event loop intact. Background asyncio tasks that a
        job has started are not cancelled when the job is suspended. A worker replaces the loop's
        `create_task` method while it runs, and restores the method when it stops.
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
        `asyncio.timeout`. None of these combinations is allowed. The job dies before any step runs,
        with an error that recommends `job.race`.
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
        """A task may not call `job.map` while other asyncio branches are using checkpoints. Here it
        runs steps with `asyncio.gather` only before and after the map, so the job succeeds. A
        cancelled branch and a background asyncio task without checkpoints do not count as
        violations either.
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
