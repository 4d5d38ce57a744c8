"""Read a value that a workflow has published."""

from __future__ import annotations

import contextlib
import json
import time
from datetime import timedelta
from typing import TYPE_CHECKING, Any, TypeAlias

from alkstore_core._attempts.exceptions import ResultUnavailable
from alkstore_core._codec.unset import restore_unset
from alkstore_core._state.chains import find_for_task
from alkstore_core._state.flows.unread import is_set_aside
from alkstore_core._state.status import read_queue, read_successors
from alkstore_core._store.job_records.conversations import passed_key, published_key
from alkstore_core._store.job_records.layout import MAX_NAME
from alkstore_core._tasks.definition.annotations import codec_of
from alkstore_core._tasks.refs.waiters import wait_for_outcome
from alkstore_core.errors import InvalidArgument
from alkstore_core.headers import is_ref
from alkstore_core.support.durations import check_duration_text, optional_seconds
from alkstore_core.support.names import is_queue_of

if TYPE_CHECKING:
    from collections.abc import Callable

    from alkstore_core._store.records import Records
    from alkstore_core.values import Job

Timeout: TypeAlias = float | timedelta | str | None


def check_value_name(name: object) -> None:
    """Raise `InvalidArgument` unless a value can be published under `name`."""
    if not isinstance(name, str) or not 0 < len(name) <= MAX_NAME:
        raise InvalidArgument(
            f"a published value's name is a text of 1 to {MAX_NAME} characters, not {name!r:.200}"
        )


class Lookup:
    """One call of `TaskRef.get`.

    Args:
        ref: The job.
        task: The task to which it must belong, if any.
        name: The name of the value.
        timeout: How long to wait for it.
        task_of: Returns the name of the task whose jobs are stored in a queue.

    """

    def __init__(
        self,
        ref: str,
        task: str | None,
        name: str,
        timeout: Timeout,
        task_of: Callable[[str], str],
    ) -> None:
        check_value_name(name)
        check_duration_text("timeout", timeout)
        self._ref, self._expected, self._name, self._task_of = ref, task, name, task_of
        self._start = ref
        self._seconds, self._began = optional_seconds(timeout), time.monotonic()
        self._found: dict[str, Any] | None = None
        self.task = ""
        """The task of the job that has yet to publish the value."""

    @property
    def may_wait(self) -> bool:
        """Whether the value is still missing, and the timeout has not passed."""
        return self._found is None and self._seconds_left() != 0

    async def read(self, records: Records) -> None:
        """Look for the value once. Raise `ResultUnavailable` if it cannot come any more."""
        if self._found is not None:
            return
        while is_ref(self._ref):
            # Read the job first, because its last values and its successor commit with its end.
            job = await records.locate_job(self._ref)
            if job and not self._is_expected(job.queue):
                break
            stored = await records.get(published_key(self._ref, self._name))
            if stored and (job or (stored.expires_at or 0) > stored.read_at):
                if not self._is_expected((fields := json.loads(stored.value))["task"]):
                    break
                self._found = fields
                return
            if job is not None:
                await self._check_live(records, job)
                self.task = self._task_of(job.queue)
                return
            # The successor has inherited the unread requests, so it publishes their replies.
            if not (successors := await read_successors(records, (self._ref,), self._expected)):
                break
            self._ref, self._expected = successors.pop(), None
        raise self._unavailable()

    async def wait(self, records: Records) -> None:
        """Wait for the value until the timeout or the job's end. Call `read` afterwards."""
        # The job may seem to have ended only because the caller has yet to commit it.
        with contextlib.suppress(ResultUnavailable):
            while self.may_wait:
                key, seconds = published_key(self._ref, self._name), self._seconds_left()
                if await wait_for_outcome(records, self.task, self._ref, seconds, key) is not None:
                    await self.read(records)

    def value(self, kind: Any) -> Any:
        """Return the value that was found, as type `kind`."""
        if self._found is None:
            raise self._late()
        return restore_unset(codec_of(kind).decode(self._found["value"]), self._found.get("unset"))

    async def _check_live(self, records: Records, job: Job) -> None:
        now = await records.store.now() if job.expires_at else 0
        if (standing := job.standing(now)) in {"dead", "expired"}:
            raise self._dead(standing)

    def _late(self) -> TimeoutError:
        return TimeoutError(f"{self._missing()} yet")

    def _dead(self, standing: str) -> ResultUnavailable:
        return ResultUnavailable(f"{self._missing()}, and is {standing}")

    def _unavailable(self) -> ResultUnavailable:
        return ResultUnavailable(
            f"job {self._ref!r} is unknown, has ended without publishing {self._name!r}, or the "
            "value has expired"
        )

    def _is_expected(self, queue: str) -> bool:
        return self._expected is None or is_queue_of(self._expected, queue)

    def _missing(self) -> str:
        return f"job {self._ref!r} has not published {self._name!r}"

    def _seconds_left(self) -> float | None:
        if self._seconds is None:
            return None
        return max(0, self._began + self._seconds - time.monotonic())


class ReplyLookup(Lookup):
    """The wait of one `Call.ask`, whose message is already stored."""

    version = ""
    """The version of the message's record."""

    async def read(self, records: Records) -> None:
        try:
            await super().read(records)
        except ResultUnavailable:
            if not await is_set_aside(records.reader(), self.version):
                raise
            error = ResultUnavailable(
                f"the message was delivered, but job {self._ref!r} has ended without a reply; no "
                "job has read the message or will, so it is safe to send it with one new "
                "idempotency_key, which all its retries must use"
            )
            error.unread = True
            raise error from None

    def _late(self) -> TimeoutError:
        return TimeoutError(
            f"job {self._ref!r} has not replied in time, and `alkstore jobs --id` shows what it "
            "waits for; the message is kept, so repeat it only if it has an idempotency_key"
        )

    def _dead(self, standing: str) -> ResultUnavailable:
        return ResultUnavailable(
            f"job {self._ref!r} is {standing} and has not replied; the message is kept for its "
            "redrive, so repeat the request only if it has an idempotency_key"
        )

    def _unavailable(self) -> ResultUnavailable:
        return ResultUnavailable(
            f"the message was delivered, but job {self._ref!r} has ended without a reply, or the "
            "reply has expired; replies last for the task's keep_result"
        )


class ChainLookup(Lookup):
    """One call of `Chain.get`. A job that continues leaves copies of its values for this."""

    async def read(self, records: Records) -> None:
        if self._found is not None:
            return
        latest, task = await find_for_task(records.reader(), self._start, self._expected)
        self._ref, is_there = latest.ref, latest.job or latest.is_moving
        # A copy can outlast the last job's newer value, but not that job's status.
        queue: str | None = latest.queue
        if not is_there and is_ref(latest.ref):
            queue = await read_queue(records, latest.ref)
        if not queue or (task and not is_queue_of(task, queue)):
            raise self._unavailable()
        key = published_key(latest.ref, self._name)
        found = {e.key: e async for e in records.get_many([key, passed_key(latest.first, key)])}
        if stored := found.get(key) or next(iter(found.values()), None):
            self._found = json.loads(stored.value)
        elif not is_there:
            raise self._unavailable()
        elif latest.job is not None:
            await self._check_live(records, latest.job)
        self.task = self._task_of(queue)
