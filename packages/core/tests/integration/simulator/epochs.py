"""Give any engine the methods with which the Postgres engine notices lost commits."""


class EpochSession:
    """Wraps a real session, and answers with the epoch of the simulated `Database`."""

    def __init__(self, database, real):
        self._database = database
        self._real = real

    def __getattr__(self, name):
        return getattr(self._real, name)

    async def read_epoch(self):
        return self._database.epoch

    async def claim_many(self, *args, **kwargs):
        return (await self._real.claim_many(*args, **kwargs))._replace(epoch=self._database.epoch)

    async def claim_ahead(self, *args, **kwargs):
        return (await self._real.claim_ahead(*args, **kwargs))._replace(epoch=self._database.epoch)

    async def add_records_in(self, epoch, writes):
        return await self._real.add_records(writes) if epoch == self._database.epoch else None

    async def swap_records_in(self, epoch, swaps):
        return await self._real.swap_records(swaps) if epoch == self._database.epoch else None

    async def put_records_in(self, epoch, writes):
        if is_current := epoch == self._database.epoch:
            await self._real.put_records(writes)
        return is_current

    async def discard_records_in(self, epoch, versions):
        if epoch != self._database.epoch:
            return None
        found = await self._real.get_records([key for key, _ in versions])
        skipped = await self._real.discard_records(versions)
        return len({(each.key, each.version) for each in found} & set(versions) - skipped)

    async def _is_reissued(self, queue, claim):
        """Return whether another claim has got the id and attempt of a lost one."""
        job = self._database.history.losses and await self._real.get_job(queue, claim.id)
        is_alike = job and job.claimed_at and job.attempts == claim.attempt
        return is_alike and getattr(claim, "claimed_at", None) not in {None, job.claimed_at}

    async def admitted(self, settlements):
        """Return copies of the settlements that `settle` may try, without their epoch."""
        found = []
        for each in settlements:
            is_current = each.epoch in {None, self._database.epoch}
            if is_current and not await self._is_reissued(each.queue, each.claim):
                found.append(each._replace(epoch=None))
        return found

    async def settle(self, settlements, **kwargs):
        return await self._real.settle(settlements, **kwargs) if settlements else 0

    async def extend_many(self, claims, seconds):
        return [
            not await self._is_reissued(*each)
            and all(await self._real.extend_many([each], seconds))
            for each in claims
        ]

    async def has_lost(self, progress):
        stream, consumer, saved, event = progress
        if await self._real.get_offset(stream, consumer) < saved:
            return True
        if event is None:
            return False
        if 0 < (await self._real.bounds(stream)).first <= event.offset:
            return _identity(await self._real.read(stream, event.offset - 1, 1)) != _identity(
                [event]
            )
        return await self._real.last_issued_offset() < event.offset

    async def save_progress(self, progress, offset):
        return not await self.has_lost(progress) and await self._real.save_progress(
            progress, offset
        )

    async def _owns(self, name, owner):
        return any((e.name, e.owner) == (name, owner) for e in await self._real.list_locks())

    async def renew_as(self, name, owner, *args):
        return await self._owns(name, owner) and await self._real.renew_as(name, owner, *args)

    async def release_lock_as(self, name, owner, token):
        return await self._owns(name, owner) and await self._real.release_lock_as(
            name, owner, token
        )


def _identity(events):
    return [(each.offset, each.created_at, each.payload) for each in events]
