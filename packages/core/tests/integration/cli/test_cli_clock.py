"""Commands compute ages and cutoffs with the store's clock, even if this machine's differs."""

import asyncio
import json

import pytest
from click.testing import CliRunner

from alkstore_core import EnqueueOpts, ManualClock, QueueOpts, open_store
from alkstore_core.cli import _open_store as opening
from alkstore_core.cli._root import root
from alkstore_sqlite import SqliteStore

pytestmark = [pytest.mark.oldest, pytest.mark.usefixtures("blocking_calls")]

DAY = 86_400


@pytest.fixture
def clock():
    """A clock in November 2023."""
    return ManualClock()


@pytest.fixture
def do(path, clock):
    """Return a function that runs `work(store)` on a store with the test's clock."""

    def do(work):
        async def within():
            async with SqliteStore(path, clock=clock) as store:
                return await work(store)

        return asyncio.run(within())

    return do


@pytest.fixture
def alkstore(path, clock, monkeypatch):
    """Run the command in this process, on a store with the test's clock."""
    monkeypatch.setattr(opening, "open_store", lambda url: open_store(url, clock=clock))

    def run(*arguments):
        return CliRunner().invoke(
            root,
            [*map(str, arguments)],
            prog_name="alkstore",
            env={"ALKSTORE_URL": f"sqlite:///{path}", "COLUMNS": "120"},
        )

    return run


async def dies(store):
    """Enqueue a job and dead-letter it."""
    queue = store.queue("mail", QueueOpts(max_attempts=1))
    await queue.enqueue(1)
    await (await queue.claim_one("w")).fail("no such address")


def test_purge_before_counts_back_from_the_stores_time(do, alkstore, clock):
    """The database's clock differs from this machine's. `alkstore dead purge --before 7d` goes by
    the database's clock, and deletes only jobs that have been dead for more than seven days. A
    `--before` time that is in the database's future is a usage error.
    """
    do(dies)
    asyncio.run(clock.advance(7 * DAY))
    do(dies)

    spared = alkstore("dead", "purge", "mail", "--yes", "--json", "--before", "8d")
    future = alkstore("dead", "purge", "mail", "--yes", "--before", clock.now() + 1)
    asyncio.run(clock.advance(1))
    purged = alkstore("dead", "purge", "mail", "--yes", "--json", "--before", "7d")

    assert {"purged": 0} == json.loads(spared.stdout)
    assert (2, True) == (future.exit_code, "is in the future" in future.stderr)
    assert {"purged": 1} == json.loads(purged.stdout)
    assert 1 == do(lambda store: store.queue("mail").stats()).dead


def test_ages_are_computed_with_the_stores_clock(do, alkstore, clock):
    """The database's clock differs from this machine's. Commands such as `alkstore jobs` and
    `alkstore locks` compute relative times, like "due in 50s", from the database's clock.
    """

    async def fill(store):
        await store.queue("mail").enqueue(1, EnqueueOpts(delay=60))
        await store.stream("orders").publish(1)
        await store.try_lock("reindex", "host-1", 60)
        await store.schedule("tidy", "@every 1m", "nightly", None)

    do(fill)
    asyncio.run(clock.advance(10))

    for arguments, words in [
        (("jobs", "mail"), "due in 50s"),
        (("jobs", "mail", "--id", 1), "(in 50s)"),
        (("stream", "read", "orders"), "10s ago"),
        (("locks",), "in 50s"),
        (("schedules",), "in 50s"),
        (("status",), "in 50s"),
    ]:
        done = alkstore(*arguments)
        assert words in done.stdout, done.output
    assert clock.now() == json.loads(alkstore("status", "--json").stdout)["at"]


def test_jobs_and_status_agree_on_expired_jobs_and_claims(do, alkstore, clock):
    """One job's claim has expired, and another job is past its `expires` time. `alkstore jobs`
    lists them as "claim expired 7s ago" and "expired 8s ago". `alkstore status` counts one job of
    each kind, and none as ready.
    """

    async def fill(store):
        queue = store.queue("mail", QueueOpts(visibility_timeout_s=3))
        await queue.enqueue(1)
        await queue.claim_one("w")
        await queue.enqueue(2, EnqueueOpts(expires=2))
        await store.queue("later").enqueue(3, EnqueueOpts(delay=60))

    do(fill)
    asyncio.run(clock.advance(10))

    lapsed, expired = json.loads(alkstore("jobs", "mail", "--json").stdout)["jobs"]
    assert ("processing", "lapsed") == (lapsed["state"], lapsed["standing"])
    assert ("pending", "expired") == (expired["state"], expired["standing"])
    mail = json.loads(alkstore("status", "--json").stdout)["queues"][1]
    assert (1, 1, 0) == (mail["lapsed"], mail["expired"], mail["ready"])
    shown = alkstore("jobs", "mail").stdout
    assert "claim expired 7s ago" in shown
    assert "expired 8s ago" in shown
    assert "pending (claim expired)" in alkstore("jobs", "mail", "--id", 1).stdout
    assert "the end of its delay" in alkstore("jobs", "later").stdout


def test_doctor_warns_when_the_stores_clock_is_behind(do, alkstore):
    """The database's clock is behind this machine's, and a schedule is due in a minute by the
    database's clock. `alkstore doctor` warns about the clock, but does not report the schedule as
    late.
    """
    do(lambda store: store.schedule("tidy", "@every 1m", "nightly", None))

    findings = json.loads(alkstore("doctor", "--json").stdout)["findings"]

    (clock,) = [finding for finding in findings if finding["code"] == "clock"]
    assert ("warning", True) == (clock["severity"], "behind this machine's" in clock["message"])
    assert "schedules" in {finding["code"] for finding in findings}
