"""`Fleet`, the overview, the commands and the status page take tasks and named queues by name."""

import asyncio
import html
import json
import re

import httpx
import pytest
from click.testing import CliRunner
from prometheus_client import generate_latest
from task_rig import SHARED_ENGINES, counts, running
from waiting import until

from alkstore_core import ManualClock
from alkstore_core._state.statistics import history
from alkstore_core._state.task_names import DAY, declare_tasks
from alkstore_core._store.records import Records
from alkstore_core.cli._root import root
from alkstore_core.fleet import Fleet
from alkstore_core.overview import overview
from alkstore_core.prometheus._families import families_of
from alkstore_core.web import status_app
from alkstore_core.worker import App, current_job

TASKS = {"send": "mail", "digest": "mail", "report": None, "send@v2": None}
"""`send@v2` is a task of its own, as release 0.2 allowed."""
PLAIN = "send@example.org"
QUEUES = ["mail", "urgent", "idle"]

with_a_url = pytest.mark.parametrize("url", SHARED_ENGINES, indirect=True)

EXPIRY = "jobs with an expiry still expire during the pause\n"


@pytest.fixture
def url(request, tmp_path):
    """The URL of an empty database."""
    if getattr(request, "param", "sqlite") == "postgres":
        return request.getfixturevalue("postgres_url")
    return f"sqlite:///{tmp_path}/app.db"


@pytest.fixture
def clock():
    """A clock in the future, so that commands, which use the real one, see no expired record."""
    return ManualClock(4_000_000_020)


@pytest.fixture
async def tasks(store):
    """Tasks that no worker has declared yet, by name."""
    app = App(store, queues=QUEUES)

    async def function(text: str = "") -> None: ...

    return {name: app.task(function, name=name, queue=queue) for name, queue in TASKS.items()}


@pytest.fixture
async def jobs(store, tasks):
    """Declare the tasks, and return the id of one ready job in each of six engine queues."""
    await declare_tasks(Records(store), TASKS, QUEUES)
    await tasks["send"].using(queue="urgent").enqueue("<b>")
    for task in tasks.values():
        await task.enqueue("")
    await store.queue(PLAIN).enqueue(1)
    return {name: (await store.queue(name).jobs())[0].id for name in await store.queues()}


@pytest.fixture
async def dead(store, jobs):
    """Fail those jobs, and return their ids."""
    for name in jobs:
        await (await store.queue(name).claim_one("worker")).fail("declined")
    return jobs


@pytest.fixture
def cli(url):
    """Return a function that runs a command and returns its output."""

    async def run(line, status=0):
        env = {"ALKSTORE_URL": url, "COLUMNS": "200"}
        result = await asyncio.to_thread(CliRunner().invoke, root, line, env=env)
        assert status == result.exit_code, result.output
        return json.loads(result.stdout) if "--json" in line else result.output

    return run


async def counted(store, state):
    """Return the engine queues that have a job in a state."""
    names = await store.queues()
    return {name for name in names if getattr(await store.queue(name).stats(), state)}


@with_a_url
@pytest.mark.usefixtures("jobs")
async def test_stats_add_up_the_jobs_of_a_task_or_named_queue(store, tasks, clock):
    """Given a task's name, `Fleet.stats` adds up the task's jobs in all named queues. Given the
    name of a named queue, it adds up the jobs of all tasks in that queue.
    """
    await clock.advance(7)
    await tasks["digest"].enqueue()
    expected = {"send": 2, "mail": 3, "urgent": 1, "send@mail": 1, "idle": 0, "report": 1}
    expected |= {"send@v2": 1, "v2": 0, PLAIN: 1, "example.org": 0}
    fleet = Fleet(store)
    assert expected == {name: (await fleet.stats(name)).ready for name in expected}
    assert 7 == (await fleet.stats("mail")).oldest_ready_age_s
    assert 0 == (await fleet.stats(store.queue("send"))).ready


async def test_tasks_are_recognized_before_a_worker_declares_them(store, tasks):
    """A job of the task `send` is enqueued in the named queue `mail`. No worker has run yet to tell
    the store which tasks and named queues exist. `Fleet.stats` still counts the job under both
    `send` and `mail`, and the status overview lists both names.
    """
    await tasks["send"].enqueue()
    await store.queue(PLAIN).enqueue(1)
    fleet = Fleet(store)
    assert [1, 1, 0] == [(await fleet.stats(n)).ready for n in ("send", "mail", "example.org")]
    seen = await overview(store)
    assert ["send", PLAIN] == [queue.name for queue in seen.queues]
    assert ["mail"] == [queue.name for queue in seen.named_queues]


async def test_a_job_counts_under_the_named_queue_that_its_task_moved_to(store, page):
    """A job is enqueued for a task without a named queue, and newer code assigns that task to the
    named queue `mail`. `Fleet.stats` counts the old job under `mail`. When `mail` is paused, the
    status overview shows the task as paused too.
    """
    await declare_tasks(Records(store), TASKS, QUEUES)
    await store.queue("send").enqueue({})
    await Fleet(store).pause("mail")
    seen = await overview(store)
    assert [("send", True, ("mail",))] == [(q.name, q.paused, q.paused_by) for q in seen.queues]
    assert [0, 1, 0] == [queue.stats.ready for queue in seen.named_queues]
    assert 1 == (await Fleet(store).stats("mail")).ready
    assert "send from the task's own queue paused: mail 1 " in await page("/queue?queue=mail")


async def test_worker_runs_only_the_job_that_the_overview_shows_as_unpaused(store):
    """Two tasks each have a job in each of two named queues. One task and one queue are paused, so
    the status overview shows three of the four combinations as paused. A worker runs only the job
    of the fourth combination.
    """
    app, ran = App(store, queues=QUEUES), []

    async def function() -> None:
        ran.append(current_job().job.queue)

    send, digest = (app.task(function, name=name, queue="mail") for name in ("send", "digest"))
    for task in (send, digest, send.using(queue="urgent"), digest.using(queue="urgent")):
        await task.enqueue()
    fleet = Fleet(store)
    await fleet.pause("mail")
    await fleet.pause("digest")
    parts = [part for queue in (await overview(store)).queues for part in queue.parts]
    assert ["send@urgent"] == [part.name for part in parts if not part.paused]
    async with running(app):
        await counts(store.queue("send@urgent"), ready=0, processing=0)
        assert ["send@urgent"] == ran
        await fleet.resume("mail")
        await counts(store.queue("send@mail"), ready=0, processing=0)
    assert ["send@urgent", "send@mail"] == ran


async def test_commands_know_the_names_that_a_worker_has_declared(store, cli):
    """A worker runs briefly, and saves the names of its tasks and named queues in the store.
    `alkstore pause` and `alkstore enqueue` then recognize those names, although no job has used
    them yet.
    """
    app = App(store, queues=["idle"])

    @app.task(name="send", queue="mail")
    async def send() -> None: ...

    async with running(app):
        await until(lambda: Records(store).get("task/send"))
    for kind, name in (("task", "send"), ("queue", "mail"), ("queue", "idle")):
        assert f"{kind} {name!r} paused\n{EXPIRY}" == await cli(f"pause {name}")
    await cli("enqueue send {}")
    assert ["send@mail"] == await store.queues()
    assert "no named queue 'mial'" in await cli("enqueue send@mial {}")


async def test_declarations_are_renewed_daily(store, clock):
    """A worker calls `declare_tasks` to save each task's name and queue in the store. Repeating the
    call with the same values writes nothing until a day has passed. A call that gives the task a
    different queue is saved immediately.
    """
    records = Records(store)

    async def declared(queue):
        await declare_tasks(records, {"send": queue}, QUEUES)
        return (await records.get("task/send")).version

    first = await declared("mail")
    assert first == await declared("mail")
    assert first != (moved := await declared("urgent"))
    await clock.advance(DAY)
    assert moved != await declared("urgent")


@with_a_url
@pytest.mark.parametrize("compacted", [False, True])
async def test_history_adds_up_the_counts_of_a_task_or_named_queue(store, clock, compacted):
    """Given a task's name, `Fleet.history` adds up the task's job counts from all named queues.
    Given a named queue, it adds up the counts of all tasks in that queue. The totals are the same
    after the per-minute counts have been merged into hourly records.
    """
    records = Records(store)
    await declare_tasks(records, TASKS, QUEUES)
    names = ["send@mail", "send@urgent", "send", "digest@mail", "send@v2", PLAIN]
    totals = {name: history.Totals(succeeded=2**n, depth=2**n) for n, name in enumerate(names)}
    await (await records.writer()).put_records([history.contribution(clock.now(), "w", totals)])
    await clock.advance(180)
    if compacted:
        await history.compact(records)
    for name, count in {"send": 7, "mail": 13, "urgent": 2, "idle": 0, PLAIN: 32, None: 63}.items():
        point = (await Fleet(store).history(name, period=240))[0]
        assert (count, count) == (point.succeeded, point.depth), name


@with_a_url
@pytest.mark.parametrize("name", ["send", "urgent", "send@urgent"])
async def test_a_job_is_reached_by_its_task_or_named_queue(store, tasks, jobs, name):
    """A job of the task `send` is in the named queue `urgent`. `Fleet.job`, `run_now` and `cancel`
    take a name and a job id, and find this job under `send`, `urgent` or `send@urgent`. They do not
    find it under another task or queue.
    """
    fleet = Fleet(store)
    await tasks["send"].using(queue="urgent", delay=600).enqueue()
    job_id = (await store.queue("send@urgent").jobs())[-1].id
    for other in ("mail", "digest", "send@mail"):
        assert await fleet.job(other, job_id) is None
        assert not await fleet.run_now(other, job_id)
        assert not await fleet.cancel(other, job_id)
    assert not await fleet.cancel(name, jobs[PLAIN])
    assert "send@urgent" == (await fleet.job(name, job_id)).queue
    assert await fleet.run_now(name, job_id)
    assert 2 == (await fleet.stats("urgent")).ready
    assert await fleet.cancel(name, job_id)
    assert await fleet.job(name, job_id) is None


@pytest.mark.usefixtures("jobs")
@pytest.mark.parametrize(
    ("name", "wholly", "partly"),
    [
        ("mail", {"mail", "digest"}, {"send"}),
        ("send", {"send"}, {"mail", "urgent"}),
        ("send@mail", set(), {"send", "mail"}),
        ("idle", {"idle"}, set()),
        (PLAIN, {PLAIN}, set()),
    ],
)
async def test_overview_shows_what_a_pause_stops(store, name, wholly, partly):
    """The status overview shows which tasks and named queues a pause affects. For example, when the
    named queue `mail` is paused, a task that uses only `mail` is shown as paused. A task that also
    has jobs in another queue is not shown as paused, but its entry names `mail` as a pause that
    affects it.
    """
    await Fleet(store).pause(name)
    seen = await overview(store)
    assert ["digest", "report", "send", PLAIN, "send@v2"] == [queue.name for queue in seen.queues]
    assert sorted(QUEUES) == [queue.name for queue in seen.named_queues]
    entries = seen.queues + seen.named_queues
    assert wholly == {queue.name for queue in entries if queue.paused}
    assert wholly | partly == {queue.name for queue in entries if queue.paused_by == (name,)}


@pytest.mark.usefixtures("jobs")
async def test_metrics_have_series_for_tasks_and_named_queues(store):
    """The Prometheus metrics have a job count for each pair of task and named queue, such as
    `send@urgent`, and a total for each named queue.
    """
    families = families_of(await overview(store), 500)
    text = generate_latest(type("Registry", (), {"collect": lambda _: families})()).decode()
    assert 'alkstore_named_queue_jobs{queue="mail",state="ready"} 2.0' in text
    assert 'alkstore_named_queue_oldest_ready_age_seconds{queue="idle"} 0.0' in text
    assert 'alkstore_queue_jobs{kind="queue",queue="send@urgent",state="ready"} 1.0' in text
    assert 6 == len(re.findall(r'alkstore_queue_jobs{.*"ready"} 1', text))


@pytest.mark.usefixtures("jobs")
async def test_commands_name_the_paused_queue_that_stops_a_task(cli):
    """`alkstore pause mail` pauses a named queue in which some tasks have jobs. `alkstore status`
    and `alkstore doctor` then name `mail` as the reason why those jobs cannot run. `alkstore resume
    TASK` for one of the tasks says that `mail` is still paused.
    """
    for name in ("idle", "mail"):
        assert f"queue {name!r} paused\n{EXPIRY}" == await cli(f"pause {name}")
    assert "did you mean 'urgent'?" in await cli("resume urgnt")
    status = await cli("status")
    for text in ("mail (paused)", "digest (paused: mail)", "send (partly paused: mail)"):
        assert text in status
    assert re.search(r"task 'send' in queue 'mail' is paused.* resume mail", await cli("doctor", 0))
    assert "'mail' is still paused" in await cli("resume send")
    assert "queue 'mail' resumed\n" == await cli("resume mail")
    fields = await cli("status --watch-for 0.1 --json")
    named = [(q["name"], q["paused"], q["backlog_per_s"]) for q in fields["named_queues"]]
    assert [("idle", True, 0), ("mail", False, 0), ("urgent", False, 0)] == named
    assert ["send@mail", "send@urgent"] == [part["name"] for part in fields["queues"][2]["parts"]]


async def test_job_commands_accept_a_task_or_named_queue(store, cli, tasks, jobs):
    """The commands `jobs`, `run-now` and `cancel` accept the name of a task or of a named queue.
    Given a task, `jobs` pages through its jobs in all named queues.
    """
    first = await cli("jobs send --limit 1 --json")
    second = await cli(f"jobs send --limit 1 --after {first['next_after']} --json")
    assert ["send@urgent", "send@mail"] == [j["queue"] for j in first["jobs"] + second["jobs"]]
    assert second["next_after"] is None
    assert "digest@mail" in await cli("jobs mail")
    assert "'idle' has no pending or running jobs" in await cli("jobs idle")
    assert "send@mail" in await cli(f"jobs mail --id {jobs['send@mail']}")
    ref = await tasks["send"].using(delay=600).enqueue()
    assert "belongs to 'send@mail', not 'urgent'" in await cli(f"cancel urgent {ref.id}", 1)
    await Fleet(store).pause("mail")
    assert "'mail' is paused" in await cli(f"run-now send {ref.id}")
    await cli(f"cancel mail {ref.id}")
    assert 2 == len(await store.queue("send@mail").jobs() + await store.queue("digest@mail").jobs())


@with_a_url
async def test_dead_commands_accept_a_task_or_named_queue(store, cli, dead):
    """The `alkstore dead` commands accept the name of a task or of a named queue, and act only on
    its dead jobs. A redriven job returns to the queue in which it died.
    """
    listed = (await cli("dead list mail --json"))["jobs"]
    assert [dead["send@mail"], dead["digest@mail"]] == [job["id"] for job in listed]
    assert "declined" in await cli(f"dead show urgent {dead['send@urgent']}")
    await cli(f"dead redrive urgent {dead['digest@mail']}", 1)
    await cli(f"dead redrive digest {dead['digest@mail']}")
    await cli("dead redrive mail --all")
    assert {"purged": 1} == await cli("dead purge send --yes --json")
    assert {"report", "send@v2", PLAIN} == await counted(store, "dead")
    assert {"send@mail", "digest@mail"} == set(await store.queues()) - await counted(store, "dead")


@pytest.mark.parametrize("line", ["dead purge send --yes", "dead redrive send --all"])
async def test_dead_commands_skip_a_job_whose_task_name_is_ambiguous(store, cli, tasks, line):
    """A dead job is stored under `send@v2`, which could be a task of that name or the task `send`
    in a queue `v2`. No worker has recorded which it is. `dead purge send` and `dead redrive send
    --all` leave the job alone, and say that they skipped it.
    """
    await tasks["send@v2"].enqueue()
    await (await store.queue("send@v2").claim_one("worker")).fail()
    assert "skipped 'send@v2'" in await cli(line)
    assert {"send@v2"} == await counted(store, "dead")


async def test_enqueue_command_uses_the_tasks_named_queue(store, cli):
    """`alkstore enqueue TASK` puts the new job in the named queue that the task declares. Passing
    the name of a named queue in place of a task is a usage error.
    """
    await declare_tasks(Records(store), TASKS, QUEUES)
    assert "pass the name of a task, or TASK@mail" in await cli("enqueue mail {}", 2)
    for name in ("send", "send@urgent", "report", PLAIN):
        await cli(f"enqueue {name} {{}}")
    assert {"send@mail", "send@urgent", "report", PLAIN} == set(await store.queues())


@pytest.fixture
async def page(store):
    """Return a function that requests a page and returns its text."""
    token = "a-token-of-sixteen-characters"
    transport = httpx.ASGITransport(status_app(store, token=token, actions=True))
    options = {"headers": {"Authorization": f"Bearer {token}"}, "follow_redirects": True}
    async with httpx.AsyncClient(transport=transport, base_url="http://x", **options) as client:

        async def request(path, **form):
            response = await (client.post(path, data=form) if form else client.get(path))
            assert "<b>" not in response.raise_for_status().text
            return " ".join(html.unescape(re.sub("<[^>]+>", " ", response.text)).split())

        yield request


async def test_pages_list_the_tasks_of_a_queue_and_the_queues_of_a_task(page, jobs):
    """On the status page, a named queue's page lists the tasks that have jobs in it, and a task's
    page lists the named queues that its jobs are in.
    """
    assert re.search("Named queues .* idle 0 .* mail 2 .* urgent 1 .* send 2 ", await page("/"))
    mail = await page("/pause?queue=mail", x="")
    assert re.search("Named queue mail .* is paused.* Ready 2 .* Tasks .* digest .* send ", mail)
    send = await page("/queue?queue=send")
    assert re.search("Task send Pause task mail is paused.* mail paused 1 .* urgent 1 ", send)
    assert PLAIN not in send
    assert f"Queue {PLAIN} Pause queue Ready 1 " in await page(f"/queue?queue={PLAIN}")
    job = f"queue=urgent&id={jobs['send@urgent']}"
    assert "Task send@urgent" in await page(f"/job?{job}")
    assert "text" in await page(f"/job-payload?queue=mail&id={jobs['send@mail']}")
    assert "was cancelled" in await page(f"/cancel?{job}", x="")
    assert "with this name: idle" in await page("/search?q=idl")


async def test_page_acts_on_dead_jobs_by_task_or_named_queue(store, page, dead):
    """When the status page is asked to list, redrive or delete the dead jobs of one task or named
    queue, it leaves all other dead jobs alone.
    """
    errors = await page("/errors?queue=mail")
    assert ["digest@mail", "send@mail"] == re.findall(r"declined (\S+)", errors)
    assert "was redriven" in await page("/redrive?queue=mail", one=dead["digest@mail"])
    assert "2 dead jobs were deleted" in await page("/purge?queue=send", age="all", sure="yes")
    assert {"report", "send@v2", PLAIN} == await counted(store, "dead")
    assert {"digest@mail"} == await counted(store, "ready")
