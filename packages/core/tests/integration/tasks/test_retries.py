"""Retries: backoff, `max_backoff`, `retry_on`, `Retry`, `Snooze` and redriving a dead job."""

import pytest
from task_probes import LONG_CLAIM
from task_probes import redrive_when_dead as _redrive
from task_rig import OnEveryEngine, counts, reaches, running

from alkstore_core.worker import Outcome, Retry, Snooze, TaskFailed, current_job
from alkstore_mem.testing import drain


class TestRetries(OnEveryEngine):
    """Which attempts are retried, and when."""

    @pytest.mark.parametrize(("options", "base"), [({}, 5), ({"backoff": 1000}, 1000)])
    async def test_retry_delay_doubles_with_each_attempt(self, app, store, clock, options, base):
        """A job fails every attempt. Its first retry is delayed by at most `backoff` seconds, and
        its second retry by at most twice that. After the third failure, the job is dead.
        """
        ref = await app.task(lambda: 1 / 0, name="t", **LONG_CLAIM, **options).enqueue()
        async with running(app):
            for attempt, longest in ((1, base), (2, 2 * base)):
                await reaches(ref, state="pending", attempts=attempt)
                (job,) = await store.queue("t").jobs()
                assert longest // 2 <= job.run_at - clock.now() <= longest
                await clock.advance(longest)
            await reaches(ref, state="failed", attempts=3)

    async def test_retry_chooses_the_delay(self, app, store, clock):
        """A task raises `Retry(delay=777)`. Its job becomes due again exactly 777 seconds later,
        and the run counts as one attempt.
        """

        @app.task(name="t")
        async def busy():
            raise Retry(delay=777)

        async with running(app):
            await reaches(await busy.enqueue(), state="pending", attempts=1)
        assert [job.run_at for job in await store.queue("t").jobs()] == [clock.now() + 777]

    @pytest.mark.parametrize(
        "retry_on", [OSError, (KeyError, OSError), lambda error: isinstance(error, OSError)]
    )
    async def test_retry_on_selects_the_exceptions_to_retry(self, app, retry_on):
        """A task has `retry_on=OSError`. Its job is retried after it raises a subclass of
        `OSError`, and after it raises `Retry`. When it raises `ValueError`, it becomes dead
        although it has attempts left. The cases also give `retry_on` as a tuple and as a function.
        """

        @app.task(retry_on=retry_on, max_attempts=9, backoff=0)
        async def task() -> None:
            raise [ConnectionError, Retry, ValueError][current_job().attempt - 1]

        await task.enqueue()
        outcomes = [each.outcome for each in await drain(app, collect_errors=True)]
        assert outcomes == [Outcome.RETRIED, Outcome.RETRIED, Outcome.DEAD]

    async def test_job_is_retried_if_retry_on_raises(self, app, caplog):
        """A task raises `ValueError`, and its `retry_on` function raises `AttributeError` while it
        inspects that exception. The worker logs the `AttributeError` and schedules a retry. The
        job's `last_error` is the task's `ValueError`.
        """

        @app.task(retry_on=lambda error: error.status == 503)
        async def task() -> None:
            raise ValueError("no status")

        ref = await task.enqueue()
        async with running(app):
            await reaches(ref, state="pending", last_error="ValueError: no status")
        assert "retry_on raised AttributeError" in caplog.text

    @pytest.mark.parametrize("cap", [10, 40_000])
    async def test_max_backoff_caps_the_retry_delay(self, app, store, clock, cap):
        """`max_backoff` caps the delay before a retry, whether it is below or above the default cap
        of one hour.
        """

        @app.task(name="t", backoff=100_000, max_backoff=cap)
        async def task() -> None:
            raise Retry

        await task.enqueue()
        await drain(app)
        (job,) = await store.queue("t").jobs("pending")
        assert cap // 2 <= job.run_at - clock.now() <= cap

    @pytest.mark.parametrize(("error", "attempt"), [(Retry(delay=0), 2), (Snooze(0), 1)])
    async def test_retry_or_snooze_without_a_delay_runs_again_at_once(self, app, error, attempt):
        """A task raises `Retry(delay=0)` or `Snooze(0)` on its first run, and its job runs again at
        once. The second run is attempt 2 after `Retry`, and is still attempt 1 after `Snooze`.
        """
        errors = [error]

        @app.task(keep_result=60)
        async def again() -> int:
            if errors:
                raise errors.pop()
            return current_job().attempt

        async with running(app):
            assert await (await again.enqueue()).result() == attempt

    async def test_snooze_delays_a_job_without_using_an_attempt(self, app, store, clock):
        """`raise Snooze(30)` in a task or a queue handler delays the job by 30
        seconds and uses no attempt.
        """
        start = clock.now()

        def later():
            if clock.now() < start + 30:
                raise Snooze(30)

        app.handler("raw")(later)
        raw = store.queue("raw")
        job_id = await raw.enqueue(None)
        ref = await app.task(later, name="t", max_attempts=1, keep_result=60).enqueue()
        async with running(app):
            await counts(raw, delayed=1)
            await counts(store.queue("t"), delayed=1)
            job = await raw.get_job(job_id)
            assert (job.attempts, job.run_at) == (0, start + 30)
            await clock.advance(30)
            await reaches(ref, state="succeeded", attempts=1, errors=())
            await counts(raw, ready=0, processing=0, delayed=0, dead=0)

    async def test_redrive_keeps_a_jobs_ref_and_does_not_repeat_once(self, app, store):
        """`current_job().once(tx, key)` lets a job do a write only once, by returning false after
        that write has committed. A job commits such a write, later dies, and is redriven. `once`
        still returns false after the redrive, and the job's original ref gives its result.
        """
        firsts = []

        @app.task(keep_result=60, backoff=0)
        async def flaky() -> int:
            async with store.transaction() as tx:
                firsts.append(await current_job().once(tx, "credit"))
                if len(firsts) == 1:
                    raise KeyError("rolled back")
            return 1 // (len(firsts) > 3)

        ref = await flaky.enqueue()
        async with running(app):
            with pytest.raises(TaskFailed, match="ZeroDivisionError"):
                await ref.result()
            errors = (await ref.status()).errors
            await _redrive(store.queue(flaky.name))
            assert await ref.result() == 1
        assert [error.attempt for error in errors] == [1, 2, 3]
        assert 'raise KeyError("rolled back")' in errors[0].traceback
        assert firsts == [True, True, False, False]
