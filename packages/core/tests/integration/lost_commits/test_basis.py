"""The check itself, in orders of events that one server cannot produce."""

import pytest

from alkstore_core._store.basis import Basis, LostCommitsError, MissingClaimError
from alkstore_core._store.records import Records, record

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
