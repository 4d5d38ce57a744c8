"""Each attempt has its own scopes in Sentry, and its death is reported in them."""

import asyncio
import contextlib
import logging
import subprocess
import sys
import threading
from pathlib import Path
from unittest.mock import MagicMock

import pytest
import sentry_sdk
from sentry_sdk.integrations.logging import LoggingIntegration
from sentry_sdk.transport import Transport
from waiting import until

from alkstore_core import App, QueueOpts, StopToken, current_job, open_store
from alkstore_core.worker import Fail

KINDS = ["task", "handler", "outbox", "consumer"]
each_kind = pytest.mark.parametrize("kind", [*KINDS, *(f"async {kind}" for kind in KINDS)])


@pytest.fixture
def events():
    """The events of a Sentry client that sends nothing, and that has a tag from start-up."""
    events = []

    class Collect(Transport):
        def capture_envelope(self, envelope):
            events.extend(filter(None, [envelope.get_event()]))

    logs = LoggingIntegration(level=logging.WARNING, event_level=logging.ERROR)
    client = sentry_sdk.Client(
        transport=Collect(), spotlight=False, default_integrations=False, integrations=[logs]
    )
    sentry_sdk.get_global_scope().set_client(client)
    yield events
    sentry_sdk.get_global_scope().set_client(None)


@pytest.fixture
async def store():
    """A store in memory."""
    async with open_store("mem:") as store:
        yield store


def work_for(customer):
    """Tell Sentry about a customer in each kind of scope. Those named `nobody` tell it nothing."""
    if customer != "nobody":
        sentry_sdk.set_user({"id": customer})
        sentry_sdk.get_current_scope().set_tag("customer", customer)
        sentry_sdk.add_breadcrumb(category="shop", message=customer)


def die(customer: str) -> None:
    """Work for a customer, and fail for good."""
    work_for(customer)
    raise Fail(customer)


async def die_async(customer: str) -> None:
    """Like `die`, on the event loop."""
    die(customer)


def blamed(events):
    """Map each event's error to its user, its tag `customer` and its breadcrumbs from the job."""
    return {
        event["exception"]["values"][-1]["value"]: (
            event.get("user", {}).get("id"),
            event.get("tags", {}).get("customer"),
            [each["message"] for each in event["breadcrumbs"]["values"] if _is_ours(each)],
        )
        for event in events
    }


def _is_ours(breadcrumb):
    return breadcrumb["category"] == "shop"


def own(*customers):
    """Return what `blamed` finds if each event has only its own customer."""
    return {c: (None, None, []) if c == "nobody" else (c, c, [c]) for c in customers}


async def submit(app, store, kind, customers, **options):
    """Register a function that dies, and give it a job or event for each customer."""
    function, kind = die_async if "async" in kind else die, kind.removeprefix("async ")
    if kind == "task":
        send = app.task(name="bill", **options)(function).enqueue
    elif kind == "handler":
        app.handler("bills", **options)(function)
        send = store.queue("bills").enqueue
    elif kind == "outbox":
        app.outbox("bills", **options)(function)
        send = store.outbox("bills").enqueue
    else:
        app.consumer("bills", "reader", on_poison="skip", **options)(function)
        send = store.stream("bills").publish
    for customer in customers:
        await send(customer)


async def run(app, events, count):
    """Run a worker until Sentry has that many events, after a start-up that has used Sentry."""
    stop = StopToken()
    with sentry_sdk.isolation_scope():
        sentry_sdk.set_tag("region", "north")
        sentry_sdk.add_breadcrumb(category="shop", message="start-up")
        worker = asyncio.create_task(app.run(stop=stop, signals=False))
        try:
            await until(lambda: len(events) >= count)
        finally:
            stop.stop()
            await worker
    assert count == len(events)


@each_kind
async def test_a_death_names_only_its_own_customer(events, store, kind):
    """Three jobs or events die in one worker. Each report has only what its own attempt has set."""
    app, customers = App(store), ("ann", "bob", "nobody")
    await submit(app, store, kind, customers)
    await run(app, events, 3)
    assert own(*customers) == blamed(events)


@pytest.mark.parametrize("kind", ["task", "async consumer"])
async def test_tags_from_start_up_arrive(events, store, kind):
    """A tag that was set before the worker started is in the report of a death."""
    await submit(app := App(store), store, kind, ["ann"])
    await run(app, events, 1)
    assert events[0]["tags"]["region"] == "north"


@pytest.mark.parametrize("kind", ["task", "async consumer"])
@pytest.mark.parametrize("has_trace", [False, True])
async def test_each_attempt_has_its_own_trace(events, store, kind, has_trace):
    """Two deaths are in different traces, even if the worker's start-up has continued a trace."""
    await submit(app := App(store), store, kind, ["ann", "bob"])
    with sentry_sdk.isolation_scope():
        if has_trace:
            sentry_sdk.continue_trace({"sentry-trace": f"{'a' * 32}-{'b' * 16}"})
        await run(app, events, 2)
    assert len({event["contexts"]["trace"]["trace_id"] for event in events}) == 2


async def test_a_job_can_continue_a_trace(events, store):
    """A job continues the trace of the request that enqueued it. Its death is in that trace."""
    app = App(store)

    @app.task(name="bill")
    def bill() -> None:
        sentry_sdk.continue_trace({"sentry-trace": f"{'a' * 32}-{'b' * 16}"})
        die("ann")

    await bill.enqueue()
    await run(app, events, 1)
    assert events[0]["contexts"]["trace"]["trace_id"] == "a" * 32


async def test_a_job_that_runs_meanwhile_is_not_blamed(events, store):
    """Another job sets its user after a job has set its own, and before that job dies."""
    app, first, second = App(store), threading.Event(), threading.Event()

    @app.task(name="bill", concurrency=2)
    def bill(customer: str) -> None:
        if customer == "ann":
            work_for(customer)
            first.set()
            second.wait(60)
            raise Fail(customer)
        first.wait(60)
        work_for(customer)
        second.set()

    await bill.enqueue("ann")
    await bill.enqueue("bob")
    await run(app, events, 1)
    assert own("ann") == blamed(events)


async def test_a_retry_starts_afresh(events, store):
    """Only the first attempt sets a user. The death of the second has none."""
    app = App(store)

    @app.task(name="bill", max_attempts=2, backoff=0)
    def bill() -> None:
        work_for("ann" if current_job().job.attempts == 1 else "nobody")
        raise ValueError("nobody")

    await bill.enqueue()
    await run(app, events, 1)
    assert own("nobody") == blamed(events)


async def test_the_warning_of_a_failure_is_a_breadcrumb_of_that_job(events, store):
    """Each failure is logged before the death. A report has only its own job's line."""
    await submit(app := App(store), store, "task", ["ann", "bob"])
    await run(app, events, 2)
    for event in events:
        (line,) = [each for each in event["breadcrumbs"]["values"] if not _is_ours(each)]
        assert line["message"].endswith(event["user"]["id"])


@contextlib.contextmanager
def _isolated(_job):
    with sentry_sdk.isolation_scope() as scope:
        scope.set_tag("hook", "entered")
        yield


@contextlib.asynccontextmanager
async def _isolated_async(job):
    with _isolated(job):
        yield


async def _isolating(item, call_next):
    with _isolated(item):
        return await call_next()


@pytest.mark.parametrize(
    ("kind", "options"),
    [
        ("task", {"around": [_isolated]}),
        ("task", {"around": [_isolated_async]}),
        ("async task", {"around": [_isolated]}),
        ("async task", {"middlewares": [_isolating]}),
        ("handler", {"middlewares": [_isolating]}),
        ("async consumer", {"middlewares": [_isolating]}),
    ],
)
async def test_a_death_is_reported_in_the_applications_own_scope(events, store, kind, options):
    """A hook or middleware opens an isolation scope, which ends before the death is logged. The
    report still has what the hook and the function have set in it.
    """
    app, customers = App(store), ("ann", "bob", "nobody")
    await submit(app, store, kind, customers, **options)
    await run(app, events, 3)
    assert own(*customers) == blamed(events)
    assert {event["tags"]["hook"] for event in events} == {"entered"}


async def test_a_workflows_steps_and_branches_share_its_scopes(events, store):
    """A step in a branch sets the user, and the workflow dies later. The report has that user."""
    app = App(store)

    @app.workflow(name="order")
    async def order(customer: str) -> None:
        job = current_job()

        async def branch() -> None:
            await job.step("bill", work_for, customer)

        await job.parallel("all", branch)
        raise Fail(customer)

    for customer in (customers := ("ann", "bob", "nobody")):
        await order.enqueue(customer)
    await run(app, events, 3)
    assert own(*customers) == blamed(events)


async def test_a_hung_thread_is_reported_with_its_user(events, store):
    """A handler outlives its timeout and its claim. The error about its thread has its user."""
    app, release = App(store, grace=0), threading.Event()

    @app.handler("bills", timeout=0.1)
    def bill(customer: str) -> None:
        work_for(customer)
        release.wait(60)

    await store.queue("bills", QueueOpts(visibility_timeout_s=1, max_attempts=1)).enqueue("ann")
    stop = StopToken()
    worker = asyncio.create_task(app.run(stop=stop, signals=False))

    def hung():
        return [e for e in events if e["extra"]["event_name"] == "alkstore.job.hung"]

    try:
        await until(hung)
    finally:
        release.set()
        stop.stop()
        await worker
    assert hung()[0]["user"] == {"id": "ann"}


@pytest.mark.parametrize("module", [MagicMock(), object(), sentry_sdk], ids=["mock", "v1", "idle"])
async def test_jobs_run_without_a_working_sentry(store, monkeypatch, module):
    """Sentry is mocked, too old or not initialized. A job runs, and no scope is made for it."""
    app, seen = App(store), []

    @app.task(name="bill")
    async def bill() -> None:
        seen.append(sentry_sdk.get_isolation_scope())

    monkeypatch.setitem(sys.modules, "sentry_sdk", module)
    await bill.enqueue()
    outer = sentry_sdk.get_isolation_scope()
    await app.run(burst=True, signals=False)
    (scope,) = seen
    assert scope is outer or module is not sentry_sdk


def test_deaths_in_django_name_their_own_users(tmp_path):
    """Under Sentry's default integrations, each death in Django's worker has its own user."""
    command = [sys.executable, Path(__file__).with_name("programs") / "django_deaths.py"]
    lines = subprocess.check_output(command, cwd=tmp_path, text=True, timeout=100).splitlines()
    named = [f"{name}: {name}" for name in ("consumer", "plain", "standard")]
    assert sorted([*named, *["nobody: None"] * 3]) == sorted(lines)
