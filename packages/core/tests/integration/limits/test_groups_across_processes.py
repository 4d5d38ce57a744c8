"""Groups across real worker processes. ALKSTORE_TEST_FULL=1 runs them at full size."""

import asyncio
import os
import signal
import sys
from collections import defaultdict
from pathlib import Path

import pytest
from process_fleet import FULL, fleet, pooled_at_full_size, url  # noqa: F401 - fixtures
from waiting import until

pytestmark = [
    pytest.mark.slow,
    pytest.mark.timeout(1800 if FULL else 180),
    pytest.mark.pooler,
    pytest.mark.preloaded,
]
PROCS = Path(__file__).parents[1] / "procs"


def _by_group(notes):
    groups = defaultdict(list)
    for group, number, event, pid, moment in notes:
        groups[group].append((int(number), event, int(pid), float(moment)))
    return groups


def _peak(events, killed):
    """Return the most jobs in progress. One whose worker was killed keeps its share."""
    in_progress, peak = {}, 0
    for number, event, pid, _ in events:
        if event == "start":
            assert in_progress.get(number) in {None, *killed}
        in_progress[number] = pid if event == "start" else None
        peak = max(peak, len(in_progress))
        # A job that has ended runs again if its worker is killed before the commit.
        if event == "end":
            del in_progress[number]
    return peak


@pooled_at_full_size
@pytest.mark.repeat_on("sqlite")
async def test_groups_keep_order_and_limits_when_workers_are_killed(fleet):  # noqa: F811
    """Several worker processes run the jobs of many groups, and some of the processes are killed
    midway. Every job still finishes. Ordinary groups run their jobs one at a time and in order, and
    groups with a concurrency or rate limit never exceed it.
    """
    groups, jobs, kills = (100, 100, 10) if FULL else (6, 12, 1)
    member = fleet.task("member", lambda group, number, seconds: None)  # noqa: ARG005
    wide = member.using(group="wide", group_concurrency=3)
    rated = member.using(group="rated", group_concurrency=9, group_rate_limit="5/s")
    supervisor = await asyncio.create_subprocess_exec(
        *(Path(sys.executable).with_name("alkstore"), "worker", "flow_fleet:app"),
        *("--processes", "3" if FULL else "2", "--log-level", "error"),
        cwd=PROCS,
    )
    fleet.workers.append(supervisor)
    killed = set()
    try:
        for n in range(jobs):
            calls = [member.using(group=g, priority=n).bind(str(g), n, 0.01) for g in range(groups)]
            await fleet.app.enqueue_many([*calls, wide.bind("wide", n, 0.1)])
        await fleet.app.enqueue_many(rated.bind("rated", n, 0) for n in range(jobs))

        async def kill():
            if pids := {int(note[3]) for note in fleet.notes("member")[-20:]} - killed:
                killed.add(victim := pids.pop())
                os.kill(victim, signal.SIGKILL)
                return True
            return False

        for number in range(kills):
            await fleet.progress((2 * number + 1) * groups * jobs // kills // 2)
            await until(kill)
        await fleet.finish()
    finally:
        if supervisor.returncode is None:
            supervisor.terminate()
        await supervisor.wait()
    events = _by_group(fleet.notes("member"))
    assert len(events) == groups + 2
    for group, own in events.items():
        assert {number for number, event, *_ in own if event == "end"} == set(range(jobs))
        assert _peak(own, killed) <= {"wide": 3, "rated": 9}.get(group, 1)
        if group.isdecimal():
            assert (numbers := [number for number, *_ in own]) == sorted(numbers)
    starts = sorted(moment for _, event, _, moment in events["rated"] if event == "start")
    assert min(later - first for first, later in zip(starts, starts[5:], strict=False)) >= 1
