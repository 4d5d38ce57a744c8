"""A clean-up starts only after the work that it undoes has stopped."""

import asyncio
import contextlib
import json
import threading

import pytest
from attrs import evolve
from flow_rig import engine_independent, on_memory, stored_job
from task_rig import reaches, running
from waiting import until

from alkstore_core import App, TaskCancelled, current_job
from alkstore_core._execution.admission import clean_up_gate
from alkstore_core._execution.drain import handler_route
from alkstore_core._state import keys
from alkstore_core._state.flows import unstopped
from alkstore_core._state.flows.releasing import is_released
from alkstore_core._state.status import cancel
from alkstore_core._store.job_records.clean_ups import replacement, undone_by
from alkstore_core._store.records import Records, ref_of
from alkstore_core._worker.state import Run
from alkstore_core.fleet import Fleet
from alkstore_core.fleet._checks.attention import needs_attention
from alkstore_core.overview import overview
from alkstore_mem import MemStore
from alkstore_mem.testing import drain

CLAIM_S = 30


class Hotel:
    """An App whose `book` blocks its thread until the test lets it finish."""

    def __init__(self, store):
        self.store, self.app = store, App(store, grace=0)
        self.events, self.began, self.may_end = [], [], threading.Event()

        @self.app.task(name="release")
        async def release() -> None:
            self.events.append("released")

        self.release = release

    def book(self) -> None:
        self.began.append(current_job().id)
        assert self.may_end.wait(30)
        self.events.append("booked")

    def define(self, name, body, *, cleans_up=True, decorator="workflow", **options):
        """Define a task that sets the clean-up, and calls `body(job)`."""

        def plain():
            if cleans_up:
                current_job().on_cancel(self.release.bind())
            return body(current_job())

        async def awaiting():
            return await plain()

        function = plain if options.pop("plain", False) else awaiting
        options = {"name": name, "visibility_timeout": CLAIM_S, **options}
        return getattr(self.app, decorator)(function, **options)

    def with_child(self, **options):
        """Define a workflow that books in a child, so that its own cancel ends it at once."""
        book = self.app.task(self.book, name="book", **options)
        return self.define("trip", lambda job: job.call("book", book.bind()))

    async def stays_running(self, ref, count=1):
        """Check that a cancelled job ends, and is cleaned up, only after its bookings."""
        assert await ref.cancel()
        await asyncio.sleep(0.1)
        assert ((await ref.status()).state, self.events) == ("running", [])
        self.may_end.set()
        await until(lambda: "released" in self.events)
        assert self.events == [*["booked"] * count, "released"]

    async def reason(self):
        """Wait until the clean-up has been delayed, and return why."""

        async def read():
            assert "released" not in self.events
            jobs = await self.store.queue("release").jobs("pending")
            why = jobs and (await Fleet(self.store).task_job(ref_of(jobs[0]))).waiting_for
            # Skip the moment in which the children have yet to be cancelled.
            return why and why.kind == "cancelled_work" and "be cancelled" not in why.text and why

        return await until(read)

    async def busy(self):
        """Return the keys of the busy records."""
        return [each.key async for each in Records(self.store).scan("busy/")]

    async def finish(self, count=1):
        """Check that the clean-up waits for the bookings, and follows them."""
        why = await self.reason()
        self.may_end.set()
        await until(lambda: "released" in self.events)
        assert self.events == [*["booked"] * count, "released"]
        return why


@pytest.fixture
def hotel(store):
    """A `Hotel`, whose threads end with the test."""
    yield (hotel := Hotel(store))
    hotel.may_end.set()


@pytest.mark.parametrize("in_thread", [False, True])
async def test_it_waits_for_a_plain_step(hotel, in_thread):
    """The job runs until its step has returned, or the `to_thread` call of an async step."""
    call = (asyncio.to_thread, hotel.book) if in_thread else (hotel.book,)
    trip = hotel.define("trip", lambda job: job.step("book", *call))
    async with running(hotel.app):
        ref = await trip.enqueue()
        await until(lambda: hotel.began)
        await hotel.stays_running(ref)
        await reaches(ref, state="cancelled")
    assert not await hotel.busy()


@on_memory
async def test_it_waits_for_every_branch(hotel):
    """One of two plain steps in a `map` has returned, and the job goes on waiting."""

    def book(number: int) -> None:
        hotel.book() if number else hotel.began.append(number)

    trip = hotel.define("trip", lambda job: job.map("m", lambda n: job.step("b", book, n), [0, 1]))
    async with running(hotel.app):
        ref = await trip.enqueue()
        await until(lambda: len(hotel.began) == 2)
        await hotel.stays_running(ref)


@engine_independent
async def test_it_waits_for_a_step_that_has_timed_out(hotel):
    """The job does not go on to its wait, where a cancel would delete it at once."""

    async def body(job):
        await job.using(timeout=0.01, max_attempts=1).step("book", hotel.book)
        await job.wait_for("paid")

    trip = hotel.define("trip", body)
    async with running(hotel.app):
        ref = await trip.enqueue()
        await until(lambda: hotel.began)
        await asyncio.sleep(0.1)
        await hotel.stays_running(ref)


@on_memory
async def test_it_waits_for_a_plain_workflow_that_has_timed_out(hotel, clock):
    """The job keeps its claim for longer than that would have lasted."""

    def body(job):
        job.step_sync("book", hotel.book)
        job.step_sync("pay", int)

    trip = hotel.define("trip", body, plain=True, timeout=5)
    async with running(hotel.app):
        ref = await trip.enqueue()
        await until(lambda: hotel.began)
        for _ in range(8):
            await clock.advance(5)
            await asyncio.sleep(0.01)
        await hotel.stays_running(ref)


@on_memory
async def test_it_waits_for_a_plain_workflow_that_a_middleware_has_given_up_on(hotel):
    """The attempt has failed, but keeps its claim while its thread goes on."""
    limits = []

    async def limited(job, call_next):
        async with asyncio.timeout(None) as limit:
            limits.append(limit)
            return await call_next()

    def body(job):
        job.step_sync("book", hotel.book)

    trip = hotel.define("trip", body, plain=True, middlewares=[limited], backoff=0)
    async with running(hotel.app):
        ref = await trip.enqueue()
        await until(lambda: hotel.began)
        limits[0].reschedule(0)
        await until(limits[0].expired)
        await hotel.stays_running(ref)


@pytest.mark.parametrize("plain", [False, True])
def test_a_stray_thread_does_not_keep_the_event_loop_open(plain):
    """`asyncio.run` cancels the worker and its attempts together."""
    hotel = Hotel(MemStore())

    def body(job):
        return (job.step_sync if plain else job.step)("book", hotel.book)

    async def main():
        await hotel.store.open()
        await hotel.define("trip", body, plain=plain).enqueue()
        hotel.worker = asyncio.create_task(hotel.app.run(signals=False))
        await until(lambda: hotel.began)

    asyncio.run(main())
    assert hotel.events == []
    hotel.may_end.set()


async def _lasts(hotel):
    leases = [each async for each in Records(hotel.store).scan("busy/")]
    leases = [each for each in leases if each.value != "null"]
    return leases and all(each.expires_at == each.read_at + CLAIM_S for each in leases)


@engine_independent
@pytest.mark.parametrize("depth", [1, 3])
async def test_it_waits_for_running_descendants(hotel, depth):
    """A plain child, or a great-grandchild, ignores the cancel of its waiting ancestor."""
    task = hotel.app.task(hotel.book, name="book")
    for level in range(depth):
        body = lambda job, child=task: job.call("child", child.bind())  # noqa: E731
        task = hotel.define(f"level-{level}", body, cleans_up=level == depth - 1)
    async with running(hotel.app):
        ref = await task.enqueue()
        await until(lambda: hotel.began)
        assert await ref.cancel()
        why = await hotel.finish()
    assert (why.blocker, "of 'book' to stop on worker" in why.text) == (hotel.began[0], True)
    assert not await hotel.busy()


@on_memory
@pytest.mark.parametrize("is_running", [False, True])
async def test_it_waits_for_the_child_of_a_child_that_was_cancelled_before(hotel, is_running):
    """The parent has caught the cancellation of its child, and is cancelled itself later."""
    book, children = hotel.app.task(hotel.book, name="book"), []

    async def middle(job):
        children.append(job.id)
        beside = [lambda: job.step("hang", asyncio.Event().wait)] * is_running
        await job.parallel("both", lambda: job.call("book", book.bind()), *beside)

    async def top(job):
        with contextlib.suppress(TaskCancelled):
            await job.call("child", child.bind())
        job.publish("caught", True)
        await job.wait_for("paid")

    child, trip = hotel.define("middle", middle, cleans_up=False), hotel.define("trip", top)
    async with running(hotel.app):
        ref = await trip.enqueue()
        await until(lambda: hotel.began)
        await reaches(child.ref(children[0]), state="running" if is_running else "pending")
        assert await child.ref(children[0]).cancel()
        assert await ref.get("caught", timeout=20)
        assert await ref.cancel()
        await hotel.finish()


@on_memory
@pytest.mark.parametrize("is_child", [False, True])
async def test_it_waits_for_a_job_that_was_deleted_during_its_claim(hotel, clock, is_child):
    """`Queue.cancel` leaves a plain function running, for longer than its claim would have lasted.
    The clean-up follows it without a delay.
    """
    body = lambda job: job.step_sync("book", hotel.book)  # noqa: E731
    trip = hotel.define("trip", body, plain=True, cleans_up=not is_child)
    parent = hotel.define("parent", lambda job: job.call("trip", trip.bind()))
    async with running(hotel.app):
        ref = await (parent if is_child else trip).enqueue()
        await until(lambda: hotel.began)
        await Fleet(hotel.store).pause("parent")
        job = await stored_job(hotel.store, hotel.began[0])
        assert await hotel.store.queue("trip").cancel(job.id)
        assert await ref.cancel() == is_child
        for _ in range(4):
            await clock.advance(CLAIM_S // 3)
            await until(lambda: _lasts(hotel))
        why = await hotel.finish()
    assert f"job {job.id} of 'trip' to return on worker {job.worker_id!r}" in why.text
    assert not await hotel.busy()


@on_memory
async def test_a_child_whose_worker_was_killed_delays_it_until_the_claim_expires(hotel, clock):
    """No worker is left for the child's queue. The clean-up's worker finishes that cancel."""
    book = App(hotel.store).task(hotel.book, name="book", visibility_timeout=CLAIM_S)
    trip = hotel.define("trip", lambda job: job.call("book", book.bind()))
    ref = await trip.enqueue()
    async with running(hotel.app):
        child = await until(lambda: hotel.store.queue("book").claim_one("killed"))
        assert await ref.cancel()
        assert "on worker 'killed'" in (await hotel.reason()).text
        await clock.advance(CLAIM_S + 1)
        # This stands in for the worker's periodic check.
        await (await Records(hotel.store).writer()).signal((keys.CANCEL_CHANNEL,))
        await until(lambda: hotel.events)
    assert (await book.ref(ref_of(child.job)).status()).state == "cancelled"


@on_memory
async def test_it_waits_until_the_children_are_cancelled(hotel):
    """A crash between the parent's cancel and that of its children leaves work that can start."""
    book = hotel.app.task(hotel.book, name="book")
    trip = hotel.define("trip", lambda job: job.call("book", book.using(delay=60).bind()))
    ref = await trip.enqueue()
    await drain(hotel.app)
    assert await hotel.store.queue("trip").cancel((await stored_job(hotel.store, ref)).id)
    records = Records(hotel.store)
    assert (
        "be cancelled too" in (await unstopped.find_unstopped(records, [ref.id])).found[ref.id].text
    )
    # A worker that claims the clean-up now may stop, so the delay is short.
    handle = await hotel.store.queue("release").claim_one("worker")
    route = handler_route(hotel.store.queue("release"), "release", None)
    (delayed,) = (
        await clean_up_gate.CleanUpGate(records).too_early([Run(handle, route, 0)])
    ).values()
    assert delayed.delay == 2
    await handle.retry(None, 0)
    await drain(hotel.app)
    assert hotel.events == ["released"]


@on_memory
async def test_a_long_wait_is_logged_and_reported(hotel, clock, caplog):
    """After a minute the worker warns, once. After five, the wait needs attention."""
    trip = hotel.with_child(visibility_timeout=9000)

    async def findings():
        found = await needs_attention(hotel.store, await overview(hotel.store))
        return [
            (each.code, each.subject.name, "'book' to stop" in each.text)
            for each in found
            if each.code == "queue.blocked"
        ]

    async with running(hotel.app):
        ref = await trip.enqueue()
        await until(lambda: hotel.began)
        assert await ref.cancel()
        await hotel.reason()
        for seconds, warnings, count in ((59, 0, 0), (15, 1, 0), (300, 1, 1)):
            await clock.advance(seconds)
            await hotel.reason()
            assert caplog.text.count("still waits for") == warnings
            assert await findings() == [("queue.blocked", "release", True)] * count
        await hotel.finish()
        assert not await findings()


async def with_child_elsewhere(hotel):
    """Cancel a workflow whose child another worker has claimed, and return that claim's handle."""
    book = App(hotel.store).task(hotel.book, name="book")
    ref = await hotel.define("trip", lambda job: job.call("book", book.bind())).enqueue()
    await drain(hotel.app)
    child = await hotel.store.queue("book").claim_one("other")
    assert await ref.cancel()
    return child


@pytest.mark.slow
@on_memory
@pytest.mark.parametrize("hangs", [False, True])
async def test_a_burst_stays_for_the_clean_up_unless_the_child_hangs(hotel, monkeypatch, hangs):
    """The clean-up is the only job that is left, and it is not ready."""
    child = await with_child_elsewhere(hotel)
    burst = asyncio.create_task(hotel.app.run(burst=True, signals=False))
    await hotel.reason()
    assert not (await asyncio.wait([burst], timeout=0.5))[0]
    if hangs:
        monkeypatch.setattr(clean_up_gate, "LONG_S", 0)
    else:
        await child.ack()
    await asyncio.wait_for(burst, 20)
    assert hotel.events == ([] if hangs else ["released"])


@on_memory
async def test_a_burst_does_not_stay_for_a_clean_up_that_was_cancelled(hotel):
    """The child still runs, but nothing waits for it any more."""
    await with_child_elsewhere(hotel)
    burst = asyncio.create_task(hotel.app.run(burst=True, signals=False))
    await hotel.reason()
    assert (await Fleet(hotel.store).cancel_matching(task="release")).done == 1
    await asyncio.wait_for(burst, 20)
    assert hotel.events == []


@pytest.mark.parametrize("options", [{}, {"group": "g", "group_concurrency": 1}, {"lock": "l"}])
async def test_the_wait_does_not_count_towards_its_expiry(hotel, clock, options):
    """It keeps its ref, its options and its place in a group, and gets its time back."""
    seen = []

    @hotel.app.task(name="later")
    async def later() -> None:
        seen.append("later")

    @hotel.app.task(name="undo", max_attempts=4, priority=3)
    async def undo() -> None:
        (job,) = await hotel.store.queue("undo").jobs("processing")
        seen.append((ref_of(job), job.expires_at - clock.now(), job.max_attempts, job.priority))
        hotel.events.append("released")

    async def waiting():
        for job in await hotel.store.queue("undo").jobs("pending"):
            why = (await Fleet(hotel.store).task_job(ref_of(job))).waiting_for
            return why and why.kind == "cancelled_work" and ref_of(job)
        return None

    hotel.release = undo.using(expires=5, **options)
    trip = hotel.with_child()
    async with running(hotel.app):
        ref = await trip.enqueue()
        await until(lambda: hotel.began)
        assert await ref.cancel()
        expected = [(await until(waiting), 5, 4, 3)]
        if "group" in options:
            await later.using(**options).enqueue()
            expected.append("later")
        await clock.advance(8)
        hotel.may_end.set()
        await until(lambda: len(seen) == len(expected))
    assert (seen, hotel.events) == (expected, ["booked", "released"])


@on_memory
async def test_a_copy_has_no_further_attempts_and_can_be_claimed_before_its_expiry(hotel):
    """A clean-up must wait in its second attempt, and in the last second of its time."""
    job = await stored_job(hotel.store, ref := await hotel.release.using(expires=1).enqueue())
    job = evolve(job, attempts=2, max_attempts=3, headers={"alkstore-undoes": ref.id})
    spec = replacement(job, must_wait=True).spec
    waiting = evolve(job, expires_at=None, headers=json.loads(spec.headers))
    assert (spec.expires, spec.max_attempts, undone_by(waiting)) == (None, 2, [ref.id])
    assert replacement(waiting, must_wait=False).spec.expires == 2


@on_memory
async def test_the_copy_stands_for_the_job_that_it_has_replaced(hotel):
    """A cancel has read the job before that, and a group of release 0.8 has stored its id."""
    copy = await stored_job(hotel.store, ref := await hotel.release.using(expires=60).enqueue())
    old = evolve(copy, id=copy.id + 1, headers={**copy.headers, "alkstore-undoes": ref.id})
    assert is_released({ref.id: [copy.id]}, old)
    assert await cancel(Records(hotel.store), old) == "requested"
    async with running(hotel.app):
        await reaches(ref, state="cancelled")
    assert hotel.events == []
