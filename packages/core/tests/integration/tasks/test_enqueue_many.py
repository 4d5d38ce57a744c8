"""`Task.bind` and `App.enqueue_many`."""

import asyncio

import pytest
from task_rig import OnEveryEngine

from alkstore_core import InvalidArgument
from alkstore_core.worker import App
from alkstore_mem.testing import drain


@pytest.fixture
def seen():
    """The values that `note` has run with."""
    return []


@pytest.fixture
def note(app, seen):
    """A task that records and returns its argument."""

    @app.task(name="note", keep_result=60)
    async def note(value: object):
        seen.append(value)
        return value

    return note


class TestEnqueueMany(OnEveryEngine):
    """`enqueue_many` stores the same jobs as separate calls would, but atomically."""

    async def test_bound_call_copies_its_arguments_and_is_reusable(self, app, note, seen):
        """`Task.bind` prepares a call with a list argument, and the caller then changes the list.
        Enqueuing that call three times creates three jobs, and each receives the list as it was
        before the change.
        """
        value = [1]
        call = note.bind(value)
        value.append(2)
        refs = [await call.enqueue(), *await app.enqueue_many([call, call])]
        await drain(app)
        assert seen == [[1]] * 3
        assert len({ref.id for ref in refs}) == 3

    async def test_refs_and_jobs_are_in_the_order_of_the_calls(self, app, note, store):
        """`enqueue_many` is given a sequence of task calls. It stores one job for each call in that
        order, and returns the jobs' refs in the same order.
        """
        values = ['é"\\\0', None, *range(20)]
        refs = await app.enqueue_many(note.bind(value) for value in values)
        jobs = await store.queue("note").jobs(limit=99)
        assert [job.headers["alkstore-ref"] for job in jobs] == [ref.id for ref in refs]
        await drain(app)
        assert [await ref.result() for ref in refs] == values
        assert await app.enqueue_many([]) == []

    async def test_each_call_keeps_its_task_and_options(self, app, note, store, clock):
        """One `enqueue_many` batch mixes calls of two tasks, and one call has options such as a
        delay and a priority. Each job goes to its own task's queue, and gets only the options of
        its own task and call.
        """

        @app.task(name="mail", queue="bulk", priority=4, max_attempts=9)
        def mail():
            pass

        options = {"delay": 5, "expires": 50, "priority": -2, "headers": {"a": "b"}}
        await app.enqueue_many([note.using(**options).bind(1), mail.bind(), note.bind(2)])
        first, second = await store.queue("note").jobs()
        (other,) = await store.queue("mail@bulk").jobs()
        now = clock.now()
        assert (first.run_at, first.expires_at, first.priority) == (now + 5, now + 50, -2)
        assert first.headers["a"] == "b"
        assert (second.run_at, second.expires_at, second.priority) == (now, None, 0)
        assert (other.priority, other.max_attempts) == (4, 9)
        assert first.id < other.id < second.id

    async def test_unique_keys_hold_inside_and_across_batches(self, app, note, seen):
        """In `enqueue_many`, a call is a duplicate if a pending job or an earlier call in the batch
        has the same unique key. The key of a job that has finished can be used again.
        """

        def keyed(key, value):
            return note.using(unique_key=key).bind(value)

        await keyed("finished", "before").enqueue()
        await drain(app)
        held = await keyed("held", "holder").enqueue()
        calls = [keyed("new", 1), keyed("held", 2), note.bind(3), keyed("new", 4)]
        refs = await app.enqueue_many([*calls, keyed("finished", 5), keyed("finished", 6)])
        assert [ref.duplicate for ref in refs] == [False, True, False, True, False, True]
        assert (refs[1], refs[3], refs[5]) == (held, refs[0], refs[4])
        await drain(app)
        assert set(seen) == {"before", "holder", 1, 3, 5}

    async def test_concurrent_batches_share_their_keys(self, app, note, store):
        """Two `enqueue_many` calls run concurrently with the same 30 unique keys, in opposite
        orders. Only 30 jobs are created, and both callers get the same ref for each key.
        """
        calls = [note.using(unique_key=key).bind(key) for key in range(30)]
        first, second = await asyncio.gather(app.enqueue_many(calls), app.enqueue_many(calls[::-1]))
        assert first == second[::-1]
        assert len(await store.queue("note").jobs(limit=99)) == 30

    async def test_batch_commits_with_the_transaction(self, app, note, store, seen):
        """`enqueue_many` is called with a transaction as `tx`. Its jobs are stored if that
        transaction commits, and not if it rolls back.
        """
        with pytest.raises(ZeroDivisionError):  # noqa: PT012
            async with store.transaction() as tx:
                await app.enqueue_many([note.bind(1), note.bind(2)], tx=tx)
                await app.enqueue_many([note.bind(3), note.using(tx=tx).bind(4)])
                raise ZeroDivisionError
        async with store.transaction() as tx:
            await app.enqueue_many([note.bind(5)], tx=tx)
        await drain(app)
        assert seen == [5]

    async def test_a_bad_call_enqueues_nothing(self, app, note, store):
        """One item in a batch for `enqueue_many` is invalid. For example, it has a bad priority, or
        is a bare task instead of a call made with `bind`. `enqueue_many` raises, and stores none of
        the batch's jobs.
        """
        foreign = App("mem:").task(name="foreign")(lambda: None)
        with pytest.raises(TypeError, match=r"calls\[1\] is <Task note>.*bind"):
            await app.enqueue_many([note.bind(1), note])
        with pytest.raises(InvalidArgument, match="priority"):
            await app.enqueue_many([note.bind(1), note.using(priority="high").bind(2)])
        with pytest.raises(InvalidArgument, match="'foreign' belongs to an App with another store"):
            await app.enqueue_many([note.bind(1), foreign.bind()])
        with pytest.raises(InvalidArgument, match="pass one transaction"):
            await app.enqueue_many([note.using(tx=object()).bind(1)], tx=object())
        assert await store.queue("note").jobs() == []

    async def test_batch_larger_than_one_statement_keeps_its_order(self, app, note, store):
        """`enqueue_many_sync` is given five calls with 1.5 MB of arguments each, which is too much
        for one SQL statement. All five jobs are stored, in the same order as the refs that are
        returned.
        """
        calls = [note.using(priority=n // 2).bind(str(n) * 1_500_000) for n in range(5)]
        refs = await asyncio.to_thread(app.enqueue_many_sync, calls)
        jobs = await store.queue("note").jobs()
        assert [job.headers["alkstore-ref"] for job in jobs] == [ref.id for ref in refs]
