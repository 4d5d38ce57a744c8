"""An `@app.task` is held before a replay repeats or skips work, and only then."""

import asyncio
import contextlib
import logging

import django.db
import pytest
from deployment_rig import Deployment, assert_held
from flow_rig import on_memory
from join_clients import connect
from sqlalchemy import create_engine, text

from alkstore_core import Fail, TaskFailed
from alkstore_sqlite import prepare_engine

INSERT = text("INSERT INTO ledger VALUES (1)")


@on_memory
class TestOtherPath:
    """A replay differs from the earlier runs."""

    async def test_a_renamed_step_does_not_run_again(self, site):
        """The job goes on after a rollback."""

        def charging(name):
            async def body(job):
                await job.step(name, site.do, "charge")
                await job.wait_for("go")

            return body

        await site.start(charging("charge"), "task")
        await site.redeploy(charging("pay"), "task")
        assert_held(await site.go(), "same call as the saved 'charge'")
        await site.redeploy(charging("charge"), "task")
        assert (await site.result(), site.effects) == (None, ["charge"])

    async def test_a_return_before_the_first_checkpoint_is_no_success(self, site):
        """The function sees the effect of its own step, and returns before it has shipped."""

        async def body(job):
            if "paid" not in site.effects:
                await job.step("pay", site.do, "paid")
                await job.wait_for("go")
                await job.step("ship", site.do, "shipped")

        await site.start(body, "task")
        site.deploy(body, "task")  # Another process runs the job.
        assert_held(await site.go(), "returned before the saved 'pay'")

    async def test_results_are_not_paired_with_other_children(self, site):
        """The list of children has another order in the replay."""
        customers = ["ann", "bob"]

        async def body(job):
            calls = [site.child.bind(each) for each in customers]
            customers.reverse()
            return await job.gather("all", calls)

        assert_held(await site.start(body, "task"), "gather 'all'")


@on_memory
@pytest.mark.filterwarnings("ignore:coroutine .* was never awaited")
class TestMissingAwait:
    """The function calls a checkpoint, but never awaits it."""

    @pytest.mark.parametrize("awaits", [False, True])
    async def test_the_next_step_does_not_run(self, site, awaits):
        """The hold names the line, also in a task that has awaited something else."""

        async def body(job):
            if awaits:
                await asyncio.sleep(0.001)
            job.wait_for("approval")
            await job.step("pay", site.do, "pay")

        line = f"{__file__}:{body.__code__.co_firstlineno + 3}"
        assert_held(await site.start(body, "task"), line, "never awaited")
        assert not site.effects

    async def test_a_plain_function_does_not_succeed(self, site):
        """It calls the async method, and finishes once that is corrected."""

        def body(job):
            job.step("pay", site.do, "pay")

        assert_held(await site.start(body, "task"), "never awaited")
        site.deploy(lambda job: job.step_sync("pay", site.do, "pay"), "task")
        await site.run_now()
        assert await site.result() == "pay"

    async def test_a_call_in_a_variable_is_noticed(self, site):
        """It is dropped only when the function returns."""

        async def body(job):
            _charge = job.step("charge", site.do, "charge")
            await job.step("ship", asyncio.sleep, 0.001)

        assert_held(await site.start(body, "task"), "never awaited")

    async def test_a_branch_is_held_too(self, site):
        """Its call is made on the object that the function got before its first checkpoint."""

        async def body(job):
            async def branch(_):
                job.step("charge", site.do, "charge")
                await job.step("ship", site.do, "ship")

            await job.map("all", branch, [1])

        assert_held(await site.start(body, "task"), "never awaited")
        assert not site.effects

    async def test_an_exception_before_the_await_is_retried(self, site):
        """The arguments of the second step cannot be computed in the first attempt."""

        async def body(job):
            steps = [job.step(f"s{n}", site.do, n // (job.attempt - n)) for n in range(2)]
            return await asyncio.gather(*steps)

        await site.start(body, "task")
        assert await site.result() == [0, 1]

    async def test_a_failed_step_may_skip_the_await(self, site):
        """The function catches the failure, and goes on without the second call."""

        def decline():
            raise Fail

        async def buy(job):
            for each in [job.step("charge", decline), job.step("ship", site.do, "ship")]:
                await each

        async def body(job):
            with contextlib.suppress(TaskFailed):
                await buy(job)
            return await job.step("apologize", site.do, "apologize")

        await site.start(body, "task")
        assert await site.result() == "apologize"


@on_memory
async def test_an_around_function_may_run_its_own_asyncio_tasks(site):
    """Its timers during the function are not the function's, so the job may wait."""

    async def renew():
        while True:  # noqa: ASYNC110
            await asyncio.sleep(0.001)

    @contextlib.asynccontextmanager
    async def renewing(_):
        task = asyncio.create_task(renew())
        try:
            yield
        finally:
            task.cancel()

    async def body(job):
        await job.step("work", asyncio.sleep, 0.02)
        await job.sleep("pause", 5)

    await site.start(body, "task", around=[renewing])
    assert await site.result() is None


class TestWrites:
    """The function writes through SQLAlchemy outside its steps."""

    @pytest.fixture
    def site(self, sqlite_store):
        return Deployment(sqlite_store)

    @pytest.fixture
    def engine(self, path):
        engine = prepare_engine(create_engine(f"sqlite:///{path}"))
        with engine.begin() as connection:
            connection.execute(text("CREATE TABLE ledger (cents INTEGER)"))
        yield engine
        engine.dispose()

    @pytest.mark.parametrize("kind", ["plain", "async", "between", "branch"])
    async def test_a_wait_does_not_repeat_a_write(self, site, engine, kind):
        """The replay is held before its statement runs."""

        def plain(job):
            book(engine)
            job.wait_for_sync("go")

        async def body(job):
            if kind == "between":
                await job.step("first", int)
            book(engine)
            if kind == "branch":
                await job.parallel("all", lambda: job.wait_for("go"))
            else:
                await job.wait_for("go")

        await site.start(plain if kind == "plain" else body, "task")
        assert_held(await site.go(), "would repeat INSERT INTO ledger")
        assert rows(engine) == 1

    @pytest.mark.drivers
    async def test_a_wait_does_not_repeat_a_write_through_django(
        self, site, engine, path, monkeypatch
    ):
        """The write comes before the first checkpoint."""

        def body(job):
            with contextlib.closing(default.copy()) as connection:
                connection.cursor().execute(INSERT.text)
            job.wait_for_sync("go")

        monkeypatch.setenv("DJANGO_ALLOW_ASYNC_UNSAFE", "1")
        async with connect("django-sqlite3", path):
            default = django.db.connections["default"]
            await site.start(body, "task")
            assert_held(await site.go(), "would repeat INSERT INTO ledger")
        assert rows(engine) == 1

    async def test_writes_that_no_wait_repeats_are_allowed(self, site, engine):
        """They are guarded by a query or by `once`, or come from a log handler."""
        log = logging.Logger("ledger")  # noqa: LOG001
        log.addHandler(handler := logging.Handler())
        handler.emit = lambda _: book(engine)

        def body(job):
            if not rows(engine):
                book(engine)
            with engine.begin() as connection:
                if job.once_sync(connection):
                    connection.execute(INSERT)
            log.error("waiting")
            job.wait_for_sync("go")

        await site.start(body, "task")
        await site.go()
        assert (await site.result(), rows(engine)) == (None, 4)

    async def test_a_retry_may_repeat_a_write(self, site, engine):
        """The write follows the last wait, and the steps after it are retried."""
        failures = [ConnectionError()]

        def flaky():
            if failures:
                raise failures.pop()

        async def body(job):
            await job.sleep("pause", 5)
            book(engine)
            await job.parallel("all", lambda: job.step("first", int))
            await job.step("flaky", flaky)

        await site.start(body, "task")
        assert (await site.result(), rows(engine)) == (None, 2)

    async def test_once_may_guard_an_enqueue_before_a_wait(self, site, engine):
        """The replay skips it."""

        def body(job):
            with engine.begin() as connection:
                if job.once_sync(connection):
                    site.child.using(tx=connection).enqueue_sync("child")
            job.sleep_sync("pause", 5)

        await site.start(body, "task")
        assert (await site.result(), site.effects) == (None, ["child"])


def book(engine):
    """Commit a row."""
    with engine.begin() as connection:
        connection.execute(INSERT)


def rows(engine):
    """Count the committed rows."""
    with engine.connect() as connection:
        return connection.scalar(text("SELECT count(*) FROM ledger"))
