"""Current engines bypass the adapter, and older ones that build on them get the forms of 0.4."""

from attrs import evolve

from alkstore_core import EnqueueOpts, Store, open_store
from alkstore_core._policy.options import PLAIN
from alkstore_core._runtime.claim import claim_of
from alkstore_core.spi import (
    CLAIM_BYTES,
    Claim,
    FollowUp,
    NewWait,
    PlainFinish,
    Session,
    Settlement,
    Share,
)
from alkstore_core.spi.compat.adapter import optional
from alkstore_mem._engine import MemEngine

REFS = [digit * 32 for digit in "0123"]


class Forwarding:
    """Forwards every attribute, including `reads_named_fields`."""

    def __init__(self, inner):
        self.inner = inner

    def __getattr__(self, name):
        return getattr(self.inner, name)


class OlderSession(Forwarding):
    """Has the signatures of 0.4, and passes on only the fields of 0.4."""

    async def claim_many(self, shares, worker_id):
        assert 1 == CLAIM_BYTES.get()
        return await self.inner.claim_many(shares, worker_id)

    async def insert_many(self, jobs, *, wake=()):
        return await self.inner.insert_many([FollowUp(*job) for job in jobs], wake=wake)

    async def settle(self, settlements, *, wake=()):
        return await self.inner.settle([Settlement(*each) for each in settlements], wake=wake)


class NewerSession(Forwarding):
    """Reads only the named fields, as an engine that was written after 0.4 does."""

    async def insert_many(self, jobs):
        (job,) = jobs
        spec = evolve(job.spec, delay=int(job.spec.delay))
        return await self.inner.insert_many([FollowUp(*job[:2], spec, wait=job.wait)])

    async def settle(self, settlements):
        (each,) = settlements
        fields = (each.queue, Claim(*each.claim), each.action, int(each.delay))
        copy = Settlement(*fields, wait=each.wait, finished=each.finished)
        return await self.inner.settle([copy])


class WrappingEngine(Forwarding):
    """An engine that wraps a bundled one."""

    @property
    def auto(self):
        return OlderSession(self.inner.auto)


class InheritingEngine(MemEngine):
    """An engine that extends a bundled one."""

    async def open(self):
        await super().open()
        self.auto = OlderSession(self.auto)


async def check_fields(store):
    """Check the effect of `max_bytes`, `wait` and both kinds of `finished`."""
    session, jobs = store._runtime.session(), []
    for ref in REFS[:3]:
        await store.queue("q").enqueue({}, EnqueueOpts(headers={"alkstore-ref": ref}))
    for _ in range(3):
        (job,) = (await session.claim_many([Share({"q": 9}, 9)], "w", max_bytes=1)).jobs
        jobs.append(job)
    assert CLAIM_BYTES.get() is None

    plain = [PlainFinish(REFS[n], jobs[n], 1.0, 2.0, ("q", None, 2**40, "[]")) for n in (0, 1)]
    for job, finished in zip(jobs, (plain[0], plain[1].row()), strict=False):
        await session.settle([Settlement("q", claim_of(job), "ack", finished=finished)])
    assert [each.row() for each in plain] == sorted(await session.get_finished(REFS))

    waits = [NewWait("group", 5), NewWait("lock", 7)]
    spec = evolve(PLAIN.resolve(EnqueueOpts(headers={"alkstore-ref": REFS[3]})), delay=999)
    await session.insert_many([FollowUp("q", b"1", spec, wait=waits[0])])
    release = Settlement("q", claim_of(jobs[2]), "release", wait=waits[1])
    await session.settle([release._replace(delay=999)])
    assert waits == sorted(wait[:2] for _, wait in await session.locate_waits(REFS))


async def test_bundled_engine_needs_no_compatibility_adapter(store):
    """Engines written for release 0.4 are called through a compatibility adapter. A store that is
    opened on one of alkstore's own engines has no such adapter, and calls the engine directly.
    """
    assert optional(store._runtime.session()) is store._runtime.engine.auto
    assert store._runtime.adapter is None
    await check_fields(store)


async def test_older_engine_that_wraps_a_bundled_one_keeps_newer_features(url):
    """A third-party engine has the method signatures of release 0.4, and forwards each call to one
    of alkstore's own engines. Features that those signatures have no parameter for, such as keeping
    finished jobs, still work on the third-party engine.
    """
    async with Store(WrappingEngine(open_store(url)._runtime.engine)) as store:
        await check_fields(store)


async def test_older_subclass_of_a_bundled_engine_keeps_working():
    """A third-party subclass of the memory engine overrides methods with their signatures from
    release 0.4. Features that those signatures have no parameter for, such as keeping finished
    jobs, still work on that subclass.
    """
    async with Store(InheritingEngine(None, None)) as store:
        await check_fields(store)


async def test_engine_subclass_receives_fields_added_after_0_4():
    """Some fields, such as a job's reason for waiting, were added to the engine interface after
    release 0.4. A third-party subclass of the memory engine reads them, without declaring so
    through the `reads_named_fields` flag. alkstore still passes those fields to the subclass.
    """

    class Subclass(MemEngine):
        async def open(self):
            await super().open()
            self.auto = NewerSession(self.auto)

    async with Store(Subclass(None, None)) as store:
        await check_fields(store)


async def test_default_claim_many_limits_bytes(store):
    """The default `claim_many`, for engines that implement only `claim`, obeys `max_bytes`. With a
    limit of one byte, it claims just one of three jobs.
    """
    for _ in range(3):
        await store.queue("q").enqueue({})
    shares = [Share({"q": 9}, 9)]
    claimed = await Session.claim_many(store._runtime.session(), shares, "w", max_bytes=1)
    assert (1, []) == (len(claimed.jobs), claimed.empty)
    assert CLAIM_BYTES.get() is None
