"""`job.batch` runs each call that its function yields once, and counts the outcomes."""

import asyncio
import contextlib
import json
import sqlite3
from collections import Counter

import pytest
from attrs import evolve
from flow_rig import OnMemory, error_of, leftovers, on_memory, redrive, settle, start, stored_job
from task_rig import OnEveryEngine, reaches, running

from alkstore_core import App, ChildCounts, Fail, InvalidArgument, TaskFailed, current_job
from alkstore_core._state.flows import cancelling, counting, resuming
from alkstore_core._store.job_records import layout
from alkstore_core._store.job_records.outcomes import child_result_records
from alkstore_core._store.records import Records, ref_of
from alkstore_core._workflows.engine import batch, batch_calls, children
from alkstore_core.fleet import Fleet
from alkstore_core.support.stored_names import DEATH_PREFIX
from alkstore_mem.testing import drain


@pytest.fixture(autouse=True)
def small_pages(monkeypatch):
    """Make ten children take the paths that a million would."""
    monkeypatch.setattr(batch_calls, "PAGE_CALLS", 3)
    monkeypatch.setattr(cancelling, "BATCH", 2)
    monkeypatch.setattr(counting, "LOOKED_UP", 2)
    monkeypatch.setattr(resuming, "LOOKED_UP", 2)


@pytest.fixture
def rows(child):
    """Yields `count` calls, of which those from number `late` on are delayed."""

    def rows(count=10, late=100):
        for number in range(count):
            yield child.using(delay=1000 * (number >= late)).bind(number)

    return rows


async def counts_of(ref):
    """Return the `children` of a job's status."""
    return (await ref.status()).children


async def expire_results(store, prefix="child/"):
    """Delete the records of the children's successes, or those with another prefix."""
    records = Records(store)
    await records.discard([(each.key, each.version) for each in await records.read_all(prefix)])


def batch_of(function, *args):
    """Return the body of a workflow that only runs a batch."""

    async def flow(job):
        await job.batch("rows", function, *args)

    return flow


def interrupt_page(monkeypatch, number, action):
    """Await `action(records)` before the page with this number is enqueued, once."""
    enqueue_page, seen = batch._enqueue_page, []

    async def interrupted(*args):
        seen.append(args)
        if len(seen) == number:
            await action(args[-1])
        return await enqueue_page(*args)

    monkeypatch.setattr(batch, "_enqueue_page", interrupted)


class TestRunning(OnEveryEngine):
    """Batches that run to their end."""

    async def test_each_call_runs_once_and_nothing_is_left(self, app, store, rows, calls):
        """The batch returns its counts, which the status keeps, and deletes its other records."""

        @app.workflow(keep_result="1h")
        async def parent() -> ChildCounts:
            return await current_job().batch("rows", rows)

        ref = await parent.enqueue()
        await drain(app)
        assert sorted(calls) == list(range(10))
        assert await ref.result() == await counts_of(ref) == ChildCounts(10, 10)
        assert [key for key in await leftovers(store) if not key.startswith("step/")] == []
        flow = await Fleet(store).workflow(ref.id)
        assert {(each.task, each.state) for each in flow.children} == {("child", "succeeded")}

    @on_memory
    @pytest.mark.parametrize("form", ["list", "async generator", "coroutine", "sync workflow"])
    @pytest.mark.parametrize("count", [0, 1, 3, 7])
    async def test_every_form_of_function(self, app, rows, calls, form, count):
        """The function can be plain or async, yield or return, and fill its last page or not."""

        async def generator(count):
            for call in rows(count):
                yield call

        async def coroutine(count):
            return rows(count)

        functions = {"async generator": generator, "coroutine": coroutine}

        async def parent() -> ChildCounts:
            function = functions.get(form, lambda count: list(rows(count)))
            return await current_job().batch("rows", function, count)

        def plain() -> ChildCounts:
            return current_job().batch_sync("rows", rows, count)

        ref = await app.workflow(keep_result="1h")(
            plain if form == "sync workflow" else parent
        ).enqueue()
        await drain(app)
        assert await ref.result() == ChildCounts(count, count)
        assert sorted(calls) == list(range(count))

    async def test_counts_are_exact_on_the_way(self, app, store, child, broken, clock):
        """Each child counts under one state, and `progress` is the share that has ended."""
        broken.add(1)

        def rows():
            yield from (child.bind(number) for number in range(3))
            yield child.using(delay=1000, expires=50).bind(3)
            yield from (child.using(delay=1000).bind(number) for number in range(4, 10))

        ref = await start(app, batch_of(rows), advance=False)
        assert await counts_of(ref) == ChildCounts(10, 2, 1, 0, 7)
        (last,) = await Fleet(store).search(parent=ref.id, arguments={"number": 9})
        assert await child.ref(last.ref).cancel()
        await clock.advance(60)
        status = await ref.status()
        assert (status.children, status.progress) == (ChildCounts(10, 2, 2, 1, 5), 0.5)

    @on_memory
    async def test_results_are_not_stored_for_the_parent(self, app):
        """A result above the size limit, or one that is no JSON, does not fail a child."""
        large = app.task(lambda: "x" * (layout.MAX_VALUE_BYTES + 1), name="large")
        opaque = app.task(lambda: {object()}, name="opaque")
        kept = app.task(lambda: "value", name="kept", keep_result="1h")
        calls = [large.bind(), opaque.bind(), kept.bind(), kept.using(delay=100).bind()]
        ref = await start(app, batch_of(lambda: calls), advance=False)
        assert await counts_of(ref) == ChildCounts(4, 3, pending=1)
        async with app.async_store.open() as store:
            assert {each.value async for each in Records(store).scan("child/")} == {"null"}
            third = (await Fleet(store).workflow(ref.id)).children[2]
        assert await kept.ref(third.ref).result() == "value"

    async def test_a_child_keeps_its_options(self, app, store, child):
        """A saved call becomes the same job as the call of a `gather`."""
        options = {"priority": 3, "max_attempts": 7, "expires": 9000, "headers": {"a": "é"}}
        calls = [
            child.using(delay=500, **options).bind(1),
            child.using(group="g", group_concurrency=2).bind(2),
        ]
        parents = {
            "batch": lambda: current_job().batch_sync("a", lambda: calls),
            "gather": lambda: current_job().gather_sync("a", calls),
        }

        def described(job):
            links = "alkstore-ref", "alkstore-parent", "alkstore-batch"
            headers = {name: value for name, value in job.headers.items() if name not in links}
            return evolve(job, id=0, headers=headers)

        jobs = {}
        for name, function in parents.items():
            ref = await (parent := app.task(function, name=name)).enqueue()
            await drain(parent)
            found = await Fleet(store).search(parent=ref.id)
            jobs[name] = [described(await stored_job(store, each.ref)) for each in found]
        assert len(jobs["batch"]) == 2
        assert jobs["batch"] == jobs["gather"]

    @on_memory
    async def test_hooks_see_the_context_of_each_yield(self, store):
        """`on_enqueue` is called once for each call, while the function is at its `yield`."""
        current, seen = {}, []
        app = App(store, on_enqueue=[lambda _, headers: headers.update(current)])
        child = app.task(lambda: seen.append(current_job().headers["tenant"]), name="child")

        def rows():
            for current["tenant"] in "abcde":
                yield child.bind()

        await start(app, batch_of(rows))
        assert sorted(seen) == list("abcde")

    @on_memory
    async def test_large_calls_make_short_pages(self, app, store, child, monkeypatch):
        """A page also ends at a size, so that large arguments do not fill the memory."""
        monkeypatch.setattr(batch_calls, "PAGE_BYTES", 1)
        calls = [child.using(delay=100).bind(1)] * 3
        await start(app, batch_of(lambda: calls), advance=False)
        assert len(await Records(store).read_all("calls/")) == 3

    async def test_branches_add_up(self, app, rows, child):
        """`children` covers every batch and gather that the job waits for, and so does a cancel."""

        @app.workflow
        async def parent() -> None:
            job = current_job()
            await job.parallel(
                "all",
                lambda: job.batch("a", rows, 5, 2),
                lambda: job.gather("b", list(rows(4, 1))),
                lambda: job.call("c", child.using(delay=1000).bind(0)),
            )

        ref = await parent.enqueue()
        await drain(app)
        assert await counts_of(ref) == ChildCounts(9, 3, pending=6)
        await ref.cancel()
        assert await counts_of(ref) == ChildCounts(9, 3, cancelled=6)

    @on_memory
    async def test_final_counts_stay_while_the_job_goes_on(self, app, rows, child, broken):
        """A later `call` does not replace a gather's counts, nor they the job's own progress."""
        broken.add(0)

        async def flow(job):
            await job.gather("rows", list(rows(3)), return_exceptions=True)
            await job.progress(0.25)
            await job.call("report", child.using(delay=1000).bind(9))

        status = await (await start(app, flow, advance=False)).status()
        assert (status.children, status.progress) == (ChildCounts(3, 2, 1), 0.25)


class TestFailures(OnEveryEngine):
    """Children and functions that fail."""

    async def test_a_redrive_repeats_only_the_failed(self, app, store, rows, calls, broken):
        """The error names the command that lists them, and that filter finds no other job."""
        broken.update({1, 8, 20})
        await app.task(lambda: current_job().gather_sync("a", rows(21)), name="other").enqueue()
        await drain(app, collect_errors=True)
        calls.clear()
        ref = await start(app, batch_of(rows))
        error = await error_of(store, ref)
        assert "of 10 children, 2 failed and 0 were cancelled" in error
        assert f"alkstore search --parent {ref.id} --state dead" in error
        dead = await Fleet(store).search(parent=ref.id, state="dead")
        assert sorted(each.arguments["number"] for each in dead) == [1, 8]
        broken.clear()
        await redrive(store, ref)
        await drain(app)
        assert Counter(calls) == Counter([*range(10), 1, 8])
        assert await reaches(ref, state="succeeded", children=ChildCounts(10, 10))

    @on_memory
    async def test_a_dead_parent_counts_the_redrives_of_its_children(
        self, app, store, rows, broken, calls
    ):
        """Its counts are not final, because its own redrive would count them again."""
        broken.update({1, 2})
        ref = await start(app, batch_of(rows, 3))
        broken.discard(1)
        await Fleet(store).redrive_matching(parent=ref.id)
        assert await counts_of(ref) == ChildCounts(3, 1, pending=2)
        await settle(app)
        assert await reaches(ref, state="failed", children=ChildCounts(3, 2, 1))
        assert calls.count(1) == 2
        await Fleet(store).delete_dead_matching(ref=ref.id)
        await expire_results(store)
        assert await counts_of(app.ref(ref.id)) == ChildCounts(3, 1, 2)

    @on_memory
    async def test_without_check_the_counts_freeze(self, app, store, rows, broken, calls):
        """The workflow goes on once, and a later redrive of a child changes nothing."""
        broken.add(4)
        reports = []

        async def flow(job):
            counts = await job.batch("rows", rows, check=False)
            await job.step("report", reports.append, counts.failed)
            await job.wait_for("never")

        ref = await start(app, flow, advance=False)
        broken.clear()
        assert (await Fleet(store).redrive_matching(parent=ref.id)).done == 1
        await drain(app)
        assert (calls.count(4), reports) == (2, [1])
        assert await counts_of(ref) == ChildCounts(10, 9, 1)

    @on_memory
    async def test_a_workflow_that_dies_of_its_counts_repeats_the_failed(
        self, app, store, rows, broken
    ):
        """Without `check`, a redrive still restarts them if no other checkpoint has followed."""
        broken.add(4)

        async def flow(job):
            if (await job.batch("rows", rows, check=False)).failed:
                raise Fail("too many")

        ref = await start(app, flow)
        broken.clear()
        await redrive(store, ref)
        await drain(app)
        assert await reaches(ref, state="succeeded", children=ChildCounts(10, 10))

    @on_memory
    async def test_a_redrive_replaces_a_cancelled_child(self, app, store, rows, child, calls):
        """A child that is gone is enqueued again from its saved call."""
        ref = await start(app, batch_of(rows, 5, 4), advance=False)
        (late,) = await Fleet(store).search(parent=ref.id)
        await child.ref(late.ref).cancel()
        await settle(app)
        assert "0 failed and 1 were cancelled" in await error_of(store, ref)
        await redrive(store, ref)
        assert await settle(app) == []
        assert sorted(calls) == list(range(5))

    @on_memory
    async def test_a_redrive_spares_a_child_with_one_start(self, app, store):
        """A child with `at_most_once` does not start again, even if its dead job was deleted."""
        starts = []
        pay = app.task(lambda: starts.append(1) or 1 / 0, name="pay", at_most_once=True)
        ref = await start(app, batch_of(lambda: [pay.bind()]))
        await Fleet(store).delete_dead_matching(parent=ref.id)
        await redrive(store, ref)
        await settle(app)
        assert starts == [1]
        assert await reaches(ref, state="failed")

    @on_memory
    async def test_a_retried_function_starts_no_child_twice(self, app, child, calls):
        """The pages of a failed attempt are not enqueued, and the next may list other items."""
        lists = [[9, 8, 7, 6, None], [1, 2, 3, 4]]

        def rows():
            for number in lists.pop(0):
                yield child.bind(number + 0)

        await start(app, batch_of(rows))
        assert sorted(calls) == [1, 2, 3, 4]

    @on_memory
    @pytest.mark.parametrize("is_async", [False, True])
    @pytest.mark.parametrize(
        ("bad", "error"),
        [
            (lambda _: 7, "expected a call such as task.bind(...), not 7"),
            (lambda child: child.using(unique_key="k").bind(1), "a child cannot use unique_key"),
            (lambda child: child.using(group="own").bind(1), "would wait for the parent forever"),
        ],
    )
    async def test_a_bad_call_starts_no_child(self, app, store, child, calls, bad, error, is_async):
        """The job dies at once, even if earlier pages were good, and the generator is closed."""
        closed = []

        def rows():
            try:
                yield from [child.bind(1)] * 5 + [bad(child)] + [child.bind(1)] * 5
            finally:
                closed.append(True)

        async def async_rows():
            try:
                for call in rows():
                    yield call
            finally:
                closed.append(True)

        kept = async_rows() if is_async else rows()

        @app.workflow
        async def parent() -> None:
            await current_job().batch("rows", lambda: kept)

        ref = await parent.using(group="own").enqueue()
        await settle(app)
        assert error in await error_of(store, ref)
        assert (calls, closed[:1]) == ([], [True])

    @on_memory
    @pytest.mark.parametrize(
        ("function", "error"),
        [([], "needs a function that yields the calls"), (lambda: None, "not return None")],
    )
    async def test_a_wrong_function_is_named(self, app, store, function, error):
        """A list in place of the function, or a function without `yield`, fails the job."""
        ref = await start(app, batch_of(function))
        assert error in await error_of(store, ref)

    @on_memory
    async def test_the_number_of_calls_is_limited(self, app, store, rows, calls, monkeypatch):
        """One call more than a ref can number fails the job before any child starts."""
        monkeypatch.setattr(batch_calls, "MAX_CALLS", 9)
        ref = await start(app, batch_of(rows))
        assert "more than 9 calls" in await error_of(store, ref)
        assert calls == []

    @on_memory
    async def test_missing_pages_fail_the_job(self, app, store, rows, monkeypatch):
        """A batch whose calls are gone does not count as complete."""

        async def delete_pages(records):
            await records.discard([(e.key, e.version) for e in await records.read_all("calls/")])

        interrupt_page(monkeypatch, 2, delete_pages)
        ref = await start(app, batch_of(rows))
        assert "its saved calls have expired" in await error_of(store, ref)

    @on_memory
    @pytest.mark.parametrize("kinds", [("gather", "batch"), ("batch", "gather")])
    async def test_a_changed_kind_holds_the_job(self, app, rows, calls, kinds):
        """Even with `job.changed`, neither kind takes over the other's children."""
        kinds = list(kinds)

        async def flow(job):
            job.changed("*")
            if kinds[0] == "batch":
                await job.batch("rows", rows, 2, 1)
            await job.gather("rows", list(rows(2, 1)))

        ref = await start(app, flow, advance=False)
        old = kinds.pop(0)
        await settle(app)
        assert f"its value was saved by a {old}" in (await ref.status()).last_error
        assert sorted(calls) == [0, 1]

    @on_memory
    async def test_the_failure_can_be_caught(self, app, rows, broken):
        """With `check`, a failed child raises `TaskFailed` in the workflow."""
        broken.add(0)

        async def flow(job):
            with pytest.raises(TaskFailed, match="batch 'rows': of 10 children, 1 failed"):
                await job.batch("rows", rows)

        assert await reaches(await start(app, flow), state="succeeded")


class TestInterruptions(OnEveryEngine):
    """Runs that end, or overlap, between two pages."""

    async def test_a_redrive_goes_on_after_a_death_between_pages(
        self, app, store, rows, calls, broken, monkeypatch
    ):
        """The redrive repeats the failed child, and enqueues those that never were."""
        broken.add(1)

        async def refuse(_):
            raise InvalidArgument("refused")

        interrupt_page(monkeypatch, 3, refuse)
        ref = await start(app, batch_of(rows), max_attempts=1)
        assert await reaches(ref, state="failed", children=ChildCounts(10, 5, 1, 0, 4))
        broken.clear()
        await redrive(store, ref)
        await drain(app)
        assert Counter(calls) == Counter([*range(10), 1])

    async def test_an_overlapping_run_enqueues_no_page_twice(self, app, rows, calls, monkeypatch):
        """Another run enqueues a page after this one has read the cursor."""
        get, overlaps = Records.get, []

        async def get_and_overlap(records, key):
            stored = await get(records, key)
            if key.startswith("calls/") and not overlaps:
                overlaps.append(key)
                base = key.split("/")[1]
                await batch._enqueue_page(stored.owner, base, records.runtime.pacer(), records)
            return stored

        monkeypatch.setattr(Records, "get", get_and_overlap)
        await start(app, batch_of(rows))
        assert overlaps
        assert sorted(calls) == list(range(10))

    @pytest.mark.parametrize(("page", "is_cleaned_up"), [(3, False), (1, True)])
    async def test_a_deleted_job_enqueues_no_more(
        self, app, store, rows, monkeypatch, page, is_cleaned_up
    ):
        """The run stops at its next page, and the children that it had enqueued are cancelled."""
        went_on = []

        async def delete(records):
            (job,) = await store.queue("flow").jobs()
            await store.queue("flow").cancel(job.id)
            if is_cleaned_up:
                await cancelling.cancel_descendants(records, [ref_of(job)])

        async def flow(job):
            went_on.append(await job.batch("rows", rows, 10, 0, check=False))

        interrupt_page(monkeypatch, page, delete)
        interrupt_page(monkeypatch, page + 1, lambda _: asyncio.sleep(0, went_on.append("page")))
        ref = await start(app, flow, advance=False)
        assert went_on == []
        assert await store.queues() == []
        assert await counts_of(app.ref(ref.id)) == ChildCounts(10, cancelled=10)

    @on_memory
    async def test_a_redrive_starts_the_one_start_children_that_were_not_enqueued(
        self, app, store, calls, monkeypatch
    ):
        """`at_most_once` keeps only those from starting that may have started before."""
        pay = app.task(lambda number: calls.append(number) or 0, name="pay", at_most_once=True)

        async def refuse(_):
            raise InvalidArgument("refused")

        interrupt_page(monkeypatch, 2, refuse)
        ref = await start(app, batch_of(lambda: map(pay.bind, range(7))))
        await redrive(store, ref)
        await drain(app)
        assert sorted(calls) == list(range(7))

    @on_memory
    async def test_a_redrive_replaces_a_child_that_died_while_it_was_stopped(
        self, app, store, rows, calls, broken
    ):
        """Its cancel is completed first, and then it starts again like any cancelled child."""
        broken.add(0)
        ref = await start(app, batch_of(rows, 1))
        (dead,) = await Fleet(store).search(parent=ref.id)
        await Records(store).discard(
            [(each.key, each.version) for each in await Records(store).read_all(DEATH_PREFIX)]
        )
        await cancelling.request_stop(Records(store).reader(), [dead.ref])
        broken.clear()
        await redrive(store, ref)
        await drain(app)
        assert calls == [0, 0]

    @on_memory
    @pytest.mark.parametrize("state", ["cancelled", "failed"])
    async def test_a_cancel_or_timeout_stops_an_endless_function(self, app, child, clock, state):
        """A plain function is not interrupted, so the step checks between its pages."""
        began, loop = asyncio.Event(), asyncio.get_running_loop()

        def rows():
            loop.call_soon_threadsafe(began.set)
            while True:
                yield child.bind(1)

        declare = app.task(name="flow", timeout=30, max_attempts=1)
        ref = await declare(lambda: current_job().batch_sync("a", rows)).enqueue()
        async with running(app):
            await began.wait()
            await (ref.cancel() if state == "cancelled" else clock.advance(31))
            assert await reaches(ref, state=state)

    @on_memory
    async def test_a_cancel_stops_a_plain_workflow_between_pages(self, app, rows, monkeypatch):
        """No page is enqueued after the run has learnt of the cancel."""
        jobs, pages = [], []

        async def cancel(_):
            jobs[0]._context.cancellation = "requested"

        def flow():
            jobs.append(current_job())
            current_job().batch_sync("a", rows, 10, 0)

        interrupt_page(monkeypatch, 1, cancel)
        interrupt_page(monkeypatch, 2, lambda _: asyncio.sleep(0, pages.append(2)))
        await app.task(flow).enqueue()
        await drain(app)
        assert pages == []


class TestOtherWork(OnEveryEngine):
    """Batches beside a race and the application's transaction."""

    @on_memory
    async def test_the_loser_of_a_race_enqueues_all_after_a_redrive(
        self, app, store, rows, calls, monkeypatch
    ):
        """The job dies between two pages, after the other branch has won."""
        gate, has_won = asyncio.Event(), asyncio.Event()

        async def win(job):
            await job.step("wait", gate.wait)
            has_won.set()

        async def lose(_):
            gate.set()
            await has_won.wait()

        async def refuse(_):
            raise InvalidArgument("refused")

        @app.workflow
        async def parent() -> None:
            job = current_job()
            await job.race("race", a=lambda: win(job), b=lambda: job.batch("rows", rows))

        interrupt_page(monkeypatch, 2, lose)
        interrupt_page(monkeypatch, 4, refuse)
        ref = await parent.enqueue()
        await settle(app)
        await redrive(store, ref)
        await settle(app)
        assert sorted(calls) == list(range(10))

    @pytest.mark.parametrize("url", ["sqlite"], indirect=True)
    async def test_the_function_may_hold_the_write_lock(
        self, app, store, child, calls, monkeypatch
    ):
        """On SQLite, no page is written until it has ended."""
        monkeypatch.setattr(batch_calls, "SPOOLED_BYTES", 100)

        def rows():
            with contextlib.closing(sqlite3.connect(Records(store).runtime.engine.path)) as own:
                own.execute("BEGIN IMMEDIATE")
                yield from map(child.bind, range(10))

        await start(app, batch_of(rows))
        assert sorted(calls) == list(range(10))


class TestCancelling(OnEveryEngine):
    """Cancels of a parent that waits for its batch."""

    async def test_a_cancel_stops_all_and_keeps_the_counts(self, app, store, rows, broken):
        """The counts outlast the children's records."""
        broken.add(1)
        ref = await start(app, batch_of(rows, 10, 3), advance=False)
        assert await ref.cancel()
        assert await Fleet(store).search(state="pending") == []
        await expire_results(store)
        assert await counts_of(ref) == ChildCounts(10, 2, 1, 7)

    @pytest.mark.parametrize("meanwhile", ["a child succeeds", "the results expire"])
    async def test_a_long_cancel_counts_what_happens_meanwhile(self, app, store, rows, meanwhile):
        """A cancel begins with the children that would start first, and counts at its end."""
        ref = await start(app, batch_of(rows, 10, 2), advance=False)
        records, queue = Records(store), store.queue("child")
        await store.queue("flow").cancel((await stored_job(store, ref)).id)
        while len(left := await queue.jobs()) == 8:
            await cancelling.cancel_children(records, [ref.id])
        assert sorted(json.loads(job.payload)["number"] for job in left) == [4, 5, 6, 7, 8, 9]
        if meanwhile == "a child succeeds":
            done = child_result_records(ref_of(left[0]), ref.id, ("null", None), 0)
            await records.reader().put_records(done)
            await records.reader().delete_job("child", left[0].id)
        else:
            await expire_results(store)
        await cancelling.cancel_descendants(records, [ref.id])
        succeeded = 2 + (meanwhile == "a child succeeds")
        assert await counts_of(app.ref(ref.id)) == ChildCounts(10, succeeded, 0, 10 - succeeded)

    @on_memory
    @pytest.mark.parametrize("kind", ["batch", "gather"])
    @pytest.mark.parametrize("expired", [None, "child/", "step/"])
    async def test_a_redriven_grandparent_repeats_no_success(
        self, app, store, rows, calls, clock, kind, expired
    ):
        """A cancelled child enqueues only what had not succeeded, or dies if that is unknown."""

        @app.task(name="middle")
        def middle() -> int:
            if kind == "batch":
                return current_job().batch_sync("a", rows, 5, 3).total
            return len(current_job().gather_sync("a", rows(5, 3)))

        ref = await start(app, lambda job: job.call("middle", middle.bind()), advance=False)
        (found,) = await Fleet(store).search(task="middle")
        await middle.ref(found.ref).cancel()
        await drain(app, collect_errors=True)
        await clock.advance(300)
        await Records(store).prune()
        if expired:
            await expire_results(store, expired + found.ref * (expired == "step/"))
            await clock.advance(2 * 3600 * (expired == "step/"))
            await Records(store).prune()
        await redrive(store, ref)
        await settle(app)
        assert sorted(calls) == list(range(3 if expired else 5))
        if not expired:
            assert await ref.result() == 5
        else:
            assert "it would repeat 3 children that had succeeded" in await error_of(store, ref)

    @on_memory
    async def test_a_cancel_adds_no_counts_of_an_earlier_branch(self, app, rows):
        """Only the children that the job was waiting for are in its final counts."""

        @app.workflow
        async def parent() -> None:
            job = current_job()
            await job.parallel(
                "both", lambda: job.batch("a", rows, 3), lambda: job.batch("b", rows, 2, 0)
            )

        ref = await parent.enqueue()
        await drain(app)
        await ref.cancel()
        assert await counts_of(ref) == ChildCounts(2, cancelled=2)

    async def test_a_running_child_is_pending_and_is_only_asked_to_stop(
        self, app, store, child, clock
    ):
        """It does not count as expired while it runs, and the cancel does not delete it."""
        parent = app.task(lambda: current_job().batch_sync("a", lambda: calls), name="parent")
        calls = [child.using(expires=5).bind(0), *[child.using(delay=100).bind(1)] * 3]
        ref = await parent.enqueue()
        await drain(parent)
        claimed = await store.queue("child").claim_one("worker")
        await clock.advance(10)
        assert await counts_of(ref) == ChildCounts(4, pending=4)
        await ref.cancel()
        assert [job.id for job in await store.queue("child").jobs()] == [claimed.job.id]

    @on_memory
    @pytest.mark.parametrize("size", [2, 100])
    async def test_a_cancel_reaches_a_page_that_commits_during_it(
        self, app, store, rows, monkeypatch, size
    ):
        """A run that had found its job enqueues a page after the cancel has read the cursor."""
        next_portions, late = cancelling.next_portions, []

        async def stop(_):
            raise InvalidArgument("refused")

        async def with_late_page(session, fan_outs, size):
            portions = await next_portions(session, fan_outs, size)
            if not late:
                late.append(base := portions[0].fan_out.version)
                await batch._enqueue_page(ref.id, base, records.runtime.pacer(), records)
            return portions

        interrupt_page(monkeypatch, 2, stop)
        ref, records = await start(app, batch_of(rows, 10, 0), advance=False), Records(store)
        await redrive(store, ref)
        monkeypatch.setattr(cancelling, "BATCH", size)
        monkeypatch.setattr(cancelling, "next_portions", with_late_page)
        monkeypatch.setattr(children, "has_job", lambda *_: asyncio.sleep(0, result=True))
        await ref.cancel()
        assert late
        assert await store.queues() == []


class TestCountingRaces(OnMemory):
    """A status whose reads overlap the parent's writes."""

    async def test_the_batch_ends_between_two_reads(self, app, rows, monkeypatch):
        """The children whose results it has just deleted do not count as cancelled."""
        ref, count = await start(app, batch_of(rows, 4, 3), advance=False), counting.count

        async def count_after_the_end(*args):
            monkeypatch.setattr(counting, "count", count)
            await settle(app)
            return await count(*args)

        monkeypatch.setattr(counting, "count", count_after_the_end)
        assert await counts_of(ref) == ChildCounts(4, 4)

    @pytest.mark.parametrize(
        ("enqueued", "found", "expected"),
        [
            (3, (5, 0, 1), ChildCounts(9, 1, pending=8)),
            (9, (1, 0, 9), ChildCounts(9, 8, pending=1)),
        ],
    )
    def test_rows_that_disagree_with_the_cursor(self, enqueued, found, expected):
        """Neither a newer page nor the result of a child that still exists hides pending work."""
        assert counting._counts(counting.Cursor(9, enqueued, enqueued), *found) == expected
