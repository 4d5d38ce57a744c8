"""Show on standard error how far an action on many jobs has come."""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

from rich.progress import BarColumn, Progress, TextColumn, TimeRemainingColumn

from alkstore_core.cli._errors import say
from alkstore_core.cli._render.output import new_console

if TYPE_CHECKING:
    from alkstore_core.fleet._bulk import BulkResult, Plan

BAR_JOBS: Final = 100
"""The fewest jobs for which a terminal gets a bar."""
LINE_JOBS: Final = 500
"""The fewest jobs between two lines in a log."""
_MOST_LINES: Final = 20


async def apply_with_progress(plan: Plan) -> BulkResult:
    """Apply a plan, with a bar in a terminal and an occasional line elsewhere."""
    console, total = new_console(err=True), plan.count
    has_bar = console.is_interactive and total >= BAR_JOBS
    bar = Progress(
        TextColumn("{task.completed:,} of {task.total:,} jobs"),
        BarColumn(),
        TimeRemainingColumn(),
        console=console,
        transient=True,
        redirect_stdout=False,
    )
    task, step, printed = bar.add_task("", total=total), max(LINE_JOBS, total // _MOST_LINES), 0

    async def report(handled: int) -> None:
        nonlocal printed
        if has_bar:
            bar.update(task, completed=handled)
        elif printed + step <= handled < total:
            printed = handled
            say(f"{handled:,} of {total:,} jobs")

    if not has_bar:
        return await plan.apply(report)
    with bar:
        return await plan.apply(report)
