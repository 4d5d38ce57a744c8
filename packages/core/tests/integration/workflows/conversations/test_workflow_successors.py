"""Successors: `job.continue_with` and `task.find`."""

from datetime import timedelta

import pytest
from deployment_rig import assert_held
from flow_rig import engine_independent, on_memory, stored_job
from task_rig import reaches, running

from alkstore_core import App, Fail, current_job
from alkstore_core._execution.follow_ups import Successor
from alkstore_core._state.flows.cancelling import request_stop
from alkstore_core._store.records import Records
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
@pytest.mark.parametrize("decorator", ["workflow", "task"])
async def test_a_second_call_holds_the_job(site, decorator):
    """No successor starts. A deploy ends the hold, unless it would repeat a task's code."""

    def calls(names):
        return lambda job: [job.continue_with(site.child.bind(each)) for each in names]

    assert_held(await site.start(calls("ab"), decorator), "continue_with twice")
    await site.redeploy(calls("a"), decorator)
    if decorator == "task":
        assert site.effects == []
        await site.run_now()
    assert site.effects == ["a"]


@on_memory
@pytest.mark.parametrize(
    ("options", "seconds"), [({}, 100), ({"expires": None}, None), ({"expires": 500}, 530)]
)
async def test_a_successor_inherits_the_deadline(site, clock, options, seconds):
    """The job works for 30 seconds after `continue_with`, which does not move the deadline."""

    async def body(job):
        job.continue_with(site.child.using(delay=10, **options).bind("next"))
        await job.step("work", clock.advance, 30)

    site.deploy(body)
    began = clock.now()
    await site.flow.using(expires=100).enqueue()
    await drain(site.app, replay=False)
    (successor,) = await site.store.queue("child").jobs()
    assert successor.expires_at == (seconds and began + seconds)


@on_memory
async def test_a_chain_that_has_just_expired_has_an_expired_successor(site, clock):
    """The job itself succeeds. A redrive of the successor removes the deadline."""

    async def body(job):
        await job.step("work", clock.advance, 5)
        job.continue_with(site.child.bind("next"))

    site.deploy(body)
    site.ref = await site.flow.using(expires=5).enqueue()
    assert (await site.run()).state == "succeeded"
    assert (await site.ref.chain.status()).last_error == "expired"
    assert "next" not in site.effects
    (successor,) = await site.store.queue("child").jobs()
    assert await site.store.queue("child").sweep_expired()
    assert await site.store.queue("child").redrive(successor.id)
    await site.run()
    assert "next" in site.effects


@on_memory
async def test_a_slow_commit_does_not_move_the_deadline(site, clock, monkeypatch):
    """The engine counts the successor's `expires` from a time that is 20 seconds later."""
    added_to = Successor.added_to

    def slowly(self, *args):
        self._now = lambda: clock.now() - 20
        return added_to(self, *args)

    monkeypatch.setattr(Successor, "added_to", slowly)
    site.deploy(lambda job: job.continue_with(site.child.using(delay=100).bind("next")))
    site.ref = await site.flow.using(expires=100).enqueue()
    await site.run()
    assert "expired" in (await site.ref.chain.status()).last_error
    assert "next" not in site.effects


@on_memory
async def test_a_deadline_that_has_passed_expires_the_successor(site):
    """An `expires` that is computed from a deadline can be negative."""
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
