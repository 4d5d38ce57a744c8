"""Searching jobs, running them again, and acting on all matches."""

import enum
from datetime import UTC, datetime, timedelta
from decimal import Decimal
from types import SimpleNamespace
from uuid import UUID

import pytest
from task_rig import reaches, running
from waiting import until

from alkstore_core import EnqueueOpts, InvalidArgument, open_store
from alkstore_core._state import frameworks
from alkstore_core._store.job_records.finished import finished_job
from alkstore_core._store.records import Records, new_id
from alkstore_core.fleet import BulkResult, Fleet, JobFilter, SearchTimeout, _search
from alkstore_core.spi import SearchSession
from alkstore_core.sql.ops import search as search_sql
from alkstore_core.sql.session import SqlSession
from alkstore_core.worker import App, DeadJob, Fail, current_job
from alkstore_mem.testing import drain

pytestmark = pytest.mark.drivers

DAY = 86_400
in_memory = pytest.mark.parametrize("url", ["mem"], indirect=True)


class Colour(enum.Enum):
    """An argument that is stored as its value."""

    RED = "red"


@pytest.fixture
def app(store):
    """An App that keeps finished jobs."""
    return App(store, grace=0, keep_finished=30 * DAY, queues=["mail"])


@pytest.fixture
def invoice(app):
    """A task that fails if it is given an error."""

    @app.task(name="shop.invoice")
    async def invoice(order: int | str | bool, fail: str = "") -> None:
        if fail:
            raise Fail(fail)

    return invoice


@pytest.fixture
def short_steps(monkeypatch):
    """Make a few jobs take as many steps as a large table would."""
    monkeypatch.setattr(search_sql, "FEW", 2)
    for name in ("FIRST_SPAN", "MAX_SPAN", "MAX_LIMIT"):
        monkeypatch.setattr(_search, name, 2)


async def finish(store, ref, retention=30 * DAY):
    """Move a job to the finished jobs, as a worker would."""
    records = Records(store)
    job, now = await records.find_job(ref.id), await store.now()
    async with records.transaction() as session:
        await session.delete_job(job.queue, job.id)
        row = finished_job(job, "succeeded", job.queue, None, retention, now, now)
        await session.keep_finished([row])


async def refs(fleet, *where, **filters):
    """Return the refs that a search finds."""
    return [job.ref for job in await fleet.search(*where, timeout=None, **filters)]


@pytest.mark.pooler
async def test_one_search_covers_every_state(app, store, fleet, invoice, clock):
    """A store has a pending, a running, a cancelled, a dead and a succeeded job. `Fleet.search`
    lists them all, newest first. Filters such as `task`, `state`, `arguments` and `text` each
    select only the jobs that match.
    """
    done = await invoice.using(queue="mail", headers={"tenant": "acme"}).enqueue(4711)
    dead = await invoice.enqueue("4711", fail='Card "Ü_1" 100% declined')
    async with running(app):
        await reaches(done, state="succeeded")
        await reaches(dead, state="failed")
    await clock.advance(10)
    cancelled = await invoice.enqueue(47110)
    await cancelled.cancel()
    busy, waiting = await invoice.enqueue(True), await invoice.using(delay=60).enqueue("Zoë \\ %")
    await store.queue("shop.invoice").claim_one("w1")
    await store.queue("plain").enqueue([1, "x"])

    plain, *jobs = await fleet.search(timeout=None)
    assert (plain.ref, plain.task, plain.queue, plain.arguments) == (None, None, "plain", [1, "x"])
    assert [(job.ref, job.state) for job in jobs] == [
        *((waiting.id, "pending"), (busy.id, "running"), (cancelled.id, "cancelled")),
        *((dead.id, "failed"), (done.id, "succeeded")),
    ]
    assert (jobs[0].waiting_for.kind, jobs[1].worker) == ("delay", "w1")
    last = jobs[-1]
    assert (last.task, last.queue, last.attempts) == ("shop.invoice", "mail", 1)
    assert (last.arguments, last.headers) == ({"order": 4711}, {"tenant": "acme"})
    assert last.enqueued_at <= last.started_at <= last.finished_at
    for filters, expected in [
        ({"task": invoice, "state": ["dead", "running"]}, [busy, dead]),
        ({"task": "other"}, []),
        ({"queue": "mail"}, [done]),
        ({"queue": "shop.invoice@mail"}, [done]),
        ({"arguments": {"order": 4711}}, [done]),
        ({"arguments": {"order": 4711.0}}, [done]),
        ({"arguments": {"order": 1}}, []),
        ({"headers": {"tenant": "acme"}}, [done]),
        ({"text": '"ü_1" 100%'}, [dead]),
        ({"text": "ZOË \\"}, [waiting]),
        ({"text": "4_11"}, []),
        ({"text": "\0"}, []),
        ({"text": "4711"}, [cancelled, dead, done]),
        ({"task": invoice, "since": "5s"}, [waiting, busy, cancelled]),
        ({"until": datetime.fromtimestamp(clock.now() - 5, UTC)}, [dead, done]),
        ({"ref": done.id}, [done]),
        ({"ref": dead.id, "state": "pending"}, []),
    ]:
        assert await refs(fleet, **filters) == [ref.id for ref in expected], filters
    assert await refs(fleet, JobFilter.parse(arguments=["order=4711"])) == [dead.id, done.id]


@pytest.mark.usefixtures("short_steps")
@pytest.mark.parametrize("size", [1, 4])
async def test_jobs_that_end_between_pages_are_listed_once(store, fleet, invoice, clock, size):
    """A caller reads the results of `Fleet.search` page by page. Between pages, some jobs finish or
    die, and new jobs are enqueued. Each job that existed at the start is listed exactly once,
    newest first.
    """
    jobs = []
    for order in range(12):
        jobs.append(await invoice.enqueue(order))
        await clock.advance(order % 2)
    live, listed, after = [jobs[n] for n in (11, 2, 8, 5, 9, 4, 6)], [], None
    while page := await fleet.search(limit=size, after=after, timeout=None):
        listed += page
        after = page[-1]
        if live:
            await finish(store, live.pop(0))
        if len(live) == 5:
            await (await store.queue("shop.invoice").claim_one("w")).fail("no")
        await invoice.enqueue("new")
    assert [job.ref for job in listed] == [ref.id for ref in reversed(jobs)]


@pytest.mark.usefixtures("short_steps")
@pytest.mark.parametrize("size", [1, 2, 3, 50])
async def test_jobs_with_the_same_number_and_enqueue_time_are_each_listed_once(
    store, fleet, invoice, size
):
    """Several pending and finished jobs have the same job number and enqueue time, as can happen
    after `copy_store`. Paging through `Fleet.search` still lists each job exactly once, whatever
    the page size.
    """
    records, now = Records(store), await store.now()
    expected = [(await invoice.enqueue(order)).id for order in range(2)]
    for ref in tuple(expected):
        job = await records.find_job(ref)
        row = finished_job(job, "succeeded", job.queue, None, DAY, now, now)
        copied = [row._replace(ref=new_id()) for _ in range(3)]
        async with records.transaction() as session:
            await session.keep_finished(copied)
        expected += [each.ref for each in copied]

    listed, after = [], None
    while page := await fleet.search(limit=size, after=after, timeout=None):
        listed += [job.ref for job in page]
        after = page[-1].cursor

    assert sorted(listed) == sorted(expected)
    assert await fleet.count_matching() == 8
    assert (await fleet.delete_finished(task=invoice)).done == 6


@in_memory
async def test_a_job_that_finishes_between_two_reads_is_listed_once(
    store, fleet, invoice, monkeypatch
):
    """`Fleet.search` reads unfinished jobs and finished jobs in separate queries. A job finishes
    between the two queries, so both find it. The search returns it only once.
    """
    ref, search_jobs = await invoice.enqueue(1), SqlSession.search_jobs

    async def then_finish(*args):
        found = await search_jobs(*args)
        await finish(store, ref)
        return found

    monkeypatch.setattr(SqlSession, "search_jobs", then_finish)
    assert await refs(fleet) == [ref.id]


async def test_since_finds_a_job_that_was_enqueued_long_before_it_ran(store, fleet, invoice, clock):
    """Two jobs were enqueued three days ago. One finished immediately, and the other finished a
    minute ago. A search with `since` set to one day finds only the second, because `since` applies
    to the time at which a job ended.
    """
    early, late, brief = [await invoice.enqueue(order) for order in range(3)]
    await finish(store, early)
    await clock.advance(3 * DAY)
    await finish(store, late)
    await finish(store, brief, retention=60)
    await clock.advance(60)
    assert await refs(fleet, since=timedelta(days=1)) == [late.id]
    assert await refs(fleet, task=invoice, since=timedelta(days=4)) == [late.id, early.id]
    assert await refs(fleet, ref=brief.id) == []


async def test_since_finds_an_old_job_that_waits_for_a_retry(app, fleet, clock):
    """A job was enqueued a day ago, failed two minutes ago, and will be retried in about an hour.
    `Fleet.search` goes by the time of the failed attempt: `since="3m"` finds the job, and
    `since="1m"` does not.
    """
    ref = await app.task(lambda: 1 / 0, name="t", backoff=3600).enqueue()
    await clock.advance(DAY)
    async with running(app):
        await reaches(ref, state="pending", attempts=1)
    await clock.advance(120)
    assert await refs(fleet, since="3m") == await refs(fleet, since="3m", ref=ref.id) == [ref.id]
    assert await refs(fleet, since="1m") == []


@in_memory
async def test_search_matches_arguments_by_their_python_values(app, fleet):
    """A job is enqueued with arguments such as a UUID, a datetime, a decimal and an enum member,
    which are stored as JSON. `Fleet.search(arguments=...)` finds the job when it is given any one
    of these as a Python value.
    """

    @app.task(name="typed")
    def typed(id_: UUID, at: datetime, price: Decimal, colour: Colour, **extra: int) -> None: ...

    @app.task(name="nested")
    def nested(extra: dict[str, int]) -> None: ...

    values = {"id_": UUID(int=7), "at": datetime(2026, 1, 1, tzinfo=UTC), "price": Decimal("1.50")}
    values |= {"colour": Colour.RED, "größe": 3}
    ref, _ = await typed.enqueue(**values), await nested.enqueue({"größe": 3})
    async with running(app):
        await reaches(ref, state="succeeded")
        await until(lambda: refs(fleet, arguments={"größe": 3}))
    for name, value in values.items():
        assert await refs(fleet, arguments={name: value}) == [ref.id], name


@in_memory
@pytest.mark.parametrize("defaults", [False, True])
async def test_search_finds_jobs_of_other_frameworks(store, fleet, monkeypatch, defaults):
    """A store holds a `django.tasks` job, a Celery message and an outbox message, and
    `Fleet.search` finds all three. It does so both with the database engine's own search query, and
    with the fallback for engines that have none.
    """
    if defaults:
        monkeypatch.setattr(SqlSession, "search_jobs", SearchSession.search_jobs)
    call = {"task": "shop.tasks.mail", "args": ["ada"], "kwargs": {}, "backend": "default"}
    call |= {"names": ["to"]}
    opts = EnqueueOpts(headers={"alkstore-ref": "a" * 32})
    await store.queue("default").enqueue({"call": call}, opts)
    message = {"headers": {"task": "proj.add", "id": "1"}, "properties": {"delivery_info": {}}}
    await store.queue("celery").enqueue(message | {"body": ""})
    await (await store.queue("celery").claim_one("w")).fail("OOM")
    async with store.transaction() as tx:
        await tx.outbox_enqueue_tx("hooks", "text")
    assert [(job.task, job.queue) for job in await fleet.search(timeout=None)] == [
        *((None, "hooks"), ("proj.add", "celery"), ("shop.tasks.mail", "default"))
    ]
    assert await refs(fleet, task="shop.tasks.mail", arguments={"to": "ada"}) == ["a" * 32]
    assert await fleet.count_matching(task="proj.add", state="dead") == 1
    assert await fleet.cancel_matching(queue="hooks") == BulkResult(1, 0)
    spec = store.queue("huge")._spec
    await (await Records(store).writer()).insert_jobs("huge", (b"[1e999]",), spec)
    assert await refs(fleet, text="ü") == []


@in_memory
@pytest.mark.usefixtures("short_steps")
async def test_a_search_that_times_out_can_be_continued(fleet, invoice):
    """When `Fleet.search` runs out of time, it raises `SearchTimeout` with the jobs found so far
    and the position that it reached. Passing that position as `after` continues the search, and no
    job is missed or repeated.
    """
    jobs, found, after = [await invoice.enqueue(order) for order in range(5)], [], None
    for _ in range(2):
        with pytest.raises(SearchTimeout, match="narrow it") as caught:
            await fleet.search(timeout=0, after=after)
        found, after = found + caught.value.found, caught.value.cursor
    found += await fleet.search(after=after, timeout=None)
    assert [job.ref for job in found] == [ref.id for ref in reversed(jobs)]


@in_memory
async def test_filters_parse_typed_arguments_and_printed_times(store, fleet, clock):
    """`JobFilter.parse` builds a search filter from text. It accepts argument filters as a person
    would type them, such as `to.city=Bonn`, and times as alkstore prints them, such as "1 min 5 s
    ago". A search with each filter finds the one matching job out of two.
    """
    call = {"express": True, "note": None, "to": {"city": "Bonn", "a.b": 1}, "items": [4, "x"]}
    await store.queue("q").enqueue({"express": 1, "city": "Bonn", "items": ["x", 4]})
    await clock.advance(600)
    wanted = await store.queue("q").enqueue(call, EnqueueOpts(delay=60))
    at = f"{datetime.fromtimestamp(clock.now(), UTC):%Y-%m-%d %H:%M:%S}"
    arguments = ["express=True", "note=None", "to.city=Bonn", "to.city='Bonn'", "to.a.b=1"]
    arguments += ["items.1=x", "items=(4, 'x')", '"express": true,']
    times = [f"{at}.000 UTC", f"{at} UTC (3 min ago)", "1 min 5 s ago", "now"]
    for filters in [
        *({"arguments": [each]} for each in arguments),
        *({"since": each} for each in times),
        {"state": ["Delayed", "dead (expired)", "claim expired"], "since": "1,200 d 4 h ago"},
        {"text": '"express":  true'},
        {"text": "[4"},
    ]:
        found = await fleet.search(JobFilter.parse(**filters), timeout=None)
        assert [job.id for job in found] == [wanted], filters
    assert await fleet.cancel_matching(state="ready") == BulkResult(1, 0)
    assert await fleet.count_matching(state="pending") == 1


@in_memory
@pytest.mark.usefixtures("short_steps")
async def test_short_task_names_work_in_commands_and_pages_but_not_in_fleet(store, fleet, invoice):
    """The command line and the status page resolve a short task name such as `invoice` to
    `shop.invoice`, and reject it if `blog.invoice` exists too. `Fleet` methods match only the full
    name.
    """

    def typed(name):
        return _search.resolved(Records(store), JobFilter(task=name), 1000)

    async def send(task):
        call = {"task": task, "args": [], "kwargs": {}, "backend": "default"}
        await store.queue("default").enqueue({"call": call})

    for order in range(3):
        await invoice.using(queue="mail").enqueue(order)
        await send("shop.invoice")
    await send("shop.remind")
    found = await fleet.search(await typed("invoice"), timeout=None)
    assert [job.queue for job in found] == ["default", "mail"] * 3
    for name, count in {"invoice@mail": 3, "shop.invoice@mail": 3, "remind": 1, "voice": 0}.items():
        assert await fleet.count_matching(await typed(name)) == count, name
    for name in ("invoice", "remind", _search.ShortName("invoice")):
        assert await fleet.cancel_matching(task=name) == BulkResult(0, 0)
    await send("blog.invoice")
    with pytest.raises(InvalidArgument, match=r"'blog\.invoice', 'shop\.invoice'"):
        await typed("invoice")
    await send("invoice")
    assert await fleet.count_matching(await typed("invoice")) == 1


@pytest.mark.parametrize("first", range(3))
async def test_search_finds_each_kind_of_job_in_a_shared_queue(store, fleet, monkeypatch, first):
    """One queue holds a plain payload, a `django.tasks` job and a Celery message. Each is stored in
    a different format. Searching by task, argument or text finds all the jobs that match,
    regardless of which format the queue's first job has.
    """
    celery = SimpleNamespace(read=lambda _: frameworks.TaskCall("shop.add", "1", {"to": "ada"}))
    monkeypatch.setattr(frameworks, "_load", lambda _: celery)
    call = {"task": "shop.mail", "args": ["ada"], "kwargs": {}, "backend": "", "names": ["to"]}
    message = {"headers": {"task": "shop.add"}, "properties": {"delivery_info": {}}, "body": ""}
    for index, payload in enumerate(({"to": "ada"}, {"call": call}, message)):
        await store.queue("q").enqueue(payload, EnqueueOpts(priority=int(index == first)))
    for task, count in {None: 3, "q": 1, "shop.mail": 1, "shop.add": 1}.items():
        for filters in ({}, {"arguments": {"to": "ada"}}, {"text": "ada"}):
            assert await fleet.count_matching(task=task, **filters) == count, (task, filters)


async def test_large_jobs_are_loaded_a_few_at_a_time(store, fleet, invoice, monkeypatch):
    """`Fleet.search` reads jobs in batches of a limited number of bytes. With 70 kB jobs and a
    limit of 150 kB, one batch holds only two jobs. A complete search still finds all six jobs.
    """
    monkeypatch.setattr(search_sql, "RECORD_BATCH_BYTES", 150_000)
    jobs = [await invoice.enqueue(f"{'x' * 70_000} n{n}") for n in range(6)]
    for ref in jobs[:3]:
        await finish(store, ref)
    for state in ("pending", "succeeded"):
        with pytest.raises(SearchTimeout) as caught:
            await fleet.search(state=state, timeout=0)
        assert len(caught.value.found) == 2
    assert await refs(fleet) == [ref.id for ref in reversed(jobs)]
    assert await refs(fleet, text="n3") == [jobs[3].id]


@in_memory
async def test_search_and_bulk_actions_reject_invalid_filters(fleet):
    """`Fleet.search` raises `InvalidArgument` for an invalid filter, such as an unknown state. Bulk
    actions such as `cancel_matching` raise it when they get no filter, and say to pass `all=True`
    to act on every job.
    """
    for filters in [
        *({"state": "lost"}, {"state": ""}, {"task": ""}, {"text": ""}, {"ref": "17"}),
        *({"since": datetime(2026, 1, 1)}, {"until": float("nan")}, {"since": ""}),  # noqa: DTZ001
        *({"arguments": {"a": object()}}, {"headers": {"a": 1}}, {"limit": 0}, {"after": "x"}),
    ]:
        with pytest.raises(InvalidArgument):
            await fleet.search(**filters)
    for name in ("cancel_matching", "redrive_matching", "rerun_matching", "delete_finished"):
        with pytest.raises(InvalidArgument, match="all=True"):
            await getattr(fleet, name)(arguments={}, state=[], ref=None)


async def test_rerun_copies_the_arguments_and_options_of_a_job(store, fleet):
    """`Fleet.rerun` enqueues a copy of a finished job, with the same arguments, queue, priority,
    unique key and custom headers. If an `on_enqueue` hook sets a header that the original job
    already had, the copy keeps the original's value.
    """
    seen, added = [], {}
    hooks = [lambda _, headers: headers.update(added)]
    app = App(store, grace=0, keep_finished=DAY, queues=["mail"], on_enqueue=hooks)

    @app.task(name="pay")
    async def pay(order: int) -> None:
        seen.append((order, current_job().job))

    old = await pay.using(
        queue="mail",
        priority=7,
        max_attempts=1,
        lock="l",
        group="g",
        unique_key="k",
        expires=60,
        headers={"tenant": "acme", "traceparent": "old"},
    ).enqueue(1)
    with pytest.raises(InvalidArgument, match="has not finished"):
        await fleet.rerun(old.id)
    async with running(app):
        await reaches(old, state="succeeded")
    added.update(tenant="other", hooked="yes")
    new = await fleet.rerun(old.id)
    assert new != old.id
    assert await fleet.rerun(old.id) == (await pay.using(unique_key="k").enqueue(2)).id == new
    async with running(app):
        await reaches(app.ref(new), state="succeeded")
    (_, first), (order, second) = seen
    assert (order, second.queue, second.priority, second.expires_at) == (1, "pay@mail", 7, None)
    assert second.max_attempts == 1
    del first.headers["traceparent"]
    assert second.headers == first.headers | {"alkstore-ref": new, "hooked": "yes"}
    with pytest.raises(InvalidArgument, match="there is no job"):
        await fleet.rerun("0" * 32)


@in_memory
async def test_rerun_keeps_the_scheduled_time(app, fleet, clock):
    """A periodic task's job has finished, and is rerun five seconds later. The new job sees the
    same `scheduled_at` as the original. `Fleet.periodic` still shows the original job as the task's
    last run.
    """
    times = []
    app.task(lambda: times.append(current_job().scheduled_at), name="report", every=365 * DAY)
    async with running(app):
        await until(fleet.periodic)
        await fleet.run_periodic("report")
        await until(lambda: refs(fleet, state="succeeded"))
    before = await fleet.periodic()
    await clock.advance(5)
    await fleet.rerun_matching(task="report")
    await drain(app)
    assert times[0] is not None
    assert times == [times[0]] * 2
    assert await fleet.periodic() == before


@pytest.mark.usefixtures("short_steps")
async def test_bulk_actions_change_only_matching_jobs_in_a_suitable_state(app, store, fleet):
    """A task has succeeded, dead and pending jobs. A bulk rerun, redrive, cancel and delete are
    applied in turn. Each changes only the matching jobs whose state allows it. For example, the
    rerun skips a pending job, and the redrive takes only dead jobs.
    """
    ran = []

    @app.task(name="pay")
    async def pay(order: int) -> None:
        ran.append(order)
        if order == 0:
            raise Fail("declined")

    jobs = [await pay.using(group="g").enqueue(order) for order in range(4)]
    async with running(app):
        await reaches(jobs[-1], state="succeeded")
        await pay.using(delay=DAY).enqueue(9)
        assert await fleet.count_matching(task=pay, action="rerun") == 4
        assert await fleet.rerun_matching(task=pay) == BulkResult(done=4, skipped=0)

        async def all_ran():
            return await fleet.count_matching(state=["succeeded", "failed"]) == 8

        await until(all_ran)
    assert ran == [0, 1, 2, 3] * 2
    assert await fleet.redrive_matching(task=pay) == BulkResult(done=2, skipped=0)
    assert await fleet.cancel_matching(arguments={"order": 0}) == BulkResult(done=2, skipped=0)
    assert await fleet.delete_finished(state="cancelled") == BulkResult(done=2, skipped=0)
    assert await fleet.delete_finished(all=True) == BulkResult(done=6, skipped=0)
    assert await fleet.count_matching() == 1


@in_memory
async def test_rerunning_a_workflow_runs_its_descendants_once(app, fleet):
    """A finished workflow called a child job, which called a grandchild. The filter of
    `Fleet.rerun_matching` matches both the workflow and the grandchild. Only the workflow is rerun,
    so the grandchild's task runs one more time, and not two.
    """
    charged = []

    @app.task(name="charge")
    async def charge(order: int) -> None:
        charged.append(order)

    @app.task(name="pay")
    async def pay(number: int) -> None:
        await current_job().call("charge", charge.bind(number))

    @app.task(name="checkout")
    async def checkout(order: int) -> None:
        await current_job().call("pay", pay.bind(order))

    await checkout.enqueue(1)
    await drain(app)
    assert await fleet.count_matching(action="rerun") == 1
    assert await fleet.count_matching(task=charge, action="rerun") == 1
    assert await fleet.rerun_matching(arguments={"order": 1}) == BulkResult(1, 0)
    await drain(app)
    assert charged == [1, 1]


@in_memory
@pytest.mark.parametrize("action", ["cancel", "redrive"])
async def test_a_bulk_action_can_match_both_a_workflow_and_its_child(app, fleet, action):
    """A workflow's job and its child job are both pending, and `Fleet.cancel_matching` matches
    both. Both end up cancelled, and neither is dead. In a second case, both jobs are dead and
    `Fleet.redrive_matching` matches both. The child then runs one more time, and the workflow
    succeeds.
    """
    runs = []

    @app.task(name="child")
    async def child() -> None:
        runs.append(1)
        if len(runs) == 1:
            raise Fail("once")

    @app.task(name="parent")
    async def parent() -> None:
        await current_job().call("child", child.using(delay=DAY * (action == "cancel")).bind())

    ref = await parent.enqueue()
    async with running(app):
        if action == "cancel":
            await until(lambda: refs(fleet, task=child))
            await reaches(ref, state="pending")
            assert await fleet.cancel_matching(all=True) == BulkResult(2, 0)
            await reaches(ref, state="cancelled")
            assert runs == await refs(fleet, state="failed") == []
        else:
            await reaches(ref, state="failed")
            await fleet.redrive_matching(all=True)
            await reaches(ref, state="succeeded")
            assert runs == [1, 1]


@in_memory
async def test_rerunning_an_alert_respects_the_dead_tasks_keep_finished(store, fleet):
    """A task sets `keep_finished=None`, so its arguments must not be stored once a job has
    finished. One of its jobs dies, and the App's `on_dead` option passes the arguments to an alert
    job. The alert job fails, and is rerun. The finished rerun is not kept either, although the App
    keeps other finished jobs.
    """
    app, errors = App(store, keep_finished=DAY, on_dead="alert"), ["no mail"]

    @app.task(name="alert")
    async def alert(_: DeadJob) -> None:
        if errors:
            raise Fail(errors.pop())

    await app.task(lambda _: 1 / 0, name="t", keep_finished=None, max_attempts=1).enqueue("secret")
    async with running(app):
        await until(lambda: refs(fleet, task="alert", state="failed"))
    assert (await fleet.rerun_matching(task="alert")).done == 1
    await drain(app)
    assert await refs(fleet, state=["pending", "succeeded"]) == []


async def test_deleting_a_finished_job_deletes_its_errors_steps_and_result(app, store, fleet):
    """`Fleet.delete_finished` deletes a succeeded job together with its stored errors, step values
    and result. Another job of the same task keeps its result.
    """

    @app.task(name="mail", keep_result=DAY, backoff=0)
    async def mail(to: str) -> str:
        await current_job().step("look up", lambda: to)
        if current_job().job.attempts == 1:
            raise ValueError(to)
        return to

    ada, bob = await mail.enqueue("ada@x"), await mail.enqueue("bob@x")
    async with running(app):
        await reaches(ada, state="succeeded")
        await reaches(bob, state="succeeded")
    assert await fleet.delete_finished(text="ada@x") == BulkResult(1, 0)
    assert [each.key async for each in Records(store).scan("") if "ada@x" in each.value] == []
    assert (await fleet.task_job(ada.id), await bob.result()) == (None, "bob@x")


async def test_fleet_on_a_shard_returns_refs_that_the_app_can_find(tmp_path):
    """An App has an additional database, called a shard, and a job there has been cancelled. A
    `Fleet` on the shard finds the job by the `ref.id` that enqueuing returned. `Fleet.rerun`
    returns the id of a copy, and `app.ref` finds that copy without being told which shard it is in.
    """
    async with open_store("mem:") as main, open_store(f"sqlite:///{tmp_path}/eu.db") as eu:
        app = App(main, shards={"eu": eu}, keep_finished=DAY)
        ref = await app.task(lambda: None, name="t").using(shard="eu").enqueue()
        await ref.cancel()
        assert await refs(Fleet(eu), ref=ref.id) == [ref.id]
        assert (await app.ref(await Fleet(eu).rerun(ref.id)).status()).state == "pending"


async def test_search_and_timeline_agree_on_a_dead_jobs_times():
    """The table of dead jobs stores times in whole seconds. `Fleet.search` still reports a dead
    job's start and end to the millisecond, with the same values as `Fleet.timeline`.
    """
    async with open_store("mem:") as store:
        app = App(store, keep_finished=DAY)
        ref = await app.task(lambda: 1 / 0, name="t", max_attempts=1).enqueue()
        async with running(app):
            await reaches(ref, state="failed")
        (job,), (attempt,) = (
            await Fleet(store).search(ref=ref.id),
            await Fleet(store).timeline(ref.id),
        )
        assert (job.started_at, job.finished_at) == (attempt.started_at, attempt.finished_at)


@in_memory
@pytest.mark.parametrize("part", ["_prepare", "_unfinished"])
async def test_a_slow_start_does_not_end_a_search(fleet, invoice, monkeypatch, part):
    """Connecting, or the first query, takes a minute. A small store's search still completes."""
    delays, original = [], getattr(_search.Search, part)

    async def slowly(*args):
        delays.append(60)
        return await original(*args)

    monkeypatch.setattr(_search, "time", SimpleNamespace(monotonic=lambda: sum(delays)))
    monkeypatch.setattr(_search.Search, part, slowly)
    ref = await invoice.enqueue(1)
    assert await refs(fleet) == [ref.id]
