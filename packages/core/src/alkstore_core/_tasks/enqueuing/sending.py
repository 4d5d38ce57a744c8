"""Enqueue a task that this process does not define.

Workers publish the options of their tasks in the database, and a sender applies those options to
the new job. If no worker has published them yet, the job gets `SENT_HEADER`, and the first worker
to claim the job applies the options.
"""

from __future__ import annotations

import contextlib
import functools
import json
import logging
from collections.abc import Mapping
from typing import TYPE_CHECKING, Any, Final, NamedTuple

from alkstore_core._attempts.exceptions import InvalidCall
from alkstore_core._codec.jsontree import encoder_for, to_plain
from alkstore_core._state.schedule_notices import change_notice
from alkstore_core._state.task_names import KEEP_S
from alkstore_core._store.records import PAGE, record, segment
from alkstore_core._tasks.definition.annotations import return_codec
from alkstore_core._tasks.definition.definition import Definition
from alkstore_core._tasks.definition.unannotated import to_json_by_class
from alkstore_core.errors import CodecError
from alkstore_core.payload import encode_stored, to_json
from alkstore_core.support.logs import event
from alkstore_core.support.names import check_named_queue
from alkstore_core.support.stored_names import OPTIONS_PREFIX, SENT_HEADER, TASK_PREFIX

if TYPE_CHECKING:
    from collections.abc import Iterable

    from alkstore_core._store.records import Records
    from alkstore_core._tasks.definition.hooks import Hooks
    from alkstore_core._tasks.enqueuing.call_options import CallOptions
    from alkstore_core.spi import Session

FIRST: Final = 2**31 - 1
"""The temporary priority of a job sent without its task's options.

It is so high that a worker claims the job and applies the real priority ahead of any backlog.
"""

_JSON_TYPES: Final = (str, int, float, list, dict, type(None))

_log = logging.getLogger("alkstore_core.worker.tasks")


async def publish_options(records: Records, tasks: Iterable[Definition]) -> None:
    """Store the tasks' options for `App.send`. The enqueue view's trigger reads the priority."""
    values = {task.name: _options_of(task) for task in tasks}
    writes = [
        record(OPTIONS_PREFIX + segment(name), values[name], KEEP_S) for name in sorted(values)
    ]
    for start in range(0, len(writes), PAGE):
        page = {write.key: write for write in writes[start : start + PAGE]}
        before = await records.reader().get_records(list(page))
        # A schedule that is broken with the old options may work with the new ones.
        notice = [change_notice()] if any(page[s.key].value != s.value for s in before) else []
        await (await records.writer()).put_records([*page.values(), *notice])


def _options_of(task: Definition) -> dict[str, Any]:
    job = task.resolver.resolve()
    options = {
        "priority": task.priority,
        "max_attempts": job.max_attempts,
        "visibility_timeout": job.visibility_timeout_s,
        "backoff": job.backoff_base_s,
        "keep_dead": job.dead_letter_retention_s,
    }
    # Not among the `options`, because senders of release 1.0 reject one that they do not know.
    keep = {} if task.keep_finished is None else {"keep": task.keep_finished}
    logs = {"keep_logs": True} if task.keep_logs else {}
    limits = {"limits": [task.rate, task.global_concurrency, task.shared_limit]}
    return {
        "queue": task.queue,
        "queues": sorted(task.named_queues),
        "options": options,
        "parameters": sorted(task.signature.names),
        "var_keyword": task.signature.var_keyword,
        "result": {"keep": task.keep_result, "type": return_codec(task.function).text},
        **keep,
        **logs,
        **(limits if task.limits else {}),
    }


class RemoteTask(NamedTuple):
    """The queues and options that workers have published for a task this process lacks."""

    name: str
    declared: dict[str, Any]
    """The task's published queues and options, or empty if no worker has the task.

    An old record has only the queues.
    """

    @classmethod
    async def read(cls, session: Session, name: str) -> RemoteTask:
        """Read what workers have published about the task with this name."""
        wanted = (OPTIONS_PREFIX + segment(name), TASK_PREFIX + segment(name))
        found = await session.get_records(wanted)
        if not found:
            _warn_once(name)
        return cls(name, json.loads(found[0].value) if found else {})

    def stand_in(
        self, options: CallOptions, hooks: Hooks | None = None
    ) -> tuple[Definition, CallOptions]:
        """Return a placeholder `Definition`, and the call options, for enqueuing this task.

        If no worker has published the task's options, add `SENT_HEADER` to the call options, so
        that the first worker to claim the job applies them.
        """
        known: Any = {"name": self.name, "queue": self.declared.get("queue")}
        known |= self.declared.get("options", {})
        task = Definition(_elsewhere, known, hooks, self.declared.get("keep"))
        task.named_queues = self.declared.get("queues", ())
        if not self.declared and (queue := options.get("queue")) is not None:
            task.named_queues = (check_named_queue(queue),)
        if "options" in self.declared:
            return task, options
        given = [name for name in ("priority", "max_attempts") if options.get(name) is not None]
        headers = {**(options.get("headers") or {}), SENT_HEADER: ",".join(given)}
        return task, {"priority": FIRST, **options, "headers": headers}


def encode_arguments(task: str, arguments: Mapping[str, object] | None) -> bytes:
    """Encode arguments as a JSON object, converting each value according to its own class.

    The task is defined elsewhere, so its annotations are not available.
    """
    if not isinstance(arguments, Mapping | None):
        raise InvalidCall(
            f"task {task!r}: arguments must be a dict of values by parameter name, not "
            f"{type(arguments).__name__}"
        )
    plain = {}
    for key, value in (arguments or {}).items():
        try:
            plain[key] = _to_json(value)
        except (CodecError, TypeError) as error:
            raise InvalidCall(f"task {task!r}, argument {key!r}: {error}") from None
    try:
        return encode_stored(plain)
    except CodecError as error:
        raise InvalidCall(f"task {task!r}: {error}") from None


def _to_json(value: object) -> object:
    """Convert a value as a whole, or else part by part, as a list of UUIDs needs."""
    with contextlib.suppress(CodecError, TypeError, RecursionError):
        if isinstance(value, _JSON_TYPES):
            return value if encoder_for(value) else to_plain(value)
        return to_json(value, type(value))
    return to_json_by_class(value)


@functools.lru_cache(maxsize=1024)
def _warn_once(name: str) -> None:
    text = "no worker has declared a task %r; its jobs wait until one does"
    _log.warning(text, name, extra=event("enqueue.unknown_task", queue=name))


def _elsewhere() -> None:
    """Do nothing. This is the placeholder function of a task that only workers define."""
