"""Workflows and groups on the command line, and through `alkstore copy`."""

import asyncio
import json
import re
import time

import pytest
from click.testing import CliRunner

from alkstore_core import DatabaseError, ManualClock, open_store
from alkstore_core._store.records import Records
from alkstore_core.cli._root import root
from alkstore_core.copying import _keyed_records
from alkstore_core.worker import App, Fail, current_job
from alkstore_mem.testing import drain

pytestmark = pytest.mark.slow


async def cli(*words, status=0):
    """Run a command, check its exit status and return its output."""
    result = await asyncio.to_thread(CliRunner().invoke, root, words, catch_exceptions=False)
    assert result.exit_code == status, result.output
    return json.loads(result.stdout) if "--json" in words else result.output


def declare(store, calls):
    """Return an App, and a task that acts as its argument says."""
    app = App(store)

    @app.task(name="work", keep_result=86_400)
    async def work(what: str) -> object:
        job, value = current_job(), None
        if what == "bad":
            raise Fail("broken")
        await job.step("start", calls.append, what)
        if what.startswith("sleep"):
            await job.sleep("nap", 3600)
        if what == "late":
            with pytest.raises(TimeoutError):
                await job.wait_for("soon", int, timeout=0)
        if what in {"signal", "late"}:
            value = await job.wait_for("go", object)
        if what == "gather":
            children = [work.bind(each) for each in ("ok", "bad", "sleep child")]
            results = await job.gather("all", children, return_exceptions=True)
            value = [type(each).__name__ for each in results]
        calls.append(f"{what} done")
        return value

    return app, work


async def test_commands_show_a_workflows_waits_and_send_signals(tmp_path, monkeypatch):
    """A workflow is waiting for a signal. `alkstore jobs --id` shows its finished step and the name
    of that signal. `alkstore signal` sends the signal with a value, which the workflow receives.
    Sending the signal again fails with "already sent".
    """
    monkeypatch.setenv("ALKSTORE_URL", url := f"sqlite:///{tmp_path}/app.db")
    monkeypatch.setenv("COLUMNS", "300")
    async with open_store(url) as store:
        app, work = declare(store, [])
        late = await work.using(group="\x1b[31m").enqueue("late")
        await work.using(group="\x1b[31m").enqueue("next")
        await work.enqueue("gather")
        await drain(app, collect_errors=True)
        shown = [await cli("jobs", "work", "--id", number) for number in "1235"]
        shown += [await cli("jobs", "work"), await cli("status"), await cli("doctor")]
        assert not re.search(r"\x1b|\b\d{5,}d\b", "".join(shown))
        assert re.search(r"waiting for +signal 'go'", shown[0])
        assert re.search(r"start +step +done +1 +null", shown[0])
        assert r"its turn in group '\x1b[31m'" in shown[1]
        assert "3: 1 succeeded, 1 dead, 1 pending" in shown[2]
        assert re.search(r"^parent +[0-9a-f]{32}", shown[3], re.MULTILINE)
        assert "waiting for its turn in group" in shown[4]
        job = await cli("jobs", "work", "--id", "3", "--after", "2", "--json")
        assert (job["waiting"], job["workflow"]["waiting_for"]) == (True, ["all"])
        assert [child["id"] for child in job["workflow"]["children"]] == [6]
        assert "waiting for signal 'go'" in await cli("run-now", "work", "1", status=1)

        assert "must be JSON" in await cli("signal", "1", "go", "yes", status=2)
        assert "1 to 200" in await cli("signal", "1", "", status=2)
        assert "job 99" in await cli("signal", "99", "go", status=1)
        assert "belongs to" in await cli("signal", late.id, "go", "--queue", "other", status=1)
        assert "timed out" in await cli("signal", "1", "soon", "1", status=1)
        assert "waits for signal 'go'" in await cli("signal", "1", "og")
        assert (await cli("signal", "1", "go", '{"a": [1]}', "--json"))["ref"] == late.id
        assert "already sent" in await cli("signal", late.id, "go", "2", status=1)
        await drain(app)
        assert await late.result() == {"a": [1]}
        assert "has finished" in await cli("signal", late.id, "other", status=1)


async def test_waiting_workflows_finish_after_a_copy_to_postgres_and_back(
    tmp_path, postgres_url, monkeypatch
):
    """A SQLite store has workflows that wait for a sleep, a signal or their children. `alkstore
    copy` copies the store to Postgres and then to a new SQLite file. Each copy is interrupted once
    and resumed. All the workflows finish with the right results.
    """
    first, last = (f"sqlite:///{tmp_path}/{name}.db" for name in "ab")
    clock, calls, add = ManualClock(start=int(time.time())), [], _keyed_records._add

    async def fail_at_a_line(page, now, session):
        if any(each.key.startswith("line/") for each in page):
            raise DatabaseError("the connection was lost")
        await add(page, now, session)

    async def copy(source, target):
        with monkeypatch.context() as patch:
            patch.setattr(_keyed_records, "_add", fail_at_a_line)
            await cli("copy", source, target, "--batch", "2", status=3)
        assert (await cli("copy", source, target, "--json"))["resumed"]

    async with open_store(first, clock=clock) as store:
        app, work = declare(store, calls)
        for job_id in await store.queue("other").enqueue_many([0] * 20):
            await store.queue("other").cancel(job_id)
        refs = {what: await work.enqueue(what) for what in ("sleep", "signal", "late", "gather")}
        await app.enqueue_many([work.using(group="g").bind(n) for n in ("sleep g", "g1", "g2")])
        await drain(app, collect_errors=True)
        assert await refs["signal"].signal("go", "early")
    await copy(first, postgres_url)
    async with open_store(postgres_url, clock=clock) as store:
        app, work = declare(store, calls)
        await work.using(group="g").enqueue("g3")
        await drain(app)
        assert [each for each in calls if each.endswith("done")] == ["ok done", "signal done"]
    await cli("signal", refs["late"].id, "go", "5", "--url", postgres_url)
    await copy(postgres_url, last)
    async with open_store(last, clock=clock) as store:
        app, work = declare(store, calls)
        await work.using(group="g").enqueue("g4")
        await drain(app)
        assert "sleep done" not in calls
        await drain(app, advance=True)
        assert {what: await app.ref(ref.id).result(0) for what, ref in refs.items()} == {
            "sleep": None,
            "signal": "early",
            "late": 5,
            "gather": ["NoneType", "TaskFailed", "NoneType"],
        }
        assert [job.last_error for job in await store.queue("work").dead_jobs()] == ["broken"]
    assert len(calls) == len(set(calls))
    order = [
        f"{name}{end}" for name in ("sleep g", "g1", "g2", "g3", "g4") for end in ("", " done")
    ]
    assert [each for each in calls if each in order] == order


async def test_children_whose_records_have_expired_are_counted(tmp_path, monkeypatch):
    """A cancelled batch still shows how many children had succeeded."""
    monkeypatch.setenv("ALKSTORE_URL", url := f"sqlite:///{tmp_path}/app.db")
    async with open_store(url) as store:
        app = App(store)
        row = app.task(lambda: None, name="row")
        calls = [row.bind(), row.using(delay=3600).bind()]
        ref = await app.task(
            lambda: current_job().batch_sync("a", lambda: calls), name="p"
        ).enqueue()
        await drain(app)
        await ref.cancel()
        (result,) = await Records(store).read_all("child/")
        await Records(store).discard([(result.key, result.version)])
        assert "2: 1 succeeded, 1 cancelled" in await cli("jobs", "p", "--id", ref.id)


async def test_a_batch_is_counted_and_its_children_are_found(tmp_path, monkeypatch):
    """`jobs --id` has exact counts, and `search --parent` reaches no other job, dead or kept."""
    monkeypatch.setenv("ALKSTORE_URL", url := f"sqlite:///{tmp_path}/app.db")
    monkeypatch.setattr("alkstore_core.fleet._details.workflows.COUNTED", 2)
    async with open_store(url) as store:
        app = App(store, keep_finished=3600)
        row = app.task(lambda n, _note="": 1 / n, name="row", max_attempts=1)
        calls = [row.using(delay=3600 * (n == 3)).bind(n) for n in range(4)]
        parent = app.task(lambda: current_job().batch_sync("rows", lambda: calls), name="parent")
        ref, _ = await parent.enqueue(), await parent.enqueue()
        await row.enqueue(0, f'"alkstore-parent":"{ref.id}"')
        await drain(app, collect_errors=True)
        shown = await cli("jobs", "parent", "--id", "1")
        assert re.search(r"children +4: 2 succeeded, 1 dead, 1 pending *\nprogress +75%", shown)
        fields = await cli("jobs", "parent", "--id", "1", "--json")
        assert list(fields["children"].values()) == [4, 2, 1, 0, 1]
        assert (await cli("search", "--parent", ref.id, "--count")).split()[0] == "4"
        await cli("search", "--parent", ref.id, "--state", "dead", "--redrive", "--yes")
        assert (await store.queue("row").stats()).dead == 2
        await cli("search", "--parent", "1", status=2)
