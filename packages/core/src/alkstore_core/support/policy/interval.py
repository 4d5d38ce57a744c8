"""Parse the schedule spec `@every <n><unit>`, and compute which of its run times have passed."""

from __future__ import annotations

import re
from typing import Any, NamedTuple

from alkstore_core.errors import InvalidSpec
from alkstore_core.integers import I64_MAX

MAX_CATCH_UP = 64

# `\d`, `\s` and `$` would also accept Unicode digits, other whitespace and a trailing newline.
# Ignoring leading zeros, any 64-bit integer fits in 19 digits.
_SPEC = re.compile(r"@every +0*([1-9][0-9]{0,18})([smhd])")
_SECONDS = {"s": 1, "m": 60, "h": 3600, "d": 86_400}


def parse_every(spec: Any) -> int:
    """Return the interval in seconds. A day is always 86,400 seconds.

    Raises:
        InvalidSpec: The spec is malformed, or its interval is 0 or exceeds 64 bits.

    """
    match = _SPEC.fullmatch(spec) if isinstance(spec, str) else None
    if match is None:
        raise InvalidSpec(spec)
    seconds = int(match[1]) * _SECONDS[match[2]]
    if seconds > I64_MAX:
        raise InvalidSpec(spec)
    return seconds


class Due(NamedTuple):
    """The run times to fire now, in order, and the first run time in the future."""

    fires: tuple[int, ...]
    next_fire_at: int


def due_boundaries(next_fire_at: int, interval: int, now: int, cap: int = MAX_CATCH_UP) -> Due:
    """Return the earliest `cap` run times up to and including `now`, and skip the rest.

    `interval` is a positive number of seconds, and run times stay whole intervals apart. A next run
    time that would overflow is clamped to the largest 64-bit value. That value means never, so that
    such a schedule cannot fire repeatedly.
    """
    if next_fire_at > now or next_fire_at >= I64_MAX:
        return Due((), next_fire_at)
    passed = (now - next_fire_at) // interval + 1
    fires = tuple(next_fire_at + step * interval for step in range(min(passed, cap)))
    return Due(fires, min(next_fire_at + passed * interval, I64_MAX))
