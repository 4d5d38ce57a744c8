"""The count of jobs that a new worker could start, in the gauge and in `status`."""

import io
import re

from rich.console import Console
from task_probes import LONG_CLAIM, WithProbes
from task_rig import running

from alkstore_core.cli._render.dashboard import board
from alkstore_core.cli._render.json_fields import status_fields
from alkstore_core.cli._snapshots import take_snapshot
from alkstore_core.fleet import Fleet
from alkstore_core.prometheus import metrics_text


async def startable(store):
    """Return the counts that are not zero, and check that the gauge and `status` agree."""
    pattern = r'^alkstore_queue_startable_jobs{kind=".*",queue="(.*)"} (.*)'
    series = re.findall(pattern, await metrics_text(store), re.MULTILINE)
    found = {queue: float(count) for queue, count in series if float(count)}
    fields = status_fields(await take_snapshot(store, counts_only=True), None)
    assert fields["startable"] == sum(each["startable"] for each in fields["queues"])
    assert fields["startable"] == sum(found.values())
    return found


async def has_column(store):
    """Return whether the table of tasks has the column."""
    console = Console(file=(text := io.StringIO()), width=200)
    console.print(*board(await take_snapshot(store), None))
    return "startable" in text.getvalue()


class TestStartableJobs(WithProbes):
    """What holds a ready job back is subtracted."""

    async def test_limits_count_with_and_without_a_worker(self, app, store, clock, gates):
        """Running jobs use up a concurrency limit, and recent starts a rate limit."""
        rated = gates.task(app, "rated", rate_limit="2/m", **LONG_CLAIM)
        shared = {"shared_limit": "crm", "global_concurrency": 3, **LONG_CLAIM}
        push, pull = (gates.task(app, name, **shared) for name in ("push", "pull"))
        await app.enqueue_many([rated.bind()] * 9 + [push.bind()] * 2)
        async with running(app):
            await gates.have_started(4)
            await Fleet(store).pause("push")
            await app.enqueue_many([push.bind()] * 9)
            assert await startable(store) == {}
        await Fleet(store).resume("push")
        await app.enqueue_many([pull.bind()] * 2)
        assert await startable(store) == {"pull": 2, "push": 1}
        await clock.advance(70)
        assert await startable(store) == {"pull": 2, "push": 1, "rated": 2}

    async def test_running_jobs_use_up_the_room(self, app, store, gates):
        """The worker is full, and the limit has room for one more job."""
        task = gates.task(app, "t", global_concurrency=3, concurrency=2, **LONG_CLAIM)
        await app.enqueue_many([task.bind()] * 9)
        async with running(app):
            await gates.have_started(2)
            assert await startable(store) == {"t": 1}

    async def test_pauses_delays_and_expired_claims(self, app, store, clock):
        """A job whose claim has expired counts. `status` has the column if jobs are held back."""
        task = app.task(lambda: None, name="t", queue="mail")
        await app.enqueue_many([task.bind(), task.bind(), task.using(delay=9999).bind()])
        await store.queue("t@mail").claim_one("gone")
        await clock.advance(100)
        assert (await startable(store), await has_column(store)) == ({"t@mail": 2}, False)
        await Fleet(store).pause("mail")
        assert (await startable(store), await has_column(store)) == ({}, True)
        await store.outbox("t").enqueue(1)
        assert await startable(store) == {"t": 1}
