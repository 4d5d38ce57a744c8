"""Time limits that a slow machine or a remote server can extend."""

from __future__ import annotations

import asyncio
import contextlib
import math
import os
from typing import TYPE_CHECKING, Final

from alkstore_contract.expect import UnmetError

if TYPE_CHECKING:
    from collections.abc import AsyncIterator

VARIABLE: Final = "ALKSTORE_CONTRACT_TIME_SCALE"


class TimeScaleError(ValueError):
    """The environment variable has an invalid value."""


def scaled(seconds: float) -> float:
    """Multiply a time limit by the factor in the environment, which child processes inherit."""
    text = os.environ.get(VARIABLE) or "1"
    with contextlib.suppress(ValueError):
        if 1 <= float(text) < math.inf:
            return seconds * float(text)
    raise TimeScaleError(f"{VARIABLE} must be a number of at least 1, not {text!r}")


@contextlib.asynccontextmanager
async def within(seconds: float, expected: str) -> AsyncIterator[None]:
    """Cancel the block after the scaled time, and raise `UnmetError` with what was `expected`."""
    limit = asyncio.timeout(scaled(seconds))
    try:
        async with limit:
            yield
    except TimeoutError as error:
        if not limit.expired():
            raise
        raise UnmetError(f"expected {expected} within {scaled(seconds):g} s") from error
