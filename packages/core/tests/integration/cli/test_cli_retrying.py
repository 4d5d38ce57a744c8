"""Retrying jobs and idle tasks in the commands' tables, and the progress of an action."""

import asyncio
import io
import json
import re

from rich.console import Console
from waiting import until

from alkstore_core import EnqueueOpts, StopToken
from alkstore_core._state.task_names import declare_tasks
from alkstore_core._store.records import Records
from alkstore_core.cli._render import progress
from alkstore_core.fleet import Fleet
from alkstore_core.worker import App


async def retrying(store, count=5):
    """Give the task `mail` some retrying jobs and a delayed one."""
    await declare_tasks(Records(store), {"mail": None}, [])
    queue = store.queue("mail")
    await queue.enqueue_many(range(count))
    for handle in await queue.claim_batch("w", count):
        await handle.retry("refused", 600)
    await queue.enqueue(0, EnqueueOpts(delay=600))


def test_retrying_jobs_have_a_column_but_stay_delayed_in_json(do, alkstore, told):
    """`status` and `tasks` count retrying jobs apart, and JSON keeps the meaning of `delayed`."""
    do(retrying)
    table = alkstore("status", columns=120).stdout
    assert re.search(r"ready +delayed +retrying +running.*\nmail +0 +1 +5 +0", table)
    assert re.search(
        r"backlog +retrying.*\nmail +- +0 +0 +5 ", alkstore("tasks", columns=120).stdout
    )
    for row in (*told("status")["queues"], *told("tasks")["tasks"]):
        assert (row["delayed"], row["retrying"]) == (6, 5)


def test_status_folds_idle_tasks(do, alkstore, told):
    """Tasks without jobs share a line of `status`, unless they are paused. JSON lists them all."""

    async def check(store):
        app, stop = App(store), StopToken()
        for name in "abcdef":
            app.task(nothing, name=name)
        await Fleet(store).pause("b")
        running = asyncio.create_task(app.run(stop=stop))
        await until(Fleet(store).workers)
        table = (await asyncio.to_thread(alkstore, "status", columns=120)).stdout
        listed = (await asyncio.to_thread(told, "status"))["queues"]
        stop.stop()
        await running
        return table, listed

    table, listed = do(check)
    assert re.findall(r"(?m)^([a-f]) .* 0 ", table) == ["b"]
    assert "5 idle tasks: a, c, d and 2 more" in table
    assert [each["name"] for each in listed] == [*"abcdef"]


async def nothing() -> None:
    """Do nothing, as a task."""


def test_an_action_logs_its_progress_to_stderr(do, alkstore, monkeypatch):
    """Without a terminal, an action prints occasional lines to stderr, and its result to stdout."""
    monkeypatch.setattr(progress, "LINE_JOBS", 2)
    do(retrying)
    done = alkstore("search", "--queue=mail", "--state=retrying", "--run-now", "--yes", "--json")
    assert done.stderr == "2 of 5 jobs\n4 of 5 jobs\n"
    assert json.loads(done.stdout) == {"action": "run_now", "done": 5, "skipped": 0, "running": 0}


def test_an_action_draws_a_bar_in_a_terminal(do, alkstore, monkeypatch):
    """If stderr is a terminal, an action draws a bar there, and leaves stdout as it is."""
    monkeypatch.setattr(progress, "BAR_JOBS", 5)
    monkeypatch.setattr(progress, "new_console", lambda **_: terminal)
    terminal = Console(file=io.StringIO(), force_terminal=True, force_interactive=True)
    do(retrying)
    done = alkstore("search", "--state=retrying", "--run-now", "--yes")
    assert "5 of 5 jobs" in terminal.file.getvalue()
    assert done.output == "5 jobs made ready\n"
