"""The interface through which operator tools understand the messages of another framework.

Core knows only how to recognize such a message, so that it loads the framework's package no sooner
than it meets one, and can refuse to act on it if the package is missing.
"""

from __future__ import annotations

import contextlib
import functools
import json
from importlib.metadata import entry_points
from typing import TYPE_CHECKING, Any, Final, Literal, NamedTuple, Protocol, runtime_checkable

from attrs import evolve

from alkstore_core.errors import NotSupported
from alkstore_core.support.stored_names import REF_HEADER

if TYPE_CHECKING:
    from alkstore_core._store.tx_methods import TxOps
    from alkstore_core.values import Job

GROUP: Final = "alkstore.frameworks"

CANVAS_NOTES: Final = {
    "cancel": (
        "unless a cancelled task has started, the rest of its chain and the body of its chord do "
        "not run; their results may stay pending, without a call of their errbacks"
    ),
    "redrive": (
        "whether a chord's body runs after a redrive of its task is unknown; it will not run if "
        "its result is already an error, such as ChordError, so check that before you send it "
        "again (a job's details have the body's id)"
    ),
}
"""What to tell an operator about an action on a task of a chain or chord.

The effects depend on the result backend and on the chord's other tasks, which tools cannot see.
"""

_INSTALL: Final = (
    "install alkstore-celery where this tool runs, from the same source as alkstore-core"
)


class TaskCall(NamedTuple):
    """The call in a message. Tools show it instead of the message, which may have secrets."""

    task: str
    id: str
    """The framework's id for the call."""
    arguments: dict[str, Any]
    """JSON values by name. The positional arguments are under `args`."""
    is_cancelled: bool = False
    """Whether the message only waits for a worker to discard it."""
    may_hide: bool = True
    """Whether the message's body may have values that its sender has redacted."""
    retries: int = 0
    """How many earlier messages have run this call."""
    error: str | None = None
    """The error that caused the last retry."""
    is_in_chord: bool = False
    """Whether a chord waits for this call, or for the end of its chain."""

    def with_retries(self, job: Job) -> Job:
        """Return this call's job for display, with the attempts and error of its earlier ones."""
        attempts = job.attempts + self.retries
        return evolve(job, attempts=attempts, last_error=job.last_error or self.error)


class Framework(Protocol):
    """What an entry point in the group `alkstore.frameworks` provides, without the application."""

    def read(self, payload: bytes) -> TaskCall | None:
        """Return a message's call, or `None` if it has none. Never raise or run code from it."""

    def rewrite(
        self, job: Job, action: Literal["cancel", "run_now", "redeliver", "redrive", "rerun"]
    ) -> bytes:
        """Return the message to enqueue for an action, or raise `InvalidArgument` with a reason.

        `redeliver` is the redrive of a call whose end the framework may not have seen.
        """

    async def revoke(self, tx: TxOps, job: Job, *, retries: bool) -> None:
        """Tell workers not to start a job, even a claimed one, and optionally its retries."""


class Canvas(NamedTuple):
    """What follows a message's call."""

    may_have_chain: bool = False
    """Whether other tasks follow it in a chain, or the message does not tell."""
    chord_body: str | None = None
    """The id of its chord's body, if it has one and the message tells."""


@runtime_checkable
class ReadsCanvases(Protocol):
    """A `Framework` whose calls can be part of chains and chords."""

    def canvas(self, payload: bytes) -> tuple[bool, str | None]:
        """Return the fields of a message's `Canvas`."""


def canvas_of(payload: bytes) -> Canvas:
    """Return what follows the call in a payload for which `call_in` has found one."""
    framework: object = _load("celery")
    return Canvas(*framework.canvas(payload)) if isinstance(framework, ReadsCanvases) else Canvas()


def framework_of(payload: bytes) -> Framework | None:
    """Return the framework that wrote a payload, or `None` for any other payload.

    Raises:
        NotSupported: The framework's package is not installed.

    """
    if envelope(payload) is None:
        return None
    if (found := _load("celery")) is None:
        raise NotSupported(f"cannot read or change a Celery message: {_INSTALL}")
    return found


def call_in(payload: bytes) -> TaskCall | None:
    """Return the call in another framework's message, or `None` for any other payload."""
    if (message := envelope(payload)) and (framework := _load("celery")):
        return framework.read(payload)
    match message:
        case {"headers": {"task": str(task)} as headers}:
            return TaskCall(task, str(headers.get("id")), {"args": f"(not shown: {_INSTALL})"})
    return None


def task_and_retries(payload: bytes) -> tuple[str, int] | None:
    """Return those two fields of a message's call. This is much faster than `call_in`."""
    match envelope(payload):
        case None:
            return None
        case {"headers": {"task": str(task), "retries": int(retries)}} if 0 <= retries < 2**30:
            return task, retries
    return (call.task, call.retries) if (call := call_in(payload)) else None


def deliveries_of(job: Job, retries: int) -> int:
    """Return how often a message was delivered. A kept one counts its retries as attempts too."""
    return job.attempts - retries if REF_HEADER in (job.headers or ()) else job.attempts


def shown_payload(payload: bytes) -> bytes:
    """Return what tools display for a payload: the payload itself, or a message's call."""
    if (call := call_in(payload)) is None:
        return payload
    shown = {"task": call.task, "arguments": call.arguments, "id": call.id}
    return json.dumps(shown, ensure_ascii=False, separators=(",", ":")).encode(errors="replace")


def envelope(payload: bytes) -> dict[str, Any] | None:
    """Return a payload's JSON if it is another framework's message. This imports nothing."""
    if b"delivery_info" in payload:
        with contextlib.suppress(ValueError, RecursionError):
            value = json.loads(payload)
            match json.loads(value) if isinstance(value, str) else value:
                case {"body": _, "properties": {"delivery_info": dict()}} as message:
                    return dict(message)
    return None


@functools.cache
def _load(name: str) -> Framework | None:
    return next((each.load() for each in entry_points(group=GROUP, name=name)), None)
