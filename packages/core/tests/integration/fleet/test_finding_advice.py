"""The advice for jobs that do not start follows from their backlog and their workers' health."""

import asyncio
import json
import sys

import attrs
import pytest
from fleet_rig import START

from alkstore_core import EnqueueOpts, ManualClock, StopToken
from alkstore_core._app.supervisor.parent import Slot, Supervisor
from alkstore_core._app.supervisor.settings import Settings
from alkstore_core._state.crash_loops import LOOP_S
from alkstore_core._state.statistics.history import Totals, contribution
from alkstore_core._store.records import Records, record
from alkstore_core.fleet import Fleet
from alkstore_core.fleet._checks.backlogs import trend_of

pytestmark = pytest.mark.parametrize("url", ["mem"], indirect=True)

MORE, LOG = "start more workers", "if a worker should be running, read its log"


@pytest.fixture
def clock():
    """The store's clock, at the start of a minute."""
    return ManualClock(START - START % 60)


async def put(store, write):
    """Store a record."""
    await (await Records(store).writer()).put_records((write,))


async def list_worker(store, busy=1, silent_s=0, unsaved=()):
    """Store the report of a worker of queue `q`."""
    report = {"host": "h", "pid": 1, "started_at": 0, "queues": [], "jobs": [], "unsaved": unsaved}
    report["loops"] = [{"id": "w", "queues": ["q"], "busy": busy}]
    await put(store, record("worker/w", report | {"seen_at": await store.now() - silent_s}))


async def finding(store, code):
    """Return the only finding with this code."""
    (found,) = [each for each in await Fleet(store).findings() if each.code == code]
    return found


@pytest.fixture
async def backlog(store, clock):
    """Let 100 jobs wait for ten minutes."""
    await store.queue("q").enqueue_many([1] * 100)
    await clock.advance(600)


@pytest.mark.usefixtures("backlog")
@pytest.mark.parametrize(
    ("depths", "started", "trend", "advice"),
    [
        ([20, 40, 60, 80], 10, "grows by 20 a minute", "see first what enqueues"),
        ([98, 98, 99, 99], 1, "grows by 30 an hour", "see first what enqueues"),
        (
            [1, 140, 130, 120, 110],
            10,
            "drains by 10 a minute, and will be empty in about 10m",
            "wait",
        ),
        ([110, 95, 105, 98], 100, "is steady", "it will not drain"),
        ([100, 100, 100, 100], 0, "is steady", "see first whether the running jobs hang"),
        pytest.param([10, 130, 120, 110], 10, "", MORE, id="turned"),
        pytest.param([500, 400, 300, 200], 10, "", MORE, id="cancelled"),
        pytest.param([20, 40, None, None], 10, "", MORE, id="stale"),
        pytest.param([80], 10, "", MORE, id="new"),
    ],
)
async def test_the_advice_follows_the_backlog(store, depths, started, trend, advice):
    """`queue.waiting` gives the trend if it is known, and is a warning whatever that is."""
    for ago, depth in enumerate(reversed(depths), 1):
        counts = {"q": Totals(started=started, succeeded=started, depth=depth)}
        await put(store, contribution(await store.now() - 60 * ago, "w", counts))
    await list_worker(store, busy=None if advice == "wait" else 1)
    found = await finding(store, "queue.waiting")
    assert (found.severity, found.text.partition("its backlog of 100 ")[2]) == ("warning", trend)
    assert found.advice.startswith(advice)


@pytest.mark.usefixtures("backlog")
@pytest.mark.parametrize(
    ("worker", "advice"),
    [
        (None, LOG),
        ({"busy": None}, LOG),
        ({"silent_s": 30}, LOG),
        ({"unsaved": [["q", 1, "disk full"]]}, "its workers cannot save"),
    ],
    ids=json.dumps,
)
async def test_workers_that_may_be_broken_come_before_more_workers(store, worker, advice):
    """A worker that crashes or cannot write is unlisted, silent, or seems idle."""
    if worker:
        await list_worker(store, **worker)
    assert (await finding(store, "queue.waiting")).advice.startswith(advice)


@pytest.mark.usefixtures("backlog")
async def test_a_crash_loop_is_named_while_it_lasts(store, clock):
    """The supervisor stores the second death in a row, even of processes that never reported."""
    await store.schedule("s", "@every 1s", "q", 1)
    await clock.advance(100)
    settings = Settings(**dict.fromkeys(attrs.fields_dict(Settings)))
    supervisor = Supervisor(store, settings, [sys.executable, "-c", "exit(7)"])
    slot, named = Slot(), "keep dying (exit status 7)"
    reloaded = StopToken()
    reloaded.stop()
    try:
        await supervisor._run_process(slot, StopToken())
        await supervisor._run_process(slot, reloaded)
        assert "keep dying" not in (await finding(store, "queue.waiting")).advice
        await supervisor._run_process(slot, StopToken())
    finally:
        for task in supervisor._background:
            task.cancel()
        await asyncio.gather(*supervisor._background, return_exceptions=True)
    for code in ("queue.waiting", "queue.unserved", "schedule.late"):
        assert named in (await finding(store, code)).advice
    await list_worker(store)
    assert named in (await finding(store, "queue.waiting")).advice
    await clock.advance(LOOP_S)
    assert named not in (await finding(store, "queue.waiting")).advice


async def test_expired_jobs_come_with_what_holds_up_their_queue(store, clock):
    """A pause says that jobs still expire, and is then named as the cause."""
    fleet = Fleet(store)
    await store.queue("q").enqueue(1, EnqueueOpts(expires=10))
    await fleet.pause("q")
    assert "still expire" in (await finding(store, "queue.paused")).advice
    await clock.advance(20)
    found = await finding(store, "queue.expired")
    assert "the pause of queue 'q'" in found.text
    assert found.advice.startswith("resume it")
    await fleet.resume("q")
    assert "no worker" in (await finding(store, "queue.expired")).text
    await list_worker(store, busy=None)
    assert "nothing holds up" in (await finding(store, "queue.expired")).text
    await store.queue("q").sweep_expired()
    assert "look for a pause" in (await finding(store, "queue.dead")).advice


@pytest.mark.usefixtures("url")
@pytest.mark.parametrize(
    ("now", "failed", "is_known"), [(120, 0, True), (61, 0, False), (120, 10, False)]
)
def test_a_backlog_drains_only_if_jobs_have_passed_for_a_while(now, failed, is_known):
    """Jobs that leave it for a backoff will be back."""
    minutes = {at: Totals(started=10, failed=failed, depth=n) for at, n in ((0, 120), (60, 110))}
    assert (trend_of(minutes, 100, now) is not None) == is_known
