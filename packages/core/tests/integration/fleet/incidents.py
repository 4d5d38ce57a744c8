"""Common production incidents, and healthy situations that resemble them.

An incident is a generator. It stages the trouble and lets it last, yields a pattern for the cause
that its finding must give, and then does what an operator would do to end it.
"""

import contextlib
import threading
from collections.abc import Callable
from typing import NamedTuple
from unittest.mock import patch

from consumer_desk import Desk
from fleet_rig import running
from task_rig import counts
from waiting import until

from alkstore_core import DatabaseError, Retry, Snooze, current_job
from alkstore_core._store.job_records.history import CRASHED
from alkstore_core.worker import Worker

LOST = "web-3:4242:0123abcd"
RETRIES = {"max_attempts": 500, "backoff": 20, "max_backoff": 40}


class Incident(NamedTuple):
    """A generator that stages an incident, and the finding that must report it."""

    stage: Callable
    code: str
    severity: str
    kind: str
    subject: str
    consumer: str | None = None


COMMON, VARIANTS, HEALTHY = {}, {}, {}


def incident(*finding, into=COMMON):
    """Register an incident. `VARIANTS` repeat a common one with another kind of work."""

    def register(stage):
        into[stage.__name__] = Incident(contextlib.asynccontextmanager(stage), *finding)

    return register


def healthy(stage):
    """Register a generator that yields at each moment at which nothing may be reported."""
    HEALTHY[stage.__name__] = stage


async def job_number(site, ref):
    """Return a pattern for the way a finding names a job."""
    return rf"\bjob {(await site.fleet.task_job(ref)).job.id}\b"


async def caught_up(site, stream):
    """Wait until the stream's consumer has saved the offset of the last event."""

    async def check():
        await site.clock.advance(1)
        consumers = await site.fleet.consumers(stream)
        return [(each.state, each.lag) for each in consumers] == [("running", 0)]

    await until(check)


# Failing work


@incident("queue.failing", "warning", "queue", "charge")
async def retry_storm(site):
    """Fail every attempt of jobs that have attempts to spare."""

    @site.app.task(name="charge", **RETRIES)
    async def charge() -> None:
        site.call(ConnectionError("gateway answered 503"))

    await site.app.enqueue_many([charge.bind()] * 5)
    await site.start()
    await site.wait("charge")
    yield "gateway answered 503"
    site.is_fixed.set()
    await site.wait("charge")


@incident("queue.failing", "warning", "queue", "render")
async def jobs_dying(site):
    """Let each new job of a task die."""

    @site.app.task(name="render", max_attempts=1)
    async def render() -> None:
        site.call(KeyError("vat_rate"))

    await site.start()
    async for _ in site.minutes("render"):
        await site.app.enqueue_many([render.bind()] * 2)
    yield "vat_rate"
    site.is_fixed.set()
    await site.fleet.redrive_matching(task="render")
    await site.wait("render")


@incident("queue.failing", "warning", "outbox", "webhooks")
async def outbox_failing(site):
    """Fail each delivery of an outbox."""

    @site.app.outbox("webhooks")
    async def deliver(_: dict) -> None:
        site.call(ConnectionError("certificate has run out"))

    outbox = site.store.outbox("webhooks")
    await site.start()
    async for _ in site.minutes(outbox.backing):
        await outbox.enqueue({})
    yield "certificate has run out"
    site.is_fixed.set()
    for job in await outbox.backing.dead_jobs():
        await outbox.backing.redrive(job.id)
    await site.wait(outbox.backing)


@incident("queue.failing", "warning", "queue", "ship")
async def step_retrying(site):
    """Fail a workflow's second step, which has its own attempts."""

    async def buy_label() -> None:
        site.call(PermissionError("carrier refused the account"))

    @site.app.workflow(name="ship", max_backoff=40)
    async def ship() -> None:
        await current_job().step("reserve", int)
        await current_job().using(max_attempts=500, backoff=20).step("label", buy_label)

    await site.app.enqueue_many([ship.bind()] * 3)
    await site.start()
    await site.wait("ship")
    yield "carrier refused the account"
    site.is_fixed.set()
    await site.wait("ship")


@incident("queue.failing", "warning", "queue", "thumbnails", into=VARIANTS)
async def handler_failing(site):
    """Fail each call of a plain worker's handler."""

    async def handle(_: int) -> None:
        site.call(OSError("no space left on device"))

    queue = site.store.queue("thumbnails")
    await site.workers.enter_async_context(running(Worker(site.store, queue.name, handle)))
    await until(site.fleet.workers)
    async for minute in site.minutes(queue):
        await queue.enqueue(minute)
    yield "no space left on device"
    site.is_fixed.set()
    await site.fleet.redrive_matching(queue=queue.name)
    await site.wait(queue)


@incident("queue.failing", "info", "queue", "poll_export", into=VARIANTS)
async def retrying_on_purpose(site):
    """Raise `Retry` without having caught an error."""

    @site.app.task(name="poll_export", **RETRIES)
    async def poll_export() -> None:
        site.call(Retry("the export is not ready"))

    await site.app.enqueue_many([poll_export.bind()] * 3)
    await site.start()
    await site.wait("poll_export")
    yield "the export is not ready"
    site.is_fixed.set()
    await site.wait("poll_export")


@incident("queue.retrying", "info", "queue", "hooks", into=VARIANTS)
async def retries_of_a_claim_loop(site):
    """Retry many jobs in a loop that sends no reports."""
    queue = site.store.queue("hooks")
    await queue.enqueue_many(range(100))
    for job in await queue.claim_batch("own loop", 100):
        await job.retry("503", 3600)
    yield "100"
    await site.fleet.cancel_matching(queue="hooks")


@incident("queue.dead", "info", "queue", "load_video")
async def crash_loop(site):
    """Let a job use up its attempts by crashing its process."""
    await site.app.task(site.hang, name="load_video").enqueue()
    for _ in range(3):  # What the supervisor stores when the job's process is killed.
        job = await site.store.queue("load_video").claim_one("killed")
        await job.retry(f"{CRASHED}SIGKILL", 0)
    await site.start()
    await site.wait()
    yield "process died: SIGKILL"
    site.is_fixed.set()
    await site.fleet.redrive_matching(task="load_video")
    await site.settle("load_video")


# Work that never ends


@incident("job.snoozing", "info", "queue", "await_upload")
async def endless_snooze(site):
    """Snooze a job each time that it runs."""

    @site.app.task(name="await_upload")
    async def await_upload() -> None:
        site.call(Snooze(30))

    ref = await await_upload.enqueue()
    await site.start()
    await site.wait("await_upload")
    yield await job_number(site, ref.id)
    site.is_fixed.set()
    await site.wait("await_upload", count=1)


@incident("job.slow", "info", "queue", "fetch_rates")
async def hung_job(site):
    """Hang one job of a task whose usual run time is on record."""

    @site.app.task(name="fetch_rates")
    async def fetch_rates(*, hangs: bool) -> None:
        if hangs:
            await site.hang()

    await site.app.enqueue_many([fetch_rates.bind(hangs=False)] * 30)
    await site.start()
    await site.settle("fetch_rates")
    ref = await fetch_rates.enqueue(hangs=True)
    await site.called(1)
    await site.wait()
    yield await job_number(site, ref.id)
    await ref.cancel()
    await site.settle("fetch_rates")


@incident("job.slow", "info", "outbox", "webhooks", into=VARIANTS)
async def hung_outbox_handler(site):
    """Hang the first delivery of an outbox."""

    @site.app.outbox("webhooks")
    async def deliver(_: dict) -> None:
        await site.hang()

    outbox = site.store.outbox("webhooks")
    number = await outbox.enqueue({})
    await site.start()
    await site.called(1)
    await site.wait()
    yield rf"\bjob {number}\b"
    site.is_fixed.set()
    await site.settle(outbox.backing)


@incident("queue.lapsed", "warning", "queue", "parse_sheet")
async def blocked_loop(site):
    """Let the claim of the only worker expire."""
    ref = await site.app.task(site.hang, name="parse_sheet").enqueue()
    # A worker whose event loop is blocked neither reports nor renews its claim.
    await site.store.queue("parse_sheet").claim_one(LOST)
    await site.wait()
    yield await job_number(site, ref.id) + f".*{LOST}.*event loop"
    site.is_fixed.set()
    await site.start()
    await site.settle("parse_sheet")


@incident("job.hung", "warning", "queue", "export", into=VARIANTS)
async def thread_outlasts_its_timeout(site):
    """Hang a synchronous task, which keeps its claim after its timeout."""
    started, release = threading.Event(), threading.Event()

    @site.app.task(name="export", timeout=5)
    def export() -> None:
        started.set()
        release.wait(60)

    ref = await export.enqueue()
    await site.start()
    try:
        await until(started.is_set)
        await site.wait()
        yield await job_number(site, ref.id) + ".*runs on in process"
    finally:
        release.set()
    await site.settle("export")


@incident("job.unsaved", "warning", "queue", "mail", into=VARIANTS)
async def outcomes_rejected(site):
    """Reject the outcomes of jobs, while the worker's other writes succeed."""
    task = site.app.task(site.run, name="mail", visibility_timeout=600)
    session = type(site.store._runtime.session())
    with patch.object(session, "settle", side_effect=DatabaseError("permission denied")) as settle:
        await task.enqueue()
        await task.enqueue()
        await site.start()
        await site.called(2)
        await until(lambda: settle.call_count > 2)
        await site.settle()
        assert await site.findings() == []
        await site.wait(count=1)
        assert [each.count for each in await site.findings()] == [2]
        yield "permission denied"
    await site.settle("mail")
    assert site.calls["all"] == 2


@incident("job.orphaned", "info", "queue", "encode", into=VARIANTS)
async def worker_lost_with_a_long_claim(site):
    """Lose a worker long before its claim expires."""
    ref = await site.app.task(site.hang, name="encode", visibility_timeout=600).enqueue()
    await site.store.queue("encode").claim_one(LOST)
    await site.start()
    await site.wait()
    yield await job_number(site, ref.id) + f".*{LOST}"
    site.is_fixed.set()
    await site.wait(count=4)
    await site.settle("encode")


@incident("queue.failing", "warning", "queue", "book")
async def stuck_group_head(site):
    """Keep failing the first job of a group."""

    @site.app.task(name="book", **RETRIES)
    async def book(number: int) -> None:
        site.call(ValueError("account is frozen") if number == 0 else None)

    await site.app.enqueue_many([book.using(group="account-7").bind(n) for n in range(5)])
    await site.start()
    await site.wait("book")
    yield "account is frozen"
    site.is_fixed.set()
    await site.wait("book")


@incident("job.unread", "info", "queue", "auction")
async def unread_messages(site):
    """Send messages on a topic that the workflow does not read."""

    @site.app.workflow(name="auction")
    async def auction() -> None:
        await current_job().receive("bids", int)

    ref = await auction.enqueue()
    await site.start()
    async for minute in site.minutes("auction"):
        await ref.send("new_offers", minute)  # The sender has renamed the topic.
    yield "new_offers"
    await ref.send("bids", 1)
    await site.settle("auction")


# Work that does not start


@incident("queue.waiting", "warning", "queue", "receipt")
async def no_worker(site):
    """Enqueue a job after the last worker has stopped."""
    receipt = site.app.task(site.hang, name="receipt")
    await site.start()
    await site.stop()
    await receipt.enqueue()
    await site.wait()
    yield "no live worker"
    site.is_fixed.set()
    await site.start()
    await site.settle("receipt")


@incident("queue.waiting", "warning", "queue", "old_welcome")
async def renamed_task(site):
    """Enqueue a job under the name that its task had before a deploy."""
    old = site.app.task(site.hang, name="old_welcome")
    await site.start()
    await site.stop()
    site.new_release().task(site.hang, name="new_welcome")
    await site.start()
    await old.enqueue()
    await site.wait()
    yield "no live worker"
    await site.fleet.cancel_matching(task="old_welcome")


@incident("queue.held", "warning", "queue", "onboard")
async def workflow_code_changed(site):
    """Rename a step that a waiting workflow has passed."""

    async def deploy(step):
        async def onboard() -> None:
            await current_job().step(step, int)
            await current_job().wait_for("confirmed", bool)

        await site.stop()
        task = site.new_release().workflow(onboard, name="onboard")
        await site.start()
        return task

    ref = await (await deploy("open_account")).enqueue()
    await site.settle("onboard")
    await deploy("make_account")
    await ref.signal("confirmed", True)
    await site.wait("onboard")
    yield "open_account"
    await deploy("open_account")
    await site.fleet.run_now_matching(task="onboard")
    await site.settle("onboard")


@incident("queue.waiting", "warning", "queue", "index_page")
async def growing_backlog(site):
    """Enqueue more jobs than a task's concurrency lets through."""

    @site.app.task(name="index_page", concurrency=1)
    async def index_page() -> None:
        site.call()
        if not site.is_fixed.is_set():
            await site.clock.sleep_until(site.clock.now() + 60)

    await site.app.enqueue_many([index_page.bind()] * 12)
    await site.start()
    await site.called(1)
    async for minute in site.minutes():
        await index_page.enqueue()
        await site.called(minute + 2)
    yield "concurrency limit"
    site.is_fixed.set()
    await site.wait(count=1)
    await site.settle("index_page")


@incident("queue.waiting", "warning", "queue", "reset_password@mail")
async def starvation(site):
    """Keep a named queue's only slot busy with jobs of a higher priority."""

    @site.app.task(name="campaign", queue="mail", priority=5)
    async def campaign() -> None:
        if not site.is_fixed.is_set():
            await campaign.enqueue()
            site.call()
            await site.clock.sleep_until(site.clock.now() + 60)

    reset_password = site.app.task(site.hang, name="reset_password", queue="mail")
    await campaign.enqueue()
    await site.start()
    await site.called(1)
    await reset_password.enqueue()
    async for minute in site.minutes():
        await site.called(minute + 2)
    yield "campaign"
    site.is_fixed.set()
    await site.wait(count=1)
    await site.settle("campaign", "reset_password")


@incident("queue.paused", "info", "queue", "pay_out")
async def forgotten_pause(site):
    """Go on enqueuing the jobs of a paused task."""
    pay_out = site.app.task(site.hang, name="pay_out")
    await site.fleet.pause("pay_out")
    await site.start()
    async for _ in site.minutes():
        await pay_out.enqueue()
    yield "paused"
    site.is_fixed.set()
    await site.fleet.resume("pay_out")
    await site.settle("pay_out")


# Schedules


@incident("schedule.late", "warning", "schedule", "backup")
async def schedule_not_firing(site):
    """Exclude a periodic task from the only worker."""
    site.app.task(site.run, name="backup", every=60)
    await site.start()
    await until(site.fleet.periodic)
    await site.stop()
    await site.start(exclude_queues=["backup"])
    await site.wait()
    yield "was due|overdue"
    await site.stop()
    await site.start()
    await site.called(1)


async def fired(site, schedules):
    """Wait until the scheduler has dealt with every occurrence up to now."""

    async def check():
        return [each for each in await schedules() if each.next_run_at > site.clock.now()]

    return (await until(check))[0]


async def block(site, schedules):
    """Let the first run of a schedule hang, and return a pattern for its job."""
    await site.start()
    await fired(site, schedules)
    async for _ in site.minutes(count=8):
        schedule = await fired(site, schedules)
        await site.called(1)
    return await job_number(site, schedule.last_run.ref)


@incident("schedule.blocked", "info", "schedule", "poll_inbox")
async def hung_periodic_run(site):
    """Hang a run of a periodic task that does not overlap."""
    site.app.task(site.hang, name="poll_inbox", every=60, overlap=False)
    yield await block(site, site.fleet.periodic)
    site.is_fixed.set()
    await site.settle("poll_inbox")


@incident("schedule.blocked", "info", "schedule", "sync-17", into=VARIANTS)
async def hung_task_schedule_run(site):
    """Hang a run of a task schedule that does not overlap."""
    sync = site.app.task(site.hang, name="sync")
    await sync.bind().schedule("sync-17", every=60, overlap=False)
    yield await block(site, site.fleet.task_schedules)
    site.is_fixed.set()
    await site.settle("sync")


@incident("schedule.paused", "info", "schedule", "digest", into=VARIANTS)
async def paused_periodic_task(site):
    """Leave a periodic task's schedule paused."""
    site.app.task(site.run, name="digest", every=60)
    await site.start()
    await until(site.fleet.periodic)
    await site.fleet.pause_schedule("digest")
    await site.wait()
    yield "paused"
    await site.fleet.resume_schedule("digest")
    await site.called(1)


@incident("schedule.paused", "info", "schedule", "report-17", into=VARIANTS)
async def paused_task_schedule(site):
    """Leave a task schedule paused."""
    await site.app.task(site.run, name="report").bind().schedule("report-17", every=60)
    await site.fleet.pause_schedule("report-17")
    await site.start()
    await site.wait()
    yield "paused"
    await site.fleet.resume_schedule("report-17")
    await site.called(1)


# Streams


async def consume(site, handler, **options):
    """Start a consumer, and give it five events."""
    # As in `alkstore worker`, a consumer that stops leaves its worker running.
    consumer = Desk(site.store).running(handler, resident=True, lease=180, **options)
    await site.workers.enter_async_context(consumer)
    return await site.store.stream("orders").publish_many(range(5))


async def poison(site, **options):
    """Let a consumer fail at its second event, and return that event's offset."""

    async def ledger(number: int) -> None:
        site.call(KeyError("net_total") if number == 1 else None)

    async def is_retried():
        (consumer,) = await site.fleet.consumers("orders")
        await site.clock.advance(1)
        return consumer.state == "stopped" or (consumer.failure and consumer.failure.attempts > 2)

    offsets = await consume(site, ledger, **options)
    await site.called(2)
    await until(is_retried)
    await site.wait()
    return offsets[1]


@incident("consumer.failing", "warning", "stream", "orders", "ledger")
async def consumer_stuck(site):
    """Let a consumer retry one event without end."""
    offset = await poison(site)
    yield "net_total"
    await site.fleet.skip_event("orders", "ledger", offset)
    await caught_up(site, "orders")


@incident("consumer.stopped", "warning", "stream", "orders", "ledger")
async def consumer_stopped(site):
    """Let a consumer give up on an event."""
    await poison(site, max_attempts=2)
    yield "net_total"
    site.is_fixed.set()
    await site.fleet.resume_consumer("orders", "ledger")
    await caught_up(site, "orders")


@incident("consumer.offline", "warning", "stream", "orders", "ledger")
async def consumer_not_running(site):
    """Publish an event after a deploy has dropped its consumer."""

    async def ledger(_: int) -> None: ...

    await consume(site, ledger)
    await caught_up(site, "orders")
    await site.stop()
    await site.start()  # This release no longer imports the consumer's module.
    await site.store.stream("orders").publish(5)
    await site.wait()
    yield "no worker"
    await site.stop()
    await consume(site, ledger)
    await caught_up(site, "orders")


@incident("consumer.stuck", "info", "stream", "orders", "ledger", into=VARIANTS)
async def consumer_hanging(site):
    """Hang a consumer at its first event."""

    async def ledger(_: int) -> None:
        await site.hang()

    await consume(site, ledger)
    await site.called(1)
    await site.wait()
    yield "finished no event"
    site.is_fixed.set()
    await caught_up(site, "orders")


# Healthy situations


@healthy
async def long_job_with_progress(site):
    """Run a long job that reports its progress every minute."""

    @site.app.task(name="export")
    async def export() -> None:
        for done in range(100):
            await current_job().progress(done / 100)
            site.call()
            await site.clock.sleep_until(site.clock.now() + 60)

    await export.enqueue()
    await site.start()
    await site.called(1)
    async for minute in site.minutes():
        await site.called(minute + 2)
        yield


@healthy
async def flaky_retries(site):
    """Fail the first attempt of one job in ten."""

    @site.app.task(name="geocode")
    async def geocode(number: int) -> None:
        if number == 0 and current_job().attempt == 1:
            raise ConnectionError("connection was reset")

    await site.start()
    async for _ in site.minutes("geocode"):
        await site.app.enqueue_many([geocode.bind(number) for number in range(10)])
        await site.settle("geocode")
        yield


@healthy
async def sleeping_workflows(site):
    """Let workflows sleep or wait for a signal, some after a failed step."""

    async def greet() -> None:
        site.call(ConnectionError("a passing failure") if site.calls["all"] < 2 else None)

    @site.app.workflow(name="trial")
    async def trial(number: int) -> None:
        job = current_job()
        await job.step("greet", greet)
        await (job.sleep("trial", "14d") if number % 2 else job.wait_for("paid", bool))

    await site.app.enqueue_many([trial.bind(number) for number in range(10)])
    await site.start()
    async for _ in site.minutes("trial"):
        await site.settle("trial")
        yield


@healthy
async def idle_consumer(site):
    """Leave a consumer without new events."""

    async def ledger(_: int) -> None: ...

    await consume(site, ledger)
    await caught_up(site, "orders")
    async for _ in site.minutes():
        yield


@healthy
async def first_event_after_a_quiet_time(site):
    """Start on a new event long after the consumer's last advance."""

    async def ledger(number: int) -> None:
        if number == 5:
            await site.hang()

    await consume(site, ledger)
    await caught_up(site, "orders")
    await site.wait()
    await site.store.stream("orders").publish(5)
    await site.called(1)
    yield


@healthy
async def rate_limited_task(site):
    """Keep a task at its rate limit."""

    @site.app.task(name="update_crm", rate_limit="1/m")
    async def update_crm() -> None:
        await update_crm.enqueue()  # It is always at its limit, but no job waits for long.
        site.call()

    await site.app.enqueue_many([update_crm.bind()] * 2)
    await site.start()
    await site.called(1)
    async for minute in site.minutes():
        await counts(site.store.queue("update_crm"), processing=0)
        await site.called(minute + 1)
        await site.settle()
        yield


@healthy
async def slow_consumer(site):
    """Work through old events at one a minute."""

    async def ledger(_: int) -> None:
        site.call()
        await site.clock.sleep_until(site.clock.now() + 60)

    await consume(site, ledger)
    await site.store.stream("orders").publish_many(range(50))  # They grow old while it works.
    await site.called(1)
    async for minute in site.minutes():
        await site.called(minute + 2)
        yield
