"""Deploy a remedy while jobs wait, retry or are dead, and record the effects of each order."""

from collections import defaultdict
from collections.abc import Callable
from dataclasses import dataclass

from flow_rig import stored_job

from alkstore_core import App, Fail, current_job
from alkstore_core.fleet import Fleet
from alkstore_mem.testing import drain


@dataclass
class Remedy:
    """Code before and after a user has followed a message or a guide.

    Each function gets the job, its `Order` and the job's further arguments.
    """

    words: str
    """What the message says, or else the deploy guides."""
    before: Callable
    after: Callable
    effects: str
    """Those of every order, in alphabetical order."""
    decorator: str = "workflow"
    mistake: Callable | None = None
    """A deploy between the two, which brings the message."""
    is_new_task: bool = False
    """Whether only later orders get `after`, under another task name."""
    is_cancelled: bool = False
    rolled_back: str | None = None
    """The effects after a rollback, if that brings the first mistake back."""
    needs_checkpoint: bool = False
    """Whether the message comes only at the job's next step or wait."""
    stops_again: bool = False
    """Whether the old code cannot finish these jobs, so that they need the remedy once more."""


class Order:
    """What one run can do for its order."""

    def __init__(self, shop, number):
        self._shop, self.number, self.store = shop, number, shop.store

    def do(self, effect):
        """Have an effect."""
        self._shop.effects[self.number].append(effect)

    def undo(self, what):
        """Return a clean-up."""
        return self._shop.child.bind(self.number, f"undo-{what}")

    def successor(self, *more):
        """Return the call of a successor."""
        return self._shop.old.bind(self.number, list(more))

    async def write(self, tx, name, effect):
        """Have an effect under `once`."""
        if await current_job().once(tx, name):
            self.do(effect)

    async def once(self, name, effect):
        """Call `write` in a transaction."""
        async with self.store.transaction() as tx:
            await self.write(tx, name, effect)

    async def pause(self):
        """Stay in flight until the shop opens."""
        shop = self._shop
        if shop.state == "waiting":
            await current_job().wait_for("go")
        elif shop.state == "retrying a step":
            await current_job().using(backoff=600).step("pause", self._fail)
        else:
            self._fail()

    def _fail(self):
        if not (shop := self._shop).is_open:
            raise Fail if shop.state == "redriven" else ConnectionError


class Shop:
    """An application whose jobs pause in the given `state`."""

    def __init__(self, store, remedy, state):
        self.store, self._remedy, self.state = store, remedy, state
        self.effects, self.refs, self.is_open = defaultdict(list), [], False
        self.is_strict = remedy.decorator == "workflow"

    async def deploy(self, body):
        """Replace the code, and run every job with it."""
        self.app = App(self.store)

        @self.app.task(name="child")
        def child(number: int, effect: str):
            self.effects[number].append(effect)

        self.child = child
        if self._remedy.is_new_task:
            self.old = self._define("old", self._remedy.before)
            self._new = self._define("new", self._remedy.after)
        else:
            self.old = self._new = self._define("old", body)
        await self._resume()

    async def place(self, number):
        """Start an order with four messages. A repeat must change nothing."""
        ref = (
            await self._task(number)
            .using(idempotency_key=number, unique_key=number)
            .enqueue(number, [])
        )
        if not ref.duplicate:
            self.refs.append(ref)
            for item in "abcd" if self.is_strict else ():
                await ref.send("items", item)
        await self._drain()

    async def finish(self):
        """End the pause, and return the state and the effects of each order."""
        self.is_open = True
        for ref in self.refs if self.state == "waiting" else ():
            if latest := await self._latest(ref):
                await latest.signal("go")
        await self._resume()
        for ref in self.refs if self._remedy.is_cancelled else ():
            assert await ref.chain.cancel()
        await self._drain()
        states = [(await ref.chain.status()).state for ref in self.refs]
        return [(state, " ".join(sorted(self.effects[n]))) for n, state in enumerate(states, 1)]

    def _define(self, name, body):
        async def flow(number: int, more: list):
            await body(current_job(), Order(self, number), *more)

        decorate = getattr(self.app, self._remedy.decorator)
        return decorate(flow, name=name, keep_result="9d", max_attempts=20, backoff=600)

    async def _resume(self):
        fleet = Fleet(self.store)
        await fleet.redrive_matching(all=True)
        for job in filter(None, [await self._job(ref) for ref in self.refs]):
            await fleet.run_now(job.queue, job.id)
        await self._drain()

    async def _job(self, ref):
        latest = await self._latest(ref)
        return latest and await stored_job(self.store, latest)

    async def _latest(self, ref):
        number = self.refs.index(ref) + 1
        return await self._task(number).find(number)

    def _task(self, number):
        return self._new if number > 1 else self.old

    async def _drain(self):
        await drain(self.app, collect_errors=True, replay=False)
