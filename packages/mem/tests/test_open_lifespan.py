"""A test that keeps the App's lifespan open across several calls of `drain`."""

import contextlib
from contextvars import ContextVar

from alkstore_core import App
from alkstore_mem.testing import drain, eager

pool, request = ContextVar("pool"), ContextVar("request", default=None)


async def test_drain_joins_an_open_lifespan(alk_store):
    """Inside `app.lifespan`, neither `drain` nor eager mode enters or leaves the lifespan, and jobs
    see the variables that it has set. Afterwards, each call enters it again.
    """
    events = []

    @contextlib.asynccontextmanager
    async def lifespan(_):
        pool.set("pool")
        events.append("open")
        yield
        events.append("close")

    app = App(alk_store, lifespan=lifespan)

    @app.task
    async def work() -> None:
        events.append((pool.get(), request.get()))

    async with app.lifespan(alk_store):
        for number in 1, 2:
            request.set(number)
            await work.enqueue()
            await drain(app)
        request.set(None)
        with eager(app):
            await work.enqueue()
    assert events == ["open", ("pool", 1), ("pool", 2), ("pool", None), "close"]
    await drain(app)
    assert events[5:] == ["open", "close"]
