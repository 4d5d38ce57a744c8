"""Let the schedules, jobs and workers of `sample_deaths.py` fail, like `write_flows.py`."""

import asyncio
import contextlib
import pkgutil
from unittest import mock

from sample_data import as_json
from sample_deaths import MINUTE, STREAM, Deaths
from sample_flows import MIDNIGHT

from alkstore_core import ScheduleOpts, open_store
from alkstore_core.fleet import Fleet

LEAD_S = 8 * MINUTE
"""How long the workers run. Findings become warnings after five minutes."""
STEP_S = 20
"""Less than the time after which a worker's record and a consumer's lock expire."""
CODES = {"schedule.failing", "queue.dying", "worker.failing"}
FIELDS = ("code", "severity", "count", "since")
"""The fields of a finding that do not depend on its wording."""


@contextlib.asynccontextmanager
async def other_worker(url, clock):
    """Run the bad worker. With a store of its own, it reports as a separate process does."""
    async with (
        open_store(url, clock=clock) as store,
        Deaths(store, recording=True, is_bad=True).working(),
    ):
        yield


async def before_the_kill(flows, clock, _stall):
    """Write beside both workers. There are no refs to return."""
    store, report = flows.store, flows.tasks["report"]
    # The commands in `commands.json` name this schedule.
    await report.bind("dying").schedule("dying", every=MINUTE)
    for label in ("deliberate", "healthy"):
        await report.bind(label).schedule(label, every=MINUTE)
    await store.schedule("plain", "@every 1m", "reports", "plain", ScheduleOpts(max_attempts=1))
    assert 1 == await store.stream(STREAM).publish(1)
    while clock.now() < MIDNIGHT:
        for _ in range(4):
            await flows.tasks["fragile io"].enqueue()
            await report.enqueue("healthy")
        await asyncio.sleep(1)
        await clock.advance(STEP_S)
    await asyncio.sleep(7)
    return {}


async def after_the_kill(flows, _clock, _refs):
    """Skip an event, and report a crash loop as a supervisor on another host would."""
    assert await Fleet(flows.store).skip_event(STREAM, "skipped", 1)
    # A real supervisor would use the system's clock.
    save = pkgutil.resolve_name("alkstore_core._state.crash_loops:save_crash_loop")
    with mock.patch("platform.node", return_value="other host"):
        await save(flows.store, "exit status 7")


async def findings(store):
    """Return the findings that come from the records of deaths, by code and subject."""
    found = [each for each in await Fleet(store).findings() if each.code in CODES]
    return {f"{each.code} {each.subject.name}": each for each in found}


async def read(flows, _refs):
    """Return those findings, and the workers and consumers."""
    fleet, found = Fleet(flows.store), await findings(flows.store)
    rows = {name: [getattr(each, field) for field in FIELDS] for name, each in found.items()}
    workers = sorted(await fleet.workers(), key=lambda each: each.id)
    consumers = {each.name: each for each in await fleet.consumers(STREAM)}
    return as_json({"findings": rows, "workers": workers, "consumers": consumers})
