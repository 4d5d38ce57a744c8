"""A task gets built-in sets as arguments, and a job with checkpoints keeps their order."""

import asyncio
import itertools
import json
import os
import subprocess
import sys
from dataclasses import dataclass
from random import Random

import attrs
import pydantic
import pytest
from flow_rig import engine_independent, on_memory
from task_rig import reaches, running
from waiting import until

from alkstore_core import App, Retry, current_job
from alkstore_core._execution.attempt import TaskAttempt
from alkstore_core._store.job_records import layout
from alkstore_core._store.records import Records
from alkstore_core._workflows.engine.replayed_sets import SavedSets
from alkstore_core._workflows.engine.set_arguments import MAX_RECORDS
from alkstore_mem.testing import drain

WORDS = {f"user{number}" for number in range(16)}


@dataclass
class Audience:
    """A class with a set in it."""

    users: frozenset[str]


Holder = attrs.make_class("Holder", ["users"])


class Letter(pydantic.BaseModel):
    """A model that can change while it is in a set."""

    attempts: int = 0
    to: str

    def __hash__(self):
        return hash(self.to)


@pytest.fixture
def app(store):
    """An App without tasks."""
    return App(store)


def retry_once():
    """End the job's first attempt."""
    if current_job().job.attempts == 1:
        raise Retry("again", delay=0)


@on_memory
@pytest.mark.parametrize("replay", [False, True])
async def test_a_task_without_checkpoints_gets_built_in_sets(app, replay):
    """A task without checkpoints gets sets as arguments, and returns one. They are built-in sets
    in both of its attempts, even if it was sent a signal, and so is its result.
    """
    classes = []

    @app.task(keep_result=60)
    async def plain(users: set[str], audience: Audience) -> set[str]:
        classes.append((type(users), type(audience.users)))
        retry_once()
        return users

    ref = await plain.enqueue(WORDS, Audience(frozenset(WORDS)))
    await ref.signal("unused")
    await drain(app, advance=True, replay=replay)
    assert classes == [(set, frozenset)] * 2
    assert type(await ref.result()) is set


CHANGES = {
    "none": lambda _: None,
    "add": lambda users: users.add("owner"),
    "grow": lambda users: users.update(f"new{number}" for number in range(9)),
    "discard": lambda users: users.discard("user3"),
    "peek": lambda users: users.add(users.pop()),
    "subtract": lambda users: users.difference_update(sorted(WORDS)[:10]),
    "intersect": lambda users: users.intersection_update(sorted(WORDS)[::3]),
}


def popped(users):
    """Yield the items of a set by removing them."""
    while users:
        yield users.pop()


@on_memory
@pytest.mark.parametrize("after_a_step", [False, True])
@pytest.mark.parametrize("loop", [iter, popped])
@pytest.mark.parametrize("change", CHANGES)
async def test_each_item_of_a_changed_set_gets_one_step(app, change, after_a_step, loop):
    """A job may change the set that it got, before or after a step. It then numbers a step for each
    item, and waits after the second. Each item gets exactly one step, and no attempt fails.
    """
    mailed = []

    @app.task(max_attempts=1)
    async def mail(*, users: set[str]) -> None:
        if after_a_step:
            await current_job().step("first", int)
        CHANGES[change](users)
        for number, user in enumerate(loop(users)):
            await current_job().step(f"mail-{number}", mailed.append, user)
            if number == 1:
                await current_job().sleep("pause", 60)

    await mail.enqueue(users=WORDS)
    await drain(app, advance=True)
    CHANGES[change](expected := set(WORDS))
    assert sorted(mailed) == sorted(expected)


@on_memory
@pytest.mark.parametrize("change", CHANGES)
async def test_a_job_that_never_waits_runs_once(app, change):
    """A job may change its set in a step, and then has a step for each item. Its function is called
    once, with a built-in set.
    """
    classes = []

    @app.task
    async def mail(users: set[str]) -> None:
        classes.append(type(users))
        await current_job().step("change", CHANGES[change], users)
        for user in users:
            await current_job().step(user, int)

    await mail.enqueue(WORDS)
    await drain(app)
    assert classes == [set]


@engine_independent
async def test_branches_that_change_a_set_together_save_its_order(app):
    """Concurrent branches each add to the job's set before a step. The function runs only twice,
    before and after a wait, and finds the items in the same order both times.
    """
    orders = []

    @app.task
    async def mail(users: set[str]) -> None:
        async def add(number):
            users.add(f"new{number}")
            await current_job().step(f"step-{number}", int)

        await current_job().step("first", int)
        await current_job().map("each", add, list(range(5)))
        orders.append(list(users))
        await current_job().sleep("pause", 60)

    await mail.enqueue(WORDS)
    await drain(app, advance=True)
    first, replayed = orders
    assert first == replayed


@on_memory
@pytest.mark.parametrize("seed", range(10))
async def test_each_item_of_a_growing_work_list_gets_one_step(app, seed):
    """A job pops an item from its set for each numbered step, adds the items that the step returns,
    and waits twice at random points. Each item gets exactly one step.
    """
    random, visited = Random(seed), []
    found = {word: [f"{word}-{n}" for n in range(random.randrange(3))] for word in sorted(WORDS)}
    pauses = random.sample(range(20), 2)

    def visit(page):
        visited.append(page)
        return found.get(page, [])

    @app.task
    async def crawl(todo: set[str]) -> None:
        for number, page in enumerate(popped(todo)):
            todo.update(await current_job().step(f"visit-{number}", visit, page))
            if number in pauses:
                await current_job().sleep(f"pause-{number}", 60)

    await crawl.enqueue(WORDS)
    await drain(app, advance=True)
    assert sorted(visited) == sorted([*WORDS, *itertools.chain(*found.values())])


@on_memory
async def test_several_replays_pop_the_same_items(app):
    """A job adds to its set, and waits for a signal between popping each item and its step. Each
    item gets exactly one step, although every replay writes the record of a wait again.
    """
    mailed = []

    @app.task
    async def mail(users: set[str]) -> None:
        CHANGES["grow"](users)
        for number, user in enumerate(popped(users)):
            await current_job().wait_for(f"ok-{number}")
            await current_job().step(f"mail-{number}", mailed.append, user)

    ref = await mail.enqueue(WORDS)
    CHANGES["grow"](expected := set(WORDS))
    for number in range(len(expected)):
        await drain(app)
        await ref.signal(f"ok-{number}")
    await drain(app)
    assert sorted(mailed) == sorted(expected)


@on_memory
async def test_a_replay_tells_two_orders_of_the_same_items_apart(app):
    """A job loops over its set, grows it, shrinks it to the same items and loops again. A replay
    gets both orders, and `attrs.asdict` can copy the set there.
    """
    runs = []

    @app.task
    async def mail(users: set[str]) -> None:
        runs.append(
            [
                list(users),
                sorted(attrs.asdict(Holder(users))["users"]),
            ]
        )
        await current_job().step("first", int)
        users.update(extra := {f"new{number}" for number in range(200)})
        users.difference_update(extra)
        runs[-1].append(list(users))
        await current_job().sleep("pause", 60)

    await mail.enqueue(WORDS)
    await drain(app, advance=True)
    first, replayed = runs
    assert first == replayed


@on_memory
async def test_a_set_that_keeps_growing_saves_a_limited_number_of_orders(app, store):
    """A job adds an item to its set before each of many steps. It stops saving their order after a
    while, and runs every step.
    """
    visited = []

    @app.task
    async def crawl(seen: set[str]) -> None:
        for number in range(3 * MAX_RECORDS):
            seen.add(f"page{number}")
            await current_job().step(f"visit-{number}", visited.append, number)
        await current_job().wait_for("end")

    ref = await crawl.enqueue(WORDS)
    await drain(app)
    saved = [each async for each in Records(store).scan(f"{layout.steps(ref.id)}sets-")]
    assert (len(saved), len(visited)) == (MAX_RECORDS, 3 * MAX_RECORDS)


@on_memory
async def test_a_replay_that_pops_other_items_is_held(app):
    """A job adds to its set, and pops all items before its next checkpoint. Its replay cannot tell
    their order, so it is held before a saved step answers for other items.
    """

    @app.task
    async def mail(users: set[str]) -> None:
        CHANGES["grow"](users)
        await current_job().step("mail", list, [users.pop() for _ in range(len(users))])
        await current_job().sleep("pause", 60)

    ref = await mail.enqueue(WORDS)
    await drain(app, advance=True, collect_errors=True)
    assert "its arguments differ" in (await ref.status()).last_error


@on_memory
async def test_a_replay_has_the_order_of_nested_sets_their_items_and_their_differences(app):
    """A job changes an item of a set, and loops over a nested set and over differences of sets. In
    the same process, a replay finds all of them in the order of the first run.
    """
    orders = []

    @app.task
    async def mail(letters: set[Letter], users: set[str], audience: Audience) -> None:
        next(iter(letters)).attempts += 1
        differences = [list(each - {"user3"}) for each in (users, audience.users)]
        orders.append([list(letters), list(audience.users), differences])
        await current_job().sleep("pause", 60)

    many = {f"user{number}" for number in range(300)}
    await mail.enqueue({Letter(to=each) for each in WORDS}, many, Audience(frozenset(many)))
    await drain(app, advance=True)
    first, replayed = orders
    assert first == replayed


@engine_independent
@pytest.mark.parametrize("fork", ["asyncio", "map"])
async def test_branches_that_begin_together_save_one_order(app, fork):
    """A job's first checkpoints are in concurrent branches, one for each item of its set. A replay
    gives each branch the value of its own item.
    """

    @app.task(keep_result=60)
    async def mail(users: set[str]) -> bool:
        job = current_job()
        if fork == "map":
            values = await job.map("each", lambda user: job.step("echo", str, user), list(users))
        else:
            steps = (job.step(f"echo-{n}", str, user) for n, user in enumerate(users))
            values = await asyncio.gather(*steps)
        if job.attempt == 1:
            raise Retry("again")
        return values == list(users)

    ref = await mail.enqueue(WORDS)
    await drain(app, advance=True)
    assert await ref.result()


@on_memory
async def test_a_switch_to_a_workflow_keeps_the_order(store):
    """A job begins under `App.task`, and a deploy changes the decorator to `App.workflow`. The job
    keeps the order of its first run.
    """
    orders = []

    async def mail(users: set[str]) -> None:
        orders.append(list(users))
        await current_job().sleep("pause", 60)

    await (before := App(store)).task(mail, name="mail").enqueue(WORDS)
    await drain(before)
    (after := App(store)).workflow(mail, name="mail")
    await drain(after, advance=True)
    assert len(orders) > 1
    assert all(order == orders[0] for order in orders)


@on_memory
async def test_a_job_that_is_cancelled_before_it_gets_its_sets_does_not_start(app, monkeypatch):
    """A job is cancelled while its worker reads whether it has checkpoints. Its function is not
    called, and the job is cancelled.
    """
    calls, is_reading = [], asyncio.Event()

    async def read_slowly(*_):
        is_reading.set()
        await until(lambda: cancelled)

    def cancel(attempt):
        real_cancel(attempt)
        cancelled.add(attempt.ref)

    real_cancel, cancelled = TaskAttempt.cancel, set()
    monkeypatch.setattr(SavedSets, "read", read_slowly)
    monkeypatch.setattr(TaskAttempt, "cancel", cancel)

    @app.task
    async def mail(users: set[str]) -> None:
        calls.append(users)

    ref = await mail.enqueue(WORDS)
    async with running(app):
        await is_reading.wait()
        await ref.cancel()
        await reaches(ref, state="cancelled")
    assert calls == []


PROGRAM = """
import json, sys
from alkstore_core import App, current_job
from alkstore_mem.testing import drain

app = App(sys.argv[1])

@app.task(name="mail")
def mail(users: set[str]) -> None:
    for number, user in enumerate(users):
        current_job().step_sync(f"mail-{number}", print, json.dumps(user))
        if number == 7:
            current_job().wait_for_sync("go")

if sys.argv[2:]:
    app.ref(sys.argv[2]).signal_sync("go")
else:
    print(json.dumps(mail.enqueue_sync({f"user{number}" for number in range(16)}).id))
drain(app)
"""


@pytest.mark.slow
def test_another_process_continues_a_loop_over_a_set(tmp_path):
    """A job waits in the middle of a loop over its set, and a process that hashes text differently
    continues it. Each item gets exactly one step.
    """

    def run(seed, *ref):
        command = [sys.executable, "-c", PROGRAM, f"sqlite:///{tmp_path}/app.db", *ref]
        output = subprocess.check_output(command, env=os.environ | {"PYTHONHASHSEED": seed})
        return map(json.loads, output.splitlines())

    ref, *before = run("1")
    assert len(before) == 8
    assert sorted([*before, *run("2", ref)]) == sorted(WORDS)
