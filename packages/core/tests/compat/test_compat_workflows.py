"""The workflows, groups, schedules and deaths that a killed worker left are read and finished.

The labels are those of `sample_flows.py`. In a result, `:old` marks a value that the recorded
release saved, and `:new` one that the current code computed.
"""

import copy
import functools

import pytest
from releases import each_recording
from sample_data import HEADERS, known_fields
from sample_flows import MIDNIGHT, ORDERED, WAIT, Flows, eventually, is_hold
from sample_tasks import KEY
from write_flows import read

from alkstore_core import ManualClock, current_job, decode_payload, open_store
from alkstore_core.fleet import Fleet

pytestmark = each_recording("flows")

# Each job's result or final state, and the steps that the current code runs for it.
AT_ONCE = {
    "timed out": ("brief:late signal:nëw", ""),
    "at a signal": ("step:old signal:nëw after:new", "after"),
    "signalled in time": ("timeout:nëw after:new", "after"),
    "signalled unnoticed": ("step:old signal:öld after:new", "after"),
    "signalled before its start": ("signal:öld after:new", "after"),
    "dead at a step": ("step:old fail:new signal:öld", "fail"),
    "child ended unnoticed": ("[step:old, gate:old] after:new", "after"),
    "dead with a child": ("[step:old, fail:new] after:new", "after"),
    "cancelled unnoticed": ("cancelled", ""),
    "to cancel": ("cancelled", ""),
    "turn unnoticed 0": ("gate:old", ""),
    "turn unnoticed 1": ("step:new", "step"),
    "turn unnoticed 2": ("step:new", "step"),
    "new group 0": ("step:new after:new", "step after"),
    "new group 1": ("step:new", "step"),
    "metered 0": ("step:old", ""),
    "metered 1": ("step:old", ""),
    **{f"mail {n}": ("step:new", "step") for n in range(5)},
    **dict.fromkeys(("reported", "alert pending", "unreported", "expired"), ("failed", "")),
}
"""The jobs that can end while the recorded claims, sleeps and limits last."""
LATER = {
    "at a gather": ("[step:old, TaskFailed, TaskCancelled, hang:new, (sleep)]", ""),
    "in a step": ("step:old typed:True hang:new after:new", "hang after"),
    "at a step's retry": ("step:old retry:new after:new", "retry after"),
    "at a step's last retries": ("exhaust:failed after:new", "exhaust exhaust after"),
    "after a caught failure": ("catch:failed step:old sleep", ""),
    "after a transaction": ("transaction:old sleep", ""),
    "before a transaction": ("until transaction:new", "transaction"),
    "at a timeout": ("timeout:late after:new", "after"),
    "after a signal": ("signal:öld sleep", ""),
    "signalled early": ("sleep signal:öld", ""),
    "at branches": ("sleep+signal:nëw+retry:new", "retry"),
    "blocking": ("step:old step:old öld after:new", "after"),
    "at a call": ("step:old (step:old hang:new) after:new", "after"),
    "after children": ("[step:old, after:old] (step:old) sleep", ""),
    "unique": ("sleep", ""),
    "ordered 0": ("hang:new", "hang"),
    "ordered 1": ("step:new after:new", "step after"),
    **{f"ordered {n}": ("step:new", "step") for n in (2, 3, 4)},
    "behind a workflow 0": ("step:old sleep after:new", "after"),
    "behind a workflow 1": ("step:new", "step"),
    "behind a retry 0": ("retry:new", "retry"),
    "behind a retry 1": ("step:new", "step"),
    "pair 0": ("hang:new", "hang"),
    "pair 1": ("hang:new", "hang"),
    "pair 2": ("step:new", "step"),
    "metered 2": ("step:new", "step"),
    "lock holder": ("hang:new", "hang"),
    "lock waiter": ("step:new", "step"),
    "lock waiter workflow": ("step:new after:new", "step after"),
    "paused queue": ("step:new", "step"),
    "claimed in a named queue": ("hang:new", "hang"),
    **dict.fromkeys(("crashed", "expires"), ("failed", "")),
}


class Recorded(Flows):
    """The sample workflows on the recorded database."""

    def __init__(self, store, clock, expected):
        super().__init__(store)
        self.fleet, self.refs, self.expected = Fleet(store), expected.pop("refs"), expected
        self.eventually = functools.partial(eventually, clock)
        self.is_corrected = False

    async def _wait(self, label, word):
        if word != "branches" or not self.is_corrected:
            return await super()._wait(label, word)
        current_job().changed("sleep", "signal", "retry")
        return "+".join([await self._flow(label, each) for each in ("sleep", "signal", "retry")])

    async def correct(self, label):
        """Wait until a job is held for its waits in `asyncio.gather`, and follow the remedy."""

        async def is_held():
            return is_hold((await self.app.ref(self.refs[label]).status()).last_error)

        await self.eventually(is_held, True)
        self.is_corrected = True
        assert await self.fleet.run_now(
            "flow", (await self.fleet.task_job(self.refs[label])).job.id
        )

    async def redrive(self, label):
        """Redrive a dead workflow."""
        await self.store.queue("flow").redrive((await self.fleet.task_job(self.refs[label])).job.id)

    async def finish(self, jobs, children, alerts):
        """Wait for jobs and alerts, and check that exactly the expected steps ran meanwhile."""
        found = {}

        async def outcomes():
            for label in jobs.keys() - found.keys():
                ref = self.app.ref(self.refs[label])
                if (status := await ref.status()).finished:
                    succeeded = status.state == "succeeded"
                    found[label] = await ref.result(30) if succeeded else status.state
            return found, sorted(dead.arguments["label"] for dead in self.alerts)

        results = {label: result for label, (result, _) in jobs.items()}
        await self.eventually(outcomes, (results, sorted(alerts)))
        steps = {label: names.split() for label, (_, names) in jobs.items() if names}
        assert steps | children == self.steps()

    def steps(self):
        """Return the names of the steps that ran, by label."""
        found = {}
        for label, name in self.effects:
            found.setdefault(label, []).append(name)
        return found

    def assert_in_order(self, *prefixes):
        """Check that the jobs whose labels have each prefix ran in the order of their numbers."""
        for prefix in prefixes:
            labels = [label for label, _ in self.effects if label.startswith(prefix)]
            assert sorted(labels) == labels

    async def live_jobs(self):
        """Return the payloads of the waiting and running jobs, by queue."""
        found = {name: await self.store.queue(name).jobs() for name in await self.store.queues()}
        return {k: [decode_payload(job.payload) for job in v] for k, v in found.items() if v}


@pytest.fixture
def clock():
    """Return a clock at the time of the recording."""
    return ManualClock(MIDNIGHT + 3)


@pytest.fixture
async def flows(release, engine, clock, restored):
    """Return the sample workflows on an open copy of the recorded database."""
    async with open_store(restored("flows"), clock=clock) as store:
        yield Recorded(store, clock, release.recorded(f"{engine}_flows"))


async def test_old_workflow_state_reads_the_same(release, flows):
    """A worker of an earlier release was killed in the middle of workflows. The current code reads
    the same states, checkpoints, child jobs and other workflow data as that release did.
    """
    expected = copy.deepcopy(flows.expected)
    # 0.4 and 0.5 show this job's only attempt twice, because it began and ended at the same time.
    if release.version in {"0.4", "0.5"}:
        timeline = expected["dead with a child"]["timeline"]
        assert timeline[0]["name"] == timeline.pop(1)["name"] == "attempt 1"
    assert expected == known_fields(await read(flows, flows.refs), expected)


async def test_old_workflows_reject_repeated_signals_and_keep_their_unique_keys(flows):
    """An earlier release left unfinished workflows in a database. If a workflow has already
    received a signal, sending that signal again from the current code returns `False`. Enqueuing a
    job with a workflow's unique key returns that workflow as a duplicate.
    """
    for label in ("after a signal", "signalled early", "signalled unnoticed", "dead at a step"):
        assert not await flows.app.ref(flows.refs[label]).signal("signal", "again"), label
    assert not await flows.app.ref(flows.refs["timed out"]).signal("brief", "late")
    ref = await flows.tasks["flow"].using(unique_key=KEY).enqueue("again", "step")
    assert (flows.refs["unique"], True) == (ref.id, ref.duplicate)


@pytest.mark.slow
@pytest.mark.every_release
async def test_a_current_worker_finishes_old_workflows_and_groups(flows, clock, caplog):
    """A worker of an earlier release was killed, and left unfinished workflows and jobs that wait
    for their turn in a group. A current worker finishes each of these with the expected outcome,
    and repeats no step whose result was saved.
    """
    await _finish_what_is_free(flows)
    flows.effects.clear()
    await clock.advance(MIDNIGHT + 2 * WAIT + 60 - clock.now())
    await _finish_the_rest(flows)

    unreported = {flows.refs[label] for label in ("unreported", "expired", "crashed", "expires")}
    deaths = [r for r in caplog.records if getattr(r, "event_name", "") == "alkstore.job.dead"]
    assert sorted(unreported) == sorted(record.task_id for record in deaths)
    assert {"alkstore_core.worker.jobs"} == {record.name for record in deaths}
    for dead in flows.alerts:
        assert ("fragile", flows.refs[dead.arguments["label"]]) == (dead.task, dead.id)
    errors = {dead.arguments["label"]: dead.error for dead in flows.alerts}
    assert ["déclined", "the process died"] == [errors["alert pending"], errors["unreported"]]


async def _finish_what_is_free(flows):
    app, refs = flows.app, flows.refs
    for label in ("timed out", "at a signal", "at branches"):
        assert await app.ref(refs[label]).signal("signal", "nëw")
    assert await app.ref(refs["signalled in time"]).signal("timeout", "nëw")
    assert await app.ref(refs["to cancel"]).cancel()
    await flows.redrive("dead at a step")
    await flows.redrive("dead with a child")
    last = flows.tasks["plain"].using(priority=9, **ORDERED)
    refs["ordered 4"] = (await last.enqueue("ordered 4", "step")).id
    assert await flows.fleet.resume("alert")

    async def descendants():
        payloads = (await flows.live_jobs())["flow"]
        return [each["label"] for each in payloads if "cancel" in each["label"]]

    jobs = dict(AT_ONCE)
    # From 0.7, the commit that ends a job releases the next one of its group.
    if flows.expected["turn unnoticed 1"]["state"] == "succeeded":
        jobs["turn unnoticed 1"] = ("step:old", "")
    async with flows.working():
        children = {"dead with a child/1": ["fail"]}
        await flows.finish(jobs, children, ["alert pending", "unreported", "expired"])
        await flows.eventually(descendants, [])
        await flows.correct("at branches")
    flows.assert_in_order("turn unnoticed", "new group", "mail")
    assert [] == flows.ticks
    for label in LATER:
        assert not (await app.ref(refs[label]).status()).finished, label


async def _finish_the_rest(flows):
    assert await flows.fleet.resume("bulk")
    alerts = ["alert pending", "unreported", "expired", "crashed", "expires"]
    children = {"at a gather/3": ["hang"], "at a call/0": ["hang"]}
    ledger = {"ledger": ["after a transaction", "before a transaction"]}
    ticks = [
        ("each", WAIT, "tick", None),
        ("each", 2 * WAIT, "tick", None),
        ("latest", 2 * WAIT, "tick@urgent", HEADERS["trace"]),
        ("nightly", WAIT, "tick", None),
    ]

    async def rest():
        return sorted(flows.ticks), await flows.live_jobs()

    async with flows.working():
        await flows.finish(LATER, children, alerts)
        await flows.eventually(rest, (ticks, ledger))
    flows.assert_in_order("ordered", "behind a workflow", "behind a retry")
    assert (ticks, ledger) == await rest()
    assert len(alerts) == len(flows.alerts)
    assert await flows.app.unschedule("each")
    assert [("latest", 3 * WAIT), ("nächtlich", WAIT + 86_400)] == [
        (each.name, each.next_run_at - MIDNIGHT) for each in await flows.app.schedules()
    ]
