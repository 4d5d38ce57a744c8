"""Validated job options, as passed to an engine."""

from __future__ import annotations

from attrs import frozen


@frozen(kw_only=True)
class JobSpec:
    """The validated options that an engine stores with a job.

    At most one of `delay` (seconds from now) and `run_at` (Unix seconds) is set. If neither is, the
    job is ready immediately. `expires` is in seconds from now. The engine converts relative times
    to timestamps with its own clock, clamped to 64 bits. `headers` is encoded JSON text.
    """

    priority: int
    delay: int | None
    run_at: int | None
    expires: int | None
    max_attempts: int
    visibility_timeout_s: int
    backoff_base_s: int
    dead_letter_retention_s: int | None
    headers: str | None
