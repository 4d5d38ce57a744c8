"""How long a failed job waits for its next attempt."""

from __future__ import annotations

import random

MAX_BACKOFF_S = 3600

_jitter = random.Random()  # noqa: S311 - not for security


def backoff_delay(
    base: int, attempt: int, rng: random.Random = _jitter, *, cap: int | None = None
) -> int:
    """Return the whole seconds to wait after `attempt` (counted from 1) failed.

    The delay is uniform in `[d // 2, d]` with `d = min(cap, base * 2 ** (attempt - 1))`, so that
    jobs that failed together do not retry together. It is 0 if `base` is 0 or less. `cap` defaults
    to `MAX_BACKOFF_S`.
    """
    if base <= 0:
        return 0
    # After 63 doublings even a base of 1 exceeds any cap, so avoid computing huge powers.
    doublings = min(max(attempt - 1, 0), 63)
    longest = min(MAX_BACKOFF_S if cap is None else cap, base << doublings)
    return rng.randint(longest // 2, longest)
