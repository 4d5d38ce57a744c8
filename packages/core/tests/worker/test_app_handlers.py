"""`App` registers handlers by decorator and runs all or some of them inside its lifespan."""

import asyncio
import contextlib

import pytest
from dict_engine import until

from alkstore_core import Closed, StopToken
from alkstore_core.worker import App, Worker

pytestmark = pytest.mark.usefixtures("every_signal_counts")


async def test_an_app_runs_its_handlers(engine, store, start):
    """An app has a handler for a queue, one for an outbox and one for a stream. `App.run` calls
    each with the payload that was sent to it. The app's middleware runs around the queue and outbox
    handlers, but not around the stream handler.
    """
    around = []

    async def middleware(handle, call_next):
        around.append(handle.job.payload)
        await call_next()

    app = App(middlewares=[middleware], concurrency=3)
    seen = {}

    @app.handler("mail", timeout=5)
    async def send(payload: str):
        seen["mail"] = payload

    @app.outbox("hooks", concurrency=1)
    async def deliver(payload: str):
        seen["hooks"] = payload

    @app.consumer("orders", "billing", on_poison="skip")
    async def bill(payload: str):
        seen["orders"] = payload

    stop = StopToken()
    running = start(app.run(store, stop=stop, signals=False))
    await store.queue("mail").enqueue("a")
    await store.outbox("hooks").enqueue("b")
    await store.stream("orders").publish("c")
    await until(lambda: len(seen) == 3 and engine.data.leases)
    stop.stop()
    await running

    assert {"mail": "a", "hooks": "b", "orders": "c"} == seen
    assert {b'"a"', b'"b"'} == set(around)
    assert ["send", "deliver", "bill"] == [f.__name__ for f in (send, deliver, bill)]
    assert [3, 1] == [r._slots.free for r in app.runners(store) if isinstance(r, Worker)]


def app_of_four():
    """Return an app with a queue, an outbox of the same name, and one consumer on two streams."""
    app = App(concurrency=3)
    app.handler("a")(print)
    app.outbox("a", concurrency=1)(print)
    app.consumer("orders", "billing")(print)
    app.consumer("refunds", "billing")(print)
    return app


@pytest.mark.parametrize(
    ("chosen", "served"),
    [
        ({}, ["queue 'a'", "outbox 'a'", "billing' of stream 'orders'", "'refunds'"]),
        ({"queues": ["a"]}, ["queue 'a'"]),
        ({"outboxes": ["a"]}, ["outbox 'a'"]),
        ({"consumers": ["billing"]}, ["'orders'", "'refunds'"]),
        ({"queues": ["a"], "consumers": ("billing",)}, ["queue 'a'", "'orders'", "'refunds'"]),
        ({"queues": []}, []),
    ],
)
async def test_runners_can_be_selected_by_queue_outbox_or_consumer(store, chosen, served):
    """`App.runners` returns an app's workers and consumers. Given names of queues, outboxes or
    consumers, it returns only the matching ones, and otherwise all of them.
    """
    runners = app_of_four().runners(store, **chosen)

    assert len(served) == len(runners)
    assert all(text in str(runner) for text, runner in zip(served, runners, strict=True))


async def test_an_app_runs_only_the_selected_queues(store, caplog):
    """An app has handlers for the queues "mine" and "other", and each queue has a job.
    `App.run(queues=["mine"])` handles the job in "mine", and leaves the job in "other" waiting.
    """
    app, stop, seen = App(), StopToken(), []

    @app.handler("mine")
    @app.handler("other")
    async def handle(payload: str):
        seen.append(payload)
        stop.stop()

    await store.queue("other").enqueue("other's")
    await store.queue("mine").enqueue("mine")
    await app.run(store, stop=stop, signals=False, queues=["mine"], concurrency=2)
    with pytest.raises(ValueError, match="nothing to run"):
        await app.run(store, schedules=False, signals=False, queues=[])
    with caplog.at_level("WARNING"):
        await app.run(store, stop=stop, signals=False, queues=[])

    assert ["the App has no handlers to run; running schedules only"] == caplog.messages
    assert ["mine"] == seen
    assert 1 == (await store.queue("other").stats()).ready


async def test_runners_concurrency_overrides_only_the_apps_default(store):
    """`App.runners` builds a worker for each of an app's handlers. With `concurrency=7`, the worker
    of a handler that sets no concurrency can run 7 jobs at once. The worker of a handler declared
    with `concurrency=1` keeps that limit.
    """
    runners = app_of_four().runners(store, concurrency=7)

    assert [7, 1] == [runner._slots.free for runner in runners[:2]]
    with pytest.raises(ValueError, match="concurrency must be at least 1"):
        app_of_four().runners(store, concurrency=0)


@pytest.mark.parametrize(
    ("chosen", "error", "told"),
    [
        (
            {"queues": ["b"]},
            ValueError,
            "for queue 'b'; the App handles consumer 'billing', outbox 'a', q",
        ),
        ({"consumers": ["c", "a"]}, ValueError, "no handler for consumer 'a', consumer 'c'; the"),
        ({"queues": "a"}, TypeError, "must be a list, not 'a'"),
        ({"queues": b"a"}, TypeError, "must be a list, not b'a'"),
        ({"outboxes": 5}, TypeError, "must be a list, not 5"),
        ({"queues": ["a", None]}, TypeError, "queue names must be strings, not None"),
        ({"consumers": ["billing"], "concurrency": 0}, ValueError, "concurrency"),
    ],
)
async def test_runners_rejects_an_invalid_selection(store, chosen, error, told):
    """`App.runners` builds workers and consumers for the names that it is given. It raises
    `TypeError` if the names are not a list of strings. It raises `ValueError` if a name has no
    handler, or if `concurrency` is 0.
    """
    with pytest.raises(error, match=told):
        app_of_four().runners(store, **chosen)


async def test_runners_is_empty_for_an_app_without_handlers(store):
    """`App.runners` builds the workers and consumers that run an app's handlers. For an app without
    handlers, it returns an empty list. If it is also given `queues=["a"]`, it raises a `ValueError`
    that says the app "handles nothing".
    """
    assert [] == App().runners(store)
    with pytest.raises(ValueError, match="handles nothing"):
        App().runners(store, queues=["a"])


def test_a_second_handler_for_one_name_is_rejected():
    """Registering a second handler for the same queue, outbox or consumer raises `ValueError`."""
    app = App()
    app.handler("q")(print)
    app.outbox("q")(print)
    app.consumer("q", "c")(print)

    with pytest.raises(ValueError, match="queue q already has a handler"):
        app.handler("q")(print)
    with pytest.raises(ValueError, match="outbox q already has a handler"):
        app.outbox("q")(print)
    with pytest.raises(ValueError, match="consumer c stream q already has a handler"):
        app.consumer("q", "c")(print)


def lifespan_of(told):
    """Return a lifespan that appends its store to `told` on entry, and "left" on exit."""

    @contextlib.asynccontextmanager
    async def lifespan(store):
        told.append(store)
        try:
            yield
        finally:
            told.append("left")

    return lifespan


async def test_a_lifespan_encloses_all_handler_calls(store, start):
    """An app has a lifespan (a context manager for startup and shutdown). `App.run` passes its
    store to the lifespan and enters it before running any job. It exits the lifespan only after the
    running handler has finished.
    """
    told, stop = [], StopToken()
    app = App(lifespan=lifespan_of(told))

    @app.handler("q")
    async def work(number: int):
        stop.stop()
        await asyncio.sleep(0)
        told.append(number)

    await store.queue("q").enqueue(1)
    await start(app.run(store, stop=stop, signals=False))

    assert [store, 1, "left"] == told


async def test_a_lifespan_is_exited_when_a_worker_fails(store, start):
    """The store is closed during `App.run`, which makes the app's worker fail. `App.run` still
    exits the app's lifespan (its context manager for startup and shutdown), and raises `Closed`.
    """
    told = []
    app = App(lifespan=lifespan_of(told))
    app.handler("q")(print)
    running = start(app.run(store, signals=False))
    await until(lambda: told)
    await store.close()

    with pytest.raises(Closed):
        await running
    assert [store, "left"] == told


async def test_a_lifespan_that_fails_on_entry_starts_no_worker(engine, store):
    """An app's lifespan (its context manager for startup and shutdown) raises on startup. `App.run`
    raises that error, and a job that was waiting in the app's queue is never claimed.
    """

    @contextlib.asynccontextmanager
    async def lifespan(_):
        raise OSError("no route to the mail server")
        yield

    app = App(lifespan=lifespan)
    app.handler("q")(print)
    await store.queue("q").enqueue(1)

    with pytest.raises(OSError, match="no route"):
        await app.run(store, signals=False)
    [job] = await store.queue("q").jobs()
    assert 0 == job.attempts


async def test_an_invalid_lifespan_is_rejected_with_advice(store):
    """`App(lifespan=5)` raises a `TypeError` that asks for a function. If the lifespan is an
    undecorated async generator function, `App.run` raises a `TypeError` that suggests
    `asynccontextmanager`.
    """

    async def lifespan(_):
        yield

    with pytest.raises(TypeError, match="lifespan must be a function that takes the store, not 5"):
        App(lifespan=5)
    app = App(lifespan=lifespan)
    app.handler("q")(print)
    with pytest.raises(TypeError, match=r"decorate it with contextlib\.asynccontextmanager"):
        await app.run(store, signals=False)
