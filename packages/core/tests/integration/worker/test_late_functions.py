"""A synchronous function that outlasts its timeout or claim runs once, and its success counts."""

import asyncio
import threading

import pytest
from attrs import evolve
from flow_rig import on_memory, stored_job
from sqlalchemy import create_engine
from task_rig import reaches, running
from waiting import until

from alkstore_core import App, EnqueueOpts, JobHandle, current_job
from alkstore_core._state.consumers import ConsumerKeys, report_in
from alkstore_core._store.records import Records
from alkstore_core._worker.jobs import late_success
from alkstore_core._worker.jobs.attempts import Attempts
from alkstore_core.support.job_calls import POLL_S


class Slow:
    """A function whose first call lasts until `release` is set."""

    def __init__(self):
        self.starts, self.release = 0, threading.Event()
        self.then = lambda: "done"

    def __call__(self):
        self.starts += 1
        if self.starts > 1:
            return "again"
        self.release.wait(30)
        return self.then()


@pytest.fixture
def slow():
    """A `Slow` function that is released at the end of the test."""
    yield (function := Slow())
    function.release.set()


@pytest.fixture
def app(store):
    """An App that does not wait for its jobs at shutdown."""
    return App(store, grace=0)


def task_of(app, slow, **options):
    """Declare a task that calls `slow`."""

    def work() -> str:
        return slow()

    return app.task(name="work", keep_result=3600, backoff=0, **options)(work)


def refuse():
    """Fail as a remote service would."""
    raise ConnectionError


def stop_early():
    """Return if the worker asks for that."""
    return "partial" if current_job().cancelled else "done"


ENDINGS = pytest.mark.parametrize(
    ("then", "result"), [(None, "done"), (refuse, "again"), (stop_early, "again")]
)


@on_memory
@ENDINGS
async def test_a_task_that_times_out(app, clock, slow, caplog, then, result):
    """It succeeds if it returns, and is retried if it raises or has seen `cancelled`."""
    slow.then = then or slow.then
    ref = await task_of(app, slow, timeout=5).enqueue()
    async with running(app):
        await until(lambda: slow.starts)
        await clock.advance(5)
        await until(lambda: "still running in its thread" in caplog.text)
        slow.release.set()
        assert await ref.result() == result


@on_memory
async def test_a_task_that_times_out_before_its_call_has_not_succeeded(
    app, store, clock, slow, monkeypatch, caplog
):
    """The timeout comes while the start marker of `at_most_once` is written."""
    session = type(store._runtime.session())
    add_records, slow.starts = session.add_records, 1

    async def add_late(self, writes, *args, **options):
        if writes[0].key.startswith("begun/") and "still running" not in caplog.text:
            await clock.advance(5)
            await until(lambda: "still running" in caplog.text)
        return await add_records(self, writes, *args, **options)

    monkeypatch.setattr(session, "add_records", add_late)
    ref = await task_of(app, slow, timeout=5, at_most_once=True).enqueue()
    async with running(app):
        assert await ref.result() == "again"
    assert "still running" in caplog.text


async def lose_the_claim(clock, slow, caplog):
    """Let the claim of a running job expire, as an outage does."""
    await until(lambda: slow.starts)
    await clock.advance(3600)
    await until(lambda: "no heartbeat succeeded" in caplog.text)


@pytest.mark.parametrize("options", [{}, {"lock": "account"}, {"group": "account"}])
async def test_a_worker_that_claims_its_running_job_again(app, clock, slow, caplog, options):
    """It waits for the first call, and saves its result. The next job then gets its turn."""
    work = task_of(app, slow).using(**options)
    ref = await work.enqueue()
    async with running(app):
        await lose_the_claim(clock, slow, caplog)
        await reaches(ref, attempts=2, state="running")
        await asyncio.sleep(3 * POLL_S)
        assert slow.starts == 1
        slow.release.set()
        assert await ref.result() == "done"
        await asyncio.sleep(3 * POLL_S)
        assert await (await work.enqueue()).result() == "again"
    assert slow.starts == 2


@on_memory
async def test_the_new_claim_does_not_repeat_a_job_without_a_result(app, clock, slow, caplog):
    """No stored result tells the second attempt that the first has succeeded."""
    ref = await app.task(lambda: slow(), name="work").enqueue()  # noqa: PLW0108
    async with running(app):
        await lose_the_claim(clock, slow, caplog)
        await reaches(ref, attempts=2, state="running")
        slow.release.set()
        await until(lambda: "saved its success" in caplog.text)
        await asyncio.sleep(5 * POLL_S)
    assert slow.starts == 1


@on_memory
@pytest.mark.parametrize("change", [{}, {"created_at": 1}, {"headers": {"other": "job"}}])
async def test_a_late_success_spares_another_job_with_its_id(store, clock, change):
    """After lost commits, a new job can have the id and the attempts of the one that has run."""
    queue = store.queue("mail")
    number = await queue.enqueue(1)
    claimed = evolve((await queue.claim_one("worker")).job, **change)
    await clock.advance(3600)
    async with Records(store).transaction() as session:
        await late_success._delete(session, claimed)
    assert (await queue.get_job(number) is not None) == bool(change)


@on_memory
@pytest.mark.parametrize("then", [refuse, stop_early])
async def test_the_new_claim_runs_the_job_if_the_first_call_fails(app, clock, slow, caplog, then):
    """The first call raises, or has seen `cancelled`."""
    slow.then = then
    ref = await task_of(app, slow, timeout=3610).enqueue()
    async with running(app):
        await lose_the_claim(clock, slow, caplog)
        await reaches(ref, attempts=2, state="running")
        slow.release.set()
        assert await ref.result() == "again"
        assert (await ref.status()).attempts == 2


@on_memory
async def test_the_new_claims_timeout_starts_with_its_call(app, clock, slow, caplog):
    """The time that it has waited for the first call does not count."""
    slow.then, second = refuse, Slow()

    @app.task(name="work", backoff=0, timeout=20)
    def work() -> None:
        (second if slow.starts else slow)()

    ref = await work.enqueue()
    async with running(app):
        await lose_the_claim(clock, slow, caplog)
        await reaches(ref, attempts=2, state="running")
        await clock.advance(15)
        slow.release.set()
        await until(lambda: second.starts)
        caplog.clear()
        await clock.advance(15)
        await asyncio.sleep(3 * POLL_S)
        assert "still running" not in caplog.text
        await clock.advance(5)
        await until(lambda: "still running" in caplog.text)
        second.release.set()


@on_memory
@pytest.mark.parametrize("returns_early", [False, True])
async def test_a_workflow_that_returns_late_ends_like_any_other(
    app, clock, slow, caplog, returns_early
):
    """Its last published value is stored, and it is not excused for skipping a saved step."""
    runs = []

    @app.workflow(name="work", keep_result=3600, timeout=10, backoff=0)
    def work() -> None:
        runs.append(job := current_job())
        if len(runs) == 1 or not returns_early:
            job.step_sync("pay", int)
            job.wait_for_sync("go")
        slow()
        job.publish("state", "done")

    ref = await work.enqueue()
    async with running(app):
        await until(lambda: runs)
        await reaches(ref, state="pending")
        await ref.signal("go")
        await until(lambda: slow.starts)
        await clock.advance(11)
        await until(lambda: "still running" in caplog.text)
        slow.release.set()
        if returns_early:
            await until(lambda: "is held" in caplog.text)
        else:
            await ref.result()
            assert await ref.get("state", str) == "done"


@on_memory
@pytest.mark.filterwarnings("ignore:coroutine .* was never awaited")
@pytest.mark.parametrize("is_dropped_late", [False, True])
async def test_a_task_that_returns_late_is_held_for_a_step_that_it_has_not_awaited(
    app, clock, slow, caplog, is_dropped_late
):
    """It would otherwise succeed without that step."""

    @app.task(name="work", timeout=10, backoff=0)
    def work() -> None:
        if is_dropped_late:
            slow()
        current_job().step("ship", int)
        if not is_dropped_late:
            slow()

    ref = await work.enqueue()
    async with running(app):
        await until(lambda: slow.starts)
        await clock.advance(11)
        await until(lambda: "still running" in caplog.text)
        slow.release.set()
        await until(lambda: "is held" in caplog.text)
    assert "await" in (await ref.status()).last_error


async def test_a_job_that_died_of_its_expired_claim_succeeds(app, store, clock, slow, caplog):
    """It had one attempt. Its result is stored, and no dead job remains."""
    ref = await task_of(app, slow, max_attempts=1).enqueue()
    async with running(app):
        await lose_the_claim(clock, slow, caplog)
        await store.queue("work").claim_one("other")
        assert len(await store.queue("work").dead_jobs()) == 1
        slow.release.set()
        await reaches(ref, state="succeeded")
        assert await ref.result() == "done"
    assert await stored_job(store, ref) is None


@pytest.mark.parametrize("is_taken", [False, True])
async def test_a_late_success_needs_a_job_that_no_other_worker_has_taken(
    app, store, clock, slow, caplog, is_taken
):
    """The other worker's claim protects its own run, and the lock and group that follow it."""
    queue = store.queue("mail")

    @app.handler("mail", concurrency=1)
    def send(_: int) -> None:
        slow()

    number = await queue.enqueue(1)
    async with running(app):
        await lose_the_claim(clock, slow, caplog)
        other = await queue.claim_one("other") if is_taken else None
        slow.release.set()
        await until(lambda: ("came too late" if is_taken else "saved its success") in caplog.text)
    assert (await queue.get_job(number) is not None) == is_taken
    assert other is None or await other.ack()


@on_memory
async def test_a_late_success_waits_for_the_reply_to_its_workers_own_claim(
    app, store, clock, slow, caplog, monkeypatch
):
    """The freed slot claims the job again, and the first try to save the success comes between."""
    try_to_save, may_start, tried = late_success._try_to_save, Attempts._may_start, asyncio.Event()
    queue = store.queue("mail")

    async def is_claimed_again():
        return (await queue.get_job(number)).attempts == 2

    async def save_after_the_claim(*args):
        await until(is_claimed_again)
        try:
            return await try_to_save(*args)
        finally:
            tried.set()

    async def start_after_the_try(self, run):
        await tried.wait()
        return await may_start(self, run)

    @app.handler("mail", concurrency=1)
    def send(_: int) -> None:
        slow()

    number = await queue.enqueue(1)
    async with running(app):
        await lose_the_claim(clock, slow, caplog)
        monkeypatch.setattr(late_success, "_try_to_save", save_after_the_claim)
        monkeypatch.setattr(Attempts, "_may_start", start_after_the_try)
        slow.release.set()
        await until(lambda: "saved its success" in caplog.text)
    assert (slow.starts, await queue.get_job(number)) == (1, None)


@on_memory
@pytest.mark.parametrize("since", ["retried", "failed", "expired"])
async def test_a_late_success_overrides_no_later_decision(app, store, clock, slow, caplog, since):
    """Another attempt has ended, or the job has expired."""
    queue = store.queue("mail")

    @app.handler("mail", concurrency=1)
    def send(_: int) -> None:
        slow()

    number = await queue.enqueue(1, EnqueueOpts(expires=3000 if since == "expired" else None))
    async with running(app):
        await lose_the_claim(clock, slow, caplog)
        if since == "expired":
            await queue.sweep_expired()
        else:
            other = await queue.claim_one("other")
            await (other.retry("busy", delay=60) if since == "retried" else other.fail("wrong"))
        before = await queue.get_job(number)
        slow.release.set()
        await until(lambda: "came too late" in caplog.text)
    assert await queue.get_job(number) == before


@on_memory
async def test_a_handler_whose_heartbeat_was_refused_has_not_succeeded(app, store, clock):
    """It has returned because it had lost its claim, so its work may be undone."""
    calls = []

    @app.handler("mail")
    async def send(_: int, handle: JobHandle) -> None:
        calls.append(handle.job.attempts)
        if calls == [1]:
            session = store._runtime.session()
            await session.extend("mail", [handle.claim], 1)
            await clock.advance(2)
            assert not await handle.heartbeat(60)

    async def is_repeated():
        await clock.advance(1)
        return calls == [1, 2]

    await store.queue("mail").enqueue(1)
    async with running(app):
        await until(is_repeated)


@pytest.mark.parametrize("url", ["sqlite"], indirect=True)
@pytest.mark.parametrize("kind", ["step", "transaction"])
async def test_a_sync_checkpoint_that_stops_early(app, url, clock, slow, caplog, request, kind):
    """It has seen the job's timeout, so its value is not saved, and the retry calls it again."""
    slow.then, engine = stop_early, create_engine(url)
    request.addfinalizer(engine.dispose)

    @app.workflow(name="flow", keep_result=3600, backoff=0, timeout=5)
    def flow() -> str:
        if kind == "step":
            return current_job().step_sync("work", slow)
        return current_job().transaction_sync("work", engine.begin, lambda _: slow())

    ref = await flow.enqueue()
    async with running(app):
        await until(lambda: slow.starts)
        await clock.advance(5)
        await until(lambda: "still running in its thread" in caplog.text)
        slow.release.set()
        assert await ref.result() == "again"


def flow_of(app, slow, step_options, **options):
    """Declare a workflow whose step calls `slow`."""

    async def flow() -> str:
        return await current_job().using(**step_options).step("work", slow)

    return app.workflow(name="flow", keep_result=3600, backoff=0, **options)(flow)


async def has_marker(store):
    """Return whether a step has stored that it has timed out."""
    return any(["timed_out" in each.value async for each in Records(store).scan("step/")])


@on_memory
@ENDINGS
async def test_a_step_that_times_out(app, store, slow, then, result):
    """It succeeds if it returns, and is retried if it raises or has seen `cancelled`."""
    slow.then = then or slow.then
    ref = await flow_of(app, slow, {"timeout": 0.05}).enqueue()
    async with running(app):
        await until(lambda: has_marker(store))
        assert slow.starts == 1
        slow.release.set()
        assert await ref.result() == result


@on_memory
@ENDINGS
async def test_a_step_whose_workflow_times_out(app, clock, slow, then, result):
    """The next attempt uses the step's value, unless the step has raised or seen `cancelled`."""
    slow.then = then or slow.then
    ref = await flow_of(app, slow, {}, timeout=5).enqueue()
    async with running(app):
        await until(lambda: slow.starts)
        await clock.advance(5)
        await asyncio.sleep(3 * POLL_S)
        slow.release.set()
        assert await ref.result() == result
        assert (await ref.status()).attempts == 2


@on_memory
async def test_a_hung_step_uses_an_attempt_although_its_process_ends(app, store, clock, slow):
    """The worker reports the job as stuck. Its next run finds the step's only attempt spent."""
    ref = await flow_of(app, slow, {"timeout": 0.05, "max_attempts": 1}).enqueue()
    worker, _ = app.runners(store)
    serving = asyncio.create_task(worker.run())
    await until(lambda: has_marker(store))
    for _ in range(6):
        assert worker.snapshot().stuck == []
        await clock.advance(10)
        await asyncio.sleep(POLL_S)
    assert [each[2] for each in worker.snapshot().stuck] == [0]
    serving.cancel()
    while not serving.done():
        await clock.advance(10)
        await asyncio.sleep(POLL_S)
    await clock.advance(100)
    async with running(app):
        status = await reaches(ref, state="failed")
    assert ("timed out after 0.05 s" in status.last_error, slow.starts) == (True, 1)


async def failure_of(store):
    """Return the stored failure of the consumer, if any."""
    report = report_in(await Records(store).get(ConsumerKeys("orders", "audit").report))
    return report and report.failure


def consume(app, slow, **options):
    """Declare a consumer that calls `slow`, and return the list of the events it has handled."""
    handled = []

    @app.consumer("orders", "audit", timeout=5, **options)
    def audit(order: int) -> None:
        slow()
        handled.append(order)

    return handled


@on_memory
@pytest.mark.parametrize("then", [None, refuse])
async def test_a_consumer_that_times_out(app, store, clock, slow, then):
    """The timeout is reported at once. The event is retried only if the function then raises."""
    slow.then, handled = then or slow.then, consume(app, slow)
    await store.stream("orders").publish_many([1, 2])
    async with running(app):
        await until(lambda: slow.starts)
        await clock.advance(5)
        assert "timed out after 5 s" in (await until(lambda: failure_of(store))).error
        slow.release.set()
        while len(handled) < 2:
            assert getattr(await failure_of(store), "attempts", 1) == 1
            await asyncio.sleep(POLL_S)
            await clock.advance(1)
    assert (handled, slow.starts) == ([1, 2], 3 if then else 2)


@on_memory
async def test_a_hung_event_uses_an_attempt_although_its_process_ends(app, store, clock, slow):
    """The next process gives up on it, instead of hanging in turn."""
    handled = consume(app, slow, max_attempts=1, dead_letter="failed")
    await store.stream("orders").publish_many([1, 2])
    (consumer,) = app.runners(store)
    serving = asyncio.create_task(consumer.run())
    await until(lambda: slow.starts)
    for _ in range(8):
        assert not consumer.is_hung
        await clock.advance(5)
        await asyncio.sleep(POLL_S)
    assert consumer.is_hung
    serving.cancel()
    await asyncio.wait([serving])
    await clock.advance(100)
    async with running(app):
        await until(lambda: handled)
    assert (handled, len(await store.queue("failed").jobs())) == ([2], 1)
