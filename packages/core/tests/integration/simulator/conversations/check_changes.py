"""Check that leftover clean-ups and dropped messages are reported, and only with a cause."""

from alkstore_core.fleet import Fleet

from .changes import SHORTER, change_of
from .checks import dropped_messages, has_settled
from .program import CLEAN_UP

LEFT, DROPPED = "workflow.clean_up_left", "workflow.dropped_messages"


async def check_leftovers_shown(world, talk):
    """Check the log and the timeline, if a job has gone on with code that sets no clean-ups."""
    history, claims = world.history, world.history.claims[talk.id]
    run = claims and claims[-1].run
    if not (run and change_of(run.worker) == "remove" and _has_gone_on(history, run)):
        return
    stored = {
        "clean-up" if lane == "main" else f"clean-up {lane}"
        for lane in talk.named
        if talk.floors.get(CLEAN_UP + lane) and all(talk.possible_clean_ups(lane))
    }
    timeline = await Fleet(world.client.store).timeline(talk.id) if stored else ()
    is_live = stored and talk.id in await world.stored_jobs()
    if not is_live or run.claim.is_lost or claims[-1] is not run.claim:
        return
    if missing := stored - {each.name for each in timeline if each.state == "leftover"}:
        history.violate("hidden leftover", f"the timeline of {talk} lacks {sorted(missing)}")
    if all(talk not in talks for _, talks in _warnings(history, LEFT)):
        history.violate("silent leftover", f"{talk} has left {sorted(stored)} without a warning")


def _has_gone_on(history, run):
    # A step in a branch can resume before the replay has ended.
    steps = {f"step {node['name']}" for node in history.scenario["tasks"]["talk"].get("body", [])}
    return has_settled(run) or any(call.name in steps for call in run.calls)


def _warnings(history, event):
    """Yield the worker and the jobs of each warning. After a failover, jobs can share an id."""
    claims = [*history.all_claims, *history.lost_claims]
    for worker in history.workers:
        for record in (each for each in worker.records if each.event == event):
            refs = {c.ref for c in claims if c.worker is worker and c.row.id == record.job_id}
            yield worker, [talk for ref, talk in history.jobs.items() if ref in refs]


def check_warnings(history, records):
    """Check that each warning has a cause, and that each dropped message has a warning."""
    for worker, talks in _warnings(history, LEFT):
        # A redrive can take a job back to before its `on_cancel`.
        is_undone = any(t.redrives and CLEAN_UP in name for t in talks for name in t.undone)
        # So can the rollback of a shorter loop, whose run has stored its last ones in a hold.
        is_undone |= any(change_of(run.worker) in SHORTER for t in talks for run in t.runs)
        if not (is_undone or change_of(worker) in {"remove", *SHORTER}):
            yield "false warning", f"{worker} logged {LEFT}"
    for worker, _ in _warnings(history, DROPPED):
        if change_of(worker) != "declare":
            yield "false warning", f"{worker} logged {DROPPED}"
    for value, talk in dropped_messages(history, records).items():
        if all(talk not in talks for _, talks in _warnings(history, DROPPED)):
            yield "silent drop", f"{talk} has dropped {value} without a warning"
