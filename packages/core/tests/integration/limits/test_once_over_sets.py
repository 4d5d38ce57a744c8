"""A task that numbers its `once` calls in a loop over a set argument handles each item once."""

import asyncio
import contextlib
from dataclasses import dataclass
from random import Random

import asyncpg
import pytest
from flow_rig import on_memory, settle

from alkstore_core import App, Retry, current_job
from alkstore_core._state import keys
from alkstore_core._store.job_records import layout
from alkstore_core._store.records import Records, record
from alkstore_core._tasks.definition import hashes
from alkstore_core._workflows.engine import once_orders, set_arguments
from alkstore_mem.testing import drain

SALT = [0]
READ_LOCKS = """
SELECT count(*) FROM pg_locks JOIN pg_class ON oid = relation
WHERE mode = 'SIReadLock' AND pid = pg_backend_pid() AND relname LIKE '%records%'
"""


@dataclass(frozen=True)
class Account:
    """Has another hash after `move`, as text has in another process."""

    name: str

    def __hash__(self):
        return Random(f"{SALT[0]} {self.name}").getrandbits(60)


def accounts(count=12, prefix="old"):
    """Return a set of accounts."""
    return {Account(f"{prefix}{number:02}") for number in range(count)}


def names(items):
    """Return the sorted names of accounts."""
    return sorted(each.name for each in items)


def move():
    """End the attempt, and run the next one as if in another process."""
    SALT[0] += 1
    raise Retry(delay=0)


def popped(items):
    """Yield the items of a set by removing them."""
    while items:
        yield items.pop()


async def once(name, *, commits=True):
    """Call `once` in a transaction of its own."""
    with contextlib.suppress(InterruptedError):
        async with current_job().store.transaction() as tx:
            is_new = await current_job().once(tx, name)
            if not commits:
                raise InterruptedError
    return is_new


async def copies(store):
    """Count the records that have an order of the running job's sets."""
    return len(await Records(store).read_all(f"{layout.steps(current_job().id)}sets-"))


async def put(store, *writes):
    """Store records, as another worker would."""
    await (await Records(store).writer()).put_records(writes)


@pytest.fixture(autouse=True)
def _first_process():
    SALT[0] = 0


async def test_only_a_retry_after_a_commit_gets_the_saved_order(store, caplog):
    """An attempt rolls `once` back. The next does too, commits three and fails. It still has a
    built-in set, and saves its order once, which the third attempt gets.
    """
    app, runs = App(store), []

    @app.task
    async def credit(items: set[Account]) -> None:
        await once("undone", commits=False)
        for number in range(3 * bool(runs)):
            await once(number)
        runs.append((type(items) is set, await copies(store), list(items)))
        if len(runs) < 3:
            move()

    await credit.enqueue(accounts())
    await drain(app, advance=True)
    assert [each[:2] for each in runs] == [(True, 0), (True, 1), (False, 1)]
    assert runs[0][2] != runs[1][2] == runs[2][2]
    assert "order" not in caplog.text


CHANGES = {
    "none": lambda _: None,
    "grow": lambda items: items.update(accounts(9, "new")),
    "intersect": lambda items: items.intersection_update(accounts(7)),
}


@pytest.mark.slow
@on_memory
@pytest.mark.parametrize("large", [3, 1000])
@pytest.mark.parametrize("first", [None, "once", "step"])
@pytest.mark.parametrize("loop", [iter, popped])
@pytest.mark.parametrize("change", CHANGES)
async def test_each_item_is_credited_once(store, monkeypatch, change, loop, first, large):
    """A job may change its set, also after a step or `once`, and fails twice in its loop."""
    monkeypatch.setattr(set_arguments, "LARGE_SET", large)
    app, paid = App(store), []

    @app.task
    async def credit(items: set[Account]) -> None:
        if first:
            await (once("first") if first == "once" else current_job().step("first", int))
        CHANGES[change](items)
        for number, item in enumerate(loop(items)):
            if await once(number):
                paid.append(item)
                if number in {3, 5}:
                    move()

    await credit.enqueue(accounts())
    await drain(app, advance=True)
    CHANGES[change](expected := accounts())
    assert names(paid) == names(expected)


@on_memory
async def test_changes_that_cannot_be_followed_are_reported(store, caplog):
    """A job adds to its set before each of many `once` calls, and then pops two items at a time.
    It saves a limited number of orders, and only its retry warns.
    """
    app, saved = App(store), []

    @app.task
    async def crawl(items: set[Account]) -> None:
        for number in range(30):
            items.add(Account(f"new{number}"))
            await once(number)
        items.update(accounts(9, "more"))
        await once(len([items.pop(), items.pop()]) + 100)
        saved.append(await copies(store))
        if len(saved) == 1:
            assert "another order" not in caplog.text
            move()

    await crawl.enqueue(accounts())
    await drain(app, advance=True)
    assert saved == [set_arguments.MAX_RECORDS] * 2
    assert caplog.text.count("keeps changing a set") == caplog.text.count("may pop from") == 1


async def test_a_run_that_another_delivery_overtakes_starts_over(store):
    """Another delivery commits the first credit, in its own order, after this one has started. This
    one follows that order without using an attempt, even if it catches every exception.
    """
    app, paid = App(store), []

    @app.task(max_attempts=1)
    async def credit(items: set[Account]) -> None:
        if not paid:
            ref, order = current_job().id, {"items": list(range(12))[::-1]}
            marker = record(keys.once(ref, "0"), None, 60, ref)
            await put(store, marker, record(f"{layout.steps(ref)}sets-once", order, 60, ref))
            paid.append("old11")
        for number, item in enumerate(items):
            with contextlib.suppress(BaseException):
                paid.extend([item.name] * await once(number))

    await credit.enqueue(accounts())
    assert await settle(app) == []
    assert paid == names(accounts())[::-1]


@on_memory
@pytest.mark.parametrize("seed", ["random", "7"])
async def test_markers_of_an_earlier_release_are_reported(store, monkeypatch, caplog, seed):
    """A job has a marker but no order. Its items have their own hash, so with any seed it keeps
    the order of 0.7. That marker does not make it start over.
    """
    monkeypatch.setattr(hashes, "SEED_IS_FIXED", seed.isdigit())
    app, runs = App(store), []

    @app.task
    async def credit(items: set[Account]) -> None:
        runs.append([each.name for each in items] == names(items))
        assert [await once(name) for name in "01"] == [False, True]

    ref = await credit.enqueue(accounts())
    await put(store, record(keys.once(ref.id, "0"), None, 60, ref.id))
    await drain(app)
    assert runs == [False]
    assert "without the order of its set" in caplog.text


@pytest.mark.slow
@pytest.mark.parametrize("level", ["read_committed", "repeatable_read", "serializable"])
async def test_concurrent_transactions_do_not_conflict(postgres_store, postgres_url, level):
    """A job calls `once` in two transactions at a time. Neither waits for the other or fails, and
    later ones add no copy of the order.
    """
    app = App(postgres_store)
    one, two = [await asyncpg.connect(postgres_url) for _ in range(2)]

    @app.task(keep_result=60, max_attempts=1)
    async def credit(items: set[Account]) -> int:
        for number in range(len(items)):
            async with one.transaction(isolation=level), two.transaction(isolation=level):
                assert await current_job().once(one, f"a{number}")
                assert await asyncio.wait_for(current_job().once(two, f"b{number}"), 20)
                assert not await one.fetchval(READ_LOCKS)
        return await copies(postgres_store)

    try:
        ref = await credit.enqueue(accounts(3))
        await drain(app)
        assert await ref.result() == 2
    finally:
        await asyncio.gather(one.close(), two.close())


@pytest.mark.slow
async def test_a_retry_in_a_tests_transaction_does_not_start_over(postgres_store, postgres_url):
    """Both attempts use one transaction, which never commits. The second finds the first marker."""
    app, own, results = App(postgres_store), await asyncpg.connect(postgres_url), []

    @app.task
    async def credit(_items: set[Account]) -> None:
        results.append(await current_job().once(own))
        if len(results) == 1:
            move()

    try:
        await own.transaction().start()
        await credit.enqueue(accounts())
        await asyncio.wait_for(drain(app), 20)
    finally:
        await own.close()
    assert results == [True, False]


@on_memory
async def test_a_change_that_keeps_the_size_is_noticed(store):
    """A job replaces all items of its set between two calls of `once`. Its retry has that order."""
    app, orders = App(store), []

    @app.task
    async def credit(items: set[Account]) -> None:
        await once("before")
        items ^= accounts() | accounts(prefix="new")
        orders.append(list(items))
        if await once("after"):
            move()

    await credit.enqueue(accounts())
    await drain(app, advance=True)
    assert orders[0] == orders[1]


@on_memory
@pytest.mark.parametrize("seed", range(8))
async def test_each_item_of_a_work_list_is_credited_once(store, seed):
    """A job pops an item for each `once`, and adds others, so that earlier sizes come back."""
    app, random, paid = App(store), Random(seed), []
    found = {name: random.randrange(3) for name in names(accounts(6))}
    SALT[0], failures = 10 * seed, random.sample(range(7), 2)

    @app.task
    async def credit(items: set[Account]) -> None:
        await once("first")
        items.add(Account("fee"))
        for number, item in enumerate(popped(items)):
            if await once(number):
                paid.append(item.name)
                if number in failures:
                    move()
            items.update(accounts(found.get(item.name, 0), item.name))

    await credit.enqueue(accounts(6))
    await drain(app, advance=True)
    assert len(paid) == len(set(paid)) == 7 + sum(found.values())


@on_memory
async def test_a_retry_with_the_same_hashes_keeps_built_in_sets(store):
    """A retry in the same process gets a built-in set, as in 0.7, until another has committed."""
    app, salts, built_in = App(store), [0, 1, 0], []

    @app.task(max_attempts=4)
    async def credit(items: set[Account]) -> None:
        built_in.append(type(items) is set)
        await once(len(salts))
        if salts:
            SALT[0] = salts.pop(0)
            raise Retry(delay=0)

    await credit.enqueue(accounts())
    await drain(app, advance=True)
    assert built_in == [True, True, False, False]


@pytest.mark.slow
async def test_a_serializable_transaction_reads_only_after_many_copies(
    postgres_store, postgres_url, monkeypatch
):
    """One transaction has many `once` calls. It takes no read lock until its copies are large."""
    monkeypatch.setattr(once_orders, "SPARE_BYTES", 120)
    app, own, locks = App(postgres_store), await asyncpg.connect(postgres_url), []

    @app.task(keep_result=60)
    async def credit(items: set[Account]) -> int:
        async with own.transaction(isolation="serializable"):
            for item in items:
                await current_job().once(own, item.name)
                locks.append(await own.fetchval(READ_LOCKS))
        return await copies(postgres_store)

    try:
        ref = await credit.enqueue(accounts())
        await drain(app)
    finally:
        await own.close()
    assert 1 < locks.count(0) == await ref.result() < 12


@pytest.mark.slow
@on_memory
@pytest.mark.parametrize("shape", ["put back", "in steps", "repeated"])
async def test_a_retry_pops_the_same_items_beside_steps_and_rollbacks(store, shape):
    """A work list has `once` calls before a step, inside some steps, or repeated after a rollback.
    Its second attempt is in the same process, and its third pops the same items in another.
    """
    app, runs = App(store), []

    @app.task
    async def credit(items: set[Account]) -> None:
        runs.append(run := [])
        for number in range(min(6 * len(runs), 12)):
            run.append(item := items.pop())
            if shape == "repeated" and len(runs) == 1:
                await once(number, commits=False)
            is_step = shape == "in steps" and number % 2
            await (current_job().step(str(number), once, number) if is_step else once(number))
            if shape != "put back":
                items.add(Account(f"{item.name}+"))
            elif number % 2:
                items.add(run[-2])
                await current_job().step(str(number), int)
        if len(runs) < 3:
            SALT[0] += len(runs) - 1
            raise Retry(delay=0)

    for _ in range(6):
        runs.clear()
        await credit.enqueue(accounts(8))
        await drain(app, advance=True)
        assert (runs[0], runs[1]) == (runs[2][:6], runs[2])


@on_memory
async def test_a_retry_that_another_delivery_overtakes_starts_over(store):
    """A retry meets a marker that is newer than its read, and so reads the markers again."""
    app, attempts = App(store), []

    @app.task
    async def credit(_items: set[Account]) -> None:
        attempts.append((job := current_job()).job.attempts)
        if await once(0):
            move()
        await put(store, record(keys.once(job.id, "1"), None, 60, job.id))
        await once(1)

    await credit.enqueue(accounts())
    await drain(app, advance=True)
    assert attempts == [1, 2, 2]
