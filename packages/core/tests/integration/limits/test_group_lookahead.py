"""The commit that ends a job releases the next one of its group, from an earlier read."""

import json

import pytest
from flow_rig import leftovers, stored_job
from task_rig import running
from waiting import until

from alkstore_core._state.flows import releasing
from alkstore_core._state.flows.lookahead import Lookahead
from alkstore_core._state.flows.rechecks import Progress, Recheck
from alkstore_core._state.waits import locate_waits
from alkstore_core._store.job_records import layout
from alkstore_core._store.records import Records
from alkstore_core._workflows import put_off_checks
from alkstore_core._workflows.watcher import Watcher
from alkstore_core.spi import Settlement
from alkstore_core.support.stored_names import ACTIVE_PREFIX, GROUP_HEADER, RECHECK_PREFIX
from alkstore_core.worker import App

GROUP = layout.group_of({GROUP_HEADER: "g"})
on_sql = pytest.mark.parametrize("url", ["sqlite", "postgres"], indirect=True)
on_memory = pytest.mark.parametrize("url", ["mem"], indirect=True)


class Rig:
    """Takes the steps of a worker one at a time."""

    def __init__(self, store):
        self.store, self.records, self.lookahead = store, Records(store), Lookahead(store.mark)
        self.task = App(store).task(lambda: None, name="work").using(group="g")

    async def start(self, *options):
        """Enqueue a job for each set of options, release the first, and read the line."""
        refs = [await self.task.using(**each).enqueue() for each in options]
        await Watcher(self.records).catch_up()
        await self.read()
        return refs

    async def read(self):
        front = [each async for each in self.records.scan(layout.line(GROUP))]
        self.lookahead.note(
            GROUP, front, await locate_waits(self.records, [p.owner for p in front])
        )

    async def ack(self):
        """Claim the only ready job, and return its acknowledgement."""
        (handle,) = await self.store.queue("work").claim_batch("w", 9)
        ack = Settlement("work", handle.claim, "ack", records=[layout.watch(GROUP)])
        return self.lookahead.with_next(handle.job, ack)

    async def settle(self, ack):
        return await self.records.reader().settle([ack])

    async def released(self):
        return list(json.loads((await self.records.get(ACTIVE_PREFIX + GROUP)).value))


@pytest.fixture
def rig(store):
    """A group on the test's store."""
    return Rig(store)


@on_sql
async def test_acknowledgement_alone_makes_the_next_job_ready(rig, clock):
    """With no check in between, each job is released in turn, and keeps its age."""
    _, *others = await rig.start({}, {}, {})
    await clock.advance(1)
    for ref in others:
        assert await rig.settle(await rig.ack())
        job = await stored_job(rig.store, ref)
        assert (await rig.released(), job.run_at) == ([ref.id], job.created_at)
    assert not [key for key in await leftovers(rig.store) if key.startswith("line/")]


@on_sql
async def test_expired_claim_releases_nothing(rig, clock):
    """The first job will run again, so the second keeps waiting."""
    first, second = await rig.start({}, {})
    ack = await rig.ack()
    await clock.advance(3600)
    assert ack.resumes
    assert not await rig.settle(ack)
    assert await rig.released() == [first.id]
    assert (await stored_job(rig.store, second)).run_at > clock.now()


@on_sql
async def test_watch_skips_a_job_that_was_cancelled_after_the_read(rig):
    """The acknowledgement releases a job that is gone, and the next check moves on."""
    _, second, third = await rig.start({}, {}, {})
    await second.cancel()
    await Watcher(rig.records).catch_up()
    assert await rig.settle(await rig.ack())
    await Watcher(rig.records).catch_up()
    assert await rig.released() == [third.id]


@pytest.mark.parametrize("url", ["postgres"], indirect=True)
async def test_acknowledgement_does_not_wait_for_a_locked_job(rig):
    """An open transaction has locked the next job, which the next check then makes ready."""
    _, second = await rig.start({}, {})
    ack = await rig.ack()
    async with rig.records.transaction() as session:
        await session.reserve_jobs([ack.resumes.id])
        assert await rig.settle(ack)
    await Watcher(rig.records).catch_up()
    assert (await rig.ack()).claim.id == (await stored_job(rig.store, second)).id


@on_sql
async def test_job_that_joins_the_line_late_is_not_overtaken(rig):
    """One worker releases job 3 without having seen job 2. Another, which has read both, must not
    then release job 4, which was enqueued after job 2 had committed.
    """
    _, second, third = await rig.start({}, {}, {})
    place = layout.place(GROUP, second.id, (await stored_job(rig.store, second)).id)
    await rig.records.reader().delete_record(place.key, None)
    await rig.read()
    ack = await rig.ack()
    await rig.records.reader().put_records([place])
    await rig.start({})
    await rig.settle(ack)
    assert await rig.released() == [third.id]
    await rig.settle(await rig.ack())
    await Watcher(rig.records).catch_up()
    assert await rig.released() == [second.id]


@on_memory
@pytest.mark.parametrize("position", [0, 1])
@pytest.mark.parametrize(
    "options", [{"expires": 60}, {"group_rate_limit": "1/s"}, {"group_concurrency": 2}]
)
async def test_jobs_with_other_limits_get_a_full_check(rig, options, position):
    """Neither such a job nor the one after it is released by an acknowledgement."""
    await rig.start(*(options if n == position else {} for n in range(3)))
    assert (await rig.ack()).resumes is None


@pytest.mark.pooler
async def test_worker_runs_backlogs_in_order(store, monkeypatch):
    """A worker uses the shortcut, also on an engine that ignores `Settlement.resumes`."""
    app, seen, acks, with_next = App(store), {0: [], 1: []}, [], Lookahead.with_next
    monkeypatch.setattr(Lookahead, "with_next", lambda *a: acks.append(with_next(*a)) or acks[-1])

    async def work(n: int) -> None:
        seen[n % 2].append(n)

    tasks = [app.task(work, name=f"work{n}") for n in range(3)]
    await app.enqueue_many(tasks[n % 3].using(group=n % 2).bind(n) for n in range(30))
    async with running(app):
        await until(lambda: len(acks) == 30)
    assert seen == {0: list(range(0, 30, 2)), 1: list(range(1, 30, 2))}
    assert any(ack.resumes for ack in acks)


@on_sql
@pytest.mark.parametrize("ending", ["quiet", "idle", "shutdown"])
async def test_check_that_was_put_off_still_repairs_a_release(rig, monkeypatch, ending):
    """A long line needs no check yet, but the job that was released had been cancelled."""
    monkeypatch.setattr(put_off_checks, "QUIET_S", 0.01 if ending == "quiet" else 1000)
    _, second, third, *_ = await rig.start(*[{}] * 9)
    await second.cancel()
    watcher = Watcher(rig.records, has_backlog=lambda: ending != "idle")
    watcher.releaser.lookahead = rig.lookahead
    await rig.settle(ack := await rig.ack())
    watcher.committed(ack.records)
    assert not watcher._has_work()
    if ending != "shutdown":
        await until(watcher._has_work)
    await watcher.close()
    assert await rig.released() == [third.id]


@on_memory
async def test_check_is_not_put_off_if_the_engine_ignores_the_release(rig):
    """Only the check makes the next job ready there."""
    await rig.start(*[{}] * 9)
    watcher = Watcher(rig.records)
    watcher.releaser.lookahead = rig.lookahead
    await rig.settle(ack := await rig.ack())
    watcher.committed(ack.records)
    assert watcher._has_work()


@on_memory
async def test_group_that_another_worker_has_changed_is_only_checked_again(store, monkeypatch):
    """A plan that could not be saved neither makes a job ready nor takes it out of its line."""

    async def lose(_records, groups):
        return {group.subject for group in groups}

    rig, progress = Rig(store), Progress()
    await rig.task.enqueue()
    monkeypatch.setattr(releasing, "_save", lose)
    await releasing.Releaser(store.mark, rates=True).release(rig.records, {GROUP: 1}, progress)
    assert progress == Progress(again={GROUP})
    assert await store.queue("work").claim_one("w") is None


@on_memory
@pytest.mark.parametrize(("rates", "ready"), [(True, 1), (False, 2)])
async def test_watcher_can_ignore_the_rate_limits_of_groups(store, rates, ready):
    """`drain` relies on this to run the jobs of a limited group without waiting."""
    rig = Rig(store)
    for _ in range(2):
        await rig.task.using(group_concurrency=2, group_rate_limit="1/h").enqueue()
    await Watcher(rig.records, rates=rates).catch_up()
    assert (await store.queue("work").stats()).ready == ready


@on_memory
async def test_a_groups_next_check_is_stored_again_in_a_new_epoch(store):
    """A worker writes that record only once, but a failover may have lost it."""
    records = Records(store)
    watcher, later = Watcher(records), [Recheck(GROUP, 3600, await store.now(), None)]

    async def save_and_lose():
        await watcher._rechecks.save((), later)
        stored = [each.key async for each in records.scan(RECHECK_PREFIX)]
        for key in stored:
            await records.reader().delete_record(key, None)
        return len(stored)

    assert [await save_and_lose(), await save_and_lose()] == [1, 0]
    records.runtime.epochs.latest = "after a failover"
    watcher.follow_epoch()
    assert await save_and_lose() == 1
