"""Convert a call's `delay`, `run_at` and `expires` to the engine's whole seconds.

An engine rounds the current time down before it adds a duration, so the resulting time is up to a
second earlier than requested. That is safe for an expiry. A delay needs one extra second, or the
job could start too early.
"""

from __future__ import annotations

import math
import time
from datetime import datetime
from typing import TYPE_CHECKING, Final

from attrs import evolve

from alkstore_core.clock import SystemClock
from alkstore_core.integers import saturating_add
from alkstore_core.support.durations import optional_seconds

if TYPE_CHECKING:
    from datetime import timedelta

    from alkstore_core.clock import Clock
    from alkstore_core.jobspec import JobSpec

SHORTEST_WINDOW: Final = 0.25
"""The seconds that rounding must leave for a worker to start a job before it expires."""


def for_clock(
    clock: Clock | None,
    spec: JobSpec,
    delay: float | timedelta | str | None,
    run_at: float | datetime | None,
    expires: float | timedelta | str | None,
) -> JobSpec:
    """Adjust a spec's rounding so that its job starts no sooner, and expires no later, than asked.

    If rounding would leave no time between the start and the expiry, postpone the expiry so that
    the job can still run.

    Args:
        clock: The engine's injected clock, if any. Only the system clock needs the adjustment,
            because other clocks move in whole seconds.
        spec: The validated options, rounded up.
        delay: The delay before rounding.
        run_at: The start time before rounding.
        expires: The expiry before rounding.

    """
    if (delay is None and expires is None) or not (clock is None or isinstance(clock, SystemClock)):
        return spec
    now = time.time()
    # Like the spec's durations, `start` counts from the beginning of the current second.
    start, asked = now % 1, 0.0
    if spec.delay is not None and spec.delay > 0:
        spec = evolve(spec, delay=(start := saturating_add(spec.delay, 1)))
        asked = optional_seconds(delay) or 0.0
    elif spec.run_at is not None and spec.run_at > now:
        start = spec.run_at - int(now)
        asked = max((run_at.timestamp() if isinstance(run_at, datetime) else run_at or 0) - now, 0)
    if (limit := optional_seconds(expires)) is None:
        return spec
    seconds = math.floor(limit)
    if limit > asked:
        seconds = max(seconds, math.ceil(start + SHORTEST_WINDOW))
    return evolve(spec, expires=saturating_add(seconds, 0))
