"""The records behind statuses and results: bounded reads and deletions, in any named queue."""

import asyncio
import contextlib
import tracemalloc

import pytest

from alkstore_core import EnqueueOpts, copy_store
from alkstore_core._state import keys
from alkstore_core._state.status import cancel, read_outcomes, read_status
from alkstore_core._store.records import PREVIEW_LENGTH, Records, new_id, record
from alkstore_core._tasks.refs import waiters
from alkstore_core.headers import REF_HEADER
from alkstore_core.spi import RecordWrite
from alkstore_core.sql.ops import record_pruning
from alkstore_core.support.stored_names import CANCEL_PREFIX
from alkstore_core.worker import App
from alkstore_sqlite import SqliteStore

MB = 1_000_000


@pytest.fixture
def records(store):
    """The store's records."""
    return Records(store)


@contextlib.contextmanager
def allocating_less_than(size):
    """Check the peak of Python's memory during the block."""
    tracemalloc.start()
    try:
        yield
        assert tracemalloc.get_traced_memory()[1] < size
    finally:
        tracemalloc.stop()


async def finished(records, result, task="t"):
    """Store the outcome of a job that has succeeded, and return its ref."""
    ref, outcome = new_id(), {"task": task, "state": "succeeded", "attempts": 2, "result": result}
    await records.reader().put_records([record(keys.job(ref, "outcome"), outcome, 60)])
    return ref


async def enqueued(store, queue="t", payload=None):
    """Enqueue a job with a ref, and return the ref."""
    ref = new_id()
    await store.queue(queue).enqueue(payload, EnqueueOpts(headers={REF_HEADER: ref}))
    return ref


async def test_status_loads_neither_result_nor_payload(store, records):
    """One job has a 3 MB result, and another job has a 1 MB payload. Reading the `status` of both
    jobs allocates less than 1 MB, which shows that neither large value is loaded.
    """
    task = App(store).task(name="t", keep_result=60)(lambda: None)
    done, waiting = await finished(records, "x" * 3 * MB), await enqueued(store, "t", "x" * MB)
    error = {"attempt": 1, "at": 1.0, "error": "e", "traceback": "é" * PREVIEW_LENGTH}
    await records.reader().put_records([record(keys.job(done, "error/1"), error)])
    await task.ref(done).status()
    with allocating_less_than(MB * 0.8):
        status = await task.ref(done).status()
        assert (await task.ref(waiting).status()).state == "pending"
        assert await read_outcomes(records, "t", [waiting]) == {}
    assert (status.state, status.attempts) == ("succeeded", 2)
    assert status.errors[0].traceback == error["traceback"]
    assert len((await read_status(records, done))[1]["result"]) == 3 * MB


@pytest.mark.parametrize("task", ["t", 'a,"result":'])
@pytest.mark.parametrize("order", [1, -1])
async def test_status_of_a_large_outcome_is_read_in_any_field_order(records, task, order):
    """A succeeded job's state, attempt count and large result are stored together in one JSON
    object. `read_status` returns the right state and attempt count, whether the result is the first
    or the last field of that object.
    """
    fields = {"task": task, "state": "succeeded", "attempts": 3, "result": {"a": 1, "result": 0}}
    fields["result"]["text"] = "x" * PREVIEW_LENGTH
    ref, outcome = new_id(), dict(list(fields.items())[::order])
    await records.reader().put_records([record(keys.job(ref, "outcome"), outcome)])
    status, _ = await read_status(records, ref, task)
    assert (status.state, status.attempts) == ("succeeded", 3)


async def test_cancelling_a_running_job_loads_no_payload(store, records):
    """A running job has a 1 MB payload. Cancelling the job stores a cancellation request, and
    allocates less than 1 MB, so the payload is not loaded.
    """
    ref = await enqueued(store, "t", "x" * MB)
    await records.reader().claim("t", "w", 1)
    assert await cancel(records, await records.locate_job(ref))
    with allocating_less_than(MB * 0.8):
        assert await cancel(records, await records.locate_job(ref))
    assert await records.get(CANCEL_PREFIX + ref)


@pytest.mark.repeat_on("mem")
@pytest.mark.slow
@pytest.mark.parametrize("reader", ["scan", "waiters", "copy"])
@pytest.mark.repeat_on("sqlite")
async def test_large_results_are_read_in_batches(store, records, reader, tmp_path, clock):
    """Forty jobs each have a stored result of 1 MB. Reading all forty results takes less than 32 MB
    of memory at its peak, so they are never all loaded at once. The cases read them with
    `Records.scan`, as waiting callers, and with `copy_store`.
    """
    refs = [await finished(records, "x" * MB) for _ in range(40)]

    async def length(ref):
        return len((await waiters.wait_for_outcome(records, "t", ref, 60))["result"])

    async with SqliteStore(tmp_path / "target.db", clock=clock) as target:
        with allocating_less_than(32 * MB):
            if reader == "scan":
                assert sum([len(each.value) > MB async for each in records.scan("job/")]) == 40
            elif reader == "waiters":
                assert await asyncio.gather(*map(length, refs)) == [MB] * 40
            else:
                assert (await copy_store(store, target)).records == 40


async def test_scan_returns_whole_values_in_order(records):
    """`Records.scan` and `get_many` first fetch only the start of each stored value, up to
    `PREVIEW_LENGTH`. Values just shorter and just longer than that are stored, in ASCII and in
    multi-byte text. Both methods return every value whole, in key order.
    """
    lengths = [0, *range(PREVIEW_LENGTH - 3, PREVIEW_LENGTH + 1), PREVIEW_LENGTH // 2]
    values = [f'"{letter * length}"' for length in lengths for letter in "aé\U0001f375"]
    writes = [RecordWrite(f"k{number:02}", value, "v") for number, value in enumerate(values)]
    await records.reader().put_records(writes)
    assert [each.value async for each in records.scan("k")] == values
    assert [each.value async for each in records.get_many([w.key for w in writes])] == values


async def test_pruning_deletes_a_bounded_size_per_transaction(records, clock, monkeypatch):
    """Nine job results of 1 MB each and 600 small records have expired. `Records.prune` deletes all
    of them in batches, and no batch holds more than four of the large results.
    """
    for _ in range(9):
        await finished(records, "x" * MB)
    await records.reader().put_records([record(f"small/{n}", 0, 61) for n in range(600)])
    await clock.advance(61)
    batches, prune = [], record_pruning.prune_records

    def spy(batch):
        batches.append(batch)
        return prune(batch)

    monkeypatch.setattr(record_pruning, "prune_records", spy)
    await records.prune()
    assert [sum(key.startswith("job/") for key in batch) for batch in batches] == [4, 4, 1, 0]
    assert sum(map(len, batches)) == 609
    assert await records.reader().prune_records(9) == 0


@pytest.mark.parametrize(
    ("task", "queue"), [("t", "t"), ("t", "t@mail"), ("a@b", "a@b"), ("a@b", "a@b@mail")]
)
async def test_status_lookup_by_task_name_works_in_any_queue(
    store, records, task, queue, monkeypatch
):
    """A job's status is looked up by its id and its task's name. The lookup finds the job, before
    and after it is cancelled, whether it is in the default queue or a named queue. A lookup with
    the same id and another task's name gives "unknown".
    """
    monkeypatch.setattr(waiters, "RECHECK_S", 600)
    ref = await enqueued(store, queue)
    assert (await read_status(records, ref, task))[0].state == "pending"
    assert await read_outcomes(records, task, [ref]) == {}
    waiting = asyncio.create_task(waiters.wait_for_outcome(records, task, ref, 20))
    async with records.listen(keys.result_channel(task)) as wakes, asyncio.timeout(20):
        assert await cancel(records, await records.locate_job(ref))
        await wakes.wait()
    assert (await waiting)["state"] == "cancelled"
    assert (await read_status(records, ref, task))[0].state == "cancelled"
    for other in (ref, await enqueued(store, queue)):
        assert (await read_status(records, other, "mail"))[0].state == "unknown"
        assert await read_outcomes(records, "mail", [other]) == {other: {}}


async def test_waiters_of_one_job_get_their_own_results(records):
    """Two callers that wait for one job get separate copies of its result, so that changing one
    does not affect the other.
    """
    ref = await finished(records, [1])
    first, second = await asyncio.gather(
        *(waiters.wait_for_outcome(records, "t", ref, 20) for _ in range(2))
    )
    first["result"].clear()
    assert second["result"] == [1]
