"""Store and await Celery's results."""

from __future__ import annotations

import base64
import math
import time
from typing import TYPE_CHECKING, Any, Final, TypeVar

from celery import states
from celery.app.utils import Settings
from celery.backends.base import KeyValueStoreBackend
from celery.exceptions import TimeoutError as ResultTimeoutError
from celery.result import AsyncResult
from kombu.utils.encoding import bytes_to_str
from kombu.utils.functional import retry_over_time

from alkstore_celery import _outages as outages
from alkstore_celery import _transactions as transactions
from alkstore_celery import _uncommitted as uncommitted
from alkstore_celery._chords import HeldResult, held_results
from alkstore_celery._database import SCHEME, Database, UnavailableError, values
from alkstore_celery._stored_names import RESULT_PREFIX
from alkstore_core import Store
from alkstore_core.extensions import prune_expired, shown_url

if TYPE_CHECKING:
    from collections.abc import Awaitable, Callable, Iterable, Iterator

T = TypeVar("T")

FIRST_POLL_S: Final = 0.005
PRUNE_EVERY: Final = 200
"""Once per this many writes, the backend deletes a batch of expired results.

A batch can delete more rows than these writes add, so expired results do not pile up.
"""


def to_json(encoded: str | bytes) -> Any:
    """Return a serializer's output as a JSON value."""
    return encoded if isinstance(encoded, str) else [base64.b64encode(encoded).decode()]


def from_json(value: Any) -> str | bytes:
    """Undo `to_json`."""
    return value if isinstance(value, str) else base64.b64decode(value[0])


def ttl_of(expires: float | None) -> int | None:
    """Convert a Celery expiry to a TTL in whole seconds. `None` and 0 both mean no expiry."""
    return math.ceil(expires) if expires and expires > 0 else None


class _BrokenChainError(Exception):
    """Raised when a task that precedes the awaited group in a chain has failed.

    Its argument is that task's stored result.
    """


class ResultBackend(KeyValueStoreBackend):
    """Stores task results and saved groups as key-value entries that expire."""

    supports_autoexpire = supports_native_join = True
    supports_result_compression = supports_failure_expires = True

    def __init__(self, app: Any = None, *, url: str | None = None, **kwargs: Any) -> None:
        super().__init__(app, url=url, **kwargs)
        self.database = Database(url, waits=False)
        conf = self.app.conf
        policy = dict((conf.result_backend_transport_options or {}).get("retry_policy", {}))
        if self.max_retries not in {None, math.inf}:
            policy["max_retries"] = self.max_retries
        elif self.always_retry:
            policy["max_retries"] = None
        self._retry_policy = {**self.retry_policy, **policy}
        self._errback = self._retry_policy.pop("errback", None)
        self._has_limit = policy.get("max_retries") is not None or bool(policy.get("timeout"))
        if not self.always_retry:
            chosen = Settings({}, conf.maps[:-1], prefix=conf.prefix)  # Without the defaults.
            self._has_limit |= "result_backend_always_retry" in chosen
        # `_retry` applies these settings to every call, so Celery must not multiply the retries.
        self.always_retry: bool = False
        self._writes = 0
        uncommitted.enable()

    def __reduce__(self, args: tuple[Any, ...] = (), kwargs: Any = None) -> Any:
        return super().__reduce__(
            args, {**(kwargs or {}), "url": self.url, "expires": self.expires}
        )

    def as_uri(self, include_password: bool = False) -> str:
        """Return the backend's URL."""
        url = SCHEME + self.database.url
        return url if include_password else shown_url(url, "**")

    def exception_safe_to_retry(self, exc: BaseException) -> bool:
        """Return whether an error may be temporary."""
        return isinstance(exc, UnavailableError)

    def get(self, key: str | bytes) -> str | bytes | None:
        """Return the value of a key, or `None`."""
        return self.mget([key])[0]

    def mget(self, keys: Iterable[str | bytes]) -> list[str | bytes | None]:
        """Return the values of keys, in order."""
        names = list(map(_name, keys))
        is_group = bool(names) and self._is_group(names[0])
        # Prefer the caller's connection, because a pooler may have no second one.
        join = self._shares_transaction() and (is_group or self.database.can_poll_in_transaction())
        found = self._retry(
            lambda: self.database.read(lambda to: values(to).get_many(names), join=join)
        )
        return [from_json(found[name].value) if name in found else None for name in names]

    def set(self, key: str | bytes, value: str | bytes) -> None:
        """Store a value until `result_expires`."""
        name, ttl = _name(key), ttl_of(self.expires)
        self._write(
            lambda to: values(to).put(name, to_json(value), ttl), canvas=self._is_group(name)
        )

    def delete(self, key: str | bytes) -> None:
        """Delete a key."""
        name = _name(key)
        self._write(lambda to: values(to).delete(name), canvas=self._is_group(name))

    def cleanup(self) -> None:
        """Free the space of expired results."""
        while self.database.call(prune_expired):
            pass

    def wait_for_pending(
        self, result: Any, *, callback: Any = None, propagate: bool = True, **options: Any
    ) -> Any:
        """Wait for a result, and return its value."""
        self._ensure_not_eager()
        for _, meta in self.get_many([result.id], **options):
            result._maybe_set_cache(meta)  # noqa: SLF001 - as Celery's own backends do.
        return result.maybe_throw(propagate=propagate, callback=callback)

    def iter_native(
        self, result: Any, on_interval: Callable[[], object] | None = None, **options: Any
    ) -> Iterator[tuple[str, Any]]:
        """Yield a group's results.

        If an earlier task of the group's chain failed, the group never runs. Yield that failure for
        each missing result instead of waiting forever.
        """
        waiting = {each.id for each in result.results}

        def check_chain() -> None:
            node = result
            while (node := getattr(node, "parent", None)) is not None:
                if isinstance(node, AsyncResult) and node.state in states.PROPAGATE_STATES:
                    raise _BrokenChainError(self.get_task_meta(node.id))
            if on_interval:
                on_interval()

        try:
            for task_id, meta in super().iter_native(result, on_interval=check_chain, **options):
                waiting.discard(task_id)
                yield task_id, meta
        except _BrokenChainError as broken:
            yield from dict.fromkeys(waiting, broken.args[0]).items()

    def get_many(
        self,
        task_ids: Iterable[str],
        timeout: float | None = None,
        interval: float | None = 0.5,
        *,
        on_message: Callable[[Any], object] | None = None,
        on_interval: Callable[[], object] | None = None,
        max_iterations: int | None = None,
        READY_STATES: frozenset[str] = states.READY_STATES,  # noqa: N803 - Celery's name.
        **_: Any,
    ) -> Iterator[tuple[str, Any]]:
        """Yield results as they finish. Polls start quickly and slow down to `interval`."""
        waiting: dict[str, object] = dict.fromkeys(task_ids)
        started, polls = time.monotonic(), 0
        while True:
            ids = list(waiting)
            for task_id, stored in zip(
                ids, self.mget(map(self.get_key_for_task, ids)), strict=True
            ):
                if stored == waiting[task_id]:
                    continue
                waiting[task_id] = stored
                meta = stored and self.decode_result(stored)
                if meta and on_message is not None:
                    on_message(meta)
                if meta and meta["status"] in READY_STATES:
                    del waiting[task_id]
                    yield task_id, meta
            polls += 1
            if not waiting or polls == max_iterations:
                return
            if polls == 1:
                self._retry(lambda: uncommitted.check_committed(map(str, waiting)))
            if on_interval:
                on_interval()
            elapsed = time.monotonic() - started
            if timeout is not None and elapsed >= timeout:
                raise ResultTimeoutError("The operation timed out.")
            pause = min(FIRST_POLL_S + elapsed / 5, 0.5 if interval is None else interval)
            time.sleep(pause if timeout is None else min(pause, timeout - elapsed))

    def _store_result(
        self,
        task_id: str,
        result: Any,
        state: str,
        traceback: Any = None,
        request: Any = None,
        **_: Any,
    ) -> Any:
        meta = self._get_result_meta(result, state, traceback, request)
        meta["task_id"] = bytes_to_str(task_id)
        name, value = _name(self.get_key_for_task(task_id)), to_json(self.encode(meta))
        expires = self.app.conf.get("result_failure_expires") if state == states.FAILURE else None
        ttl = ttl_of(self.expires if expires is None else self.prepare_expires(expires))
        if (held := held_results.get()) is None:
            self._store(name, value, ttl)
        else:
            held.append(HeldResult(name, value, ttl))
            if self._is_time_to_prune():
                self._retry(lambda: self.database.call(prune_expired))
        return result

    def _store(self, name: str, value: Any, ttl: int | None) -> None:
        async def store(target: Any) -> None:
            keys, old = values(target), None
            while not await keys.swap(name, old, value, ttl):
                old = await keys.get(name)
                # If a task is delivered twice, the second run must not overwrite a stored success.
                if old and self._is_success(old.value):
                    return

        self._write(store, canvas=False)

    def _is_success(self, stored: Any) -> bool:
        return bool(self.decode(from_json(stored))["status"] == states.SUCCESS)

    def _is_time_to_prune(self) -> bool:
        self._writes += 1
        return (self._writes - 1) % PRUNE_EVERY == 0

    def _write(self, work: Callable[[Any], Awaitable[object]], *, canvas: bool) -> None:
        """Run a write, with retries. Pass `canvas=True` if it saves the state of a group or chord.

        Such writes join the caller's transaction. A write of a task's own state joins it only on
        SQLite, where that transaction's write lock would block a separate write.
        """
        prunes = self._is_time_to_prune()

        async def write(target: Any) -> None:
            # Delete expired results here, because workers do so only if the broker is alkstore too.
            if prunes and isinstance(target, Store):
                await prune_expired(target)
            await work(target)

        must_join = canvas or self.database.is_sqlite
        join = must_join and self._shares_transaction()
        self._retry(lambda: self.database.write(write, join=join, hold=canvas))

    def _shares_transaction(self) -> bool:
        """Return whether the result backend may join the caller's transaction.

        A transaction passed to `using` is on the broker's database. The backend cannot join it if
        the results are in a different database.
        """
        scope = transactions.current.get()
        if scope is None or not scope.is_active:
            return True
        return bool(self.app.conf.broker_write_url == SCHEME + self.database.url)

    def _is_group(self, name: str) -> bool:
        return name.startswith(_name(self.group_keyprefix))

    def _retry(self, function: Callable[[], T]) -> T:
        """Call a function through an outage: in a worker without limit, unless the user set one."""

        def seconds() -> float:
            return 0 if self._has_limit else self.database.timeout(for_results=True)

        def pause(error: Exception, pauses: Iterator[float], retries: int) -> float:
            if seconds():  # `wait` has used them up.
                raise error
            return float(self._errback(error, pauses, retries) if self._errback else next(pauses))

        arguments = (function, UnavailableError, seconds, self.database.url)
        value: T = retry_over_time(
            outages.wait, UnavailableError, arguments, errback=pause, **self._retry_policy
        )
        return value


def _name(key: str | bytes) -> str:
    return f"{RESULT_PREFIX}{bytes_to_str(key)}"
