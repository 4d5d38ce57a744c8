"""Build the `on_dead` job that is enqueued when another job is dead-lettered."""

from __future__ import annotations

import contextlib
from typing import TYPE_CHECKING, Any, cast

from attrs import evolve

from alkstore_core._store.job_records.finished import NEVER
from alkstore_core._store.records import new_id, ref_of
from alkstore_core._tasks.definition.hooks import DeadJob
from alkstore_core._tasks.running.context import own_headers
from alkstore_core.errors import CodecError, InvalidArgument
from alkstore_core.payload import decode_payload, encode_stored
from alkstore_core.spi import FollowUp
from alkstore_core.support.names import outbox_behind
from alkstore_core.support.shards import active_shard, public_id
from alkstore_core.support.stored_names import ALERT_HEADER, KEEP_HEADER, REF_HEADER
from alkstore_core.values import EnqueueOpts

if TYPE_CHECKING:
    from collections.abc import Mapping

    from alkstore_core._tasks.api.task import Task
    from alkstore_core._tasks.definition.definition import Definition
    from alkstore_core._tasks.definition.hooks import OnDead
    from alkstore_core._tasks.enqueuing.call_options import CallOptions
    from alkstore_core.jobspec import JobSpec
    from alkstore_core.values import Job


class Alert:
    """Builds the `on_dead` jobs that report the dead jobs of one task or handler.

    Args:
        subject: The task whose jobs die, or `None` for the handler of a queue or outbox.
        on_dead: The task to enqueue, or its name.
        tasks: The App's tasks, among which to look for that name.

    Raises:
        ValueError: The App has no task of that name.
        TypeError: The task cannot be called with a `DeadJob`.

    """

    def __init__(
        self,
        subject: Definition | None,
        on_dead: OnDead,
        tasks: Mapping[str, Definition] | None = None,
    ) -> None:
        tasks = tasks or {}
        if isinstance(on_dead, str) and on_dead not in tasks:
            raise ValueError(
                f"on_dead={on_dead!r} is not the name of a task of this App; a task's default "
                "name is 'module.function'"
            )
        self._subject = subject
        self._is_secret = subject is not None and subject.keep_finished == 0
        self._options: CallOptions = {}
        if isinstance(on_dead, str):
            self.task: Definition = tasks[on_dead]
        else:
            given = cast("Task[..., Any, Any]", on_dead)
            self.task, self._options = given._task, given._options  # noqa: SLF001
        if "shard" in self._options:
            raise ValueError(
                f"on_dead task {self.task.name!r} cannot use shard=: it is enqueued in the "
                "transaction of the death, in the dead job's shard"
            )
        self._queue = self.task.engine_queue(self._options.get("queue"))
        self._spec({}, None)
        example = DeadJob(task="", id="", arguments={}, error="")
        with contextlib.suppress(CodecError):
            args, kwargs = self.task.signature.decode(self._payload(example))
            if example in (*args, *kwargs.values()):
                return
        raise TypeError(
            f"on_dead task {self.task.name!r} must take one parameter, annotated as DeadJob"
        )

    def jobs(self, job: Job, error: str) -> tuple[FollowUp, ...]:
        """Return the `on_dead` job that reports a dead job.

        Return an empty tuple if the dead job was itself an `on_dead` job, to avoid an endless
        chain.
        """
        subject = self._subject
        if (subject and subject.name == self.task.name) or ALERT_HEADER in (job.headers or ()):
            return ()
        name, arguments = self._call_of(job)
        id_ = public_id(active_shard.get(), ref) if (ref := ref_of(job)) else str(job.id)
        dead = DeadJob(task=name, id=id_, arguments={}, error=error)
        # The alert has the dead job's arguments, so it must not be kept if they are secret.
        is_secret = self._is_secret or (job.headers or {}).get(KEEP_HEADER) == NEVER
        keep = 0 if is_secret else self.task.keep_finished
        payload, spec = self._payload(dead), self._spec({}, keep)
        # If arguments or headers are unreadable or too large, send the alert without them.
        with contextlib.suppress(CodecError, InvalidArgument):
            arguments = decode_payload(job.payload) if arguments is None else arguments
            if type(arguments) is dict:
                payload = self._payload(evolve(dead, arguments=arguments))
        with contextlib.suppress(CodecError):
            spec = self._spec(own_headers(job), keep)
        return (FollowUp(self._queue, payload, spec),)

    def _call_of(self, job: Job) -> tuple[str, dict[str, Any] | None]:
        """Return the name to report, and the arguments unless they are the job's payload."""
        if self._subject is not None:
            return self._subject.hooks.call_of(job) or (self._subject.name, None)
        # An outbox may have the name of a task, for which an alert must not mistake it.
        outbox = outbox_behind(job.queue)
        return job.queue if outbox is None else f"outbox:{outbox}", None

    def _payload(self, dead: DeadJob) -> bytes:
        return encode_stored(self.task.signature.encode((dead,), {})[0])

    def _spec(self, inherited: dict[str, str], keep: int | None) -> JobSpec:
        options, ours = self._options, {REF_HEADER: new_id(), ALERT_HEADER: "1"}
        if keep is not None:
            ours[KEEP_HEADER] = str(keep)
        return self.task.resolver.resolve(
            EnqueueOpts(
                priority=options.get("priority", self.task.priority),
                max_attempts=options.get("max_attempts"),
                headers={**inherited, **(options.get("headers") or {}), **ours},
            )
        )
