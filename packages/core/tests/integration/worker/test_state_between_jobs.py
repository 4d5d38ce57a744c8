"""A job gets nothing from the worker's caller, from an earlier event, or from a failed job."""

import asyncio
import contextlib
import decimal
import threading
from concurrent.futures import ThreadPoolExecutor
from contextvars import ContextVar

import pytest
from flow_rig import OnMemory
from sqlalchemy import create_engine, text
from sqlalchemy.orm import scoped_session, sessionmaker
from task_rig import reaches, running
from waiting import until

from alkstore_core import App, StopToken, current_job
from alkstore_core.worker import Worker, run

user = ContextVar("user", default=None)
region = ContextVar("region", default=None)


@contextlib.asynccontextmanager
async def lifespan(_):
    """Set a variable for the jobs, and reset it afterwards."""
    token = region.set("eu")
    yield
    region.reset(token)


class TestContextVariables(OnMemory):
    """Context variables come from the lifespan and the hooks."""

    @pytest.mark.parametrize("way", ["run", "runners"])
    async def test_a_job_has_only_the_lifespans_variables(self, store, way):
        """That includes one to which the caller has given the same value."""
        app, stop, seen = App(store, lifespan=lifespan), StopToken(), []

        @app.task(name="report")
        def report() -> None:
            seen.extend([user.get(), region.get(), decimal.getcontext().prec])
            stop.stop()

        await report.enqueue()
        user.set("first")
        region.set("eu")
        with decimal.localcontext(prec=7):
            if way == "run":
                await app.run(stop=stop, signals=False)
            else:
                async with app.lifespan(store):
                    await run(*app.runners(store), stop=stop, signals=False)
        assert seen == [None, "eu", 7]

    async def test_a_worker_without_an_app(self, store):
        """Its handler does not see the caller's variables either."""
        stop, seen = StopToken(), []

        async def send(_: int) -> None:
            seen.append(user.get())
            stop.stop()

        await store.queue("mail").enqueue(1)
        user.set("first")
        await Worker(store, "mail", send).run(stop)
        assert seen == [None]

    async def test_each_event_starts_afresh(self, app, store):
        """A variable that an async consumer sets does not reach the next event."""
        seen = []

        @app.consumer("orders", "audit")
        async def audit(name: str) -> None:
            seen.append(user.get())
            user.set(name)

        await store.stream("orders").publish_many(["first", "second"])
        async with running(app):
            await until(lambda: len(seen) == 2)
        assert seen == [None, None]


class Shop:
    """An application with a `scoped_session`, a thread local, and only one connection."""

    def __init__(self, path):
        self.engine = create_engine(f"sqlite:///{path}", pool_size=1, max_overflow=0)
        self.session, self.request = scoped_session(sessionmaker(self.engine)), threading.local()
        with self.engine.begin() as tx:
            tx.execute(text("CREATE TABLE payments (note)"))

    def decline(self):
        self.request.tenant = "first"
        self.session.execute(text("INSERT INTO payments VALUES ('declined')"))
        raise ValueError("the card was declined")

    def pay(self) -> list:
        self.session.execute(text("INSERT INTO payments VALUES ('paid')"))
        notes = self.session.scalars(text("SELECT note FROM payments")).all()
        self.session.commit()
        return [*notes, getattr(self.request, "tenant", None)]


@pytest.fixture
def shop(tmp_path):
    """A `Shop`."""
    yield (found := Shop(tmp_path / "shop.db"))
    found.engine.dispose()


@contextlib.contextmanager
def suppressing(_):
    """Hide a task's error from the worker."""
    with contextlib.suppress(ValueError):
        yield


class TestThreads(OnMemory):
    """A thread serves the next job only after a success."""

    @pytest.mark.parametrize("way", ["task", "step", "suppressed"])
    async def test_the_next_job_gets_nothing_from_a_failed_one(self, store, shop, way):
        """Its thread is replaced, and its session is rolled back and closed."""
        app = App(store, concurrency=1)

        def plain() -> None:
            shop.decline()

        async def flow() -> None:
            await current_job().step("decline", shop.decline)

        around = [suppressing] if way == "suppressed" else []
        declare = app.task(name="decline", max_attempts=1, around=around, keep_result=60)
        ref = await declare(flow if way == "step" else plain).enqueue()
        pay = app.task(name="pay", keep_result=60)(shop.pay)
        async with running(app):
            await reaches(ref, state="succeeded" if around else "failed")
            assert await (await pay.enqueue()).result() == ["paid", None]

    async def test_a_failed_to_thread_call_leaves_no_rows(self, app, shop):
        """Its thread belongs to asyncio and stays, but its session is closed."""
        asyncio.get_running_loop().set_default_executor(ThreadPoolExecutor(1))

        @app.task(name="decline", max_attempts=1)
        async def decline() -> None:
            await asyncio.to_thread(shop.decline)

        async with running(app):
            await reaches(await decline.enqueue(), state="failed")
        assert await asyncio.to_thread(shop.pay) == ["paid", "first"]

    async def test_successful_jobs_share_a_thread(self, store):
        """A client in a thread local is created once."""
        app = App(store, concurrency=1)

        @app.task(name="where", keep_result=60)
        def where() -> int:
            return threading.get_native_id()

        async with running(app):
            assert len({await (await where.enqueue()).result() for _ in range(3)}) == 1
