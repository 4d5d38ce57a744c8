"""`tasks`: every task with its backlog and recent attempts."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

import attrs
import click
from rich.text import Text

from alkstore_core._display.formatting import percent, run_time
from alkstore_core.cli._errors import say
from alkstore_core.cli._open_store import opened
from alkstore_core.cli._params import json_option, url_option
from alkstore_core.cli._prompts import mention_failures
from alkstore_core.cli._render.dashboard import retrying
from alkstore_core.cli._render.escaping import shown
from alkstore_core.cli._render.numbers import count
from alkstore_core.cli._render.output import emit, show
from alkstore_core.cli._render.tables import Column, Sheet
from alkstore_core.fleet import Fleet
from alkstore_core.fleet._task_summaries import ORDERS, PERIODS, arrange
from alkstore_core.support.quoting import quoted

if TYPE_CHECKING:
    from alkstore_core.fleet import TaskSummary


@click.command(short_help="List tasks with their backlog, failure rate and run time.")
@click.argument("text", default="")
@click.option(
    "--period",
    type=click.Choice(list(PERIODS)),
    default="hour",
    show_default=True,
    help="Cover the attempts of the last hour or day.",
)
@click.option(
    "--sort",
    type=click.Choice(list(ORDERS)),
    default="name",
    show_default=True,
    help="The column to sort by. The largest numbers come first.",
)
@click.option("--reverse", is_flag=True, help="Reverse the order.")
@json_option
@url_option
async def tasks(
    text: str, period: str, sort: str, url: str | None, *, reverse: bool, as_json: bool
) -> None:
    """List the tasks of live workers, or those with TEXT in their name or queue.

    A task without a live worker is listed while it has jobs, or attempts in the period.

    "backlog" counts the jobs that wait for a worker now, and "retrying" those that wait for another
    attempt. "failures" is the share of attempts that failed, including retries.
    """
    async with opened(url) as store:
        await mention_failures(store)
        found, now = await Fleet(store).tasks(period=PERIODS[period]), await store.now()
    listed = arrange(found, text, sort, reverse=reverse)
    if as_json:
        emit({"at": now, "period_s": PERIODS[period], "tasks": [_fields(task) for task in listed]})
    elif listed:
        columns = [Column(title, long=True, wrap=True) for title in ("name", "queue")]
        numbers = ["workers", "backlog", "dead", "succeeded", "failures", "mean", "p95"]
        if has_retrying := any(task.retrying for task in listed):
            numbers.insert(numbers.index("dead"), "retrying")
        columns += [Column(title, right=True) for title in numbers]
        rows = [_row(task, has_retrying=has_retrying) for task in listed]
        show(Sheet(f"Tasks in the last {period}", columns, rows))
    else:
        say(f"no task matches {quoted(text)}" if found else "no live worker declares a task")
    if any(task.is_partial for task in listed):
        say(
            "a Celery queue is too long to count by task, so backlog and dead may be too low; "
            "`alkstore search --task NAME --state STATE --count` counts all"
        )


def _fields(task: TaskSummary) -> dict[str, Any]:
    fields = attrs.asdict(task)
    stats = fields.pop("stats")
    return {**fields, **stats, "backlog": task.backlog, "failure_rate": task.failure_rate}


def _row(task: TaskSummary, *, has_retrying: bool) -> list[str | Text]:
    name = Text(shown(task.name), style="bold")
    if task.paused_by:
        others = "" if task.name in task.paused_by else f": {shown(', '.join(task.paused_by))}"
        name.append(f" (paused{others})", "yellow")
    return [
        name,
        task.queue or "-",
        Text(str(task.workers), "" if task.workers else "yellow"),
        count(task.backlog, "green") + ("+" if task.is_partial else ""),
        *([retrying(task)] if has_retrying else []),
        count(task.stats.dead, "red") + ("+" if task.is_partial else ""),
        count(task.succeeded),
        Text(percent(task.failure_rate) or "-", "red" if task.failed else "dim"),
        run_time(task.run_mean_s) or "-",
        run_time(task.run_p95_s) or "-",
    ]
