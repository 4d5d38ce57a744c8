"""A `backoff` function, which chooses each retry's delay or gives up."""

import asyncio
from datetime import timedelta

import pytest
from task_rig import OnEveryEngine, reaches, running, url_for

from alkstore_core import App, Fail, Retry, Snooze, TaskFailed, current_job, ending
from alkstore_core._store.records import Records
from alkstore_core._tasks.enqueuing.sending import publish_options
from alkstore_mem.testing import drain


@pytest.fixture
def url(request):
    """SQLite. No engine has a part in this."""
    return url_for("sqlite", request)


class Script:
    """A `backoff` function that returns some answers in turn, and notes what it was asked."""

    def __init__(self, *answers):
        self.answers, self.asked = list(answers), []

    def __call__(self, error, attempt):
        """Return or raise the next answer."""
        self.asked.append((type(error), attempt))
        if isinstance(answer := self.answers.pop(0), Exception):
            raise answer
        return answer


def raising(app, error, **options):
    """Define a task that always raises."""

    async def task() -> None:
        raise error

    return app.task(task, name="t", **options)


async def delay_of(store):
    """Return the seconds for which the task's only job still waits."""
    (job,) = await store.queue("t").jobs()
    return job.run_at - await store.now()


class TestBackoffFunction(OnEveryEngine):
    """What the function is asked, and what becomes of its answer."""

    async def test_it_chooses_each_delay_and_gives_up(self, app, store, clock):
        """Any form of duration applies, even above an hour, and `None` ends the job."""
        script = Script(1.5, "2h", timedelta(minutes=1), None)
        ref = await raising(app, OSError("down"), backoff=script, max_attempts=9).enqueue()
        for delay in 2, 7200, 60:
            await drain(app, collect_errors=True)
            assert await delay_of(store) == delay
            await clock.advance(delay)
        await drain(app, collect_errors=True)
        await reaches(ref, state="failed", last_error="OSError: down")
        assert script.asked == [(OSError, n) for n in (1, 2, 3, 4)]

    @pytest.mark.parametrize("hangs", [False, True])
    async def test_it_is_asked_once_although_a_middleware_asks_for_the_outcome(self, url, hangs):
        """A middleware sees the outcome that is saved. A timeout skips `retry_on`."""
        app, script, seen = App(url), Script(0, None), []  # A timeout needs the real clock.

        async def observe(_job, call_next):
            try:
                await call_next()
            except BaseException as error:
                seen.extend(ending(error).outcome for _ in range(2))
                raise

        options = {"timeout": 0.01, "retry_on": KeyError} if hangs else {}

        @app.task(backoff=script, middlewares=[observe], **options)
        async def task() -> None:
            if hangs:
                await asyncio.Event().wait()
            raise OSError

        async with running(app):
            await reaches(await task.enqueue(), state="failed", attempts=2)
        await app.close()
        assert script.asked == [(TimeoutError if hangs else OSError, n) for n in (1, 2)]
        assert seen == ["retried", "retried", "dead", "dead"]

    @pytest.mark.parametrize(
        ("error", "options", "outcome"),
        [
            (Retry(), {}, "retried"),
            (Retry(delay=9), {}, "retried"),
            (Snooze(9), {}, "released"),
            (Fail(), {}, "dead"),
            (OSError(), {"retry_on": KeyError}, "dead"),
            (OSError(), {"max_attempts": 1}, "dead"),
            (OSError(), {"at_most_once": True}, "dead"),
        ],
    )
    async def test_it_is_not_asked_if_something_else_decides(self, app, error, options, outcome):
        """The task's own requests and its other options come first."""
        await raising(app, error, backoff=(script := Script()), **options).enqueue()
        assert [each.outcome for each in await drain(app, collect_errors=True)] == [outcome]
        assert not script.asked

    async def test_max_backoff_limits_it_if_it_is_set(self, app, store):
        """A server's `Retry-After` need not be trusted."""
        await raising(app, OSError(), backoff=Script("2h"), max_backoff=90).enqueue()
        await drain(app, collect_errors=True)
        assert await delay_of(store) == 90

    @pytest.mark.parametrize(
        "answer", [ZeroDivisionError(), "soon", True, 2**70, 1.8e9, float("nan")]
    )
    async def test_a_faulty_function_loses_no_job(self, app, store, caplog, answer):
        """If it raises or returns no duration, the default delay applies, with one warning."""
        await raising(app, OSError(), backoff=Script(answer)).enqueue()
        await drain(app, collect_errors=True)
        assert 2 <= await delay_of(store) <= 5
        assert caplog.text.count("backoff failed") == 1

    @pytest.mark.parametrize(
        ("answers", "delay"), [((70, 20), 70), ((5, 6), 50), ((5, None), None)]
    )
    async def test_the_most_cautious_leaf_of_a_group_decides(self, app, store, answers, delay):
        """It is asked about each error of a `TaskGroup`, except a `Retry`."""
        group = ExceptionGroup("", [OSError(), Retry(delay=50), KeyError()])
        await raising(app, group, backoff=(script := Script(*answers))).enqueue()
        (handled,) = await drain(app, collect_errors=True)
        assert script.asked == [(OSError, 1), (KeyError, 1)]
        assert (None if handled.outcome == "dead" else await delay_of(store)) == delay

    async def test_steps_follow_it_unless_they_have_a_backoff(self, app, clock):
        """Each failure of a step is one question, also through replays."""
        script, times, start = Script(100, None), [], clock.now()

        async def call() -> None:
            times.append(clock.now() - start)
            raise OSError

        @app.workflow(backoff=script, max_attempts=3)
        async def flow() -> None:
            with pytest.raises(TaskFailed):
                await current_job().step("a", call)
            await current_job().using(backoff=0).step("b", call)

        await flow.enqueue()
        await drain(app, advance=True, collect_errors=True)
        assert times == [0, 100, 100, 100, 100]
        assert script.asked == [(OSError, 1), (OSError, 2)]

    async def test_a_failed_replay_is_one_question(self, app, store):
        """Both the check for a hold and the worker need the answer."""
        script, broken = Script(77), []

        @app.workflow(name="t", backoff=script)
        async def flow() -> None:
            if broken:
                raise OSError
            await current_job().step("a", int)
            await current_job().wait_for("go", bool)

        ref = await flow.enqueue()
        await drain(app)
        broken.append(True)
        await ref.signal("go", value=True)
        await drain(app, collect_errors=True)
        assert (script.asked, await delay_of(store)) == ([(OSError, 1)], 77)

    async def test_it_applies_to_a_job_that_was_sent_by_name(self, app, store):
        """The published options have only a number, which any release can read."""
        task = raising(app, OSError(), backoff=Script(77))
        await publish_options(Records(store), [task._task])
        await App(store).send("t")
        await drain(app, collect_errors=True)
        assert await delay_of(store) == 77


async def later(_error, _attempt):
    """Stand in for a function whose result would never be awaited."""


@pytest.mark.parametrize("function", [later, lambda _attempt: 1])
def test_an_unusable_function_is_refused_at_definition(function):
    """Otherwise it would fail only when a job does."""
    with pytest.raises(TypeError, match="backoff must be a duration, or a plain function"):
        raising(App(), OSError(), backoff=function)
