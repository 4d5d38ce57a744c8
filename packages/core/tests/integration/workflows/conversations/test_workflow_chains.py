"""`ref.chain`, and cancelling a job that continues."""

import asyncio
import contextlib
from types import SimpleNamespace

import pytest
from flow_rig import engine_independent, on_memory, redrive
from task_rig import reaches, running
from waiting import until

from alkstore_core import (
    App,
    Fail,
    InvalidArgument,
    ResultUnavailable,
    TaskCancelled,
    TaskFailed,
    current_job,
)
from alkstore_core._execution import coordinator
from alkstore_core._state import chains, keys
from alkstore_core._state.flows.cancelling import request_stop
from alkstore_core._state.status import cancelled_refs
from alkstore_core._store.records import Records
from alkstore_core._tasks.refs import waiters
from alkstore_core.fleet import Fleet
from alkstore_core.spi import RecordWrite
from alkstore_mem import MemStore
from alkstore_mem.testing import drain, eager

DAY = 86_400


class Account:
    """A workflow that continues after each amount. A 0 ends it in another task, and 13 kills it."""

    def __init__(self, app, **options):
        self.app = app

        @app.task(name="close", keep_result="2h")
        def close(total: int) -> tuple[int, str]:
            return total, "closed"

        @app.workflow(name="account", **options)
        def account(total: int = 0) -> None:
            job = current_job()
            if (amount := job.receive_sync("add", int)) == 13:
                raise Fail("unlucky")
            job.publish("total", total + amount)
            job.publish(f"after-{amount}", total + amount)
            job.continue_with(account.bind(total + amount) if amount else close.bind(total))

        self.task, self.close = account, close

    async def open(self, *amounts):
        """Start a chain, let it handle some amounts, and return its first ref."""
        ref = await self.task.using(unique_key="a").enqueue()
        await self.add(ref, *amounts)
        return ref

    async def add(self, ref, *amounts):
        """Send amounts one by one."""
        for amount in amounts:
            assert await ref.chain.send("add", amount)
            await drain(self.app, collect_errors=True)


@pytest.fixture
def account(store):
    """An `Account` on the store."""
    return Account(App(store))


async def age(store, clock, seconds):
    """Let time pass, and delete the records that have expired."""
    await clock.advance(seconds)
    await Records(store).prune()


async def test_the_first_id_works_after_its_records_have_expired(account, store, clock):
    """A month later, the id still reads, sends in a transaction, and gets another task's result."""
    first = await account.open(1, 2, 3)
    await age(store, clock, 30 * DAY)
    chain = account.task.ref(first.id).chain
    assert [(await each.status()).state for each in (first, chain)] == ["unknown", "pending"]
    assert (await first.send("add", 9), await first.cancel()) == (False, False)
    assert await chain.get("total", int) == 6
    for amount in (100, 4):
        with contextlib.suppress(KeyError):
            async with store.transaction() as tx:
                assert await chain.send("add", amount, tx=tx)
                if amount == 100:
                    raise KeyError
    with pytest.raises(TimeoutError, match="not finished after 0"):
        await chain.result(0)
    await account.add(first, 0)
    await age(store, clock, 7000)
    assert (await chain.result(), (await chain.status()).state) == ((10, "closed"), "succeeded")
    assert (await chain.send("add", 1), await chain.cancel()) == (False, False)
    await age(store, clock, DAY)
    assert (await chain.status()).state == "unknown"
    with pytest.raises(ResultUnavailable):
        await chain.result()
    assert not [each async for each in Records(store).scan("passed/")]


@pytest.mark.slow
@on_memory
async def test_the_cost_does_not_grow_with_the_chain(account, store):
    """Finding the latest job takes as many reads after 30 jobs as after 2, from any of them."""

    async def reads(ref):
        calls, session = [], Records(store).reader()

        class Counting:
            def __getattr__(self, name):
                return calls.append(name) or getattr(session, name)

        latest = await chains.find_latest(Counting(), ref.id)
        assert (latest.first, latest.ref) == (first.id, (await account.task.find("a")).id)
        return len(calls)

    first = await account.open(1)
    second = await account.task.find("a")
    await account.add(first, 1)
    short = [await reads(first), await reads(second)]
    await account.add(second, *[1] * 30)
    assert [await reads(first), await reads(second)] == short == [3, 4]


@on_memory
async def test_a_chain_of_release_0_7_is_followed_by_its_links(account, store):
    """Its links do not name the first job, and its pointer has no value or has expired."""
    first, records = await account.open(1), Records(store)
    second = await account.task.find("a")
    await account.add(first, 2, 3)
    async for each in records.scan(""):
        value = "null" if each.key == f"inbox/{first.id}" else each.value
        value = value.partition(', "inbox"')[0] + "}" if each.key.endswith("successor") else value
        await records.replace(each, RecordWrite(each.key, value, each.version, 60, each.owner))
    assert [(await each.chain.status()).state for each in (first, second)] == ["pending"] * 2
    assert await second.chain.cancel()
    await (await records.writer()).delete_record(f"inbox/{first.id}", None)
    assert (await first.chain.status()).state == "cancelled"


@on_memory
async def test_get_returns_the_latest_value_of_any_job(account, store, clock):
    """A reply outlasts later jobs for the usual time, and until the next job has ended."""
    chain = (first := await account.open(1, 2, 3)).chain
    assert [await chain.get(name) for name in ("after-1", "after-3", "total")] == [1, 6, 6]
    assert await first.get("total") == 1
    await age(store, clock, DAY)
    assert await chain.get("after-3") == 6
    with pytest.raises(TimeoutError):
        await chain.get("after-1")
    assert await chain.cancel()
    assert await chain.get("total") == 6
    with pytest.raises(ResultUnavailable):
        await chain.get("never")
    await clock.advance(DAY)  # The copy has not been pruned yet.
    with pytest.raises(ResultUnavailable):
        await chain.get("total")


@on_memory
async def test_the_latest_jobs_own_value_comes_first(store):
    """The successor has published again, and has not continued."""

    @(app := App(store)).workflow
    async def count(number: int) -> None:
        (job := current_job()).publish("number", number)
        await job.wait_for("go") if number else job.continue_with(count.bind(1))

    ref = await count.enqueue(0)
    await drain(app)
    assert await ref.chain.get("number") == 1


@engine_independent
async def test_result_and_get_wait_across_jobs(account, monkeypatch):
    """Notifications end the waits, although the first task keeps no result."""
    monkeypatch.setattr(waiters, "RECHECK_S", 1000)
    chain = (await account.open()).chain
    waits = asyncio.gather(chain.result(), chain.get("after-3", timeout=None))
    async with running(account.app):
        for amount in (1, 2, 3, 0):
            assert await chain.send("add", amount)
        assert await waits == [(6, "closed"), 6]


@on_memory
async def test_result_is_woken_when_a_plain_task_hands_over(account, monkeypatch):
    """That task has no result or conversation, and so no other reason to notify anyone."""
    monkeypatch.setattr(waiters, "RECHECK_S", 1000)
    task = account.app.task(lambda: current_job().continue_with(account.close.bind(1)), name="t")
    result = asyncio.create_task((await task.enqueue()).chain.result())
    assert not (await asyncio.wait([result], timeout=0.1))[0]
    async with running(account.app):
        assert await result == (1, "closed")


@on_memory
@pytest.mark.parametrize("ending", ["cancelled", "failed"])
async def test_the_chain_shows_how_its_last_job_has_ended(account, store, clock, ending):
    """The last job has waited for longer than any record lasts by itself."""
    chain = (first := await account.open(1, 2)).chain
    await age(store, clock, 30 * DAY)
    await (chain.cancel() if ending == "cancelled" else account.add(first, 13))
    await age(store, clock, 3000)
    assert (await chain.status()).state == ending
    with pytest.raises(TaskCancelled if ending == "cancelled" else TaskFailed):
        await chain.result()
    with pytest.raises(ResultUnavailable):
        await chain.get("never", timeout=None)
    assert (await chain.cancel(), await chain.send("add", 1)) == (False, ending == "failed")


@on_memory
async def test_a_chain_of_plain_tasks_has_a_status_after_its_end(store, clock):
    """Its last job has no result to keep, and runs long after the one before it."""

    @(app := App(store)).task
    def step(left: int) -> None:
        if left:
            current_job().continue_with(step.using(delay="30d").bind(left - 1))

    chain = (await step.enqueue(1)).chain
    await drain(app)
    await age(store, clock, 30 * DAY)
    await drain(app)
    await age(store, clock, 3000)
    assert (await chain.status()).state == "succeeded"
    with pytest.raises(ResultUnavailable, match="keeps no result"):
        await chain.result()


@on_memory
async def test_a_tasks_ref_follows_only_its_own_chains(account, store, clock):
    """An id from a URL cannot reach another task's chain, but the first task still owns its own."""
    other = account.app.task(lambda: current_job().continue_with(account.task.bind()), name="o")
    stranger = account.app.task(lambda: 0, name="stranger", keep_result=60)
    first = await other.enqueue()
    await account.add(first, 1, 2)
    await age(store, clock, DAY)
    for ref in (stranger.ref(first.id), stranger.ref("../x"), account.app.ref("0" * 32)):
        chain = ref.chain
        assert (await chain.status()).state == "unknown"
        assert (await chain.send("add", 1), await chain.cancel()) == (False, False)
        for call in (chain.result(), chain.get("total")):
            with pytest.raises(ResultUnavailable):
                await call
    (live,) = await store.queue("account").jobs()
    with pytest.raises(InvalidArgument, match="belongs to task"):
        await stranger.ref(live.headers["alkstore-ref"]).chain.cancel()
    assert await first.chain.get("total") == 3
    assert await first.chain.cancel()
    assert (await first.chain.status()).state == "cancelled"


def test_the_sync_forms_work_in_eager_mode_and_on_a_shard():
    """Each message runs the latest job, although that was enqueued before the block."""
    account = Account(app := App(MemStore(), shards={"eu": MemStore()}))
    chain, other = (account.task.using(shard="eu").enqueue_sync().chain for _ in range(2))
    assert chain.send_sync("add", 1)
    drain(app)
    with eager(app):
        assert chain.send_sync("add", 2)
        assert (chain.get_sync("total", int), chain.status_sync().state) == (3, "pending")
        with pytest.raises(TimeoutError, match="eager mode does not wait"):
            chain.result_sync()
        assert chain.send_sync("add", 0)
        assert chain.result_sync() == (3, "closed")
    assert (other.cancel_sync(), other.status_sync().state) == (True, "cancelled")
    app.close_sync()


class TestQuickChain:
    """The chain continues before each read of its latest job."""

    @pytest.fixture
    def url(self):
        return "mem:"

    @pytest.fixture
    async def chain(self, account, monkeypatch):
        first, read = await account.open(1), chains._read

        async def outrun(*args):
            found = await read(*args)
            with monkeypatch.context() as patch:
                patch.setattr(chains, "_read", read)
                await account.add(first, 1)
            return found

        monkeypatch.setattr(chains, "_read", outrun)
        return first.chain

    async def test_reads_return(self, chain):
        """None of them follows it for ever."""
        assert await chain.get("total") == 3
        assert (await chain.status()).state == "running"
        with pytest.raises(TimeoutError):
            await chain.result(0)

    async def test_a_cancel_ends_it(self, account, chain, monkeypatch):
        """The request is for the chain, because none of its jobs can be found."""
        assert await chain.cancel()
        monkeypatch.undo()
        async with running(account.app):
            await reaches(chain, state="cancelled")

    async def test_a_message_reaches_it(self, account, monkeypatch):
        """The message needs only the inbox."""
        first = await account.open(1)
        moving = chains.Latest(first.id, "1" * 32, is_moving=True, queues=("account",))
        with monkeypatch.context() as patch:
            patch.setattr(chains, "find_latest", lambda *_: asyncio.sleep(0, moving))
            assert await first.chain.send("add", 5)
        await drain(account.app)
        assert await first.chain.get("total") == 6


@pytest.fixture
def purge(store):
    """A task whose second job is cancelled while it runs, unnoticed by `drain`."""
    purge = SimpleNamespace(app=App(store), rows=[], then=None)

    @purge.app.task(name="purge")
    async def task(row: int = 0) -> None:
        purge.rows.append(row)
        if purge.rows == [0, 1]:
            assert await task.ref(current_job().id).cancel()
            if purge.then == "dies":
                raise Fail
        if row < 4:
            delay = 60 if purge.then == "waits" and row else None
            current_job().continue_with(task.using(delay=delay).bind(row + 1))

    purge.task = task
    return purge


async def test_no_job_starts_after_an_accepted_cancel(purge):
    """The running job continues before its worker has seen the request."""
    chain = (await purge.task.enqueue()).chain
    await drain(purge.app)
    assert (purge.rows, (await chain.status()).state) == ([0, 1], "cancelled")


@on_memory
async def test_a_cancelled_successor_of_a_workflow_runs_only_its_clean_up(site):
    """The request for the chain is stored during the hand-over."""

    async def body(job):
        await job.step("work", site.do, "work")
        job.continue_with(site.flow.using(delay=5).bind())
        job.on_cancel(site.child.bind("undo"))

    site.deploy(body)
    site.ref = await site.flow.enqueue()
    await drain(site.app)
    await request_stop(await Records(site.store).writer(), [site.ref.id])
    await drain(site.app, advance=20)
    assert site.effects == ["work", "undo"]


@on_memory
async def test_a_request_outlasts_a_time_without_workers(purge, store, clock):
    """The next worker cancels the delayed successor, and then deletes the requests."""
    purge.then = "waits"
    chain = (await purge.task.enqueue()).chain
    await drain(purge.app)
    await Fleet(store).pause("purge")
    await age(store, clock, 3000)

    async def has_no_requests():
        await (await Records(store).writer()).signal((keys.CANCEL_CHANNEL,))
        return not await cancelled_refs(Records(store))

    async with running(purge.app):
        await reaches(chain, state="cancelled")
        await until(has_no_requests)
    assert purge.rows == [0, 1]


@engine_independent
async def test_a_redrive_is_not_cancelled_by_an_earlier_request(purge, store):
    """The job dies before a worker has seen the request. Its redrive finishes the chain."""
    purge.then = "dies"
    chain = (await purge.task.enqueue()).chain
    await drain(purge.app, collect_errors=True)
    (dead,) = await store.queue("purge").dead_jobs()
    await redrive(store, dead.headers["alkstore-ref"])
    async with running(purge.app):
        await reaches(chain, state="succeeded")
    assert purge.rows == [0, 1, 1, 2, 3, 4]


@on_memory
@pytest.mark.parametrize("read", ["locate", "find_latest"])
async def test_a_redrive_during_a_workers_check_is_not_cancelled(purge, store, monkeypatch, read):
    """The worker has read the requests, and then finds the redriven job."""
    purge.then, checked = "dies", asyncio.Event()
    chain = (await purge.task.enqueue()).chain
    await drain(purge.app, collect_errors=True)
    await Fleet(store).pause("purge")
    original, finish = getattr(coordinator, read), coordinator.Coordinator._finish_cancellations

    async def redriving(*args):
        for dead in await store.queue("purge").dead_jobs():
            await redrive(store, dead.headers["alkstore-ref"])
        return await original(*args)

    async def finishing(*args):
        await finish(*args)
        checked.set()

    monkeypatch.setattr(coordinator, read, redriving)
    monkeypatch.setattr(coordinator.Coordinator, "_finish_cancellations", finishing)
    async with running(purge.app):
        await checked.wait()
    assert (await chain.status()).state == "pending"


@on_memory
async def test_a_request_of_release_0_7_ends_the_chain(account, store):
    """It names only the successor that was running, which has continued since."""
    first = await account.open(1)
    second = await account.task.find("a")
    await account.add(first, 2, 3)
    await request_stop(await Records(store).writer(), [second.id])
    async with running(account.app):
        await reaches(first.chain, state="cancelled")


@on_memory
@pytest.mark.parametrize("is_from_0_7", [False, True])
async def test_a_cancelled_chain_is_found_for_as_long_as_its_last_job(store, clock, is_from_0_7):
    """The cancel renews the chain's record. One of release 0.7 has no time, and gets an hour."""
    chain = (first := await Account(App(store), keep_result="9d").open(1)).chain
    await age(store, clock, 30 * DAY)
    records, key = Records(store), f"inbox/{first.id}"
    if is_from_0_7:
        old = await records.get(key)
        assert await records.replace(old, RecordWrite(key, "null", old.version, 60, old.owner))
    assert await chain.cancel()
    await age(store, clock, 3000 if is_from_0_7 else 8 * DAY)
    assert (await chain.status()).state == "cancelled"
    await age(store, clock, 2 * DAY)
    assert await records.get(key) is None
