"""Apply a scenario's events and faults, then unblock every consumer as an operator would."""

import asyncio
import contextlib
import functools
import inspect
import json
import time
from collections import Counter, defaultdict

from alkstore_core import Fail, InvalidArgument, StreamEvent, TxHandle
from alkstore_core._app.activity import Activity
from alkstore_core.spi import Fired
from alkstore_core.worker import App
from simulator.events import Events
from simulator.process import Process

from .checks import (
    Fact,
    Handling,
    check_consumer,
    check_final_saves,
    check_handlings,
    check_saving_consumer,
)
from .generating import COMMITTING, CONSUMERS

STREAM = "orders"
HANG_S = 40
RECOVERY_S = 200
"""How long the consumers may go without progress once the faults have ended."""
_OWN_SAVES = ("saving", *COMMITTING)


async def run_consumers(world, _cleans_up):
    """Run a scenario and check its history."""
    history, events = world.history, _Events(world)
    world.process_type, world.new_app = _Process, events.new_app
    history.engine_called = events.engine_called
    world.client = await world.new_client()
    for options in world.scenario.get("workers") or [{}]:
        world.start_worker(options)
    await asyncio.sleep(2)  # The operator can only act on a consumer that has started.
    for event in world.scenario.get("events", []):
        await events.apply(event)
    await events.finish()
    await asyncio.gather(*(worker.stop() for worker in world.workers))
    for row in await world.stored_rows("jobs"):
        job, kind = json.loads(row["payload"]), "dead" if row["queue"] == "dead" else "effect"
        at = job.get("at") or events.inserted[row["id"]]
        events.facts[job["consumer"]].append(Fact(at, kind, job["offset"], job.get("lease", 0)))
    for name, options in events.consumers.items():
        history.violations += check_handlings(
            history, name, events.handlings[name], events.facts[name]
        )
        losses = history.losses if "dead_letter" in options else ()
        if options["style"] in COMMITTING:
            losses = (
                history.losses
            )  # A loss takes back effects, and only a `TxHandle` repeats them.
            history.violations += check_final_saves(name, events.facts[name], events.has_kept_lock)
        if options["style"] in _OWN_SAVES:
            history.violations += () if losses else check_saving_consumer(name, events.facts[name])
            continue
        history.violations += check_consumer(name, events.facts[name], events.published, losses)


def _raise(error):
    if error:
        raise error


class _ResidentApp(App):
    """Outlasts a poisoned event, as `alkstore worker` does."""

    def runners(self, *args, **options):
        runners = super().runners(*args, **options)
        Activity(runners, None).outlast_poisoned_events()
        return runners


class _Process(Process):
    def _define(self, _scenario):
        self.app = self.world.new_app(self)


class _Events(Events):
    def __init__(self, world):
        super().__init__(world)
        self.consumers = world.scenario["tasks"][CONSUMERS]
        self.facts = defaultdict(list)
        self.handlings = defaultdict(list)
        self.published = {}
        """The fate of each event, by its offset."""
        self.inserted = {}
        """When each job was inserted, by its id."""
        self._leases = {}
        self._calls, self._leaders, self._watchers, self._skipped = Counter(), {}, {}, {}

    def engine_called(self, _worker, method, _args, answer):
        if method == "insert_jobs":
            self.inserted |= dict.fromkeys(answer, self._history.now())

    def _note(self, name, kind, offset=0, at=None, lease=0):
        self.facts[name].append(Fact(at or self._history.now(), kind, offset, lease))

    def has_kept_lock(self, effect):
        """Return whether no fault can have cost a process its lock before it committed."""
        worker, began = self._world.processes[effect.lease], effect.at
        return self._history.is_calm(
            began - self._world.scenario.get("lease", 30), began + 1, worker
        )

    # -- the application ------------------------------------------------------------------

    def new_app(self, process):
        async def other_work(_payload: int) -> None:
            """Keep the process alive while all other consumers are stopped."""

        app = _ResidentApp(process.store, grace=10)
        app.consumer("other", "bystander")(other_work)
        for name, options in self.consumers.items():
            given = {key: value for key, value in options.items() if key != "style"}
            declare = app.consumer(
                STREAM, name, lease=self._world.scenario.get("lease", 30), **given
            )
            declare(self._timed(process, name, self._handler(process, name)))
        return app

    def _timed(self, process, name, handler):
        """Wrap a handler, to record when each call begins and ends."""

        @contextlib.contextmanager
        def timing(event):
            self.handlings[name].append(call := Handling(process, event.offset, now()))
            try:
                yield
                call.has_returned = True
            finally:
                call.ended = now()

        async def timed(fate, event, *args, **kwargs):
            with timing(event):
                await handler(fate, event, *args, **kwargs)

        def timed_plain(fate, event):
            with timing(event):
                handler(fate, event)

        now = self._history.now
        return functools.wraps(handler)(
            timed if inspect.iscoroutinefunction(handler) else timed_plain
        )

    def _handler(self, process, name):
        style = self.consumers[name]["style"]
        commits = style in COMMITTING
        slow_s = (
            1.5 if style == "plain" else 0.7
        )  # Only a thread can outlast a timeout and succeed.

        def begin(event, fate):
            self._history.note(f"{process}: {name} is called for {event.offset} ({fate})")
            if fate == "lost":
                return -1, 0.3, None  # Another event will get its offset.
            # A process that takes its lost lock again can get the same token, but has a new task.
            task = asyncio.current_task() if style == "saving" else None
            lease = self._leases.setdefault(task, len(self._leases))
            self._note(name, "call", event.offset, lease=process.number if commits else lease)
            self._leaders[name] = process
            self._calls[name, event.offset] += 1
            count = self._calls[name, event.offset]
            # Without a timeout, no action of the operator could end a hang that always recurs.
            hangs = fate == "hang" and (count == 1 or "timeout" in self.consumers[name])
            fails = fate == "always" or (fate == "flaky" and count % 3)
            error = Fail("poison") if fate == "fail" else OSError("broken") if fails else None
            return (
                self._history.now(),
                HANG_S if hangs else slow_s if fate == "slow" else 0.01,
                error,
            )

        async def in_tx(fate: str, event: StreamEvent, tx: TxHandle) -> None:
            at, seconds, error = begin(event, fate)
            await tx.enqueue_tx("effects", {"consumer": name, "offset": event.offset, "at": at})
            await asyncio.sleep(seconds)
            if error:
                raise error

        async def without_tx(fate: str, event: StreamEvent) -> None:
            at, seconds, error = begin(event, fate)
            if style == "saving" and fate != "lost":
                await process.store.stream(STREAM).save_offset(name, event.offset)
            await asyncio.sleep(seconds)
            if error:
                raise error
            self._note(name, "handled", event.offset, at)

        def plain(fate: str, event: StreamEvent) -> None:
            at, seconds, error = begin(event, fate)
            time.sleep(seconds)
            if error:
                raise error
            self._note(name, "handled", event.offset, at)

        handlers = {"tx": in_tx, "async": without_tx, "saving": without_tx, "plain": plain}
        return self._committing_handler(process, name, begin) if commits else handlers[style]

    def _committing_handler(self, process, name, begin):
        def prepare(event, fate):
            """Return the effect, the seconds to go on after it, and the errors before and after."""
            at, seconds, error = begin(event, fate)
            effect = {"consumer": name, "offset": event.offset, "at": at, "lease": process.number}
            rolls_back = event.offset % 3 == 0
            return effect, seconds, error if rolls_back else None, error

        async def committing(fate: str, event: StreamEvent) -> None:
            effect, seconds, before, after = prepare(event, fate)
            if fate != "lost":
                async with process.store.transaction() as tx:
                    await tx.enqueue_tx("effects", effect)
                    await tx.save_offset_tx(STREAM, name, event.offset)
                    _raise(before)
            await asyncio.sleep(seconds)
            _raise(after)

        def committing_plain(fate: str, event: StreamEvent) -> None:
            effect, seconds, before, after = prepare(event, fate)
            if fate != "lost":
                with process.app.store.transaction() as tx:
                    tx.enqueue_tx("effects", effect)
                    tx.save_offset_tx(STREAM, name, event.offset)
                    _raise(before)
            time.sleep(seconds)
            _raise(after)

        return committing if self.consumers[name]["style"] == "committing" else committing_plain

    async def publish(self, event):
        stream, fates = self._world.client.store.stream, event.get("fates") or ["ok"]
        if gap := event.get("gap"):
            await self.request("leave a gap", lambda: stream("other").publish_many(range(gap)))
        done = await self.request(f"publish {fates}", lambda: stream(STREAM).publish_many(fates))
        self.published |= zip(done.answer, fates, strict=True)

    # -- the faults -----------------------------------------------------------------------

    async def apply(self, event):
        """Aim a fault at the process that last ran its `leader`, and record the saved offsets."""
        await asyncio.sleep(event.get("after", 0))
        if (leader := self._leaders.get(event.get("leader"))) in (workers := self._world.workers):
            event = event | {"worker": workers.index(leader)}
        if "target" not in event or event["target"] in self.consumers:
            await getattr(self, event["do"])(event)
        for each in await self._world.client.store.stream(STREAM).consumers():
            self._note(each.consumer, "saved", each.offset)

    async def write_in_vain(self, client):
        await client.store.stream(STREAM).publish_many(["lost"] * 2)

    async def deafen(self, event):
        """Drop a process's notifications until its listener reconnects."""
        for worker in self._workers(event):
            hub, seconds = worker.engine.signals, event.get("seconds", 2)
            self._history.note(f"{worker} gets no notifications for {seconds} s")
            self._world.trouble(worker, seconds)
            hub.fire = lambda _topic: None
            self._world.loop.call_later(seconds, vars(hub).pop, "fire", None)
            self._world.loop.call_later(seconds + 0.001, hub.fire_all, Fired.RECONNECTED)

    # -- the operator ---------------------------------------------------------------------

    async def _act(self, method, name, *args):
        """Call a method of `Fleet` for a consumer. Return `None` if it refuses."""

        async def act():
            try:
                return await getattr(self._fleet, method)(STREAM, name, *args)
            except InvalidArgument as error:
                # Only a handler that saves its own offset can keep advancing without the lock.
                saves = self.consumers[name]["style"] in _OWN_SAVES
                if "is now at offset" in str(error) and not saves:
                    self._history.violate("late commit", str(error))
                raise

        try:
            done = await self.request(f"{method} {name} {args}", act)
        except InvalidArgument as error:
            return self._history.note(f"client: {method} is refused: {error}")
        return done.answer

    def _time_of(self, method):
        """Return when the operator last called a method of the engine."""
        return next(at for at, name in reversed(self._world.client.engine.calls) if name == method)

    async def _await(self, name, condition, seconds):
        """Return a consumer's details once they meet a condition, or else `None`."""
        deadline, pause = self._history.now() + seconds, 0.02
        while self._history.now() < deadline:
            for each in await self._fleet.consumers(STREAM):
                if each.name == name and condition(each):
                    return each
            await asyncio.sleep(pause := min(2 * pause, 2))
        return None

    async def pause(self, event):
        async def watch():
            if await self._await(name, lambda each: each.state == "paused", 100):
                self._note(name, "paused")

        if await self._act("pause_consumer", name := event["target"]):
            self._watchers[name] = asyncio.create_task(watch())

    async def resume(self, event):
        if watcher := self._watchers.pop(name := event["target"], None):
            watcher.cancel()
        self._note(name, "resume")
        await self._act("resume_consumer", name)

    async def skip(self, event):
        """Skip the blocking event, or repeat the last skip."""
        name = event["target"]
        offset, is_past = self._skipped.get(name, (None, False))
        if not event.get("again"):
            blocked = await self._await(name, lambda each: each.failure, 8)
            offset, is_past = blocked and blocked.failure.offset, False
        answer = offset and await self._act("skip_event", name, offset)
        if answer:
            self._note(name, "skip", offset, self._time_of("save_offset"))
            self._skipped[name] = offset, True
        if is_past and answer is not False:
            self._history.violate("repeated skip", f"{name}: offset {offset} gave {answer}")

    async def move(self, event):
        name, to = event["target"], event.get("to", "start")
        to = to if isinstance(to, str) else int(to * max(self.published, default=0))
        if move := await self._act("move_consumer", name, to):
            self._note(name, "saved", move.previous, self._time_of("set_offset") - 5e-8)
            self._note(name, "move", move.offset, self._time_of("set_offset"))
            self._skipped[name] = self._skipped.get(name, [None])[0], False

    async def trim(self, event):
        options = {"older_than": event.get("age", 0), "keep_unread": not event.get("drops_unread")}
        stream, began = self._world.client.store.stream(STREAM), self._history.now()
        before = set(await stream.read_since(0, 1000))
        await self.request(f"trim {options}", lambda: self._fleet.trim_stream(STREAM, **options))
        for gone in sorted(before - set(await stream.read_since(0, 1000)), key=lambda e: e.offset):
            if gone.created_at > self._world.loop.now() - options["older_than"]:
                self._history.violate("trim by age", f"offset {gone.offset} was too young")
            for each in await stream.consumers():
                self._note(each.consumer, "trim", gone.offset, began)
                if options["keep_unread"] and each.offset < gone.offset:
                    self._history.violate("keep_unread", f"{each} has lost offset {gone.offset}")

    def _needs_skip(self, consumer):
        """Return whether neither a retry nor the dead-letter queue can unblock a consumer."""
        options, fate = self.consumers[consumer.name], self.published[consumer.failure.offset]
        is_hopeless = fate in {"always", "fail"} or (fate == "hang" and "timeout" in options)
        is_set_aside = "dead_letter" in options and (fate == "fail" or "max_attempts" in options)
        return is_hopeless and not is_set_aside

    async def finish(self):
        """End the faults, and resume and skip until every consumer is at the end."""
        await self.calm_down()
        for name in self.consumers:
            await self.resume({"target": name})
        seen, history = {}, self._history
        while True:
            found = await self._fleet.consumers(STREAM)
            for each in found:
                self._note(each.name, "saved", each.offset, self._time_of("list_consumers_many"))
            if not (left := [c for c in found if c.lag or c.failure or c.state != "running"]):
                return
            since = seen.setdefault(tuple(each.offset for each in found), history.now())
            if history.now() > since + RECOVERY_S:
                failure = left[0].failure and left[0].failure.offset
                text = f"{left[0].name} is {left[0].state}, lag {left[0].lag}, failure at {failure}"
                history.violate("recovers", text)
                return
            for each in left:
                if each.failure and self._needs_skip(each):
                    await self.skip({"target": each.name})
                elif each.state == "stopped":
                    await self.resume({"target": each.name})
            await asyncio.sleep(3)
