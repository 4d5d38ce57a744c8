"""Merge enqueue options with a queue's defaults."""

from __future__ import annotations

from alkstore_core.headers import encode_headers
from alkstore_core.integers import check_class, check_duration, check_i64
from alkstore_core.jobspec import JobSpec
from alkstore_core.values import EnqueueOpts, QueueOpts, ScheduleOpts

OUTBOX_OPTS = QueueOpts(visibility_timeout_s=60, max_attempts=5, backoff_base_s=5)


class OptionResolver:
    """Validates a queue's options once, and merges each enqueue's options over them."""

    def __init__(self, queue_opts: QueueOpts) -> None:
        """Check a queue's options.

        Raises:
            InvalidArgument: one is not a 64-bit integer, or the visibility timeout is 0 or less.

        """
        check_class("opts", queue_opts, QueueOpts)
        self._defaults = JobSpec(
            priority=0,
            delay=None,
            run_at=None,
            expires=None,
            max_attempts=_attempts(queue_opts.max_attempts),
            visibility_timeout_s=check_duration(
                "visibility_timeout_s", queue_opts.visibility_timeout_s
            ),
            backoff_base_s=check_i64("backoff_base_s", queue_opts.backoff_base_s),
            dead_letter_retention_s=_optional(
                "dead_letter_retention_s", queue_opts.dead_letter_retention_s
            ),
            headers=None,
        )

    def resolve(self, opts: EnqueueOpts | None = None) -> JobSpec:
        """Merge `opts` over the queue's options. If `delay` is given, `run_at` is ignored.

        Raises:
            InvalidArgument: an option is not a 64-bit integer.
            CodecError: the headers are not storable.

        """
        if opts is None:
            return self._defaults
        check_class("opts", opts, EnqueueOpts)
        delay = _optional("delay", opts.delay)
        run_at = _optional("run_at", opts.run_at)
        return self._stamped(opts, delay, run_at if delay is None else None)

    def resolve_scheduled(self, opts: ScheduleOpts | None = None) -> JobSpec:
        """Return the spec of a job that a schedule enqueues. The job is ready at once.

        Raises:
            InvalidArgument: an option is not a 64-bit integer.
            CodecError: the headers are not storable.

        """
        if opts is None:
            return self._defaults
        check_class("opts", opts, ScheduleOpts)
        return self._stamped(opts, None, None)

    def resolve_ready(self, priority: int, headers: str) -> JobSpec:
        """Return the options of a job that is due at once. The arguments are not validated."""
        return self._spec(priority, None, None, None, self._defaults.max_attempts, headers)

    def _stamped(
        self, opts: EnqueueOpts | ScheduleOpts, delay: int | None, run_at: int | None
    ) -> JobSpec:
        attempts = opts.max_attempts
        return self._spec(
            check_i64("priority", opts.priority),
            delay,
            run_at,
            _optional("expires", opts.expires),
            self._defaults.max_attempts if attempts is None else _attempts(attempts),
            encode_headers(opts.headers),
        )

    def _spec(
        self,
        priority: int,
        delay: int | None,
        run_at: int | None,
        expires: int | None,
        max_attempts: int,
        headers: str | None,
    ) -> JobSpec:
        queue = self._defaults
        return JobSpec(
            priority=priority,
            delay=delay,
            run_at=run_at,
            expires=expires,
            max_attempts=max_attempts,
            visibility_timeout_s=queue.visibility_timeout_s,
            backoff_base_s=queue.backoff_base_s,
            dead_letter_retention_s=queue.dead_letter_retention_s,
            headers=headers,
        )


def _attempts(value: int) -> int:
    return max(check_i64("max_attempts", value), 1)


def _optional(what: str, value: int | None) -> int | None:
    return None if value is None else check_i64(what, value)


PLAIN = OptionResolver(QueueOpts())
OUTBOX = OptionResolver(OUTBOX_OPTS)
