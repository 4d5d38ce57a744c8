"""Messages: `ref.send` and `job.receive`."""

import asyncio
import contextlib
import functools
import queue
import uuid
from datetime import UTC, datetime
from decimal import Decimal

import pydantic
import pytest
from deployment_rig import assert_held
from flow_rig import on_memory, redrive, stored_job
from task_rig import reaches, running
from waiting import until

from alkstore_core import App, Fail, InvalidArgument, current_job
from alkstore_core._state.flows import inboxes
from alkstore_core._state.flows.unread import discard_message
from alkstore_core._store.job_records import layout
from alkstore_core._store.records import Records
from alkstore_core.fleet import Fleet
from alkstore_core.spi import Claim
from alkstore_mem.testing import drain, eager


async def until_zero(job):
    """Return the numbers that come before a zero."""
    got = []
    while number := await job.receive("in", int):
        got.append(number)
    return got


async def send(site, *values, topic="in"):
    """Send values, which the job must accept."""
    for value in values:
        assert await site.ref.send(topic, value)


async def begin(site, body):
    """Start a workflow without moving the clock."""
    site.deploy(body, max_attempts=1)
    site.ref = await site.flow.enqueue()
    await drain(site.app)


@pytest.mark.pooler
async def test_messages_arrive_once_and_in_order(site, store):
    """Committed messages arrive across waits and replays. An ended job refuses more."""
    await site.start(until_zero)
    await send(site, 1, 2)
    with contextlib.suppress(KeyError):
        async with store.transaction() as tx:
            assert await site.ref.send("in", 99, tx=tx)
            raise KeyError
    await site.run(replay=True)
    await send(site, 3, 0)
    await site.run()
    assert await site.result() == [1, 2, 3]
    assert not await site.ref.send("in", 4)


@on_memory
async def test_a_message_needs_its_job(site):
    """An unknown id, a malformed one and the ref of another task refuse a message."""
    await site.start(until_zero)
    for ref in (site.flow.ref("0" * 32), site.app.ref("../x"), site.child.ref(site.ref.id)):
        assert not await ref.send("in", 1)
    with pytest.raises(InvalidArgument, match="a topic is a text"):
        await site.ref.send("", 1)


def test_plain_workflow_in_eager_mode():
    """The `_sync` forms carry typed values through a hand-over, and `get` does not hang."""
    app = App("mem:")

    @app.workflow
    def account(total: Decimal) -> None:
        job = current_job()
        job.publish("total", total)
        job.continue_with(account.bind(total + job.receive_sync("add", Decimal)))

    with eager(app):
        account.using(unique_key=7).enqueue_sync(Decimal(0))
        for _ in range(2):
            assert account.find_sync(7).send_sync("add", Decimal("0.10"))
        assert account.find_sync("7").get_sync("total", Decimal) == Decimal("0.20")
        with pytest.raises(TimeoutError, match="has not published 'other'"):
            account.find_sync(7).get_sync("other", timeout=None)
    app.close_sync()


@on_memory
async def test_a_timeout_consumes_nothing(site, clock):
    """A message comes after the deadline, before any worker. The next `receive` gets it."""

    async def body(job):
        with contextlib.suppress(TimeoutError):
            return ["first", await job.receive("in", timeout=5)]
        return ["second", await job.receive("in", timeout=0)]

    await begin(site, body)
    await clock.advance(6)
    await send(site, None)
    await site.run()
    assert await site.result() == ["second", None]


async def test_a_closing_timeout_refuses_later_messages(site, clock):
    """The topic closes at its deadline, even without a worker, unless a message came in time."""

    async def body(job):
        got = []
        with contextlib.suppress(TimeoutError):
            while True:
                got.append(await job.receive("in", int, timeout=5, close=True))
        with contextlib.suppress(TimeoutError):
            await job.receive("in")
        return [*got, await job.receive("other")]

    await begin(site, body)
    await send(site, 1)
    await clock.advance(6)
    await send(site, 2)
    await drain(site.app)
    await clock.advance(6)
    assert not await site.ref.send("in", 3)
    await site.run()
    assert not await site.ref.send("in", 4)
    await send(site, 5, topic="other")
    await site.run()
    assert await site.result() == [1, 2, 5]


@on_memory
async def test_a_dead_job_accepts_messages_for_its_redrive(site, store):
    """An uncaught closing timeout has made the job dead. Its topic is open again."""

    async def body(job):
        return [await job.receive("in", timeout=5, close=True), await job.receive("in")]

    assert (await site.start(body)).state == "failed"
    await send(site, 1)
    await redrive(store, site.ref)
    await send(site, 2)
    await site.run()
    assert await site.result() == [1, 2]


@on_memory
@pytest.mark.parametrize("remedy", ["discard", "deploy"])
async def test_a_mistyped_message_holds_the_job(site, store, remedy):
    """The job goes on once the message is discarded, or a deploy accepts it."""

    async def tolerant(job):
        return [await job.receive("in") for _ in range(4)]

    await site.start(until_zero)
    await send(site, 1, "two", 3, 0)
    assert_held(await site.run(), "'in #2'", "wrong type")
    if remedy == "deploy":
        await site.redeploy(tolerant)
    else:
        assert await discard_message(Records(store), await stored_job(store, site.ref))
        await site.run()
    assert await site.result() == {"discard": [1, 3], "deploy": [1, "two", 3, 0]}[remedy]


@on_memory
async def test_defaults_of_a_message_are_the_same_in_every_replay(site):
    """A dict lacks a field with a default factory. It gets one value, and stays unset."""

    class Payment(pydantic.BaseModel):
        cents: int
        id: uuid.UUID = pydantic.Field(default_factory=uuid.uuid4)

    async def body(job):
        (payment,) = await job.receive("in", list[Payment])
        site.do((payment.id, payment.cents, *payment.model_fields_set))
        await job.sleep("pause", 1)

    await site.start(body)
    await send(site, [{"cents": 2}])
    await site.run()
    assert site.effects == [(site.effects[0][0], 2, "cents")] * 2


@on_memory
async def test_the_loser_of_a_race_takes_no_message(site):
    """Two topics with backlogs are raced in a loop. All messages arrive, as they were sent."""

    async def body(job):
        sides = {"a": lambda: job.receive("a"), "b": lambda: job.receive("b")}
        return [(await job.race(f"next-{n}", **sides))[1] for n in range(4)]

    await site.start(body)
    for number, topic in enumerate("baab"):
        await send(site, number, topic=topic)
    await site.run(replay=True)
    assert await site.result() == [0, 1, 2, 3]


@on_memory
async def test_a_branch_receives_while_another_works(site):
    """A step keeps the job running. Its sibling still gets a message, and shows its reply."""
    may_end = asyncio.Event()

    async def work():
        await may_end.wait()

    async def body(job):
        async def echo():
            job.publish("ready", value=True)
            job.publish("reply", await job.receive("in"))

        await job.parallel("both", lambda: job.step("work", work), echo)

    site.deploy(body)
    async with running(site.app):
        site.ref = await site.flow.enqueue()
        assert await site.ref.get("ready", timeout=None)
        await send(site, "hello")
        assert await site.ref.get("reply", timeout=None) == "hello"
        may_end.set()


@on_memory
async def test_two_branches_cannot_receive_one_topic(site):
    """The job is dead, with an error that names the topic."""

    async def body(job):
        await job.map("each", lambda _: job.receive("in"), [1, 2])

    assert "two branches receive 'in'" in (await site.start(body)).last_error


@on_memory
async def test_a_replayed_send_holds_its_workflow(site):
    """A plain workflow sends outside a step, which every replay would repeat."""
    status = await site.start(lambda job: site.flow.ref(job.id).send_sync("in", 1))
    assert_held(status, "every replay", "job.step")


@on_memory
@pytest.mark.parametrize("ending", ["success", "cancel", "plain task"])
async def test_unread_messages_are_reported_once(site, clock, caplog, ending):
    """A job ends without ever receiving. One warning counts its messages."""
    decorator = "task" if ending == "plain task" else "workflow"
    await site.start(lambda job: job.wait_for_sync("go"), decorator)
    await send(site, 1, 2)
    await site.run()
    await (site.ref.cancel() if ending == "cancel" else site.go())
    for seconds in (10 if ending == "plain task" else 0, 100):
        await clock.advance(seconds)
        await site.run()
        assert caplog.text.count("2 on topic 'in'") == 1


@on_memory
@pytest.mark.parametrize("limit", ["MAX_UNREAD", "MAX_UNREAD_BYTES"])
async def test_a_full_topic_rejects_a_message(site, store, monkeypatch, limit):
    """The sender's transaction stays usable, and receiving makes room again."""
    monkeypatch.setattr(inboxes, limit, 2)
    await site.start(until_zero)
    async with store.transaction() as tx:
        assert await site.ref.send("in", 1, tx=tx)
        assert await site.ref.send("in", 2, tx=tx)
        with pytest.raises(InvalidArgument, match="is at its limit"):
            await site.ref.send("in", 3, tx=tx)
    await site.run()
    await send(site, 4, 0)
    await site.run()
    assert await site.result() == [1, 2, 4]


@on_memory
async def test_a_branch_handles_the_message_that_it_has_taken(site):
    """A rival is ready to win just after a branch has received. The branch's step still runs."""

    async def body(job):
        async def handle():
            await job.step("handle", site.do, await job.receive("in"))
            await job.wait_for("never")

        await job.race("first", handle=handle, stop=lambda: job.receive("stop"))

    await site.start(body)
    await send(site, 1)
    await send(site, None, topic="stop")
    assert (await site.run()).state == "succeeded"
    assert site.effects == [1]


@on_memory
async def test_a_default_that_cannot_be_saved_holds_the_job(site, caplog):
    """A secret keeps the model from being stored, so its id would differ in every replay."""

    class Login(pydantic.BaseModel):
        token: pydantic.SecretStr
        id: uuid.UUID = pydantic.Field(default_factory=uuid.uuid4)

    await site.start(lambda job: job.receive_sync("in", Login).token.get_secret_value())
    await send(site, {"token": "hidden"}, {"token": "whole", "id": str(uuid.uuid4())})
    assert_held(await site.run(), "another value in every replay")
    assert "hidden" not in caplog.text
    assert await Fleet(site.store).discard_message(site.ref.id)
    await site.run()
    assert await site.result() == "whole"


@on_memory
@pytest.mark.parametrize("close", [False, True])
@pytest.mark.parametrize("form", [lambda end: end, datetime.isoformat], ids=["datetime", "text"])
async def test_a_message_after_a_fixed_time_stays_unread(site, clock, form, close):
    """No worker runs until both bids are sent. The late one is left for a later `receive`."""
    end = form(datetime.fromtimestamp(clock.now() + 10, UTC))

    async def body(job):
        bids = []
        with contextlib.suppress(TimeoutError):
            while True:
                bids.append(await job.receive("in", timeout=end, close=close))
        await job.wait_for("go")
        return [bids, await job.receive("in", timeout=0)]

    site.deploy(body)
    site.ref = await site.flow.enqueue()
    for seconds, bid in ((9, "in time"), (1, "late")):
        await clock.advance(seconds)
        await send(site, bid)
    await site.run()
    assert await site.ref.send("in", "later") != close
    await site.go()
    assert await site.result() == [["in time"], "late"]


@on_memory
@pytest.mark.parametrize("has_crashed", [False, True])
async def test_a_late_signal_that_was_used_stays_accepted(site, clock, has_crashed):
    """The job has got past the wait when a deploy gives that a deadline, which has passed."""
    end = datetime.fromtimestamp(clock.now(), UTC)

    def body(job, timeout=None):
        value = job.wait_for_sync("go", timeout=timeout)
        if has_crashed:
            job.step_sync("use", int)
        if timeout is None:
            raise Fail
        return value

    site.deploy(body)
    site.ref = await site.flow.enqueue()
    assert (await site.go()).state == "failed"
    if has_crashed:  # Only the run's outcome stores that the wait has ended.
        records = Records(site.store)
        waited = await records.get(layout.step(site.ref.id, "go", "waited"))
        assert await (await records.writer()).delete_record(waited.key, waited.version)
    await redrive(site.store, site.ref)
    await site.redeploy(functools.partial(body, timeout=end))
    assert await site.result() is True


@on_memory
@pytest.mark.parametrize(("seconds", "state"), [(9, "succeeded"), (10, "failed")])
async def test_a_signal_after_a_fixed_time_is_late(site, clock, seconds, state):
    """The job reaches its wait only afterwards. Once it is dead, it takes the signal again."""
    end = datetime.fromtimestamp(clock.now() + 10, UTC)
    site.deploy(lambda job: job.wait_for_sync("go", timeout=end), max_attempts=1)
    site.ref = await site.flow.enqueue()
    await clock.advance(seconds)
    assert (await site.go()).state == state
    if state == "failed":
        assert await site.ref.signal("go")
        await redrive(site.store, site.ref)
        assert (await site.run()).state == "succeeded"


@on_memory
@pytest.mark.parametrize("how", ["plain", "async", "race", "parallel"])
async def test_each_message_of_a_backlog_gets_the_whole_timeout(site, clock, how):
    """Five messages take 6 s each, with a timeout of 10 s. A sixth that takes 11 s times out."""
    may_end, runs = queue.SimpleQueue(), []

    def handle(number):
        runs.append(current_job()._context.run)
        site.do(number)
        may_end.get(timeout=30)

    def plain(job):
        for n in range(6):
            job.step_sync(f"handle-{n}", handle, job.receive_sync("in"))
        job.step_sync("last", int)  # A function that only returns late has succeeded.

    async def loop(job):
        for n in range(6):
            receive = functools.partial(job.receive, "in")
            if how == "race":
                _, number = await job.race(f"r{n}", a=receive, b=lambda: job.receive("other"))
            else:
                number = await receive()
            await job.step(f"handle-{n}", handle, number)

    async def in_branch(job):
        await job.parallel("p", lambda: loop(job))

    site.deploy({"plain": plain, "parallel": in_branch}.get(how, loop), timeout=10, max_attempts=1)
    site.ref = await site.flow.enqueue()
    await send(site, *range(6))
    async with running(site.app):
        for n in range(6):
            await until(lambda n=n: n in site.effects)
            # The supervisor counts the time for `finally` blocks from the postponed timeout.
            assert runs[0].ends_at - runs[0].began_at - runs[0].postponed == pytest.approx(10)
            await clock.advance(6 if n < 5 else 11)
            await asyncio.sleep(0.01)  # The worker checks its timeouts.
            may_end.put(None)
        assert "timed out" in (await reaches(site.ref, state="failed")).last_error


@on_memory
async def test_a_backlog_gives_a_hung_branch_no_more_time(site, clock):
    """One branch takes a message after another branch's step has run for most of the timeout."""
    may_end = asyncio.Event()

    async def hang():
        site.do("hanging")
        await asyncio.Event().wait()

    async def receive(job):
        await job.step("pause", may_end.wait)
        await job.step("handle", site.do, await job.receive("in"))

    async def body(job):
        await job.parallel("p", lambda: job.step("hang", hang), lambda: receive(job))

    site.deploy(body, timeout=10, max_attempts=1)
    site.ref = await site.flow.enqueue()
    await send(site, 1)
    async with running(site.app):
        await until(lambda: site.effects)
        await clock.advance(8)
        may_end.set()
        await until(lambda: 1 in site.effects)
        await clock.advance(3)
        await reaches(site.ref, state="failed")


@on_memory
@pytest.mark.parametrize("action", ["receive", "publish"])
async def test_a_worker_without_the_claim_takes_and_shows_nothing(site, store, action):
    """Another worker has taken the job over, although this one's clock says that it is in time."""

    async def lose_claim(job):
        assert await (await Records(store).writer()).requeue("flow", Claim(job.id, 1), 0, None)
        site.other = await store.queue("flow").claim_one("other")

    async def body(job):
        await job.step("stall", lose_claim, job.job)
        job.publish("stale", True)
        await (job.receive("in") if action == "receive" else job.step("work", site.do, "work"))

    site.deploy(body)
    site.ref = await site.flow.enqueue()
    await send(site, 1)
    await drain(site.app, collect_errors=True, replay=False)
    assert (site.other.job.attempts, site.effects) == (2, [])
    events = await Fleet(store).timeline(site.ref.id)
    assert [(e.kind, e.state) for e in events if e.name.startswith("in")] == [("message", "unread")]
    with pytest.raises(TimeoutError):
        await site.ref.get("stale")


@on_memory
async def test_a_topic_gets_only_its_own_messages(site):
    """Whichever of two topics sorts first, a `receive` passes over the other's message."""

    async def body(job):
        return [await job.receive(topic) for topic in "abba"]

    await site.start(body)
    for value in ("b1", "a1", "a2", "b2"):
        await send(site, value, topic=value[0])
    await site.run()
    assert await site.result() == ["a1", "b1", "b2", "a2"]


@on_memory
async def test_a_waiting_job_keeps_its_topics_and_discarded_messages(site, store, clock):
    """Neither record expires during a long wait. A message can be discarded only once."""
    await site.start(until_zero)
    await send(site, "wrong")
    await site.run()
    records, job = Records(store), await stored_job(store, site.ref)
    assert [await discard_message(records, job) for _ in range(2)] == [True, False]
    await site.run()
    await clock.advance(100 * 86_400)
    await records.prune()
    prefixes = inboxes.heads_prefix(site.ref.id), f"unread/{site.ref.id}/"
    assert await records.filled_prefixes(prefixes) == set(prefixes)


@on_memory
async def test_a_message_keeps_the_unset_fields_of_its_model(site):
    """A partial update must not look as if its defaults were given."""

    class Patch(pydantic.BaseModel):
        name: str = ""
        email: str | None = None

    await site.start(lambda job: job.receive_sync("in", Patch).model_dump(exclude_unset=True))
    await send(site, Patch(name="new"))
    await site.run()
    assert await site.result() == {"name": "new"}
