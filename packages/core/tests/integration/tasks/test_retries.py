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
    async def test_backoff(self, app, store, clock, options, base):
        """The delay doubles with each attempt, and the job is dead after the last."""
        ref = await app.task(lambda: 1 / 0, name="t", **LONG_CLAIM, **options).enqueue()
        async with running(app):
            for attempt, longest in ((1, base), (2, 2 * base)):
                await reaches(ref, state="pending", attempts=attempt)
                (job,) = await store.queue("t").jobs()
                assert longest // 2 <= job.run_at - clock.now() <= longest
                await clock.advance(longest)
            await reaches(ref, state="failed", attempts=3)

    async def test_retry_chooses_the_delay(self, app, store, clock):
        """It uses an attempt, unlike `Snooze`."""

        @app.task(name="t")
        async def busy():
            raise Retry(delay=777)

        async with running(app):
            await reaches(await busy.enqueue(), state="pending", attempts=1)
        assert [job.run_at for job in await store.queue("t").jobs()] == [clock.now() + 777]

    @pytest.mark.parametrize(
        "retry_on", [OSError, (KeyError, OSError), lambda error: isinstance(error, OSError)]
    )
    async def test_retry_on(self, app, retry_on):
        """Only the chosen exceptions and `Retry` are retried."""

        @app.task(retry_on=retry_on, max_attempts=9, backoff=0)
        async def task() -> None:
            raise [ConnectionError, Retry, ValueError][current_job().attempt - 1]

        await task.enqueue()
        outcomes = [each.outcome for each in await drain(app, collect_errors=True)]
        assert outcomes == [Outcome.RETRIED, Outcome.RETRIED, Outcome.DEAD]

    async def test_a_broken_predicate_retries(self, app, caplog):
        """The job keeps its attempts and its own error."""

        @app.task(retry_on=lambda error: error.status == 503)
        async def task() -> None:
            raise ValueError("no status")

        ref = await task.enqueue()
        async with running(app):
            await reaches(ref, state="pending", last_error="ValueError: no status")
        assert "retry_on raised AttributeError" in caplog.text

    @pytest.mark.parametrize("cap", [10, 40_000])
    async def test_max_backoff(self, app, store, clock, cap):
        """It replaces the limit of one hour, in either direction."""

        @app.task(name="t", backoff=100_000, max_backoff=cap)
        async def task() -> None:
            raise Retry

        await task.enqueue()
        await drain(app)
        (job,) = await store.queue("t").jobs("pending")
        assert cap // 2 <= job.run_at - clock.now() <= cap

    @pytest.mark.parametrize(("error", "attempt"), [(Retry(delay=0), 2), (Snooze(0), 1)])
    async def test_no_delay_means_now(self, app, error, attempt):
        """The job runs again although the clock stands still."""
        errors = [error]

        @app.task(keep_result=60)
        async def again() -> int:
            if errors:
                raise errors.pop()
            return current_job().attempt

        async with running(app):
            assert await (await again.enqueue()).result() == attempt

    async def test_snooze(self, app, store, clock):
        """Snooze delays a task or a plain handler without using an attempt."""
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

    async def test_retries_and_redrive(self, app, store):
        """Errors keep their tracebacks; the ref and a committed `once` survive a redrive."""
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
