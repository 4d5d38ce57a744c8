"""Decide which strands of a race may go on.

In an undecided race, a strand needs permission to have an effect, to leave a wait and to win. It
gets that when no rival can come before it. Strands are compared by their own clocks, which leave
out the time for which the job was suspended or had no worker. So if an approval and a later
deadline both came during a suspension, the steps after the approval get the time between the two.
"""

from __future__ import annotations

import math
from typing import TYPE_CHECKING

from alkstore_core.worker._tasks.workflows.engine.forks.strands import CALLS, FORKS, WORKING, State

if TYPE_CHECKING:
    from alkstore_core.worker._tasks.workflows.engine.forks.strands import Board, Fork, Strand


def requests(board: Board) -> list[Strand]:
    """Return the strands that wait for permission. Those that have ended wait to win."""
    asking = [each for each in board.states[State.BEGINNING] if each.has_room()]
    asking += board.states[State.LEAVING]
    asking += [each for race in board.races if race.is_undecided() for each in race.finished]
    return [each for each in asking if not each.lost_races()]


def delays(board: Board) -> dict[Strand, float]:
    """Return the real seconds for which to delay each request, earliest request first."""
    asking = requests(board)
    busy = board.strands(State.RUNNING, State.STORING, State.READY, *WORKING)
    sides: dict[Fork, dict[str, list[Strand]]] = {}
    # An inner race that a message has won returns it once the steps of its losers have ended.
    winners = (race.strands[race.winner or ""] for race in board.races if race.has_winner_ended())
    busy += [each for each in winners if each.point.has_message]
    for strand in (*busy, *asking):
        for race, side in strand.races():
            sides.setdefault(race, {}).setdefault(side, []).append(strand)
    outcomes = (each for each in asking if each.state is not State.BEGINNING)
    overdue = max((each.moment.time for each in outcomes if _is_overdue(each)), default=0)
    found = dict.fromkeys(sorted(asking, key=lambda each: _rank(each, overdue)), 0.0)
    # Outside races too, waits that have ended together are left in the order of their times.
    is_reading = any(each.point.kind not in CALLS | FORKS for each in board.states[State.STORING])
    for strand in asking:
        if is_reading and strand.state is State.LEAVING and not strand.races():
            found[strand] = math.inf
        others = (s for race, own in strand.races() for key, s in sides[race].items() if key != own)
        for rival in (each for side in others for each in side):
            found[strand] = max(found[strand], _delay(strand, rival, overdue))
            if found[strand] == math.inf:
                break
    return found


def _delay(strand: Strand, rival: Strand, overdue: float) -> float:
    if rival.state in {State.BEGINNING, State.LEAVING, State.DONE}:
        return math.inf if _rank(rival, overdue) < _rank(strand, overdue) else 0
    if not rival.is_working():
        return math.inf  # It may be about to find that its wait ended earlier.
    is_delayed = strand.state is not State.BEGINNING and _is_overdue(strand)
    return rival.seconds_until(strand.moment) if is_delayed else 0


def _rank(strand: Strand, overdue: float) -> tuple[float, ...]:
    """Return a request's sort key. Effects go last, unless an `overdue` outcome follows them."""
    point = strand.point
    if point.has_message or (point.follows_message and strand.state is State.BEGINNING):
        return -math.inf, strand.born  # It had permission to take that, and must not lose it now.
    if strand.state is not State.BEGINNING:
        return *strand.moment, strand.born
    return strand.moment.time if strand.moment.time < overdue else math.inf, math.inf


def _is_overdue(strand: Strand) -> bool:
    """Return whether a strand's request was due before this run began."""
    return not strand.has_waited and strand.moment.time <= strand.workflow.began_at
