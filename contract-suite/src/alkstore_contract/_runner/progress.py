"""Show a run's progress: as a bar on a terminal, and otherwise as lines."""

from __future__ import annotations

from typing import TYPE_CHECKING, Self

from rich import progress as bars

from alkstore_contract._report.verdict import gist

if TYPE_CHECKING:
    from types import TracebackType

    from rich.console import Console

    from alkstore_contract._runner.execute import Outcome

LINES = 10
"""The number of progress lines to print when output is not a terminal. Failures add more lines."""


class Progress:
    """Counts and displays the properties as they finish."""

    def __init__(self, console: Console, total: int) -> None:
        self._console = console
        self._total = total
        self._done = 0
        self._wanting = 0
        self._bar = bars.Progress(
            bars.TextColumn("{task.description}"),
            bars.BarColumn(),
            bars.MofNCompleteColumn(),
            bars.TimeElapsedColumn(),
            console=console,
            transient=True,
            disable=not console.is_terminal,
        )
        self._task = self._bar.add_task("starting", total=total)

    def __enter__(self) -> Self:
        self._bar.start()
        return self

    def __exit__(
        self,
        kind: type[BaseException] | None,
        error: BaseException | None,
        traceback: TracebackType | None,
    ) -> None:
        self._bar.stop()

    def tell(self, id_: str, what: Outcome | str | None) -> None:
        """Count a finished property. `what` is its outcome, or a description of its crash.

        If `what` is `None`, the property does not apply to the engine and was not run, so it is
        subtracted from the total.
        """
        if what is None:
            self._total -= 1
            self._bar.update(self._task, total=self._total)
            return
        self._done += 1
        error = what if isinstance(what, str) else what.error
        if error is not None:
            self._wanting += 1
            state = "missing" if isinstance(what, str) else "failed"
            said = f"{state}: {id_}: {gist(error)}"
            self._console.print(said, markup=False, highlight=False, soft_wrap=True)
        self._bar.update(self._task, completed=self._done, description=id_)
        tenth = self._done * LINES // self._total > (self._done - 1) * LINES // self._total
        if tenth and not self._console.is_terminal:
            self._console.print(
                f"{self._done} of {self._total} run, {self._wanting} did not hold",
                highlight=False,
            )
