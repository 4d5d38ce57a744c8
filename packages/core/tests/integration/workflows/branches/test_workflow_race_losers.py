"""What the loser of a race still does: it finishes started items, and returns messages."""

import asyncio
import contextlib
from functools import partial

import pytest
from flow_rig import engine_independent, on_memory, redrive

from alkstore_core import Fail
from alkstore_core._store.records import Records
from alkstore_core._workflows.engine.forks.branches import ForkBranch


async def rest(job, topic="a"):
    """Return the messages that are on a topic."""
    found = []
    with contextlib.suppress(TimeoutError):
        while True:
            found.append(await job.receive(topic, timeout=0))
    return found


async def lose(site, body, *messages, replay=False):
    """Start a job, send it messages on topic "a", and then the signal `go`."""
    await site.start(body)
    for message in messages:
        assert await site.ref.send("a", message)
    await site.run(replay=replay)
    assert await site.ref.signal("go")
    return await site.run(replay=replay)


def pair(job, first=None):
    """Return a function that waits for a message on each of two topics."""
    first = first or partial(job.receive, "a")
    return partial(job.parallel, "both", first, partial(job.receive, "b"))


@engine_independent
@pytest.mark.parametrize("message", [7, None])
async def test_a_message_in_a_losers_result_returns_to_its_topic(site, message):
    """It keeps its place, and replays do not return it again."""

    async def body(job):
        await job.race("r", both=pair(job), stop=partial(job.wait_for, "go"))
        await job.sleep("pause", 5)
        return await rest(job)

    await lose(site, body, message, 8, replay=True)
    assert await site.result() == [message, 8]


@on_memory
async def test_messages_return_from_nested_forks(site):
    """The message has won an inner race."""

    async def body(job):
        inner = partial(job.race, "in", a=partial(job.receive, "a"), c=partial(job.receive, "c"))
        await job.race("r", both=pair(job, inner), stop=partial(job.wait_for, "go"))
        return await rest(job)

    await lose(site, body, 7)
    assert await site.result() == [7]


@on_memory
@pytest.mark.parametrize("use", ["variable", "loop", "step"])
async def test_a_message_that_the_loser_has_used_stays_received(site, use):
    """Returning it would deliver it twice."""

    async def body(job):
        got = []

        async def first():
            got.append(await job.receive("a"))
            if use == "loop":
                got.append(await job.receive("a"))
            return await job.step("handle", str, got) if use == "step" else None

        await job.race("r", both=pair(job, first), stop=partial(job.wait_for, "go"))
        return [got, await rest(job)]

    await lose(site, body, 7)
    assert await site.result() == [[7], []]


@on_memory
async def test_a_redriven_race_receives_a_returned_message_once(site):
    """The winner has failed, and after the redrive, the other branch wins."""

    def refuse():
        if "redriven" not in site.effects:
            raise Fail

    async def body(job):
        async def stop():
            await job.wait_for("go")
            await job.step("refuse", refuse)
            await job.wait_for("never")

        _, both = await job.race("r", both=pair(job), stop=stop)
        return [list(both), await rest(job)]

    assert (await lose(site, body, 7)).state == "failed"
    site.do("redriven")
    assert await site.ref.send("b", 8)
    await redrive(site.store, site.ref)
    await site.run()
    assert await site.result() == [[7, 8], []]


async def stop_now(site):
    """Send the signal `go` from a step, and wait until its branch has won."""
    assert await site.ref.signal("go")
    await site.has_won.wait()


def racing(site, work):
    """Return a workflow that races `work(job)` against the signal `go`, and is then replayed."""

    async def body(job):
        async def stop():
            await job.wait_for("go")
            site.has_won.set()

        site.has_won = asyncio.Event()
        await job.race("r", stop=stop, work=partial(work, job))
        await job.step("end", site.do, "end")
        await job.wait_for("finish")

    return body


def paying(site, second):
    """Return a batch whose second payment is being sent when the signal comes."""

    async def send(number):
        site.do(f"send {number}")
        if number == 2:
            await stop_now(site)

    async def pay(job, number):
        await job.step("send", send, number)
        await second(job, number)

    return racing(site, lambda job: job.map("pay", partial(pay, job), [1, 2, 3], concurrency=1))


def booking(site):
    """Return the second step of a payment."""
    return lambda job, number: job.step("book", site.do, f"book {number}")


async def finish(site):
    """Replay the job to its end."""
    assert await site.ref.signal("finish")
    assert (await site.run()).state == "succeeded"


@engine_independent
@pytest.mark.parametrize("is_nested", [False, True])
async def test_a_losing_map_finishes_its_started_items(site, is_nested):
    """It starts no other item, and the race returns afterwards."""
    book = booking(site)
    nested = lambda job, number: job.parallel("both", partial(book, job, number))  # noqa: E731
    await site.start(paying(site, nested if is_nested else book))
    await finish(site)
    assert site.effects == ["send 1", "book 1", "send 2", "book 2", "end"]


@on_memory
@pytest.mark.parametrize("wait", ["sleep", "race"])
async def test_a_started_item_stops_at_its_next_wait(site, wait):
    """Otherwise the race could never return."""

    async def second(job, number):
        book = partial(booking(site), job, number)
        if wait == "race":
            await job.race("limit", book=book, late=partial(job.sleep, "late", 60))
        else:
            await job.sleep("clearing", 5)
            await book()

    await site.start(paying(site, second))
    await finish(site)
    assert site.effects == ["send 1", "book 1", "send 2", "end"]


@on_memory
async def test_a_started_item_retries_its_later_step(site):
    """The job is suspended in between, although its race is decided."""

    def book(number):
        site.do(f"book {number}")
        if site.effects.count("book 2") == 1:
            raise ConnectionError

    await site.start(paying(site, lambda job, number: job.step("book", book, number)))
    await finish(site)
    assert site.effects[2:] == ["send 2", "book 2", "book 2", "end"]


@on_memory
async def test_the_first_step_of_an_item_is_not_retried(site):
    """A deadline still ends a batch whose service is down."""

    async def fetch():
        site.do("fetch")
        await stop_now(site)
        raise ConnectionError

    await site.start(racing(site, lambda job: job.map("m", lambda _: job.step("s", fetch), [1])))
    assert site.effects == ["fetch", "end"]


@on_memory
async def test_an_item_is_not_finished_after_its_race_has_returned(site, monkeypatch):
    """An earlier release has stopped the item, and the workflow may have undone its work."""
    with monkeypatch.context() as patch:
        patch.setattr(ForkBranch, "note_step", lambda _: None)
        await site.start(paying(site, booking(site)))
    await finish(site)
    assert site.effects == ["send 1", "book 1", "send 2", "end"]


@on_memory
async def test_a_loser_handles_a_message_that_its_fork_returns_late(site):
    """The fork's other branch was still in a step when the race was decided."""

    async def work(job):
        async def after_the_message():
            await job.sleep("pause", 5)
            await job.step("slow", lambda: stop_now(site))

        message, _ = await job.parallel("both", partial(job.receive, "a"), after_the_message)
        await job.step("handle", site.do, message)
        await job.step("more", site.do, "more")

    site.deploy(racing(site, work))
    site.ref = await site.flow.enqueue()
    assert await site.ref.send("a", "message")
    await site.run()
    await finish(site)
    assert site.effects == ["message", "end"]


@on_memory
async def test_messages_in_a_forks_result_return_if_the_loser_passes_them_on(site):
    """The fork ends after the race is decided, and its branch returns the result."""

    async def body(job):
        async def slow():
            await job.sleep("pause", 5)
            await job.step("slow", lambda: stop_now(site))

        await racing(site, lambda _: job.parallel("both", partial(job.receive, "a"), slow))(job)
        return await rest(job)

    site.deploy(body)
    site.ref = await site.flow.enqueue()
    assert await site.ref.send("a", 7)
    await site.run()
    await finish(site)
    assert await site.result() == [7]


async def test_the_copy_of_a_message_ends_with_its_job(site):
    """It would keep the arguments of the call that has sent the message."""

    async def body(job):
        await job.race("r", got=lambda: job.receive("in", int), due=lambda: job.wait_for("never"))
        await job.wait_for("go")

    async def copies():
        return [e async for e in Records(site.store).scan("step/") if "/taken-" in e.key]

    await site.start(body)
    assert await site.ref.send("in", 1)
    await site.run()
    assert await copies()
    assert ((await site.go()).state, await copies()) == ("succeeded", [])
