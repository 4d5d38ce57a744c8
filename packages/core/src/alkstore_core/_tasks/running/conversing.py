"""The methods of `CurrentJob` through which a workflow talks to its application."""

# ruff: noqa: ASYNC109 - `timeout` limits the job's stored wait, which outlasts the call.
from __future__ import annotations

from typing import TYPE_CHECKING, Any, TypeVar, overload

from alkstore_core._tasks.running.checkpoints import Checkpoints
from alkstore_core.support.coroutines import run_blocking
from alkstore_core.support.unawaited import must_be_awaited

if TYPE_CHECKING:
    from uuid import UUID

    from alkstore_core._tasks.running.job_context import Child, When

R = TypeVar("R")


class Conversing(Checkpoints):
    """The methods for messages, published values, a clean-up and a successor.

    All except `continue_with` need `App.workflow`, and none can be called inside a step.
    """

    @overload
    async def receive(
        self, topic: str, kind: type[R], /, timeout: When | None = None, *, close: bool = False
    ) -> R: ...
    @overload
    async def receive(
        self, topic: str, kind: Any = ..., /, timeout: When | None = None, *, close: bool = False
    ) -> Any: ...
    @must_be_awaited
    async def receive(
        self, topic: str, kind: Any = Any, /, timeout: When | None = None, *, close: bool = False
    ) -> Any:
        """Wait for the topic's next message from `TaskRef.send`, and return it as type `kind`.

        Each call is one checkpoint. Messages arrive once, in the order of their commits. One that
        does not match `kind` holds the job. One branch at a time may receive a topic.

        Args:
            topic: The topic that senders pass to `send`.
            kind: The type of the message.
            timeout: How long to wait. A timeout consumes nothing.
            close: Let a timeout also close the topic, so that `send` returns false from then on.

        Raises:
            TimeoutError: No message arrived within `timeout`, or the topic is closed.

        """
        context = self._running("receive", topic)
        return await context.receive(topic, kind, timeout, close=close, blocks=False)

    @overload
    def receive_sync(
        self, topic: str, kind: type[R], /, timeout: When | None = None, *, close: bool = False
    ) -> R: ...
    @overload
    def receive_sync(
        self, topic: str, kind: Any = ..., /, timeout: When | None = None, *, close: bool = False
    ) -> Any: ...
    def receive_sync(
        self, topic: str, kind: Any = Any, /, timeout: When | None = None, *, close: bool = False
    ) -> Any:
        """Call `receive` from a plain function."""
        context = self._running("receive", topic)
        return run_blocking(context.receive(topic, kind, timeout, close=close, blocks=True))

    def publish(self, name: str, value: object) -> None:
        """Publish a value for `TaskRef.get`.

        The value becomes visible when the job next reaches a step, waits or ends. It is not a
        checkpoint, and a replay never shows an older value. The value is encoded now, so later
        changes to it have no effect.

        Raises:
            CodecError: The value cannot be stored.
            InvalidArgument: It exceeds 1 MiB, or the job's values exceed 16 MiB or 10,000 names.

        """
        if self._context is not None:
            self._context.publish(name, value)

    def on_cancel(self, call: Child[Any] | None, *, name: str | int | UUID | None = None) -> None:
        """Have `call` enqueued if this job is cancelled, in the transaction that ends the job.

        Call it before the step that `call` undoes. It starts only once the job's steps and
        children have stopped or lost their claims, and does not wait for threads that they have
        started. Success, death and expiry do not enqueue it.

        Args:
            call: The clean-up, or `None` to remove it.
            name: The job keeps the latest clean-up for each name, and one without a name. Give
                each branch its own.

        """
        if self._context is not None:
            self._context.on_cancel(call, name)

    def continue_with(self, call: Child[Any]) -> None:
        """Have `call` enqueued in the transaction in which this job succeeds.

        The successor has a new id, and inherits the unique key, the deadline and the unread
        messages. `TaskRef.chain` leads to it. The function goes on after this call, so return from
        it. An unread signal or a second call holds the job. A child cannot continue.
        """
        if self._context is None:
            raise RuntimeError(
                "continue_with needs a job, but the task was called directly; enqueue it, and in a "
                "test run it with drain()"
            )
        self._context.continue_with(call)
