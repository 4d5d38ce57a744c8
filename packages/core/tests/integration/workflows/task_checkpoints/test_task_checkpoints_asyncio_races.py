"""In `@app.task`, a checkpoint that races an ordinary `await` has the same winner in every run."""

import asyncio
import time

import pytest
from flow_rig import error_of, redrive, settle, start
from task_rig import OnEveryEngine

from alkstore_core.worker import Fail, Retry, current_job
from alkstore_core.worker._tasks.workflows.engine.checkpoint import Checkpoint
from alkstore_core.worker._tasks.workflows.lenient import asyncio_run, branches, pacing
from alkstore_mem.testing import drain

pytestmark = pytest.mark.parametrize("url", ["mem"], indirect=True)


@pytest.fixture(autouse=True)
def _limits(monkeypatch):
    monkeypatch.setattr(branches, "GRACE_S", 0.001)
    monkeypatch.setattr(asyncio_run, "WATCH_S", 0.01)
    monkeypatch.setattr(pacing, "MARGIN_S", 30)


async def polls(job, pause=lambda: asyncio.sleep(0.02)):
    """Return whether a step has outlasted three polls, as it does unless its value is saved."""
    count, enough = 0, asyncio.Event()
    task = asyncio.create_task(job.step("work", enough.wait))
    while not task.done():
        await pause()
        if (count := count + 1) == 3:
            enough.set()
    return enough.is_set()


async def polls_in_a_branch(job):
    """Run `polls` in a separate asyncio task, and return its result."""
    return await asyncio.create_task(polls(job))


def answer():
    """Return a future that stands for I/O."""
    loop = asyncio.get_running_loop()
    loop.call_later(0.05, (future := loop.create_future()).set_result, None)
    return future


async def read():
    """Wait for I/O."""
    await answer()


def against(wait):
    """Return a function that tells whether `wait(task)` has ended before the task of a step."""

    async def race(job):
        began, decided = asyncio.Event(), asyncio.Event()

        async def work():
            began.set()
            await job.step("work", decided.wait)

        task = asyncio.create_task(work())
        await began.wait()
        await wait(task)
        is_late = not task.done()
        decided.set()
        await task
        return is_late

    return race


def first(*futures):
    """Wait for the first of some futures."""
    return asyncio.wait(futures, return_when=asyncio.FIRST_COMPLETED)


RACES = {
    "polls": polls,
    "polls in a branch": polls_in_a_branch,
    "polls without a sleep": lambda job: polls(job, read),
    "await": against(lambda _: read()),
    "wait_for": against(lambda _: asyncio.wait_for(read(), 60)),
    "future": against(lambda task: first(task, answer())),
    "task": against(lambda task: first(task, asyncio.create_task(read()))),
}
PATHS = {
    "arguments": lambda job, name, effect: job.step("settle", effect, name),
    "gather": lambda job, name, effect: asyncio.gather(job.step(name, effect, name)),
    "map": lambda job, name, effect: job.map(name, effect, [name]),
    "parallel": lambda job, name, effect: job.parallel("all", lambda: job.step(name, effect, name)),
    "step": lambda job, name, effect: job.step(name, effect, name),
}


class TestSavedSteps(OnEveryEngine):
    """Replays in which a saved step would win a race that it had lost."""

    @pytest.mark.slow
    @pytest.mark.parametrize(
        ("race", "path"),
        sorted({*((race, "step") for race in RACES), *(("polls", path) for path in PATHS)}),
    )
    async def test_replay_takes_the_path_of_the_first_run(self, app, race, path):
        """A task issues a refund if a step turns out to be slow, and a charge otherwise. The step
        is slow in the first run. In the replay, the step's value is saved and could be returned at
        once, but the task still takes the refund path. The refund happens once.
        """
        effects = []

        async def flow(job):
            name = "refund" if await RACES[race](job) else "charge"
            await job.step("log", int)
            await PATHS[path](job, name, effects.append)
            await job.sleep("pause", 5)
            return name

        ref = await start(app, flow, max_attempts=1)
        assert (await ref.result(0), effects) == ("refund", ["refund"])

    async def test_sleep_that_lost_to_io_also_loses_in_the_replay(self, app, monkeypatch):
        """In a job's first run, some I/O finishes while a concurrent `job.sleep` is still pending.
        The job is replayed after the sleep is over. In the replay, the task again sees the I/O
        finish before the sleep.
        """
        monkeypatch.setattr(branches, "GRACE_S", 30)

        async def flow(job):
            task = asyncio.create_task(job.sleep("answer", 5))
            await read()
            is_late = not task.done()
            await task
            return is_late

        assert await (await start(app, flow)).result(0) is True

    async def test_winner_still_wins_after_a_deploy_removes_its_steps(self, app):
        """A task checks which finishes first, an asyncio branch of four steps or a 20-second
        `asyncio.sleep`. The branch does. A deploy then removes two of its steps. In the replay, the
        shortened branch still finishes before the sleep.
        """
        versions = ["ad", "abcd"]

        async def flow(job):
            async def work():
                for name in versions.pop():
                    await job.step(name, int)

            rival = asyncio.create_task(asyncio.sleep(20))
            await first(asyncio.create_task(work()), rival)
            has_won = rival.cancel()
            await job.sleep("pause", 5)
            return has_won

        assert await (await start(app, flow)).result(0) is True

    async def test_plain_task_that_polls_a_step_replays_its_path(self, app):
        """A `def` task uses `asyncio.run` to start a step and poll until it is done. The step is
        slow, so the task issues a refund instead of a charge. The replay takes the refund path too,
        although the step's value is saved by then.
        """
        effects = []

        @app.task(keep_result=60)
        def order() -> None:
            name = "refund" if asyncio.run(polls(job := current_job())) else "charge"
            job.step_sync(name, effects.append, name)
            job.sleep_sync("pause", 5)

        ref = await order.enqueue()
        await settle(app)
        assert (await ref.result(0), effects) == (None, ["refund"])

    @pytest.mark.parametrize("other", ["return", "raise", "wait"])
    async def test_replay_gives_the_result_for_a_step_that_was_slow(self, app, other):
        """A task polls a running step, and returns "late" if the step is slow. In the first run the
        step is slow, and the job sleeps before returning. The replay could return the step's saved
        value at once, but still sees the step as slow, so the job returns "late".
        """

        async def flow(job):
            if await polls(job):
                await job.sleep("pause", 5)
                return "late"
            if other == "raise":
                raise Fail
            return other == "wait" and await job.wait_for("never")

        assert await (await start(app, flow)).result(0) == "late"

    async def test_task_that_polls_a_step_and_sleeps_runs_only_twice(self, app):
        """A task starts a step, polls until it is done, and then calls `job.sleep`. Nothing that
        the task does later depends on the number of polls, so no extra replay is needed. The task's
        function runs exactly twice: once before the sleep, and once after it.
        """
        runs = []

        async def flow(job):
            runs.append(await polls(job))
            await job.sleep("pause", 5)
            await job.step("after", int)

        assert (await (await start(app, flow)).result(0), len(runs)) == (None, 2)

    async def test_retry_may_take_another_path_after_a_polling_loop(self, app):
        """A task polls a step until it is done, and then runs a payment step for each unpaid row.
        It fails after paying the first of two rows. The retry finds only the second row unpaid, and
        so runs different steps than the first attempt. This is allowed: the job succeeds, and both
        rows are paid.
        """
        unpaid, errors = [1, 2], [Retry("", 1)]

        async def flow(job):
            try:
                await polls(job)
                for row in unpaid.copy():
                    await job.step(f"pay-{row}", unpaid.remove, row)
                    if errors:
                        raise errors.pop()
            finally:
                await job.step("clean up", int)

        assert (await (await start(app, flow)).result(0), unpaid) == (None, [])

    async def test_step_that_lost_to_io_also_loses_in_the_retry(self, app, monkeypatch):
        """A task issues a charge if a step finishes before some I/O, and a refund otherwise. The
        I/O finishes first, and the attempt fails after the refund. In the retry, the step's value
        is saved, but the I/O still finishes first, so there is no charge.
        """
        monkeypatch.setattr(branches, "MAX_GRACE_S", 0)
        effects, errors, decided = [], [Retry("", 1)], asyncio.Event()

        async def flow(job):
            await job.step("load", int)
            task = asyncio.create_task(job.step("work", decided.wait))
            await first(task, answer())
            await job.step(name := "charge" if task.done() else "refund", effects.append, name)
            decided.set()
            if errors:
                raise errors.pop()

        assert (await (await start(app, flow)).result(0), effects) == (None, ["refund"])

    async def test_winner_is_replayed_after_a_blocked_event_loop(self, app):
        """A task checks whether some I/O finishes before a concurrent step. In the first run the
        I/O does, even though other code briefly blocks the event loop. The replay is not blocked,
        and could return the step's saved value at once, but the task again sees the I/O finish
        first.
        """
        stalls, decided = [0, 0.06], asyncio.Event()

        async def flow(job):
            task = asyncio.create_task(job.step("work", decided.wait))
            asyncio.get_running_loop().call_soon(time.sleep, stalls.pop())
            await read()
            is_late = not task.done()
            decided.set()
            await task
            await job.sleep("pause", 5)
            return is_late

        assert await (await start(app, flow)).result(0) is True

    async def test_new_asyncio_sleep_in_a_replay_is_not_shortened(self, app):
        """A task does some I/O while a step runs in the background, and the job is later replayed.
        Unlike the first run, the replay calls `asyncio.sleep` before the I/O, as a rate limiter
        might. alkstore does not cut this new sleep short to reproduce the timing of the first run.
        """
        pauses, were_whole = [0.1, 0], []

        async def request(_task):
            if seconds := pauses.pop():
                shorter = answer()
                await asyncio.sleep(seconds)
                were_whole.append(shorter.done())
            await read()

        async def flow(job):
            await against(request)(job)
            await job.sleep("pause", 5)

        await (await start(app, flow)).result(0)
        assert were_whole == [True]

    async def test_timing_of_a_polled_step_is_stored_once(self, app, monkeypatch):
        """A task polls a step until it is done, and then starts three more steps at once. alkstore
        saves a record of the polled step's timing, so that replays take the same path. It writes
        this record once, not once for each of the three steps.
        """
        keys, put = [], Checkpoint.put

        async def slow_put(point, writes):
            keys.extend(each.key for each in writes)
            await asyncio.sleep(0)
            await put(point, writes)

        async def flow(job):
            await polls(job)
            await asyncio.gather(*(job.step(name, int) for name in "abc"))

        monkeypatch.setattr(Checkpoint, "put", slow_put)
        await (await start(app, flow)).result(0)
        assert len(keys) == 1


async def is_answered(job, seconds=3600):
    """Return whether a signal beats an `asyncio.sleep`."""
    tasks = asyncio.create_task(job.wait_for("go")), asyncio.create_task(asyncio.sleep(seconds))
    done, rest = await first(*tasks)
    for task in rest:
        task.cancel()
    return tasks[0] in done


class TestAsyncioSleeps(OnEveryEngine):
    """An `asyncio.sleep` or timeout that spans a suspension of the job."""

    @pytest.mark.parametrize("sent_after", [3000, 4000, None])
    async def test_earlier_of_a_signal_and_an_asyncio_sleep_wins(self, app, clock, sent_after):
        """A task waits for a signal or for an `asyncio.sleep` to end, whichever comes first, and
        the job is suspended. The task gets whichever really happened first, even if no worker runs
        the job until both have happened.
        """

        async def flow(job):
            answered = await is_answered(job)
            await job.sleep("pause", "1d")
            return answered

        ref = await start(app, flow, advance=False)
        if sent_after:
            await clock.advance(sent_after)
            await ref.signal("go")
            await clock.advance(2000)
        await settle(app)
        assert await ref.result(0) is (sent_after == 3000)

    async def test_remaining_sleep_keeps_its_own_deadline(self, app, monkeypatch):
        """A task schedules two reminders with `asyncio.sleep`, for ten minutes and for two hours
        from now. Once the ten-minute reminder is sent, replays start only the two-hour sleep. That
        sleep is not mistaken for the one that has ended: when the job finishes after an hour, the
        two-hour reminder has not been sent.
        """
        monkeypatch.setattr(branches, "MAX_GRACE_S", 0.01)
        unsent = [600, 7200]

        async def flow(job):
            async def remind(seconds):
                await asyncio.sleep(seconds)
                await job.step(f"remind-{seconds}", unsent.remove, seconds)

            calls = job.sleep("pause", 3600), *map(remind, unsent)
            pause, *_ = rest = list(map(asyncio.create_task, calls))
            while not pause.done():
                _, rest = await first(*rest)
            for task in rest:
                task.cancel()

        assert (await (await start(app, flow)).result(0), unsent) == (None, [7200])

    @pytest.mark.parametrize(
        ("before", "after", "wait"),
        [
            (599.9, 599.8, lambda *calls: asyncio.wait(map(asyncio.create_task, calls))),
            (600, 600, asyncio.gather),
        ],
    )
    async def test_recomputed_sleep_is_not_taken_for_an_ended_one(
        self, app, clock, before, after, wait
    ):
        """A task sleeps until two fixed times, 10 and 20 minutes away, with two concurrent
        `asyncio.sleep` calls. The job is replayed ten minutes later, so it now asks for sleeps of 0
        and 10 minutes. The new 10-minute sleep keeps waiting: it is not mistaken for the original
        10-minute sleep, which has ended.
        """
        lengths, ended = [before, before + 600], []

        async def remind(seconds):
            await asyncio.sleep(seconds)
            ended.append(seconds)

        async def flow(job):
            await wait(job.wait_for("end"), *map(remind, lengths))

        await start(app, flow, advance=False)
        lengths[:] = 0, after
        await clock.advance(600)
        await drain(app)
        assert ended == [0]

    async def test_asyncio_sleep_of_varying_length_lets_the_job_finish(self, app):
        """A task waits for a one-day `job.sleep` or an `asyncio.sleep` of about ten minutes,
        whichever ends first. The length of the `asyncio.sleep` differs in every run. The job still
        finishes within 30 runs, instead of starting the sleep afresh forever.
        """
        lengths = [600.5 + n for n in range(30)]

        async def flow(job):
            calls = job.sleep("pause", "1d"), asyncio.sleep(lengths.pop())
            await first(*map(asyncio.create_task, calls))

        assert await (await start(app, flow)).result(0) is None

    async def test_ended_sleep_still_wins_after_a_deploy_lengthens_it(self, app):
        """A task waits for a signal or a one-hour `asyncio.sleep`, and the sleep ends first. A
        deploy then changes the sleep to two hours, and the signal arrives. In the replay, the sleep
        still ends first.
        """
        lengths = [3600]

        async def flow(job):
            answered = await is_answered(job, lengths[-1])
            await job.wait_for("end")
            return answered

        ref = await start(app, flow)
        lengths.append(7200)
        await ref.signal("go")
        await ref.signal("end")
        await settle(app)
        assert await ref.result(0) is False

    async def test_asyncio_sleep_ends_on_time_during_a_later_step(self, app, clock):
        """A task starts a one-hour `asyncio.sleep`, and the job is suspended. The job resumes a
        second before the hour is over, and starts a step. The sleep ends at its original time,
        while that step is running.
        """

        async def flow(job):
            deadline = asyncio.create_task(asyncio.sleep(3600))

            async def work():
                await clock.advance(2)
                await asyncio.wait([deadline], timeout=20)

            async def main():
                await job.wait_for("go")
                await job.step("work", work)

            await first(asyncio.create_task(main()), deadline)
            return not deadline.cancel()

        ref = await start(app, flow, advance=False)
        await clock.advance(3599)
        await ref.signal("go")
        await drain(app)
        assert await ref.result(0) is True

    async def test_redrive_restarts_an_asyncio_sleep(self, app, store, clock):
        """A task races a signal against an `asyncio.sleep`, and dies because the sleep ends first.
        A redrive starts the sleep afresh, so a signal that is sent soon afterwards wins.
        """

        async def flow(job):
            if not await is_answered(job):
                raise Fail("late")

        ref = await start(app, flow)
        assert "late" in await error_of(store, ref)
        await redrive(store, ref)
        await clock.advance(10)
        await ref.signal("go")
        await settle(app)
        assert await ref.result(0) is None

    async def test_sleep_of_a_background_task_is_not_shortened(self, app):
        """A task starts a one-hour `asyncio.sleep` in the background and never awaits it. The job
        is then suspended for a day. Its replay starts the background sleep again. Because the task
        does not wait for that sleep, alkstore leaves it running instead of treating it as already
        over.
        """
        tasks = []

        async def flow(job):
            tasks.append(asyncio.create_task(asyncio.sleep(3600)))
            await job.sleep("pause", "1d")

        await (await start(app, flow)).result(0)
        assert {task.cancel() for task in tasks} == {True}

    @pytest.mark.parametrize("delay", [100, 900])
    async def test_timeout_runs_during_a_retry_delay(self, app, delay):
        """A task waits for a step with `asyncio.wait(timeout=600)`. The step fails once, and is
        retried after a delay, which counts towards that timeout. With a delay of 900 seconds, the
        wait times out. With a delay of 100 seconds, it does not.
        """
        errors = [Retry("", delay)]

        async def work():
            if errors:
                raise errors.pop()

        async def flow(job):
            task = asyncio.create_task(job.step("work", work))
            done, _ = await asyncio.wait([task], timeout=600)
            await task
            await job.sleep("pause", "1d")
            return bool(done)

        assert await (await start(app, flow)).result(0) is (delay < 600)
