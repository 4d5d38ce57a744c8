"""The result backend, which adds chords to the stored results."""

from __future__ import annotations

import contextlib
import functools
import math
import uuid
from typing import TYPE_CHECKING, Any, TypeVar

from celery import maybe_signature, states
from celery.exceptions import ChordError
from celery.result import ResultSet, allow_join_result, result_from_tuple
from celery.utils.functional import _regen
from kombu.utils.encoding import bytes_to_str

from alkstore_celery._background import log
from alkstore_celery._chords import Chord, HeldResult, Progress, StateChangedError, held_results
from alkstore_celery._database import HasDatabase, retryable
from alkstore_celery._results import ResultBackend, from_json, to_json, ttl_of

if TYPE_CHECKING:
    from collections.abc import Awaitable, Callable, Generator, Sequence

    from alkstore_celery._database import Write
    from alkstore_core import Store

T = TypeVar("T")


class Backend(ResultBackend):
    """The Celery result backend for `alkstore+...://` URLs.

    The last task of a chord's header sends the body, without polling. If the broker has the same
    URL, the body is sent and the chord is marked as finished in one commit.

    Application code, such as signal receivers, routers, serializers and errbacks, never runs in
    the backend's transactions. On SQLite, its own writes would wait for their lock.
    """

    def apply_chord(self, header_result_args: Any, body: Any, **_: Any) -> None:  # noqa: ARG002
        """Prepare for a chord's header tasks."""
        group_id, results = header_result_args[:2]
        header = None
        # Save the header's structure only if it has nested groups. Do not inspect a generator
        # (`_regen`): that would delay its first task until it has produced the last.
        if not isinstance(results, _regen) and any(isinstance(r, ResultSet) for r in results):
            header = to_json(self.encode(self.app.GroupResult(*header_result_args).as_tuple()))
        self._write(lambda to: self._chord(group_id).begin(to, header), canvas=True)

    def set_chord_size(self, group_id: str, chord_size: int) -> None:
        """Record how many tasks a chord's header has."""

        def change(progress: Progress) -> None:
            # Keep the larger size. If the header contains a chain that ends in a group, Celery also
            # calls this method for that group, with the chord's id but the group's own size.
            progress.size = max(progress.size or 0, chord_size)

        chord = self._chord(group_id)
        self._write(lambda to: chord.update(to, change), canvas=True)

    def add_to_chord(self, chord_id: str, result: Any) -> None:  # noqa: ARG002
        """Make a running chord wait for one more task."""

        def change(progress: Progress) -> None:
            progress.added += 1

        chord = self._chord(chord_id)
        self._write(lambda to: chord.update(to, change), canvas=True)

    def mark_as_done(
        self, task_id: str, result: Any, request: Any = None, *args: Any, **kwargs: Any
    ) -> None:
        """Store a task's success, in the same commit as its effect on its chord.

        If a pool process is lost after it has stored a success, Celery takes the chord to be done
        too, and does nothing more for it.
        """
        is_part = request and request.chord and request.group and request.id
        token = held_results.set([] if is_part else None)
        try:
            super().mark_as_done(task_id, result, request, *args, **kwargs)
            for held in held_results.get() or ():  # A subclass has counted the task in its way.
                self._store(held.name, held.value, held.ttl)
        finally:
            held_results.reset(token)

    def on_chord_part_return(self, request: Any, state: str, result: Any, **_: Any) -> None:
        """Record a header task's outcome. If it was the last, send the chord's body or fail it."""
        if not request.group or not request.id:
            return
        chord, results = self._chord(request.group), held_results.get() or []
        held_results.set(None)
        outcome = [request.id, state, self.encode_result(result, state)]
        part = [getattr(request, "group_index", None), to_json(self.encode(outcome))]

        async def add(tx: Any) -> Progress:
            progress = await chord.add_part(tx, str(request.id), part)
            for held in () if progress.is_due else results:
                await held.write(tx)
            return progress

        if self._commit(add, results).is_due:
            self._finish(chord, request, results)

    def _finish(self, chord: Chord, request: Any, results: list[HeldResult]) -> None:
        """Send or fail the body, unless another caller does. Write `results` in either case."""

        async def close(messages: Sequence[Write] | None, tx: Any) -> bool:
            is_mine = messages is not None and await chord.close(tx)
            for held in results:
                await held.write(tx)
            for write in messages if is_mine and messages else ():
                await write(tx)
            return is_mine

        body = maybe_signature(request.chord, app=self.app)
        with contextlib.ExitStack() as stack:
            try:
                if not self._shares_broker:
                    stack.enter_context(self._leasing(chord))
                messages = self._retry(lambda: retryable(lambda: self._send_body(chord, body)))
                self._commit(functools.partial(close, messages), results)
            except Exception as error:  # noqa: BLE001 - stored as the result of the chord's body
                log.exception("Chord %r raised: %r", request.group, error)
                if self._commit(functools.partial(close, ()), results):
                    is_wrapped = isinstance(error, ChordError)
                    failure = error if is_wrapped else _failure("Callback error:", error)
                    self.chord_error_from_stack(body, failure)

    def _commit(self, work: Callable[[Any], Awaitable[T]], results: list[HeldResult]) -> T:
        """Run `work` in a transaction. Drop from `results` any whose task has already succeeded."""

        async def run(store: Store) -> T:
            async with store.transaction() as tx:
                return await work(tx)

        while True:
            try:
                return self._retry(lambda: self.database.call(run))
            except StateChangedError as changed:
                held, old = changed.args
            if old and self._is_success(old.value):
                results.remove(held)
            held.old = old

    def _send_body(self, chord: Chord, body: Any) -> Sequence[Write] | None:
        """Send a chord's body, and return the writes that must commit when the chord is closed.

        Return `None` if the chord is no longer due.
        """
        if (outcomes := self.database.call(chord.read)) is None:
            return None
        arguments = self._header_values(*outcomes)
        with self.database.holding() if self._shares_broker else contextlib.nullcontext(()) as held:
            body.delay(arguments)
        return held

    @functools.cached_property
    def _shares_broker(self) -> bool:
        with self.app.connection_for_write() as connection:
            broker = connection.transport
        return isinstance(broker, HasDatabase) and broker.database.url == self.database.url

    @contextlib.contextmanager
    def _leasing(self, chord: Chord) -> Generator[None]:
        """Keep others from sending the body too. A message to another broker cannot roll back."""
        owner = uuid.uuid4().hex
        release = self._retry(lambda: self.database.call(lambda store: chord.lease(store, owner)))
        try:
            yield
        finally:
            self.database.call(lambda _: release())

    def _header_values(self, header: Any, parts: list[Any]) -> list[Any]:
        found = {}
        for _, encoded in sorted(parts, key=lambda part: math.inf if part[0] is None else part[0]):
            task_id, state, value = self.decode(from_json(encoded))
            if state in states.EXCEPTION_STATES:
                value = self.exception_to_python(value)
            if state in states.PROPAGATE_STATES:
                raise _failure(f"Dependency {task_id} raised", value)
            found[task_id] = value

        def value_of(result: Any) -> Any:
            if isinstance(result, ResultSet):
                return list(map(value_of, result.results))
            if result.id in found:
                return found[result.id]
            with allow_join_result():
                return result.get(timeout=self.app.conf.result_chord_join_timeout)

        if header is None:
            return list(found.values())
        return list(value_of(result_from_tuple(self.decode(from_json(header)), self.app)))

    def _chord(self, group_id: str) -> Chord:
        expires = self.prepare_expires(self.app.conf.get("result_chord_expires"))
        return Chord(bytes_to_str(self.get_key_for_chord(group_id)), ttl_of(expires))


def _failure(prefix: str, cause: Any) -> Any:
    error = ChordError(f"{prefix} {cause!r}")
    error.__cause__ = cause if isinstance(cause, BaseException) else None
    return error
