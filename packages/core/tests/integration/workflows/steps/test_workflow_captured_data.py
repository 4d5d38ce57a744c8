"""The data that a step captures is compared, and a replay must not forget a change in place."""

import asyncio
import contextlib
import dataclasses
import functools
import itertools
import json
import threading
from decimal import Decimal
from unittest import mock

import pytest
from deployment_rig import assert_held
from flow_rig import on_memory

from alkstore_core._store.job_records import layout
from alkstore_core._store.records import Records, record
from alkstore_core._workflows.engine.checkpoint import Checkpoint
from alkstore_core._workflows.engine.forks import checkpoints
from alkstore_core._workflows.strict import captured
from alkstore_core.worker import App, Fail, TaskFailed, current_job
from alkstore_mem.testing import drain

pytestmark = on_memory


@dataclasses.dataclass
class Order:
    """Data that a step can change."""

    total: int = 100

    def discount(self) -> None:
        """Change the order in place."""
        self.total -= 20

    async def pay(self, job):
        """Count the runs, and capture `self` in a step."""
        self.total += 1
        await job.step("pay", lambda: bool(self))


def discount(order):
    """Change an order in place."""
    order.total -= 20


def counted(function):
    """Decorate a function with a wrapper that has a counter of its own."""
    calls = []

    @functools.wraps(function)
    def wrapper():
        calls.append(1)
        return function()

    return wrapper


def _via_helper(batch):
    def send():
        return len(batch)

    return send


FORMS = {
    "variable": lambda batch: [lambda: len(batch)],
    "default": lambda batch: [lambda batch=batch: len(batch)],
    "keyword default": lambda batch: [lambda *, batch=batch: len(batch)],
    "decorated": lambda batch: [counted(lambda: len(batch))],
    "argument": lambda batch: [asyncio.to_thread, lambda: len(batch)],
    "inner lambda": lambda batch: [(lambda inner: lambda: inner() + 0)(lambda: len(batch))],  # noqa: PLC3002
}


def mailing(make, form="variable", *changed):
    """Return a workflow whose step captures `make()`."""

    async def body(job):
        job.changed(*changed)
        await job.step("send", *FORMS[form](make()))
        await job.wait_for("go")

    return body


@pytest.mark.parametrize("form", FORMS)
async def test_other_captured_data_holds_the_job_until_a_rollback(site, form):
    """The reason names the variable."""
    await site.start(mailing(lambda: [1, 2], form))
    assert_held(await site.redeploy(mailing(lambda: [1, 2, 3], form)), "captures 'batch'")
    await site.redeploy(mailing(lambda: [1, 2], form))
    assert (await site.go()).state == "succeeded"


async def test_each_step_of_a_loop_is_compared(site):
    """The variable has other data in each round, and only the last round differs in the replay."""
    users = ["a", "b"]

    async def body(job):
        for n, user in enumerate(users):
            await job.step(f"mail-{n}", lambda: user)  # noqa: B023
        await job.wait_for("go")

    await site.start(body)
    users[1] = "c"
    assert_held(await site.go(), "step 'mail-1'", "captures 'user'")


async def test_another_range_holds_the_job(site):
    """The digest of an argument has only its class."""
    await site.start(mailing(lambda: range(2)))
    assert_held(await site.redeploy(mailing(lambda: range(4))), "captures 'batch'")


@pytest.mark.parametrize(("changed", "checks"), [(["send"], True), ([], False)])
async def test_a_declaration_or_the_option_allows_other_data(site, changed, checks):
    """The step then counts as done."""
    await site.start(mailing(lambda: [1]))
    site.deploy(mailing(lambda: [2], "variable", *changed), check_arguments=checks)
    assert (await site.go()).state == "succeeded"


async def test_a_function_inside_the_workflow_is_compared_and_watched(store):
    """One assigns a variable that had no value, and the other captures a changing one."""
    app, ticks = App(store), itertools.count()

    @app.workflow
    async def assigns() -> None:
        def load():
            nonlocal total
            total = 5

        total: int
        await current_job().step("load", load)

    @app.workflow
    async def captures() -> None:
        def show():
            return tick

        tick = next(ticks)
        await current_job().step("show", show)

    await assigns.enqueue()
    await captures.enqueue()
    errors = " ".join(str(each.error) for each in await drain(app, collect_errors=True))
    assert "the variable 'total' changed" in errors
    assert "captures 'tick'" in errors


async def test_an_added_field_is_no_difference(site):
    """It has its default. Another value in an old field still holds the job."""
    later = dataclasses.make_dataclass("Order", [("total", int, 100), ("note", str, "")])
    await site.start(mailing(lambda: [Order(5)]))
    assert_held(await site.redeploy(mailing(lambda: [later(6)])), "captures 'batch'")
    await site.redeploy(mailing(lambda: [later(5)]))
    assert (await site.go()).state == "succeeded"


async def test_a_step_that_release_1_0_has_saved_is_not_compared(site, store):
    """Its record does not describe what it has captured."""
    await site.start(mailing(lambda: [1]))
    records = Records(store)
    stored = await records.get(layout.step(site.ref.id, "send", "value"))
    saved = json.loads(stored.value)
    del saved["captured"]
    assert await records.replace(stored, record(stored.key, saved, 60, site.ref.id))
    site.deploy(mailing(lambda: [2]))
    assert (await site.go()).state == "succeeded"


async def test_healthy_closures_are_not_held(site):
    """They use loop variables, an accumulator, clients, and state that outlives the run."""
    runs, cache, site.order = 0, {}, Order()

    async def body(job):
        nonlocal runs
        runs += 1
        cache[runs], alias, total, seen = runs, cache, 0, []
        lock, client = threading.Lock(), None

        for n in range(3):
            total += await job.step(f"add-{n}", lambda: n + total + len(seen))  # noqa: B023
            seen.append(total)
        await job.step("outer", lambda: runs + len(cache) + len(alias))
        await job.step("opaque", lambda: lock.locked() or bool(job))
        await job.step("factory", _via_helper([runs]))
        await job.step("unset", lambda: client or runs)
        await site.order.pay(job)
        return seen

    await site.start(body, replay=True)
    assert await site.result() == [0, 2, 8]


async def test_a_captured_orm_object_is_not_read(site):
    """Its fields differ in each run, like those of a row that was loaded again."""
    mapped = dataclasses.make_dataclass("Row", [("id", int)], namespace={"_sa_class_manager": None})

    async def body(job):
        row = mapped(site.do(len(site.effects)))
        await job.step("use", lambda: bool(row))

    assert (await site.start(body, replay=True)).state == "succeeded"


async def test_a_client_that_a_step_creates_is_no_change(store):
    """The variable had no data before the step, and has none after it."""
    app = App(store)

    @app.workflow(keep_result=60)
    async def flow() -> None:
        def connect():
            nonlocal client
            client = client or threading.Lock()

        client = None
        await current_job().step("connect", connect)

    ref = await flow.enqueue()
    await drain(app)
    assert (await ref.status()).state == "succeeded"


async def test_a_variable_that_keeps_the_change_is_not_compared(site):
    """The list belongs to the test, although the workflow reaches it through an object."""

    async def body(job):
        effects = site.effects
        await job.step("note", lambda: effects.append(1))

    assert ((await site.start(body, replay=True)).state, site.effects) == ("succeeded", [1])


def _fail(order):
    discount(order)
    raise Fail


CHANGES = {
    "argument 1": lambda job, order: job.step("cut", discount, order),
    "keyword arguments": lambda job, order: job.step("cut", discount, order=order),
    "variable 'order'": lambda job, order: job.step("cut", lambda: discount(order)),
    "step 'cut': its argument": lambda job, order: job.step("cut", _fail, order),
    "step 'all/0/cut'": lambda job, order: job.map(
        "all", lambda each: job.step("cut", discount, each), [order, Order()]
    ),
}


def checkout(site, change, *, is_corrected=False):
    """Return a workflow that charges an order which a step has changed."""

    async def body(job):
        order = Order()
        job.changed(*["cut"] * is_corrected)
        with contextlib.suppress(TaskFailed):
            await CHANGES[change](job, order)
        order.total = 80 if is_corrected else order.total
        await job.wait_for("go")
        await job.step("charge", site.do, order.total)

    return body


@pytest.mark.parametrize("change", CHANGES)
async def test_a_replay_without_the_change_is_held(site, change):
    """The first run has the change, so it goes on."""
    assert (await site.start(checkout(site, change))).last_error is None
    assert_held(await site.go(), change, "changed during the call")
    assert site.effects == []


@pytest.mark.parametrize("decorator", ["workflow", "task"])
@pytest.mark.parametrize("source", ["argument", "step", "replayed step", "client"])
async def test_a_method_that_changes_its_object(store, decorator, source):
    """The job is held if every run decodes that object anew. A client may count its calls."""
    app, client = App(store), Order()

    def load() -> dict[str, list[Order]]:
        return {"orders": [Order()]}

    @getattr(app, decorator)(name="flow")
    async def flow(given: Order) -> None:
        job = current_job()
        loaded = (await job.step("load", load))["orders"][0]
        if source == "replayed step":
            await job.sleep("first", 1)
        await job.step("cut", {"argument": given, "client": client}.get(source, loaded).discount)
        await job.sleep("nap", 1)

    ref = await flow.enqueue(Order())
    await drain(app, advance=True, replay=False, collect_errors=True)
    error = (await ref.status()).last_error or ""
    assert ("its method's object changed during the call" in error) == (source != "client")
    assert bool(error) == (source != "client")


async def test_the_advice_for_a_change_gives_the_right_charge(site):
    """The workflow makes the change itself, and declares the step."""
    await site.start(checkout(site, "argument 1"))
    await site.go()
    await site.redeploy(checkout(site, "argument 1", is_corrected=True))
    assert (await site.result(), site.effects) == (None, [80])


async def test_a_change_by_another_branch_does_not_hide_the_steps_own(site):
    """The replay changes the order too, but not as the step has."""

    async def cut(order):
        await asyncio.sleep(0.05)
        order["total"] -= 20

    async def body(job):
        order = {"total": 100}

        async def count():
            order["stock"] = await job.step("count", int)

        await job.parallel("both", lambda: job.step("cut", cut, order), count)
        await job.wait_for("go")

    await site.start(body)
    assert_held(await site.go(), "changed during the call")


async def test_a_variable_that_the_step_changes_is_still_compared(site):
    """A deploy has extended the list from which the step takes an item."""

    def mailing(users):
        async def body(job):
            left = list(users)
            await job.step("mail", lambda: site.do(left.pop()))
            await job.wait_for("go")

        return body

    await site.start(mailing("ab"))
    site.deploy(mailing("abc"))
    assert_held(await site.go(), "captures 'left'")


async def test_changes_by_branches_that_end_together_are_not_held(site):
    """One of them changes the data again between the end of the other's call and its turn."""

    async def fetch(number, _stats):
        await asyncio.sleep(0.05 * bool(number))

    async def body(job):
        stats = {"done": 0}

        async def branch(number):
            await job.step("fetch", fetch, number, stats)
            stats["done"] += 1

        await job.map("all", branch, range(3))
        await job.wait_for("go")

    await site.start(body)
    assert (await site.go()).state == "succeeded"


async def test_changes_at_the_start_of_branches_are_not_held(site):
    """Calls end while other branches start and end, in no particular order."""

    async def fetch(number, _stats):
        await asyncio.sleep(number % 7 / 2000)

    async def body(job):
        stats = {"started": 0, "done": 0}

        async def branch(number):
            stats["started"] += 1
            await job.step("fetch", fetch, number, stats)
            stats["done"] += 1

        await job.map("all", branch, range(60))
        await job.wait_for("go")

    await site.start(body)
    assert (await site.go()).state == "succeeded"


async def test_a_passing_value_in_another_branch_does_not_hide_a_lost_change(site):
    """For a moment, the replay has the value that the step has left. It ends with another."""
    returned = asyncio.Event()

    async def take(stock):
        await returned.wait()
        stock["n"] -= 1

    async def body(job):
        stock = {"n": 5}

        async def sell():
            await job.step("take", take, stock)

        async def lend():
            await job.step("ask", int)
            stock["n"] -= 1
            await job.step("lend", int)
            stock["n"] += 1
            returned.set()

        await job.parallel("both", sell, lend)
        await job.wait_for("go")

    await site.start(body)
    assert_held(await site.go(), "changed during the call")


async def test_a_replay_examines_the_data_of_each_step_once(site, monkeypatch):
    """Otherwise the replay of a wide `map` would block the event loop for minutes."""

    async def fetch(number, _found):
        await asyncio.sleep(number / 500)

    async def body(job):
        found = []

        async def branch(number):
            await job.step("fetch", fetch, number, found)
            found.append(number)

        await job.map("all", branch, range(30), concurrency=None)
        await job.wait_for("go")

    await site.start(body)
    examined, changed = [], captured.Watch.changed
    monkeypatch.setattr(captured.Watch, "changed", lambda w: examined.append(w) or changed(w))
    assert (await site.go()).state == "succeeded"
    assert 0 < len(examined) == len(set(examined))


@pytest.mark.parametrize("is_passed", [False, True])
async def test_a_loser_unwinds_at_the_same_place_in_a_replay(site, is_passed):
    """Other branches go on while the winner is being saved, which a replay does not wait for."""
    logs = []

    delays = itertools.cycle([0, 1, 5, 2, 0, 9, 3])

    async def work(_log):
        for _ in range(next(delays)):
            await asyncio.sleep(0)

    async def body(job):
        log = []

        async def loser():
            try:
                await job.wait_for("never")
            finally:
                log.append("lost")

        async def racer():
            for number in range(4):
                winner = functools.partial(job.step, "win", work, None)
                await job.race(f"race {number}", winner=winner, loser=loser)

        async def worker():
            for number in range(20):
                await job.step(f"work {number}", work, log if is_passed else None)
                log.append(number)

        await job.parallel("all", racer, worker, worker, worker)
        logs.append(log)
        await job.wait_for("go")

    await site.start(body)
    assert (await site.go()).state == "succeeded"
    assert len(logs) > 1
    assert all(log == logs[0] for log in logs)


async def test_a_loser_that_an_older_worker_has_stopped_gets_no_turn(site, monkeypatch):
    """The race is still open, and a later step has seen what the loser's `finally` has changed."""
    failures = [ConnectionError()]

    def send():
        if failures:
            raise failures.pop()

    async def body(job):
        log, has_lost = [], asyncio.Event()

        async def loser():
            try:
                await job.wait_for("never")
            finally:
                log.append("lost")
                has_lost.set()

        async def item(_):
            await job.step("prepare", int)
            await job.step("wait", has_lost.wait)
            await job.step("count", int, len(log))
            await job.using(backoff=600).step("send", send)

        async def winner():
            await job.step("win", asyncio.sleep, 0.05)

        await job.race("race", winner=winner, loser=loser, batch=lambda: job.map("all", item, [0]))
        await job.wait_for("go")

    def write_as_before(point, *args, **fields):
        fields.pop("stops", None)
        return write(point, *args, **fields)

    write = Checkpoint.write
    with monkeypatch.context() as older:
        older.setattr(Checkpoint, "write", write_as_before)
        older.setattr(checkpoints, "_await_stop", mock.AsyncMock())
        site.deploy(body)
        site.ref = await site.flow.enqueue()
        await drain(site.app, collect_errors=True, replay=False)
    assert not failures
    assert (await site.go()).state == "succeeded"


async def test_a_change_by_another_branch_is_not_held(site):
    """Branches add to a list while the steps that were given it are running."""

    async def slow(_seen, turns):
        for _ in range(turns):
            await asyncio.sleep(0)

    async def body(job):
        seen = []

        async def branch(turns):
            seen.append("start")
            await job.step("given", slow, seen, turns)
            seen.append(turns)
            await job.step("captured", lambda: slow(seen, turns))

        await job.map("all", branch, [300, 1, 100])
        await job.wait_for("go")

    await site.start(body, replay=True)
    assert (await site.go()).state == "succeeded"


@pytest.mark.parametrize(("kind", "count"), [(str, 1), (Decimal, 6)])
async def test_a_large_list_is_not_described_for_each_of_its_items(site, monkeypatch, kind, count):
    """Its budget lasts for three steps. Built-in data is described again only if it changes."""
    sizes, text_of = [], captured.text_of

    def counting(value):
        sizes.append(len(text := text_of(value)))
        return text

    async def body(job):
        users = list(map(kind, range(1000, 2000)))
        for n in range(10):
            await job.step(f"mail-{n}", lambda: len(users))

    monkeypatch.setattr(captured, "text_of", counting)
    monkeypatch.setattr(captured, "BUDGET", 15_000)
    await site.start(body)
    assert sum(size > 1000 for size in sizes) == count


@pytest.mark.parametrize("decorator", ["workflow", "task"])
async def test_branches_get_the_callers_own_items(site, decorator):
    """What a branch changes in its item, outside steps, is in the caller's list in every run."""

    async def body(job):
        orders = [Order(), Order(200)]

        async def add_tax(order):
            order.total += await job.step("tax", lambda: order.total // 5)

        await job.map("all", add_tax, orders)
        return sum(order.total for order in orders)

    await site.start(body, decorator, replay=True)
    assert await site.result() == 360
