"""Clean-ups and messages that a job has stored, and that its new code no longer reaches."""

import asyncio
import json
import uuid

import pytest
from deployment_rig import assert_held
from flow_rig import engine_independent, on_memory
from task_rig import running
from waiting import until

from alkstore_core import Fail
from alkstore_core._state.flows.unread import KEEP_S, unread_prefix
from alkstore_core._store.job_records.clean_ups import clean_up_key
from alkstore_core._store.records import Records, record
from alkstore_core.fleet import Fleet


def logged(caplog, event):
    """Return the messages of a log event of workflows."""
    name = f"alkstore.workflow.{event}"
    return [each.getMessage() for each in caplog.records if getattr(each, "event_name", "") == name]


async def shown(site, state, ref=None):
    """Return the events of the job's timeline that have a state."""
    return [e for e in await Fleet(site.store).timeline(ref or site.ref.id) if e.state == state]


async def cancel(site):
    """Cancel the chain, and return the effects of its clean-ups."""
    assert await site.ref.chain.cancel()
    await site.run()
    return sorted(site.effects)


def setting(site, *calls, later=()):
    """Return a workflow that sets clean-ups, given as name and effect, around its first wait."""

    async def body(job):
        for group, signal in ((calls, "go"), (later, "never")):
            for name, effect in group:
                traced = site.child.using(headers={"trace": uuid.uuid4().hex})
                job.on_cancel(effect and traced.bind(effect), name=name)
            await job.wait_for(signal)

    return body


@engine_independent
@pytest.mark.parametrize(("old", "new"), [(None, "b"), ("a", None), ("a", "b")])
async def test_renamed_clean_up_runs_once(site, caplog, old, new):
    """Headers that differ from run to run do not hide the rename."""
    await site.start(setting(site, (old, "refund")))
    await site.redeploy(setting(site, (new, "refund")))
    assert await cancel(site) == ["refund"]
    assert not logged(caplog, "clean_up_left")


@on_memory
async def test_renamed_clean_up_that_the_replay_removes_does_not_run(site):
    """The new name has had the call only in passing."""
    await site.start(setting(site, ("a", "refund")))
    await site.redeploy(setting(site, ("b", "refund"), ("b", None)))
    assert await cancel(site) == []


@on_memory
async def test_one_call_under_two_names_stays_due_twice(site, caplog):
    """The replay of the first branch does not take the second one's clean-up for its old name."""

    async def body(job):
        async def book(seat):
            await job.step("choose", int)
            job.on_cancel(site.child.bind("release"), name=seat)
            await job.wait_for("wait", signal="never")

        await job.map("seats", book, [1, 2])

    await site.start(body)
    await site.redeploy(body)
    assert await cancel(site) == ["release"] * 2
    assert not logged(caplog, "clean_up_left")


@on_memory
@pytest.mark.parametrize("removes", [False, True])
async def test_rename_is_not_stored_by_halves(site, removes):
    """A run that fails before it has caught up stores the new name only with the old one's end."""

    async def failing(job):
        if removes:
            job.on_cancel(None, name="a")
        job.on_cancel(site.child.bind("refund"), name="b")
        await job.wait_for("go")
        raise Fail

    await site.start(setting(site, ("a", "refund")))
    await site.ref.signal("go")
    assert (await site.redeploy(failing)).state == "failed"
    await Fleet(site.store).redrive_matching(all=True)
    assert await cancel(site) == ["on_dead", "refund"]


@engine_independent
@pytest.mark.parametrize(("name", "remedy"), [(None, "(None) "), ("a", "(None, name='a')")])
async def test_other_leftover_stays_and_is_reported(site, caplog, name, remedy):
    """Other arguments make it another call."""
    await site.start(setting(site, (name, "refund")))
    await site.redeploy(setting(site, ("b", "release")))
    await site.go()
    (warning,), (event,) = logged(caplog, "clean_up_left"), await shown(site, "leftover")
    assert f"on_cancel{remedy}" in event.error in warning
    assert await cancel(site) == ["refund", "release"]


@on_memory
async def test_leftover_shows_while_the_next_step_runs(site, caplog):
    """The new code has no value of its own to store before that step."""

    async def body(job):
        await job.wait_for("go")
        return await job.step("ship", count)

    async def count():
        return len(await shown(site, "leftover"))

    await site.start(setting(site, ("a", "refund")))
    await site.ref.signal("go")
    await site.redeploy(body)
    assert await site.result() == len(logged(caplog, "clean_up_left")) == 1


@on_memory
async def test_leftover_without_a_stored_name(site, store):
    """Release 0.8 stores only the name's digest. A task cannot call `on_cancel` at all."""
    await site.start(setting(site, ("a", "refund")))
    stored = await Records(store).get(clean_up_key(site.ref.id, "a"))
    fields = {"count": 1, "value": json.loads(stored.value)["value"]}
    await (await Records(store).writer()).put_records([record(stored.key, fields, 60, site.ref.id)])
    await site.redeploy(setting(site), "task")
    assert "with its old name under @app.workflow" in (await shown(site, "leftover"))[0].error


@on_memory
@pytest.mark.parametrize(("later", "effects"), [(("a", None), []), (("b", "refund"), ["refund"])])
async def test_leftover_leaves_the_timeline_with_its_cause(site, later, effects):
    """Later code removes it, or sets it under another name."""
    await site.start(setting(site, ("a", "refund")))
    await site.redeploy(setting(site, later=[later]))
    assert await shown(site, "leftover")
    await site.go()
    assert not await shown(site, "leftover")
    assert await cancel(site) == effects


@on_memory
@pytest.mark.parametrize(
    ("before", "after", "runs", "left"),
    [
        ("ab", "a", 2, 1),
        ("ab", "c", 2, 1),
        ("ab", "cd", 2, 0),
        ("aAb", "aA", 1, 1),
        ("Ab", "a", 1, 0),
    ],
)
async def test_each_new_name_replaces_one_old_name(site, before, after, runs, left):
    """Each letter sets the same call under that name, and a capital removes it."""

    def release(names):
        return setting(site, *((n.lower(), "refund" if n.islower() else None) for n in names))

    await site.start(release(before))
    await site.redeploy(release(after))
    await site.go()
    assert len(await shown(site, "leftover")) == left
    assert await cancel(site) == ["refund"] * runs


@on_memory
async def test_dropped_name_is_new_again_in_a_rollback(site):
    """The old code sets it only in passing."""
    await site.start(setting(site, ("a", "refund")))
    await site.redeploy(setting(site, ("b", "refund")))
    await site.redeploy(setting(site, ("a", "refund"), ("a", None)))
    assert await cancel(site) == []


def chain(site, name, own="refund"):
    """Return a workflow that continues after the signal `go`, and passes on a clean-up."""

    async def body(job):
        job.on_cancel(site.child.bind(own), name=name)
        await job.wait_for("go")
        job.continue_with(site.flow.using(delay=60).bind())
        job.on_cancel(site.child.bind("refund"), name=name)

    return body


@on_memory
@pytest.mark.parametrize("is_dropped", [False, True])
async def test_renamed_clean_up_leaves_no_gap(site, caplog, is_dropped):
    """The job need not decide on the old name for its successor."""
    await site.start(chain(site, "a"))
    if is_dropped:
        await site.redeploy(chain(site, "b"))
    await site.ref.signal("go")
    await site.redeploy(chain(site, "b"))
    assert not logged(caplog, "held")
    assert await cancel(site) == ["refund"]


@on_memory
@pytest.mark.parametrize("own", ["refund", "release"])
async def test_inherited_clean_up_is_reported_only_if_doubled(site, caplog, own):
    """It is never dropped, because it can undo the predecessor's work."""

    async def body(job):
        if job.id != site.ref.id:
            return await chain(site, "b", own)(job)
        return await chain(site, "a")(job)

    await site.start(body)
    await site.go()
    warnings = logged(caplog, "clean_up_left")
    assert ["predecessor" in w and "name='a'" in w for w in warnings] == [True] * (own == "refund")
    assert await cancel(site) == ["refund", own]


@on_memory
async def test_resumed_branch_stores_no_older_value(site):
    """A step resumes while its sibling is being replayed, and the deploy has added calls."""
    seen = []

    def release(repeats):
        async def slow():
            seen.append(await site.ref.get("round", timeout=0))
            await asyncio.Event().wait()

        async def body(job):
            async def count():
                for n in range(1, 21):
                    await job.step(f"step {n}", int)
                    job.publish("round", n)
                await job.wait_for("never")

            for _ in range(repeats):
                job.publish("round", 0)
            await job.race("race", slow=lambda: job.step("slow", slow), count=count)

        return body

    async def has_counted():
        return await site.ref.get("round", timeout=20) == 20

    site.app_options = {"grace": 0}
    site.deploy(release(1))
    site.ref = await site.flow.enqueue()
    async with running(site.app):
        await until(has_counted)
    site.deploy(release(50))
    async with running(site.app):
        await until(lambda: len(seen) == 2)
    assert seen[1] == 20


@on_memory
async def test_other_task_with_the_same_arguments_is_no_rename(site):
    """Both have no arguments."""

    def release(name):
        async def body(job):
            job.on_cancel(getattr(site, name).bind(), name=name)
            await job.wait_for("never")

        return body

    await site.start(release("flow"))
    await site.redeploy(release("parent"))
    assert [each.name for each in await shown(site, "leftover")] == ["clean-up flow"]


@on_memory
async def test_inherited_clean_up_holds_no_new_one_back(site):
    """The successor fails before its first checkpoint."""

    async def body(job):
        if job.id == site.ref.id:
            return await chain(site, "a")(job)
        job.on_cancel(site.child.bind("release"), name="b")
        raise Fail

    await site.start(body)
    await site.go()
    await Fleet(site.store).redrive_matching(all=True)
    assert await cancel(site) == ["on_dead", "refund", "release"]


def receiving(count, *declared, branched=False):
    """Return a workflow that receives some messages, and returns them after the signal `go`."""

    async def body(job):
        async def receive():
            return [await job.receive("a/b #c") for _ in range(count)]

        for name in declared:
            job.changed(name)
        got = await (job.parallel("fork", receive) if branched else receive())
        await job.wait_for("go")
        await job.step("bill", int)
        return list(got)

    return body


async def receive_three(site, **options):
    """Start a job that has received three messages."""
    await site.start(receiving(3, **options))
    for n in range(3):
        await site.ref.send("a/b #c", n)
    await site.run()


@on_memory
@pytest.mark.parametrize("branched", [False, True])
async def test_hold_dictates_no_declaration_that_drops_messages(site, branched):
    """That also holds if a checkpoint follows the loop, or if the messages are in a branch."""
    await receive_three(site, branched=branched)
    status = await site.redeploy(receiving(0))
    assert_held(status, "would drop messages")
    assert "job.changed(" not in status.last_error
    assert not await shown(site, "dropped")


@engine_independent
@pytest.mark.parametrize(
    ("branched", "code", "values"),
    [
        (False, receiving(1, "a*"), "12"),
        (True, receiving(1, "fork*", branched=True), "12"),
        (True, receiving(0, "fork"), "012"),
    ],
)
async def test_dropped_messages_are_kept(site, caplog, branched, code, values):
    """They show from the first run that skips them, with one warning."""
    await receive_three(site, branched=branched)
    await site.redeploy(code)
    assert len(await shown(site, "dropped")) == len(values)
    assert (await site.go()).state == "succeeded"
    assert [(e.name, e.preview) for e in await shown(site, "dropped")] == [
        ("a/b #c", v) for v in values
    ]
    (warning,) = logged(caplog, "dropped_messages")
    assert f"{len(values)} on topic 'a/b #c'" in warning


@on_memory
async def test_message_of_a_removed_branch_is_kept(site):
    """The declaration names only the fork, which the job still enters."""

    def release(count):
        async def body(job):
            job.changed("fork")
            functions = [lambda: job.step("first", int), lambda: job.receive("orders")]
            await job.parallel("fork", *functions[:count])
            await job.wait_for("go")

        return body

    await site.start(release(2))
    await site.ref.send("orders", 7)
    await site.run()
    await site.redeploy(release(1))
    assert [each.preview for each in await shown(site, "dropped")] == ["7"]


@engine_independent
async def test_rollback_gives_dropped_messages_back(site):
    """They leave the timeline only then, so that nobody sends them again."""
    await receive_three(site)
    await site.redeploy(receiving(1, "a*"))
    assert_held(await site.redeploy(receiving(1)))
    assert len(await shown(site, "dropped")) == 2
    await site.redeploy(receiving(3))
    assert not await shown(site, "dropped")
    await site.go()
    assert await site.result() == [0, 1, 2]


@on_memory
async def test_declared_message_that_is_reached_later_is_not_dropped(site, caplog):
    """A wide declaration lets a new step go first."""

    async def body(job):
        job.changed("*")
        await job.step("new", int)
        return await receiving(3)(job)

    await receive_three(site)
    await site.redeploy(body)
    await site.go()
    assert await site.result() == [0, 1, 2]
    assert not logged(caplog, "dropped_messages")


@on_memory
@pytest.mark.parametrize("removes", [False, True])
async def test_unchanged_code_stores_a_clean_up_with_its_failure(site, removes):
    """Only a replay that disagrees with the stored clean-ups holds a new one back."""

    async def body(job):
        job.on_cancel(None, name="a")
        job.on_cancel(site.child.bind("refund"), name="a")
        await job.wait_for("go")
        if removes:
            job.on_cancel(None, name="a")
        job.on_cancel(site.child.bind("release"), name="b")
        raise Fail

    await site.start(body)
    await site.go()
    await Fleet(site.store).redrive_matching(all=True)
    assert await cancel(site) == ["on_dead", *["refund"] * (not removes), "release"]


@on_memory
async def test_inserted_step_of_a_branch_has_its_clean_up(site, store):
    """A clean-up that the replay is still to reach does not hold it back."""
    seen = []

    async def check():
        seen.append(bool(await Records(store).get(clean_up_key(site.ref.id, "new"))))

    async def body(job):
        async def branch():
            if is_deployed:
                job.on_cancel(site.child.bind("release"), name="new")
                await job.step("new", check)
            await job.step("old", int)
            job.on_cancel(site.child.bind("refund"), name="old")
            await job.wait_for("never")

        job.changed("*/new")
        await job.parallel("fork", branch)

    is_deployed = False
    await site.start(body)
    is_deployed = True
    await site.redeploy(body)
    assert seen == [True]


@on_memory
async def test_interrupted_replay_drops_nothing(site, caplog):
    """A new step goes before the fork, one branch returns, and the other has a new wait."""

    async def body(job):
        job.changed("fork", "go", "*new")
        await job.step("new", int)
        await job.parallel("fork", lambda: job.wait_for("new"), lambda: job.step("new", int))

    await receive_three(site, branched=True)
    assert (await site.redeploy(body)).last_error is None
    assert not logged(caplog, "dropped_messages")


@on_memory
async def test_dropped_messages_last_from_the_end_of_the_job(site, store, clock):
    """The job may wait for longer than they are kept."""
    await receive_three(site)
    await site.redeploy(receiving(2, "a*"))
    await clock.advance(KEEP_S - 60)
    await site.go()
    (copy,) = await Records(store).read_all(unread_prefix(site.ref.id))
    assert copy.expires_at - copy.read_at > KEEP_S / 2


@on_memory
async def test_messages_stay_dropped_once_a_step_has_run_without_them(site):
    """The rollback does not bill again."""

    def release(*args):
        async def body(job):
            await receiving(*args)(job)
            await job.wait_for("never")

        return body

    await receive_three(site)
    await site.redeploy(release(1, "a*"))
    await site.go()
    for _ in range(2):
        await site.redeploy(release(3))
    assert len(await shown(site, "dropped")) == 2


@on_memory
async def test_job_that_only_waits_for_a_message_gets_the_same_advice(site):
    """Its declaration would also apply to the jobs that have received one."""
    await site.start(receiving(1))
    assert_held(await site.redeploy(receiving(0)), "would drop messages")
