"""Jobs that were enqueued before a deploy changed their task's parameters or added the task."""

from task_probes import LONG_CLAIM, echo
from task_rig import OnEveryEngine, counts, reaches, running
from waiting import until

from alkstore_core.worker import App

HOUR, DAY = 3600, 86_400


class TestDeploys(OnEveryEngine):
    """Workers and jobs of different versions of an application."""

    async def test_unknown_task_is_left_alone(self, app, store):
        """A worker that does not declare a task claims none of its jobs."""
        unknown = await App(store).task(echo, name="new").enqueue()
        known = app.task(echo, name="old", keep_result=60)
        async with running(app):
            await (await known.enqueue()).result()
        status = await unknown.status()
        assert (status.state, status.attempts) == ("pending", 0)

    async def test_new_parameter_with_a_default(self, app, store):
        """If a deploy adds a parameter with a default to a task, a job from before the deploy gets
        that default.
        """
        old = await App(store).task(echo, name="t").enqueue(1)

        @app.task(name="t", keep_result=60)
        async def add(value: int, more: int = 10) -> int:
            return value + more

        async with running(app):
            assert await add.ref(old.id).result() == 11

    async def test_job_with_an_unknown_argument_fails_after_an_hour(self, app, store, clock):
        """A job was enqueued with an argument that the worker's version of the task does not take.
        The worker postpones the job by a minute at a time, in case newer code is being deployed.
        Once the job is an hour old, the worker marks it as dead.
        """
        ref = await App(store).task(echo, name="t", max_attempts=1, **LONG_CLAIM).enqueue(1)
        app.task(lambda: None, name="t")

        async def is_postponed():
            jobs = await store.queue("t").jobs()
            return [job.run_at for job in jobs] == [clock.now() + 60]

        async with running(app):
            await until(is_postponed)
            await clock.advance(HOUR - 1)
            await until(is_postponed)
            await clock.advance(60)
            assert "value" in (await reaches(ref, state="failed")).last_error

    async def test_job_with_an_unknown_argument_waits_for_a_newer_worker(self, app, store, clock):
        """A job has an argument that an old worker's version of the task does not take. That worker
        postpones the job instead of failing it. A newer worker, whose version of the task takes the
        argument, then runs the job.
        """
        app.task(lambda: None, name="t", max_attempts=1)
        await store.queue("t").enqueue({"added": 7})
        async with running(app):
            await counts(store.queue("t"), delayed=1)
        newer, got = App(store), []
        newer.task(lambda added: got.append(added), name="t")  # noqa: PLW0108
        await clock.advance(60)
        async with running(newer):
            assert await until(lambda: got) == [7]

    async def test_new_parameter_before_varargs_gets_its_default(self, app, store):
        """A job is enqueued with the values 2 and 3 for a task that takes only `*args`. A deploy
        then adds a first parameter with a default. When the job runs, the new parameter gets its
        default, and `*args` still gets 2 and 3.
        """

        def old(*extra: int) -> list[int]: ...

        @app.task(name="t", keep_result=60)
        async def new(first: int = 1, /, *extra: int) -> list[int]:
            return [first, *extra]

        ref = await App(store).task(old, name="t").enqueue(2, 3)
        async with running(app):
            assert await new.ref(ref.id).result() == [1, 2, 3]
