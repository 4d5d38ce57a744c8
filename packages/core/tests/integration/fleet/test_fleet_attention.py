"""The order and the details of what needs attention, on the page and in `doctor` and `status`."""

import asyncio
import json

import pytest
from click.testing import CliRunner

from alkstore_core import App, EnqueueOpts, open_store
from alkstore_core.cli._root import root
from alkstore_core.fleet import Fleet
from alkstore_core.fleet._checks.attention import needs_attention
from alkstore_core.fleet._checks.latest_deaths import SAMPLE, _near_end
from alkstore_core.overview import overview
from alkstore_core.sql.session import SqlSession
from alkstore_core.worker import Fail, current_job
from alkstore_mem.testing import drain


async def fail(queue, errors):
    """Add a dead job for each error, and return their ids."""
    ids = await queue.enqueue_many(errors)
    jobs = await queue.claim_batch("w", len(ids))
    await asyncio.gather(*(job.fail(error) for job, error in zip(jobs, errors, strict=True)))
    return ids


async def problems(store):
    """Return what the overview lists."""
    return await needs_attention(store, await overview(store))


@pytest.mark.parametrize(("hours", "place"), [(0.1, 0), (24, 0), (48, 12)])
async def test_a_large_failure_leads_until_it_is_old(sqlite_store, clock, hours, place):
    """Forty dead jobs outrank twelve newer single ones for a day. A large pause comes last."""
    await fail(sqlite_store.queue("worst"), ["boom"] * 40)
    await clock.advance(int(hours * 3600))
    for n in range(12):
        await fail(sqlite_store.queue(f"single{n}"), ["boom"])
    await sqlite_store.queue("paused").enqueue_many(range(100))
    await Fleet(sqlite_store).pause("paused")
    names = [each.subject.name for each in await problems(sqlite_store)]
    assert (names.index("worst"), names.index("paused")) == (place, 13)


async def test_the_time_and_error_come_from_the_newest_dead_jobs(store, clock):
    """A queue has more dead jobs than are read. Errors that differ in a number count as one."""
    await fail(store.queue("q"), ["old"] * 2 * SAMPLE)
    await clock.advance(600)
    ids = await fail(store.queue("q"), [*(f"no order {n}\nmore" for n in range(60)), "x", "x"])
    (found,) = await problems(store)
    assert (found.count, found.last_at) == (262, await store.now())
    assert (found.detail, found.example_id) == ("no order 59", ids[59])


@pytest.mark.parametrize(
    "ids",
    [range(1, 101), range(1, 9000, 7), [*range(1, 500), 10**9], [1, *range(10**9, 10**9 + 500)]],
)
async def test_the_sample_ends_with_the_last_job(ids):
    """However unevenly the ids are spaced, a few dozen reads find the last of them."""
    reads = []

    async def read(after):
        reads.append(after)
        return [(n, "") for n in ids if n > after][:SAMPLE]

    sample = await read(await _near_end(read, len(ids)))
    assert (sample[-1][0], len(sample) >= 25, len(reads) < 36) == (ids[-1], True, True)


async def test_doctor_and_status_agree_with_the_page(path):
    """Both commands list the worst task first, and call it a task. `status` has a column for held
    jobs, while its JSON keeps its order and still counts them as delayed too.
    """

    async def broken() -> None:
        raise Fail("boom")

    async def held() -> None:
        await current_job().map("m", lambda _: asyncio.sleep(1), [1])

    async def command(line):
        env = {"ALKSTORE_URL": f"sqlite:///{path}", "COLUMNS": "200"}
        return (await asyncio.to_thread(CliRunner().invoke, root, line, None, env, False)).stdout

    async with open_store(f"sqlite:///{path}") as store:
        app = App(store)
        few, many = app.task(broken, name="a"), app.task(broken, name="c", queue="mail")
        flow = app.workflow(held, name="b")
        await app.enqueue_many([few.bind(), flow.bind(), *[many.bind()] * 12])
        await drain(app, collect_errors=True, replay=False)
        await app.enqueue_many([flow.using(delay=999).bind()] * 2)
        subjects = [str(each.subject) for each in await problems(store)]
    assert subjects == ["task 'c' in queue 'mail'", "task 'b'", "task 'a'"]
    findings = json.loads(await command("doctor --json"))["findings"]
    assert [f["message"].split(" has ")[0] for f in findings if "queue." in f["code"]] == subjects
    table = (await command("status")).partition("Tasks and queues\n")[2]
    rows = [" ".join(line.split()[:4]) for line in table.splitlines()]
    assert rows == ["name ready delayed held", "c 0 0 0", "b 0 2 1", "a 0 0 0"]
    queues = json.loads(await command("status --json"))["queues"]
    counts = [(each["name"], each["delayed"], each["held"]) for each in queues]
    assert counts == [("a", 0, 0), ("b", 3, 1), ("c", 0, 0)]


async def test_status_as_json_only_counts_dead_jobs(path, monkeypatch):
    """Monitors poll `status --json`. It ranks no problems, so it does not read the dead jobs."""

    async def list_deaths(*_):
        raise AssertionError("the dead jobs were read")

    async with open_store(url := f"sqlite:///{path}") as store:
        await fail(store.queue("q"), ["boom"] * 2)
    monkeypatch.setattr(SqlSession, "list_last_deaths", list_deaths)
    line = ["status", "--json", "--url", url]
    result = await asyncio.to_thread(CliRunner().invoke, root, line, catch_exceptions=False)
    assert [each["dead"] for each in json.loads(result.stdout)["queues"]] == [2]


@pytest.mark.parametrize("others", [SAMPLE + 1, 2 * SAMPLE + 1])
async def test_an_old_job_that_dies_late_gives_the_time(sqlite_store, clock, others):
    """A delayed job dies days after many that were enqueued later."""
    queue = sqlite_store.queue("payouts")
    await queue.enqueue(0, EnqueueOpts(delay=5 * 86_400))
    await fail(queue, ["old"] * others)
    await clock.advance(5 * 86_400)
    await (await queue.claim_one("w")).fail("late")
    (found,) = await problems(sqlite_store)
    assert (found.count, found.last_at) == (others + 1, await sqlite_store.now())
