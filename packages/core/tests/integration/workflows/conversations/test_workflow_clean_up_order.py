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

from alkstore_core import App, Fail, TaskCancelled, TaskFailed, current_job
from alkstore_core._job_records.clean_ups import replacement, undone_by
from alkstore_core._state import keys
from alkstore_core._state.flows import unstopped
from alkstore_core._state.flows.releasing import is_released
from alkstore_core._state.status import cancel
from alkstore_core._store.records import Records, ref_of
from alkstore_core.errors import DatabaseError
from alkstore_core.fleet import Fleet
from alkstore_core.fleet._actions.cancelling import cancel_job
from alkstore_core.fleet._checks.attention import needs_attention
from alkstore_core.overview import overview
from alkstore_core.worker._loop.state import Run
from alkstore_core.worker._tasks import strays
from alkstore_core.worker._tasks.admission import clean_up_gate
from alkstore_core.worker._tasks.drain import handler_route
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


async def test_it_waits_for_a_plain_step(hotel):
    """The job is cancelled at once. Its clean-up names the thread's job, and uses no attempt."""
    trip = hotel.define("trip", lambda job: job.step("book", hotel.book))
    async with running(hotel.app):
        ref = await trip.enqueue()
        await until(lambda: hotel.began)
        job = await stored_job(hotel.store, ref)
        assert await ref.cancel()
        await reaches(ref, state="cancelled")
        await hotel.reason()
        (waiting,) = await Fleet(hotel.store).search(state="waiting")
        assert (waiting.task, waiting.attempts) == ("release", 0)
        why = await hotel.finish()
    assert f"job {job.id} of 'trip' to return on worker {job.worker_id!r}" in why.text
    assert ("restart that worker" in why.text, why.can_run_now, why.blocker) == (True, False, None)
    assert not await hotel.busy()


@on_memory
async def test_it_waits_for_every_branch(hotel):
    """One of two plain steps in a `map` returns, and the clean-up goes on waiting."""
    first = threading.Event()

    def book(number: int) -> None:
        hotel.book() if number else hotel.began.append(first.wait(30))

    trip = hotel.define("trip", lambda job: job.map("m", lambda n: job.step("b", book, n), [0, 1]))
    async with running(hotel.app):
        ref = await trip.enqueue()
        await until(lambda: hotel.began)
        assert await ref.cancel()
        await hotel.reason()
        first.set()

        async def has_one_left():
            return len(await hotel.busy()) == 1

        await until(has_one_left)
        await hotel.finish()


async def timing_out(job, hotel):
    """Give up on a booking, whose thread goes on."""
    with contextlib.suppress(TaskFailed):
        await job.using(timeout=0.05, max_attempts=1).step("book", hotel.book)


@engine_independent
async def test_it_waits_for_a_step_that_has_timed_out(hotel):
    """The job goes on without its step, is suspended, and is then deleted by the cancel."""

    async def body(job):
        await timing_out(job, hotel)
        await job.wait_for("paid")

    trip = hotel.define("trip", body)
    async with running(hotel.app):
        ref = await trip.enqueue()
        await until(lambda: hotel.began)
        await reaches(ref, state="pending")
        records, job = Records(hotel.store), await stored_job(hotel.store, ref)
        assert await cancel_job(records, hotel.store.queue("trip"), job.id) == "requested"
        await hotel.finish()


@on_memory
async def test_the_job_keeps_its_claim_until_the_lease_is_stored(hotel, monkeypatch):
    """The lease cannot be written at first. The cancelled job ends only once that has worked."""
    failures, owners = [], strays._owners

    async def flaky(*args):
        if len(failures) < 2:
            failures.append(hotel.events.copy())
            raise DatabaseError("the database is down")
        return await owners(*args)

    monkeypatch.setattr(strays, "_owners", flaky)
    trip = hotel.define("trip", lambda job: job.step("book", hotel.book))
    async with running(hotel.app):
        ref = await trip.enqueue()
        await until(lambda: hotel.began)
        assert await ref.cancel()
        await hotel.finish()
    assert failures == [[], []]


@on_memory
async def test_it_waits_for_a_plain_workflow_that_has_outlasted_its_claim(hotel, clock):
    """The function times out, its claim expires, and its lease is renewed beyond that."""
    body = lambda job: job.step_sync("book", hotel.book)  # noqa: E731
    trip = hotel.define("trip", body, plain=True, timeout=5)
    async with running(hotel.app):
        ref = await trip.enqueue()
        await until(lambda: hotel.began)
        await Fleet(hotel.store).pause("trip")
        await clock.advance(5)
        await until(hotel.busy)
        for _ in range(4):
            await clock.advance(CLAIM_S // 3)
            await until(lambda: _lasts(hotel))
        assert await ref.cancel()
        await hotel.finish()


@on_memory
async def test_it_waits_for_a_plain_workflow_that_a_middleware_has_given_up_on(hotel):
    """The attempt fails and frees its claim, while its thread goes on."""
    limits = []

    async def limited(job, call_next):
        async with asyncio.timeout(None) as limit:
            limits.append(limit)
            return await call_next()

    def body(job):
        job.step_sync("book", hotel.book)

    trip = hotel.define("trip", body, plain=True, middlewares=[limited])
    async with running(hotel.app):
        ref = await trip.enqueue()
        await until(lambda: hotel.began)
        limits[0].reschedule(0)
        await reaches(ref, state="pending")
        assert await ref.cancel()
        await hotel.finish()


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
@pytest.mark.parametrize("ending", ["returns", "dies"])
async def test_it_waits_for_the_thread_of_a_descendant_that_has_ended(hotel, ending):
    """A grandchild has given up on its step long before the cancel."""

    async def lowest(job):
        await timing_out(job, hotel)
        if ending == "dies":
            raise Fail

    def calling(task, *signals):
        async def body(job):
            with contextlib.suppress(TaskFailed):
                await job.call("child", task.bind())
            for name in signals:
                job.publish("called", True)
                await job.wait_for(name)

        return body

    task = hotel.define("lowest", lowest, cleans_up=False, decorator="task")
    task = hotel.define("middle", calling(task), cleans_up=False)
    trip = hotel.define("trip", calling(task, "paid"))
    async with running(hotel.app):
        assert await (ref := await trip.enqueue()).get("called", timeout=20)
        assert await ref.cancel()
        await hotel.finish()


@on_memory
async def test_an_inherited_clean_up_waits_for_a_predecessors_step(hotel):
    """The successor is cancelled while the step that its predecessor gave up on still runs."""

    async def body(job):
        await timing_out(job, hotel)
        job.continue_with(trip.using(delay="1d").bind())
        job.on_cancel(hotel.release.bind())

    trip = hotel.define("trip", body)
    async with running(hotel.app):
        await reaches(ref := await trip.enqueue(), state="succeeded")
        assert await ref.chain.cancel()
        await hotel.finish()


@on_memory
@pytest.mark.parametrize("is_child", [False, True])
async def test_it_waits_for_a_job_that_was_deleted_during_its_claim(hotel, is_child):
    """`Queue.cancel` leaves a plain function running. The clean-up follows it without a delay."""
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
        await hotel.finish()


@on_memory
@pytest.mark.parametrize("plain", [False, True])
async def test_a_lost_worker_delays_it_until_the_lease_expires(hotel, clock, plain):
    """The worker stops, and leaves its thread running. Nothing renews the lease."""
    body = lambda job: (job.step_sync if plain else job.step)("book", hotel.book)  # noqa: E731
    trip = hotel.define("trip", body, plain=plain, timeout=5)
    async with running(hotel.app):
        ref = await trip.enqueue()
        await until(lambda: hotel.began)
        await Fleet(hotel.store).pause("trip")
        await clock.advance(5)
        await until(hotel.busy)
    await clock.advance(CLAIM_S - 1)
    assert await ref.cancel()
    await drain(hotel.app)
    await hotel.reason()
    await clock.advance(1)
    await drain(hotel.app)
    assert hotel.events == ["released"]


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
    trip = hotel.define("trip", lambda job: job.step("book", hotel.book), visibility_timeout=9000)

    async def findings():
        found = await needs_attention(hotel.store, await overview(hotel.store))
        return [(each.code, each.subject.name, "'trip' to return" in each.text) for each in found]

    async with running(hotel.app):
        ref = await trip.enqueue()
        await until(lambda: hotel.began)
        assert await ref.cancel()
        await hotel.reason()
        for seconds, warnings, count in ((59, 0, 0), (15, 1, 0), (300, 1, 1)):
            await clock.advance(seconds)
            await hotel.reason()
            assert caplog.text.count("is a clean-up, and still waits") == warnings
            assert await findings() == [("queue.blocked", "release", True)] * count
        await hotel.finish()
        assert not await findings()


@pytest.mark.slow
@on_memory
@pytest.mark.parametrize("hangs", [False, True])
async def test_a_burst_stays_for_the_clean_up_unless_the_step_hangs(hotel, monkeypatch, hangs):
    """The clean-up is the only job that is left, and it is not ready."""
    trip = hotel.define("trip", lambda job: job.step("book", hotel.book))
    ref = await trip.enqueue()
    burst = asyncio.create_task(hotel.app.run(burst=True, signals=False))
    await until(lambda: hotel.began)
    assert await ref.cancel()
    await hotel.reason()
    assert not (await asyncio.wait([burst], timeout=0.5))[0]
    if hangs:
        monkeypatch.setattr(clean_up_gate, "LONG_S", 0)
    else:
        hotel.may_end.set()
    await asyncio.wait_for(burst, 20)
    assert hotel.events == ([] if hangs else ["booked", "released"])


@on_memory
async def test_a_burst_does_not_stay_for_a_clean_up_that_was_cancelled(hotel):
    """The step still runs, but nothing waits for it any more."""
    trip = hotel.define("trip", lambda job: job.step("book", hotel.book))
    ref = await trip.enqueue()
    burst = asyncio.create_task(hotel.app.run(burst=True, signals=False))
    await until(lambda: hotel.began)
    assert await ref.cancel()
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
    trip = hotel.define("trip", lambda job: job.step("book", hotel.book))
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
