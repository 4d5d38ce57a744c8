"""Decide which branches of a race may go on.

In an undecided race, a branch needs permission to have an effect, to leave a wait and to win. It
gets permission when no rival (a branch on another side of the race) can come before it. Branches
are compared by their own clocks, which exclude the time when the job was suspended or had no
worker. For example, if an approval arrived and a later deadline passed during one suspension, the
steps after the approval may run for the time between the two before the deadline wins.
"""

from __future__ import annotations

import math
from typing import TYPE_CHECKING

from alkstore_core._workflows.engine.forks.branches import CALLS, FORKS, State

if TYPE_CHECKING:
    from alkstore_core._workflows.engine.forks.branches import Board, Fork, ForkBranch


def requests(board: Board) -> list[ForkBranch]:
    """Return the branches that wait for permission, including those that have ended and may win."""
    asking = [each for each in board.states[State.BEGINNING] if each.has_room()]
    asking += board.states[State.LEAVING]
    asking += [each for race in board.races if race.is_undecided() for each in race.finished]
    return [each for each in asking if not each.must_stop()]


def delays(board: Board) -> dict[ForkBranch, float]:
    """Return the real seconds for which to delay each request, earliest request first."""
    asking = requests(board)
    busy = board.branches(State.RUNNING, State.STORING, State.READY, State.CALLING)
    sides: dict[Fork, dict[str, list[ForkBranch]]] = {}
    # If a branch has won an inner race with a message, count it as busy: that race returns the
    # message as soon as the steps of its losers have ended.
    winners = (race.branches[race.winner or ""] for race in board.races if race.has_winner_ended())
    busy += [each for each in winners if each.point.has_message]
    for branch in (*busy, *asking):
        for race, side in branch.races():
            sides.setdefault(race, {}).setdefault(side, []).append(branch)
    outcomes = (each for each in asking if each.state is not State.BEGINNING)
    overdue = max((each.moment.time for each in outcomes if _is_overdue(each)), default=0)
    found = dict.fromkeys(sorted(asking, key=lambda each: _rank(each, overdue)), 0.0)
    # Even outside races, branches whose waits ended together continue in the order of their times.
    is_reading = any(each.point.kind not in CALLS | FORKS for each in board.states[State.STORING])
    for branch in asking:
        if is_reading and branch.state is State.LEAVING and not branch.races():
            found[branch] = math.inf
        others = (s for race, own in branch.races() for key, s in sides[race].items() if key != own)
        for rival in (each for side in others for each in side):
            found[branch] = max(found[branch], _delay(branch, rival, overdue))
            if found[branch] == math.inf:
                break
    return found


def _delay(branch: ForkBranch, rival: ForkBranch, overdue: float) -> float:
    if rival.state in {State.BEGINNING, State.LEAVING, State.DONE}:
        return math.inf if _rank(rival, overdue) < _rank(branch, overdue) else 0
    if not rival.is_working():
        return math.inf  # The rival may be about to find that its own wait ended earlier.
    is_delayed = branch.state is not State.BEGINNING and _is_overdue(branch)
    return rival.seconds_until(branch.moment) if is_delayed else 0


def _rank(branch: ForkBranch, overdue: float) -> tuple[float, ...]:
    """Return a request's sort key. New effects go last, unless they precede the time `overdue`."""
    point = branch.point
    if point.has_message or (point.follows_message and branch.state is State.BEGINNING):
        return -math.inf, branch.born  # It has taken a message, which must not be lost.
    if branch.state is not State.BEGINNING:
        return *branch.moment, branch.born
    return branch.moment.time if branch.moment.time < overdue else math.inf, math.inf


def _is_overdue(branch: ForkBranch) -> bool:
    """Return whether a branch's request was due before this run began."""
    return not branch.has_waited and branch.moment.time <= branch.workflow.began_at
