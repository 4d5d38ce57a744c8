"""Run one property. The command line, pytest and the mutant tests all use this."""

from __future__ import annotations

import asyncio
import inspect
import sys
import time
import traceback
from typing import TYPE_CHECKING, Any

from attrs import frozen

from alkstore_contract._time_limits import scaled
from alkstore_contract.case import Case
from alkstore_contract.expect import UnmetError

if TYPE_CHECKING:
    from collections.abc import Callable

    from alkstore_contract.harness import Harness
    from alkstore_contract.properties import Property


LONGEST = 40_000
"""The maximum length of an error text, in characters. The middle of a longer text is cut out."""


@frozen(kw_only=True)
class Outcome:
    """The result of running one property. It passed if every case ran and none failed."""

    id: str
    digest: str
    cases: int
    """The number of cases that passed before the first failure."""

    seconds: float
    error: str | None
    """The failed case and its traceback, or `None` if every case passed."""


def run(harness: Harness, prop: Property, began: Callable[[int], None] = lambda _: None) -> Outcome:
    """Run each case of a property in its own event loop, stopping at the first failure.

    `began` is called with the number of each case before it runs.
    """
    if sys.flags.optimize:
        raise RuntimeError("the suite cannot run under `python -O`")
    started = time.perf_counter()
    digest = prop.digest
    cases: list[tuple[Any, ...]] = [(value,) for value in prop.cases] or [()]
    held = 0
    error = None
    where = ""
    try:
        for arguments in cases:
            where = "".join(f"case {value!r}: " for value in arguments)
            began(held)
            _run_case(harness, prop, arguments)
            held += 1
    except (Exception, asyncio.CancelledError, SystemExit) as failure:  # noqa: BLE001 - reported
        error = shorten_error(f"{where}{traceback.format_exc()}{_summary(prop, failure)}")
    return Outcome(
        id=prop.id,
        digest=digest,
        cases=held,
        seconds=time.perf_counter() - started,
        error=error,
    )


def _summary(prop: Property, failure: BaseException) -> str:
    """Return a last line that says what was expected, unless the traceback ends with one."""
    if isinstance(failure, UnmetError):
        earlier, _, got = str(failure).strip().rpartition("\n")
        if not earlier:
            return ""
    else:
        while isinstance(failure, BaseExceptionGroup):
            failure = failure.exceptions[0]
        got = traceback.format_exception_only(failure)[0].partition("\n")[0]
    return f"{got.strip()[:500]}; expected: {prop.sentence}\n"


def shorten_error(text: str) -> str:
    """Shorten an error's text and escape what UTF-8 cannot encode."""
    if len(text) > LONGEST:
        text = f"{text[: LONGEST // 2]}\n[...]\n{text[-LONGEST // 2 :]}"
    return text.encode(errors="backslashreplace").decode()


def _run_case(harness: Harness, prop: Property, arguments: tuple[Any, ...]) -> None:
    if not inspect.iscoroutinefunction(prop.function):
        prop.function(harness, *arguments)
        return

    late = f"it did not end within {scaled(prop.seconds):g} s; expected: {prop.sentence}"

    async def show() -> None:
        limit = asyncio.timeout(scaled(prop.seconds))
        try:
            async with limit, Case(harness) as case:
                await prop.function(case, *arguments)  # type: ignore[misc]
        except TimeoutError as error:
            if limit.expired():
                raise UnmetError(late) from error
            raise
        # The timeout fired, but the property or the engine swallowed the cancellation.
        if limit.expired():
            raise UnmetError(late)

    with asyncio.Runner() as runner:
        runner.run(show())
