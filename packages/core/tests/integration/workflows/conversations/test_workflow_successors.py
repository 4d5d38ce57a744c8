"""Successors: `job.continue_with` and `task.find`."""

import contextlib
import re
from datetime import timedelta

import pytest
from flow_rig import engine_independent, on_memory, stored_job
from task_rig import reaches, running

from alkstore_core import App, CodecError, Fail, current_job
from alkstore_core._state.flows.cancelling import request_stop
from alkstore_core._store.records import Records
from alkstore_core.fleet import Fleet
from alkstore_mem import MemStore
from alkstore_mem.testing import drain


def define_counter(app, **options):
    """Define a workflow that replies to two messages with their sum so far, and continues."""

    @app.workflow(name="counter")
    async def counter(total: int = 0) -> None:
        job = current_job()
        for _ in range(2):
            total += (amount := await job.receive("add", int))
            job.publish(f"after-{amount}", total)
        job.continue_with(counter.using(**options).bind(total))

    return counter


async def test_successors_inherit_the_key_and_the_unread_messages(store, caplog):
    """Five messages for the first job are handled by three. Its ref leads to every reply."""
    counter = define_counter(app := App(store))
    assert await counter.find("a") is None
    first = await counter.using(unique_key="a").enqueue()
    for amount in range(1, 6):
        assert await first.send("add", amount)
    await drain(app)
    assert [await first.get(f"after-{n}") for n in range(1, 6)] == [1, 3, 6, 10, 15]
    assert (await first.status()).state == "succeeded"
    assert not await first.send("add", 6)
    assert first != await counter.find("a") == await counter.using(unique_key="a").enqueue()
    assert "unread" not in caplog.text


@on_memory
async def test_messages_outlast_the_records_of_earlier_jobs(store, clock):
    """A successor is delayed for months. Its inherited message still comes before a new one."""
    counter = define_counter(app := App(store), delay="100d")
    first = await counter.using(unique_key="a").enqueue()
    for amount in (1, 2, 3):
        assert await first.send("add", amount)
    await drain(app)
    await clock.advance(100 * 86_400)
    await Records(store).prune()
    assert await (second := await counter.find("a")).send("add", 4)
    await drain(app)
    assert [await second.get("after-3"), await second.get("after-4")] == [6, 10]


async def test_a_conversation_stays_in_its_shard():
    """The key, the messages and the successor of a job are in its shard only."""
    counter = define_counter(app := App(MemStore(), shards={"eu": MemStore()}))
    await (in_eu := counter.using(shard="eu")).using(unique_key="a").enqueue()
    for amount in (1, 2, 3):
        assert await app.ref((await in_eu.find("a")).id).send("add", amount)
        await drain(app)
    assert await (await in_eu.find("a")).get("after-3") == 6
    assert await counter.find("a") is None
    await app.close()


@on_memory
async def test_a_successor_inherits_options_unless_its_call_has_them(store):
    """The queue, headers, lock and group pass on, and the successor goes last in its group."""
    app, seen = App(store, queues={"slow": 1}), []

    @app.task(name="poll")
    def poll(label: str) -> None:
        job = current_job()
        seen.append((label, job.job.queue, job.job.priority, job.headers))
        if label == "first":
            job.continue_with(poll.using(priority=2).bind("successor"))
        elif label == "successor":
            assert job.job.headers["alkstore-lock"] == "l"

    options = {"queue": "slow", "priority": 1, "lock": "l", "headers": {"tenant": "t"}}
    await poll.using(group="g", **options).enqueue("first")
    await poll.using(group="g").enqueue("other")
    await drain(app)
    assert seen[1:] == [("other", "poll", 0, {}), ("successor", "poll@slow", 2, {"tenant": "t"})]


@on_memory
@pytest.mark.parametrize("is_taken", [False, True])
async def test_another_task_gets_the_key_if_it_is_free(site, is_taken):
    """A job continues with another task. It fails instead of taking the key of that task's job."""
    site.deploy(lambda job: job.continue_with(site.child.using(delay=60).bind("next")))
    if is_taken:
        await site.child.using(unique_key="a", delay=60).enqueue("other")
    ref = await site.flow.using(unique_key="a").enqueue()
    await drain(site.app)
    assert (await ref.status()).state == ("failed" if is_taken else "succeeded")
    holder = await stored_job(site.store, await site.child.find("a"))
    assert (b"other" if is_taken else b"next") in holder.payload


@on_memory
async def test_a_failure_has_no_successor(site):
    """The function raises after `continue_with`."""

    def body(job):
        job.continue_with(site.child.bind("next"))
        raise Fail

    await site.start(body)
    assert site.effects == ["on_dead"]


@on_memory
async def test_a_child_cannot_continue(site, caplog):
    """The child is dead, and its parent sees the failure."""
    site.deploy(lambda job: job.continue_with(site.child.bind("next")))
    site.ref = await site.parent.enqueue()
    await site.run()
    assert await site.result() == "refund"
    assert "a child cannot continue" in caplog.text


@on_memory
async def test_a_cancel_during_a_hand_over_ends_the_loop(store):
    """A request to stop a running job arrives after it has continued twice."""
    counter = define_counter(app := App(store))
    first = await counter.using(unique_key="a").enqueue()
    for amount in range(4):
        assert await first.send("add", amount)
    await drain(app)
    last = await counter.find("a")
    await request_stop(await Records(store).writer(), [first.id])
    async with running(app):
        await reaches(last, state="cancelled")
    assert await counter.find("a") is None


@on_memory
@pytest.mark.parametrize("until", ["finished", "started"])
async def test_enqueuing_ones_own_key_warns(store, caplog, until):
    """A job that holds its key is told about `continue_with`. One that has freed it is not."""
    app = App(store)

    @app.task
    async def poll(number: int) -> None:
        if number == 1:
            await keyed.enqueue(2)

    await (keyed := poll.using(unique_key="a", unique_until=until)).enqueue(1)
    assert len(await drain(app)) == (1 if until == "finished" else 2)
    assert ("continue_with" in caplog.text) == (until == "finished")


@on_memory
async def test_a_loop_that_does_not_return_is_told_to(site, caplog):
    """Only the last `continue_with` counts, and the worker warns once."""
    await site.start(lambda job: [job.continue_with(site.child.bind(each)) for each in "abc"])
    assert (site.effects, caplog.text.count("so return after it")) == (["c"], 1)


async def signals_of(store, ref):
    """Return the events about signals in a job's timeline."""
    events = await Fleet(store).timeline(ref.id)
    return [(e.kind, e.name, e.state, e.preview) for e in events if e.kind in {"signal", "wait"}]


@pytest.mark.parametrize("decorator", ["workflow", "task"])
@pytest.mark.repeat_on("(sqlite|postgres)-task")
async def test_the_hand_over_reports_each_unread_signal(site, store, clock, caplog, decorator):
    """One comes early and one during the last step. Read ones and a timeout are not reported."""

    async def charge():
        assert await site.ref.signal("stop", {"by": "é"})

    async def body(job):
        await job.wait_for("round-1", signal="go")
        with contextlib.suppress(CodecError):
            await job.wait_for("mistyped", int)
        with contextlib.suppress(TimeoutError):
            await job.wait_for("never", timeout=0)
        await job.step("charge", charge)
        job.continue_with(site.child.bind("next"))

    site.deploy(body, decorator, keep_finished="9d")
    site.ref = await site.flow.enqueue()
    for name in ("go", "mistyped", "early"):
        assert await site.ref.signal(name, "x")
    await site.run()
    await clock.advance(86_400)
    await Records(store).prune()
    events = await signals_of(store, site.ref)
    assert sorted(each for each in events if each[1] in {"early", "stop"} or "unread" in each) == [
        ("signal", "early", "unread", '"x"'),
        ("signal", "stop", "unread", '{"by": "é"}'),
    ]
    assert sorted(re.findall(r"without reading signal '(\w+)'", caplog.text)) == ["early", "stop"]
    await clock.advance(30 * 86_400)
    await Records(store).prune()
    assert not [each async for each in Records(store).scan("unread/")]


@on_memory
async def test_a_signal_that_loses_its_race_is_unread(site, clock, caplog):
    """The stop comes after the due date, while no worker runs."""

    async def body(job):
        await job.race("r", stop=lambda: job.wait_for("stop"), due=lambda: job.sleep("due", 5))
        job.continue_with(site.child.bind("next"))

    site.deploy(body)
    site.ref = await site.flow.enqueue()
    await drain(site.app)
    await clock.advance(10)
    assert await site.ref.signal("stop")
    await site.run()
    assert caplog.text.count("without reading signal 'stop'") == 1


@on_memory
@pytest.mark.parametrize("continues", [False, True])
async def test_only_a_hand_over_reports_signals(site, caplog, continues):
    """A task without checkpoints gets a signal, which a worker checks before the job runs."""
    site.deploy(lambda job: continues and job.continue_with(site.child.bind("next")), "task")
    site.ref = await site.flow.using(delay=5).enqueue()
    assert await site.ref.signal("stop")
    await drain(site.app)
    await site.run()
    assert ("without reading signal" in caplog.text) == continues


@on_memory
@pytest.mark.parametrize("first", [None, 100])
@pytest.mark.parametrize("options", [{}, {"expires": None}, {"expires": 50}])
async def test_a_dropped_deadline_warns_once(site, caplog, first, options):
    """The successor's call must say what becomes of the job's `expires`."""
    site.deploy(lambda job: job.continue_with(site.child.using(**options).bind("next")), "task")
    for _ in range(2):
        await site.flow.using(expires=first).enqueue()
    await drain(site.app)
    assert site.effects == ["next"] * 2
    assert caplog.text.count("`expires` does not pass") == bool(first and not options)


@on_memory
async def test_a_deadline_that_has_passed_expires_the_successor(site):
    """The guide's way to pass a deadline on gives a negative duration."""
    left = timedelta(seconds=-0.5)
    site.deploy(lambda job: job.continue_with(site.child.using(expires=left).bind("next")))
    site.ref = await site.flow.enqueue()
    await drain(site.app)
    assert (site.effects, (await site.ref.chain.status()).last_error) == ([], "expired")


@engine_independent
@pytest.mark.parametrize("how", ["delay", "run_at", "clean-up"])
async def test_a_follow_up_in_a_group_can_have_a_delay(store, clock, how):
    """It does not hold up the group meanwhile, and then waits for its turn."""
    app, seen = App(store), []
    later = {"run_at": clock.now() + 60} if how == "run_at" else {"delay": 60}

    @app.workflow(name="poll")
    def poll(label: str) -> None:
        job = current_job()
        if label == "first" and how == "clean-up":
            job.on_cancel(poll.using(group="g", **later).bind("delayed"))
            job.wait_for_sync("never")
        elif label == "first":
            job.continue_with(poll.using(**later).bind("delayed"))
        else:
            job.sleep_sync("work", 100 * (label == "other"))
            job.step_sync("note", seen.append, label)

    first = await poll.using(group="g").enqueue("first")
    for label in ("quick", "other"):
        await poll.using(group="g").enqueue(label)
    await drain(app)
    await first.cancel()
    await drain(app)
    assert seen == ["quick"]
    await drain(app, advance=True)
    assert seen == ["quick", "other", "delayed"]


@on_memory
async def test_a_successors_own_queue_prevails(store):
    """It calls the same task, and would otherwise stay in its predecessor's queue."""

    @(app := App(store, queues={"slow": 1, "fast": 1})).task(name="poll")
    def poll() -> None:
        current_job().continue_with(poll.using(queue="fast", delay=60).bind())

    await poll.using(queue="slow").enqueue()
    await drain(app)
    assert len(await store.queue("poll@fast").jobs()) == 1


@on_memory
async def test_a_successor_cannot_free_its_key_at_its_start(site):
    """`find` would miss the chain."""
    early = {"unique_key": "a", "unique_until": "started"}
    status = await site.start(lambda job: job.continue_with(site.child.using(**early).bind("next")))
    assert (status.state, "remove unique_until" in status.last_error) == ("failed", True)
