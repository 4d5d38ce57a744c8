"""The state of forks and their branches."""

from __future__ import annotations

import asyncio
import contextvars
import enum
import itertools
import math
import time
from typing import TYPE_CHECKING, Any, Final, NoReturn

from alkstore_core._attempts.exceptions import Parked, Suspended
from alkstore_core._workflows.engine.advice import MOVED_STEPS
from alkstore_core._workflows.engine.current import tick
from alkstore_core._workflows.engine.forks.batching import MAX_LENGTH, Batcher
from alkstore_core._workflows.engine.forks.replay import Moment, Replay, Turns
from alkstore_core._workflows.engine.live_waits import LiveWaits

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator, Mapping

    from alkstore_core._workflows.engine.checkpoint import Checkpoint
    from alkstore_core.spi import RecordWrite

FORKS: Final = frozenset({"map", "parallel", "race"})
CALLS: Final = frozenset({"step", "transaction", "branch"})
"""The kinds of checkpoint that call a function. See `whole_branches.py` for the kind `branch`."""
_WITHOUT_WAIT: Final = CALLS | {"map", "parallel"}
CANCELLED: Final = (
    f"was cancelled through asyncio; use job.race or job.using(timeout=...); {MOVED_STEPS}"
)


class State(enum.Enum):
    """What a branch is doing."""

    RUNNING = "running its own code, or about to"
    STORING = "reading or writing a checkpoint's records"
    CALLING = "calling a step's function, or saving its value"
    WAITING = "waiting for a time, a signal or children"
    BEGINNING = "waiting for permission to have an effect"
    LEAVING = "waiting for permission to leave a wait"
    READY = "waiting for its turn"
    JOINING = "waiting for its own branches"
    REFUSED = "never going to start, because the job's saved values have reached their limit"
    DONE = "ended"

    __hash__ = object.__hash__  # `Enum.__hash__` is written in Python, and is slow.


class Board:
    """The scheduling state that an outermost fork shares with the forks nested in it."""

    def __init__(self, point: Checkpoint) -> None:
        self.workflow = workflow = point.workflow
        workflow.replay = workflow.replay or Replay(workflow)
        self.replay: Replay = workflow.replay
        self.turns: Turns[ForkBranch] = Turns(self.replay, point.name)
        self.store_transaction = asyncio.Lock()
        """Keeps `job.store.transaction` from using up the pool that heartbeats need."""
        self.batcher = Batcher()
        self.changed = asyncio.Event()
        self.waits = LiveWaits(workflow, self.changed.set)
        self.inserted: dict[ForkBranch, None] = {}
        """The branches that are at a new step, which a deploy has put before their saved ones.

        Other branches get no turn until that step has ended, so that the saved order still holds.
        """
        self.is_aborted = False
        """Whether the scheduler has cancelled the branches, and will not wake any."""
        self.forks: dict[Fork, None] = {}
        self.races: dict[Fork, None] = {}
        self.to_advance: dict[Fork, None] = {}
        """The forks that may be able to start a branch, or to end."""
        self.states: dict[State, dict[ForkBranch, None]] = {state: {} for state in State}

    def branches(self, *states: State) -> list[ForkBranch]:
        """Return the branches that are in one of these states."""
        return [branch for state in states for branch in self.states[state]]

    def has(self, *states: State) -> bool:
        """Return whether a branch is in one of these states."""
        return any(self.states[state] for state in states)

    def extend_timeout(self) -> None:
        """Restart the task's timeout if a wait has ended, but give running steps no extra time."""
        self.waits.extend_timeout(each.resumed_at for each in self.states[State.CALLING])


class Fork:
    """One call of `map`, `parallel` or `race`, with a function for each key."""

    def __init__(
        self, point: Checkpoint, functions: Mapping[str, Callable[[], Any]], limit: int | None
    ) -> None:
        self.point = point
        self.owner: ForkBranch | None = point.fork_branch
        self.board: Board = self.owner.board if self.owner else Board(point)
        self.functions, self.limit = list(functions.items()), limit or math.inf
        self.context = contextvars.copy_context()
        self.branches: dict[str, ForkBranch] = {}
        self.finished: list[ForkBranch] = []
        """The branches that have returned or raised. The others count against the limit."""
        self.alive = 0
        self.saved = point.get("value")
        self.winner: str | None = self.saved["value"] if self.saved else None
        self.moment: Moment = self.owner.moment if self.owner else Moment(point.started_at)
        """The time on the next branch's clock when it starts: when the last branch finished."""

    def is_undecided(self) -> bool:
        """Return whether this is a race without a winner."""
        return self.point.kind == "race" and self.winner is None

    def has_room_for(self, key: str) -> bool:
        """Return whether a branch is within the limit, which a redriven fork can exceed."""
        if self.alive <= self.limit:
            return True
        alive = (each.key for each in self.branches.values() if each.state is not State.DONE)
        return key in itertools.islice(alive, int(self.limit))

    def has_acted(self) -> bool:
        """Return whether an earlier run went on to a checkpoint after this fork."""
        above = self.owner.path.items() if self.owner else ()
        names = ["", *(each.branches[side].name for each, side in above)]
        return any(map(self.board.replay.is_behind, names))

    def has_returned(self) -> bool:
        """Return whether an earlier run is known to have got the fork's result."""
        has_turn = self.point.prefix in self.board.replay.turns
        return bool(self.saved) and (has_turn or self.has_acted())

    def has_winner_ended(self) -> bool:
        """Return whether this is a race whose winner has ended in this run."""
        return self.winner in self.branches and self.branches[self.winner].state is State.DONE


class ForkBranch:
    """One branch of a `Fork`: an asyncio task that is at one checkpoint at a time."""

    runner: asyncio.Task[None]
    point: Checkpoint
    """The branch's current or latest checkpoint. Initially, this is the fork's checkpoint."""
    value: Any = None
    error: Exception | None = None
    is_stopped = False
    """Whether it is unwinding without an outcome, because it has lost or the run has ended."""
    may_skip = False
    """Whether its function has called `job.skip`."""
    is_new_call = False
    """Whether it is about to make a call that no earlier run has begun."""
    _woken: asyncio.Future[None]

    def __init__(self, fork: Fork, key: str) -> None:
        self.born = tick()
        owner, self.point = fork.owner, fork.point
        self.fork, self.key, self.name = fork, key, f"{fork.point.name}/{key}"
        self.board, self.workflow = fork.board, fork.point.workflow
        self.path: dict[Fork, str] = {**(owner.path if owner else {}), fork: key}
        """The enclosing forks, outermost first, each with the key of the branch that leads here."""
        self.has_waited: bool = bool(owner and owner.has_waited)
        """Whether the branch has waited in this run, which means that its replay is over."""
        self.failures: list[Checkpoint] = []
        """The failed checkpoints that a redrive reruns, unless the branch enters another one."""
        self.steps: set[str] = set()
        """For an item of a `map` in a race, the steps that have begun in it or in its branches."""
        self.state = State.RUNNING
        self.become(State.RUNNING)
        self.resume_at(fork.moment)

    def resume_at(self, moment: Moment) -> None:
        """Set the branch's clock to `moment`, from which it keeps running."""
        self.moment = moment
        self.resumed_at, self._resumed_in_real_time = self.point.store.mark(), time.monotonic()

    def now(self) -> Moment:
        """Return the moment of an outcome that occurs now."""
        now = round(self.moment.time + self.point.store.mark() - self.resumed_at, 6)
        return Moment(now, now, time.time())

    def seconds_until(self, moment: Moment) -> float:
        """Return the real seconds until its clock reaches `moment`, even on a manual clock."""
        real = self.moment.time + time.monotonic() - self._resumed_in_real_time
        return moment.time - max(self.now().time, real)

    async def save_turn(self, token: str, outcome: RecordWrite, moment: Moment) -> None:
        """Store a new turn, in the same batch as `outcome` unless that is already stored."""
        point, board = self.point, self.board
        # Store an outcome that is too long for a batch first. If its turn were stored first, the
        # turn could become valid after later turns have been taken.
        if len(outcome.value) > MAX_LENGTH:
            await point.decide(outcome)
        saved = self.workflow.saved.get(outcome.key)
        turn = board.turns.reserve(point, token, (saved or outcome).version, moment)
        if saved is None:
            board.batcher.queue(outcome, turn)
            await point.decide(outcome)
        await point.decide(turn)

    def races(self) -> list[tuple[Fork, str]]:
        """Return the undecided races around this branch, each with the key of the branch's side."""
        return [(fork, key) for fork, key in self.path.items() if fork.is_undecided()]

    def lost_races(self) -> list[Fork]:
        """Return the races around this branch that another side has won."""
        return [fork for fork, key in self.path.items() if fork.winner not in {None, key}]

    def must_stop(self) -> bool:
        """Return whether the branch has lost a race, and must not go on with its checkpoint.

        Until the race returns, a loser finishes the items that it has started, up to their next
        wait, and makes the first attempt of a step that handles a message.
        """
        if not (lost := self.lost_races()):
            return False
        if self.state is State.DONE or any(race.has_returned() for race in lost):
            return True
        point = self.point
        if point.kind in CALLS and point.follows_message and not point.has("tries"):
            return False
        is_started = any(item.steps - {point.name} for item in self._items())
        return not (is_started and point.kind in _WITHOUT_WAIT)

    def note_step(self) -> None:
        """Note that the branch's checkpoint is a step which has begun, in this run or before."""
        for item in self._items() if self.board.races else ():
            item.steps.add(self.point.name)

    def _items(self) -> Iterator[ForkBranch]:
        """Yield the `map` items that this branch is or is part of, inside the innermost race."""
        for fork, key in reversed(self.path.items()):
            if fork.point.kind == "race":
                return
            if fork.point.kind == "map":
                yield fork.branches[key]

    def has_checkpoints(self) -> bool:
        """Return whether it has entered a checkpoint, in this run or an earlier one."""
        return self.name in self.board.replay.branches

    def is_working(self) -> bool:
        """Return whether the branch is busy with a call, and so cannot be about to end a wait."""
        has_value = self.state is State.READY and self.point.kind in CALLS
        return self.state is State.CALLING or has_value

    def must_wait(self) -> bool:
        """Return whether a new effect needs the scheduler's permission, even outside a race."""
        return self.board.turns.is_replaying() or self.must_stop() or not self.has_room()

    async def take_turn(self, token: str) -> None:
        """Wait for a turn that has been saved."""
        turn = self.board.replay.turns[token]
        self.resume_at(turn.moment)
        self.board.turns.offer(token, self)
        await self.block(State.READY)
        self.resume_at(turn.moment)

    def is_behind(self) -> bool:
        """Return whether the branch has yet to enter the last checkpoint that it has saved."""
        return self.board.replay.is_behind(self.name)

    def has_room(self) -> bool:
        """Return whether the branch is within the concurrency limit of every enclosing fork."""
        return all(fork.has_room_for(key) for fork, key in self.path.items())

    def is_alone(self) -> bool:
        """Return whether no other branch is calling a step's function."""
        return len(self.board.states[State.CALLING]) == 1

    async def confirm_call(self) -> None:
        """Unwind instead of calling a function, if the race or the run has ended meanwhile."""
        point, workflow = self.point, self.workflow
        if workflow.host.is_closing():
            workflow.end(Parked(0))  # Start no new call, since the shutdown could cut it off.
        if workflow.ending or (self.is_new_call and self.must_stop()):
            if self.is_new_call and point.has("begun"):
                await point.put([point.write("begun", attempt=None)])
            self.stop()
        self.is_new_call = False

    def become(self, state: State) -> None:
        """Change the branch's state, and wake the scheduler."""
        board = self.board
        board.states[self.state].pop(self, None)
        self.state, board.states[state][self] = state, None
        board.changed.set()

    async def block(self, state: State) -> None:
        """Wait until the scheduler calls `wake`, and unwind if it has stopped the branch."""
        if self.board.is_aborted:
            self.stop()
        self._woken = asyncio.get_running_loop().create_future()
        self.become(state)
        await self._woken
        if self.is_stopped or self.workflow.ending:
            self.stop()

    def wake(self, state: State = State.STORING) -> None:
        """Let the branch's call of `block` return, and change its state."""
        if not self._woken.done():
            self._woken.set_result(None)
            self.become(state)

    def stop(self) -> NoReturn:
        """Unwind the branch. Catching the exception does not let it enter a checkpoint."""
        self.is_stopped = True
        raise Suspended from None
