"""Run each job as soon as it is enqueued."""

# ruff: noqa: SLF001 - the distributions are released together
from __future__ import annotations

import asyncio
import contextlib
import time
import weakref
from functools import partial
from typing import TYPE_CHECKING, Any

from attrs import evolve

from alkstore_core.testing_support import RunMode, after_commits, running_job
from alkstore_core.worker import App
from alkstore_mem.testing._commits import after_commit, forget, is_visible, watch_commits
from alkstore_mem.testing._eager_drain import EagerDrain, Failures, Scope, owner_of, owning
from alkstore_mem.testing._isolation import DRAINING, imported_context
from alkstore_mem.testing._waiting import POLL_S

if TYPE_CHECKING:
    from collections.abc import AsyncGenerator, Generator

    from alkstore_core import Store
    from alkstore_core.worker import TaskRef, TaskStatus


def eager(app: App) -> Eager:
    """Return a context manager in which each enqueue runs its job before it returns.

    The jobs that this job enqueues run too, as in `drain`. An exception makes its job dead,
    without a retry, and is raised to the caller. Delayed jobs and jobs from before the block stay
    pending. A job that is enqueued in a transaction runs after the commit.

    As in a worker, a job sees none of the context variables that its caller has set.

    Use it with `with` or `async with`. It applies to all threads.

    Raises:
        TypeError: `app` is not an App.

    """
    if not isinstance(app, App):
        raise TypeError(f"eager takes an App, not {app!r}")
    return Eager(app)


class Eager(RunMode):
    """The context manager that `eager` returns."""

    is_eager = True

    def __init__(self, app: App) -> None:
        self._app = app
        self._scope = Scope(imported_context(app))
        self._locks: weakref.WeakKeyDictionary[object, asyncio.Lock] = weakref.WeakKeyDictionary()
        self._runs_at_exit = False
        self._postponed = Failures()
        """The errors of the jobs that ran while the test waited for a result."""

    def __enter__(self) -> None:
        self._scope = Scope(imported_context(self._app))
        self._runs_at_exit, self._postponed = False, Failures()
        self.install()
        self._app._modes.append(self)

    def __exit__(self, kind: object, *_: object) -> None:
        try:
            if self._runs_at_exit and kind is None:
                self._run_sync()
            if kind is None:
                self._postponed.check()
        finally:
            self._app._modes.remove(self)
            self.uninstall()

    async def __aenter__(self) -> None:
        self.__enter__()

    async def __aexit__(self, kind: object, *_: object) -> None:
        try:
            if self._runs_at_exit and kind is None:
                await self._run()
            if kind is None:
                self._postponed.check()
        finally:
            self._app._modes.remove(self)
            self.uninstall()

    def install(self) -> None:
        """Watch commits. Django's `EAGER` setting calls this instead of entering the block."""
        watch_commits(self)

    def uninstall(self) -> None:
        """Stop watching commits."""
        forget(self)

    @contextlib.contextmanager
    def writing_sync(self, source: Any, target: object, refs: list[str]) -> Generator[None]:
        """Run the jobs that a synchronous caller writes in the block."""
        self._add(refs)
        now = not self._is_in_job and is_visible(target, source.open_sync())
        with owning(refs if now else []) as own:
            yield
            self._scope.wanted.update(refs)
            if now:
                with after_commits():
                    self._run_own_sync(None, own, None)
            elif not self._is_in_job:
                self._defer(source, target, refs)

    def _run_own_sync(self, source: Any, own: Failures, store: Store | None) -> None:
        """Run the ready jobs, and wait for those of this call that another thread has claimed.

        A lock would be simpler, but would deadlock if a job waits for a thread that enqueues.
        """
        for drain in self._drains(source, own):
            drain.blocking(store)
            while drain.must_wait():
                time.sleep(POLL_S)
        own.check()

    async def _run_own(self, source: Any, own: Failures, store: Store | None) -> None:
        for drain in self._drains(source, own):
            await drain.awaited(store)
            while drain.must_wait():  # noqa: ASYNC110 - the other drain is on another loop.
                await asyncio.sleep(POLL_S)
        own.check()

    def _drains(self, source: Any, own: Failures) -> Generator[EagerDrain]:
        drain = None
        while drain is None or drain.must_repeat():
            yield (drain := EagerDrain(self._app, self._scope, own, source))

    def _add(self, refs: list[str]) -> None:
        self._scope.new.update(refs)
        if owner := owner_of(_running_ref()):
            owner.refs.append(refs)

    @contextlib.asynccontextmanager
    async def writing(self, source: Any, target: object, refs: list[str]) -> AsyncGenerator[None]:
        """Run the jobs that an async caller writes in the block."""
        self._add(refs)
        now = not self._is_in_job and is_visible(target, await source.open())
        async with self._lock() if now else contextlib.nullcontext():
            with owning(refs if now else []) as own:
                yield
                self._scope.wanted.update(refs)
                if now:
                    with after_commits():
                        await self._run_own(None, own, None)
                elif not self._is_in_job:
                    self._defer(source, target, refs)

    def before_result_sync(self, ref: TaskRef[object]) -> None:
        """Run the job, because nothing else would while the caller waits for it."""
        for skipped in self._to_skip(ref._ref):
            if not self._is_pending(ref.status_sync()):
                break
            self._run_sync(skipped=skipped)
        else:
            self._check_ran(ref, ref.status_sync())
        self._note_wait(ref._ref)

    async def before_result(self, ref: TaskRef[object]) -> None:
        """Call `before_result_sync` from async code."""
        for skipped in self._to_skip(ref._ref):
            if not self._is_pending(await ref.status()):
                break
            await self._run(skipped=skipped)
        else:
            self._check_ran(ref, await ref.status())
        self._note_wait(ref._ref)

    def before_get_sync(self, ref: TaskRef[object]) -> bool:
        """Run the job as far as it gets. It may publish a value, and then wait."""
        if self._is_pending(ref.status_sync()):
            self._run_sync(skipped=self._to_skip(ref._ref)[-1])
        return not isinstance(DRAINING.get({}).get(self._app), EagerDrain | None)

    async def before_get(self, ref: TaskRef[object]) -> bool:
        """Call `before_get_sync` from async code."""
        if self._is_pending(await ref.status()):
            await self._run(skipped=self._to_skip(ref._ref)[-1])
        return not isinstance(DRAINING.get({}).get(self._app), EagerDrain | None)

    def _to_skip(self, ref: str) -> list[set[str]]:
        """Return the jobs to leave pending, for each drain that a wait for a result may need.

        Django's setting has no block whose end could raise their errors, so try without them first.
        """
        self._scope.wanted.add(ref)
        can_postpone = self._is_in_job or self in self._app._modes
        return [set()] if can_postpone else [self._scope.new - {ref}, set()]

    def _note_wait(self, ref: str) -> None:
        drain = DRAINING.get({}).get(self._app)
        if isinstance(drain, EagerDrain):
            failures = owner_of(ref) or drain.failures
            failures.waits.append((_running_ref() or "", ref))
        elif ref in self._postponed.errors and ("", ref) not in self._postponed.waits and not drain:
            self._postponed.waits.append(("", ref))
            self._postponed.check(ref)

    def _is_pending(self, status: TaskStatus) -> bool:
        # The test's own `drain` can move the clock, so leave the waits of its jobs to it.
        drain = DRAINING.get({}).get(self._app)
        return status.state == "pending" and isinstance(drain, EagerDrain | None)

    def _check_ran(self, ref: TaskRef[object], status: TaskStatus) -> None:
        if self._is_pending(status):
            raise TimeoutError(
                f"job {ref.id!r} waits for a time, a signal or another job, and eager mode does "
                "not wait; send the signal, or call drain(app, advance=True)"
            )

    @property
    def _is_in_job(self) -> bool:
        return self._app in DRAINING.get({})

    def _defer(self, source: Any, handle: object, refs: list[str]) -> None:
        async def awaited(own: Failures, store: Store | None) -> None:
            async with contextlib.nullcontext() if self._is_in_job else self._lock():
                await self._run_own(source, own, store)

        if not after_commit(handle, self, refs, partial(self._run_own_sync, source), awaited):
            self._runs_at_exit = True

    def _run_sync(self, *, skipped: set[str] | None = None) -> None:
        with self._drain(skipped=skipped) as drain:
            drain.blocking(None)

    async def _run(self, *, skipped: set[str] | None = None) -> None:
        async with contextlib.nullcontext() if self._is_in_job else self._lock():
            with self._drain(skipped=skipped) as drain:
                await drain.awaited(None)

    @contextlib.contextmanager
    def _drain(self, *, skipped: set[str] | None = None) -> Generator[EagerDrain]:
        """Provide a drain. Then raise its error, unless that belongs to another call.

        Only a wait for a result passes `skipped`.
        """
        scope = evolve(self._scope, skipped=skipped) if skipped else self._scope
        if isinstance(outer := DRAINING.get({}).get(self._app), EagerDrain):
            yield EagerDrain(self._app, scope, outer.failures)
        elif skipped is not None and self in self._app._modes:
            yield EagerDrain(self._app, scope, self._postponed)
            if self._postponed.interrupt:
                self._postponed.check()
        else:
            yield EagerDrain(self._app, scope, failures := Failures())
            failures.check()

    def _lock(self) -> asyncio.Lock:
        """Return the lock that keeps concurrent callers from running each other's jobs."""
        return self._locks.setdefault(asyncio.get_running_loop(), asyncio.Lock())


def _running_ref() -> str | None:
    return None if (job := running_job.get(None)) is None else job.ref
