"""The check itself, in orders of events that one server cannot produce."""

import pytest

from alkstore_core._store.basis import Basis, LostCommitsError, MissingClaimError
from alkstore_core._store.fencing import fenced
from alkstore_core._store.records import PAGE, Records, record

pytestmark = pytest.mark.slow


@pytest.fixture
async def claimed(bank):
    """A claimed job's handle, a basis that relies on the record `step`, and a session."""

    @bank.task(name="work")
    async def work():
        pass

    await work.enqueue()
    handle = await bank.store.queue("work").claim_one("worker")
    basis, session = Basis(handle.job, "first"), await Records(bank.store).writer()
    await session.put_records(writes := [record("step", None)])
    basis.add_records(writes)
    return handle, basis, session


async def test_each_of_two_servers_is_checked_in_full(claimed):
    """A record that one server has may be missing on the next."""
    _, basis, session = claimed
    await basis.verify(session, "second")
    await session.delete_record("step", None)
    with pytest.raises(LostCommitsError):
        await basis.verify(session, "third")


async def test_record_that_ended_with_the_claim_is_no_loss(claimed):
    """Another worker has finished the job, so the attempt must not report lost commits."""
    handle, basis, session = claimed
    await basis.verify(session, "second")
    basis.add("pruned", "version")
    await handle.ack()
    with pytest.raises(MissingClaimError):
        await basis.verify(session, "second")
    assert not basis.is_lost


async def test_more_records_than_one_read_returns(claimed):
    """The last of them is found, and its loss is noticed."""
    _, basis, session = claimed
    await session.put_records(writes := [record(f"turn-{n:05}", None) for n in range(PAGE + 1)])
    basis.add_records(writes)
    await basis.verify(session, "second")
    await session.delete_record(writes[-1].key, None)
    with pytest.raises(LostCommitsError):
        await basis.verify(session, "third")


@pytest.mark.parametrize("write", ["swap", "put", "delete", "discard"])
async def test_own_write_that_is_not_confirmed_yet_is_no_loss(bank, claimed, write):
    """Another branch checks while a write has committed, but has not been added to the basis."""
    _, basis, session = claimed
    records, new = Records(bank.store), record("step", "newer")
    version = (await records.get("step")).version
    writer = await fenced(lambda each: each.writer(), basis)(records)
    await {
        "swap": lambda: writer.swap_records([(new, version)]),
        "put": lambda: writer.put_records([new]),
        "delete": lambda: writer.delete_record("step", version),
        "discard": lambda: writer.discard_records([("step", version)]),
    }[write]()
    assert [each.version async for each in records.get_many(["step"])] in ([new.version], [])
    await basis.verify(session, "second")
    assert not basis.is_lost


async def test_claim_that_has_expired_is_still_found(bank, claimed):
    """The job has died of it during a restart, but its run may go on until a worker stops it."""
    handle, basis, session = claimed
    await handle.fail("max attempts exceeded")
    await basis.verify(session, "second")
    assert not basis.is_lost
