"""The base state machine: stores on one database, tasks that call them, the model and a clock.

The random values that a step draws never depend on the engine's results. A step draws plain numbers
and uses them to pick among existing objects. Every engine therefore gets the same histories, and an
engine's own randomness, such as backoff, does not look flaky to Hypothesis. Objects are kept in
dictionaries rather than in Hypothesis bundles, so that a step can drop the last reference to a
transaction.
"""

from __future__ import annotations

import asyncio
import contextlib
import functools
import traceback
from typing import TYPE_CHECKING, Any, ClassVar, TypeVar

from hypothesis import strategies as st
from hypothesis.stateful import RuleBasedStateMachine, initialize, rule

from alkstore_contract._pending import let_tasks_run
from alkstore_contract.case import START
from alkstore_contract.expect import UnmetError
from alkstore_contract.machine.actors import Actor, Answer, attempt, settled
from alkstore_contract.machine.calls import Call, Client, Open, raised, value_of
from alkstore_contract.machine.steps import (
    ACTORS,
    CLIENTS,
    FailedHistoryError,
    Step,
    Taken,
    step,
    which,
)
from alkstore_contract.model import Database
from alkstore_core import DatabaseError, ManualClock

if TYPE_CHECKING:
    from collections.abc import Awaitable, Callable, Coroutine, Iterator, Mapping

    from alkstore_contract.harness import Facts, Harness
    from alkstore_contract.model.jobs import Job

T = TypeVar("T")

FAR = 10_000_000
"""Deadlines more than this many seconds away count as never: the clock is not advanced to them."""


class Machine(RuleBasedStateMachine):
    """The stores, asyncio tasks, clock and model for one random sequence of calls (a "history").

    Subclasses define the steps that make the calls.
    """

    harness: ClassVar[Harness]
    omits: ClassVar[frozenset[str]] = frozenset()
    """Inherited steps that this machine never runs, so that the others run more often."""

    def __init__(self) -> None:
        super().__init__()
        self.lines: list[str] = []
        self.taken: list[Taken] = []
        self.left_out: set[str] = set()
        self.broken: bool = False
        self.clock: ManualClock = ManualClock(START)
        self.model: Database = Database()
        self.open: dict[int, Open] = {}
        self.waiting: tuple[Call, asyncio.Future[Answer]] | None = None
        self.counter: int = 0
        self.reopened: int = 0
        self._stack = contextlib.AsyncExitStack()
        self._runner = asyncio.Runner()
        self.begun: bool = False
        self.clients: list[Client] = []
        self.actors: list[Actor] = []

    async def _set_up(self) -> None:
        self._address = await self._stack.enter_async_context(self.harness.home())
        self.clients += [await self._client(number) for number in range(CLIENTS)]
        self.actors += [Actor(f"task {number}") for number in range(ACTORS)]

    async def _client(self, number: int) -> Client:
        store = self.harness.store(self._address, self.clock)
        await store.open()
        return Client(number, store)

    @property
    def facts(self) -> Facts:
        """The engine's capabilities, as its harness declares them."""
        return self.harness.facts

    @property
    def now(self) -> int:
        """The current time of the test clock."""
        return self.clock.now()

    # -- steps ----------------------------------------------------------------------------

    @functools.cached_property
    def steps(self) -> dict[str, Step]:
        """Return the steps of this machine, by name."""
        members = {name: getattr(type(self), name) for name in dir(type(self))}
        taken = {name: m for name, m in members.items() if name not in self.omits}
        return {name: m.step for name, m in taken.items() if hasattr(m, "step")}

    @initialize(data=st.data())
    def begin_history(self, data: st.DataObject) -> None:
        """Start a test run. Randomly disable some steps, so that the rest interact more."""
        if data.draw(st.booleans()):
            names = sorted(self.steps)
            some = st.lists(st.sampled_from(names), unique=True, max_size=len(names) // 2)
            self.left_out = set(data.draw(some))
            self.begin()

    @rule(data=st.data())
    def go(self, data: st.DataObject) -> None:
        """Pick one of the currently possible steps at random, by weight, and run it."""
        if not self.begun:
            return
        possible = [
            name
            for name, one in self.steps.items()
            if name not in self.left_out and (one.when is None or one.when(self))
            for _ in range(one.weight)
        ]
        if possible:
            name = data.draw(st.sampled_from(possible))
            self.take((name, data.draw(self.steps[name].draws)))

    def begin(self) -> None:
        """Create the database, and start the stores and asyncio tasks that the steps use."""
        with self.watched():
            self.run(self._set_up())
        self.begun = True

    def take(self, taken: Taken) -> None:
        """Record a step for replay, and run it if its `when` precondition holds."""
        self.taken.append(taken)
        chosen = self.steps[taken[0]]
        if chosen.when is None or chosen.when(self):
            with self.watched():
                chosen.function(self, **taken[1])

    # -- running --------------------------------------------------------------------------

    def run(self, work: Coroutine[Any, Any, T]) -> T:
        """Run a coroutine to completion on this machine's event loop."""
        return self._runner.run(work)

    def observe(self, work: Callable[[], Awaitable[Any]], what: str) -> Any:
        """Make a call in a new asyncio task and return its value.

        Raise `UnmetError` if the call raises or hangs.
        """

        async def looked() -> Answer:
            return await settled(asyncio.ensure_future(attempt(work)), what)

        return value_of(self.run(looked()), what)

    def do(self, call: Call) -> None:
        """Make a call and check its result. If it must wait for the write lock, leave it waiting.

        The call is skipped if its asyncio task is busy, if it would have to wait while another call
        already waits, or if it would wait for a transaction that its own task holds on another
        store.
        """
        if self.waiting is not None and self.waiting[0].actor == call.actor:
            return
        holder = self.holder() if call.writes else None
        if holder is None:
            self.log_call(call)
            self.add(call.check(self.run(self._made(call))))
        elif holder.actor != call.actor:
            self._wait(call)
        elif holder.client is call.client:
            self.log_call(call)
            answer = self.run(self._made(call))
            self.add(raised(answer, DatabaseError, "by the task that holds the transaction"))

    def holder(self) -> Open | None:
        """Return the transaction that holds a single-writer engine's write lock, or `None`."""
        return next(iter(self.open.values()), None) if self.facts.single_writer else None

    def go_on(self) -> None:
        """If a call was waiting for the transaction that just ended, finish and check it."""
        if self.waiting is None:
            return
        (call, answer), self.waiting = self.waiting, None
        self.log_call(call, "resumes: ")
        self.add(call.check(self.run(settled(answer, call.text))))

    def _wait(self, call: Call) -> None:
        if self.waiting is not None:
            return
        self.log_call(call)
        self.waiting = (call, self.run(self._started(call)))
        if self.waiting[1].done():
            detail = self.waiting[1].result()
            raise UnmetError(f"expected it to wait for the open transaction, got {detail}")
        self.add("waits for the write lock")

    async def _made(self, call: Call) -> Answer:
        return await settled(self.actors[call.actor].start(call.work), call.text)

    async def _started(self, call: Call) -> asyncio.Future[Answer]:
        answer = self.actors[call.actor].start(call.work)
        await let_tasks_run()
        return answer

    # -- logging --------------------------------------------------------------------------

    def log(self, text: str) -> None:
        """Add a numbered line to the log that is shown if the test fails."""
        self.lines.append(f"{len(self.lines) + 1:4}  {text}")

    def log_call(self, call: Call, how: str = "") -> None:
        """Log a call."""
        self.log(f"task {call.actor}, store {call.client.number}: {how}{call.text}")

    def add(self, outcome: str) -> None:
        """Append an outcome to the last log line."""
        self.lines[-1] += f" -> {outcome}"

    @contextlib.contextmanager
    def watched(self) -> Iterator[None]:
        """Convert any error in the block to a `FailedHistoryError` with the log so far."""
        try:
            yield
        except Exception as error:  # noqa: BLE001 - reported with the history
            self.broken = True
            detail = str(error)
            if not isinstance(error, UnmetError):
                # An unexpected error rather than a failed check, so include the traceback.
                detail = "".join(traceback.format_exception(error))
            raise FailedHistoryError([*self.lines, f"      {detail}"], self.taken) from None

    def pick(self, things: Mapping[int, T], number: int) -> T | None:
        """Return the item `number` places before the newest, wrapping around; `None` if empty."""
        keys = list(things)
        return things[keys[-1 - number % len(keys)]] if keys else None

    def keep(self, things: dict[int, Any], thing: Any, most: int) -> None:
        """Add `thing` under a new key, and drop the oldest item if there are over `most`."""
        self.counter += 1
        things[self.counter] = thing
        if len(things) > most:
            del things[next(iter(things))]

    # -- advancing time and closing stores ------------------------------------------------

    @step(2, seconds=st.sampled_from([1, 2, 3, 5, 10, 30, 60, 300, 301, 5000]))
    def time_passes(self, seconds: int) -> None:
        """Advance the clock by a random duration."""
        self.advance(seconds)

    @step(6, number=which, beside=st.sampled_from([0, 0, 1, -1]))
    def time_comes(self, number: int, beside: int) -> None:
        """Advance the clock to when something comes due or expires, offset by `beside` seconds."""
        coming = sorted(
            {t + beside for t in self.model.deadlines() if 0 < t + beside - self.now < FAR}
        )
        if coming:
            self.advance(coming[number % len(coming)] - self.now)

    def advance(self, seconds: int) -> None:
        """Advance the test clock by `seconds`, and call the `time_passed` hook."""
        self.log(f"{seconds} s pass")
        self.run(self.clock.advance(seconds))
        self.add(f"{self.now}")
        self.time_passed(self.now - seconds)

    def time_passed(self, before: int) -> None:
        """Hook for subclasses, called after the clock has advanced from the time `before`."""

    def notified(self, channel: str) -> None:
        """Hook for subclasses, called after a commit that notifies `channel`."""

    def work_came(self, jobs: list[Job], by: Client | None) -> None:
        """Hook for subclasses, called after a commit made `jobs` pending.

        `by` is the store that committed, or `None` if a scheduler enqueued the jobs.
        """

    @step(when=lambda m: len(m.lines) >= m.reopened + 15, number=st.integers(0, CLIENTS))
    def reopen(self, number: int) -> None:
        """Close and reopen one store, or all of them.

        Committed data must survive. A volatile engine may lose it when all stores close, but then
        it must lose everything.
        """
        if self.waiting is not None:
            return
        self.reopened = len(self.lines)
        numbers = [number] if number < CLIENTS else list(range(CLIENTS))
        self.log(f"closed, and opened again: {' and '.join(f'store {n}' for n in numbers)}")
        for one in numbers:
            self._close(self.clients[one])
        for one in numbers:
            self.clients[one] = self.run(self._client(one))
        if self.facts.durability == "volatile" and self.observe(self._is_empty, "what is left"):
            self.model = Database()

    async def _is_empty(self) -> bool:
        store = self.clients[0].store
        return not (
            await store.queues()
            or await store.outboxes()
            or await store.streams()
            or await store.schedules()
            or await store.locks()
        )

    def _close(self, client: Client) -> None:
        """Close a store, which rolls back its transactions and ends its receivers."""
        for key in [key for key, tx in self.open.items() if tx.client is client]:
            self.lost(self.open.pop(key))
        self.run(client.store.close())
        client.closed = True

    def lost(self, tx: Open) -> None:
        """Hook for subclasses, called when closing a store rolls back the transaction `tx`."""

    def finish(self) -> None:
        """Compare the final state with the model. Subclasses extend this."""

    def teardown(self) -> None:
        """Compare the database with the model one last time, and then close everything."""
        try:
            if self.begun and not self.broken:
                with self.watched():
                    self._observe_final_state()
        finally:
            with contextlib.suppress(Exception):
                self.run(self._tear_down())
            self._runner.close()

    def _observe_final_state(self) -> None:
        while self.open:
            _, tx = self.open.popitem()
            self.log(f"{tx.name} is rolled back at the end")
            self.observe(tx.handle.rollback, "rollback()")
            self.go_on()
        self.log("the end: everything is read")
        self.finish()

    async def _tear_down(self) -> None:
        self.open.clear()
        for client in self.clients:
            await client.store.close()
        for actor in self.actors:
            await actor.end()
        await self._stack.aclose()
