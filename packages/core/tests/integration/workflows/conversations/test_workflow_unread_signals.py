"""Signals that a job has accepted and not read when it continues."""

import asyncio
import contextlib
import contextvars

import pytest
from deployment_rig import assert_held
from flow_rig import engine_independent, on_memory

from alkstore_core import CodecError
from alkstore_core._execution import executor
from alkstore_core._store.records import Records
from alkstore_core._tasks.refs.signals import Signal
from alkstore_core._workflows.engine import unread_signals
from alkstore_core.fleet import Fleet
from alkstore_mem.testing import drain


def billing(site, during_charge=lambda: None, *, reads_again=False):
    """Return a workflow that races a stop signal against a pause, charges and continues."""

    async def charge():
        site.do("charge")
        if (sending := during_charge()) is not None:
            assert await sending

    async def body(job):
        await job.race("r", stop=lambda: job.wait_for("stop"), due=lambda: job.sleep("due", 5))
        await job.step("charge", charge)
        if reads_again:
            with contextlib.suppress(TimeoutError):
                return await job.wait_for("stop", timeout=0)
        return job.continue_with(site.child.bind("next"))

    return body


async def signals_of(store, ref):
    """Return the events about signals in a job's timeline."""
    events = await Fleet(store).timeline(ref.id)
    return [(e.name, e.state, e.preview) for e in events if e.kind == "signal"]


@engine_independent
@pytest.mark.parametrize("decorator", ["workflow", "task"])
async def test_an_unread_signal_holds_the_job_until_it_is_discarded(site, store, decorator):
    """The signal comes during the last step. The status page offers to discard it."""
    body = billing(site, lambda: site.ref.signal("stop", "é"))
    assert_held(await site.start(body, decorator), "signal 'stop'", "discard-message")
    (held,) = [s for s in (await Fleet(store).workflow(site.ref.id)).steps if s.message_id]
    assert (held.preview, site.effects) == ('"é"', ["charge"])
    assert await Fleet(store).discard_message(site.ref.id, message_id=held.message_id)
    await site.run()
    assert site.effects == ["charge", "next"]
    assert ("stop", "discarded", '"é"') in await signals_of(store, site.ref)


@on_memory
async def test_a_deploy_that_reads_the_signal_ends_the_hold(site):
    """The workflow follows the advice in the hold's reason, and stops."""
    assert_held(await site.start(billing(site, lambda: site.ref.signal("stop", "now"))))
    await site.redeploy(billing(site, reads_again=True))
    assert (await site.result(), site.effects) == ("now", ["charge"])


@on_memory
async def test_signals_that_were_read_or_never_came_do_not_hold_the_job(site, store):
    """One is read under another name, one is mistyped, one times out and one loses a race."""

    async def body(job):
        await job.wait_for("round-1", signal="go")
        with contextlib.suppress(CodecError):
            await job.wait_for("mistyped", int)
        with contextlib.suppress(TimeoutError):
            await job.wait_for("never", timeout=0)
        await billing(site)(job)

    await site.start(body)
    assert await site.ref.signal("mistyped", "x")
    await site.go()
    assert site.effects == ["charge", "next"]
    assert not [each for each in await signals_of(store, site.ref) if "stop" in each]


@on_memory
async def test_a_signal_that_the_job_never_waits_for_holds_it(site):
    """It may be meant for the successor."""
    assert_held(await site.start(billing(site, lambda: site.ref.signal("paid"))), "'paid'")


@engine_independent
async def test_a_signal_just_before_the_commit_is_rejected(site, store, monkeypatch):
    """The job has already looked. A signal that it has never waited for is shown as unread."""
    accepted = []

    async def check_and_send(workflow):
        await unread_signals.check_signals(workflow)
        accepted.extend([await site.ref.signal("stop"), await site.ref.signal("other", 1)])

    monkeypatch.setattr(executor, "check_signals", check_and_send)
    await site.start(billing(site))
    assert (accepted, site.effects) == ([False, True], ["charge", "next"])
    assert ("other", "unread", "1") in await signals_of(store, site.ref)


@on_memory
async def test_a_signal_between_the_read_and_the_closing_holds_the_job(site, monkeypatch):
    """The job's other signals stay open."""
    read = unread_signals.unread_signals

    async def read_and_send(*args):
        found = await read(*args)
        assert await site.ref.signal("stop")
        return found

    async def body(job):
        with contextlib.suppress(TimeoutError):
            await job.wait_for("round-1", signal="go", timeout=0)
        await billing(site)(job)

    monkeypatch.setattr(unread_signals, "unread_signals", read_and_send)
    assert_held(await site.start(body), "'stop'")
    assert await site.ref.signal("go")


@on_memory
@pytest.mark.parametrize("continues", [False, True])
async def test_a_task_that_reads_no_signals_is_not_held(site, store, clock, continues):
    """A hold would repeat its code. If it continues, its timeline shows the signal for 30 days."""

    def body(job):
        job.step_sync("work", int)
        return continues and job.continue_with(site.child.bind("next"))

    site.deploy(body, "task")
    site.ref = await site.flow.using(delay=5).enqueue()
    assert await site.ref.signal("stop")
    await drain(site.app)
    assert (await site.run()).state == "succeeded"
    assert (("stop", "unread", "null") in await signals_of(store, site.ref)) == continues
    await clock.advance(31 * 86_400)
    await Records(store).prune()
    assert not [each async for each in Records(store).scan("unread/")]


@pytest.mark.slow
@pytest.mark.parametrize("url", ["postgres"], indirect=True)
async def test_a_job_does_not_continue_while_its_signal_is_uncommitted(site, store, clock):
    """The sender's transaction commits after the job's last step."""
    site.deploy(billing(site))
    site.ref = await site.flow.enqueue()
    await drain(site.app)
    await clock.advance(5)
    async with Records(store).transaction() as session:
        assert await Signal(site.ref.id, "stop", None).write(session)
        # Another context keeps the worker out of this transaction.
        await asyncio.create_task(drained(site), context=contextvars.Context())
        assert site.effects == ["charge"]
    assert_held(await site.run(), "'stop'")


async def drained(site):
    """Run what is due."""
    await drain(site.app)


@on_memory
async def test_the_signal_of_a_removed_wait_does_not_hold_the_job(site):
    """The job has read it before a deploy removed that wait and declared so."""

    def approval(*, asks):
        async def body(job):
            await job.wait_for("approve") if asks else job.changed("approve")
            await job.wait_for("go")
            job.continue_with(site.child.bind("next"))

        return body

    await site.start(approval(asks=True))
    assert await site.ref.signal("approve")
    await site.run()
    site.deploy(approval(asks=False))
    assert ((await site.go()).state, site.effects) == ("succeeded", ["next"])
