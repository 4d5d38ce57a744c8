"""Run each job as soon as it is enqueued."""

# ruff: noqa: SLF001 - the distributions are released together
from __future__ import annotations

import asyncio
import contextlib
import threading
import time
import weakref
from functools import partial
from typing import TYPE_CHECKING, Any

from attrs import evolve

from alkstore_core.testing_support import RunMode, after_commits, running_job
from alkstore_core.worker import App
from alkstore_mem.testing._commits import after_commit, forget, is_visible, watch_commits
from alkstore_mem.testing._eager_drain import EagerDrain, Failures, Scope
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

    def __init__(self, app: App) -> None:
        self._app = app
        self._scope = Scope(imported_context(app))
        self._locks: weakref.WeakKeyDictionary[object, asyncio.Lock] = weakref.WeakKeyDictionary()
        self._calls: dict[int, Failures] = {}
        """The call of each thread that is about to commit jobs and run them."""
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
        if now := not self._is_in_job and is_visible(target, source.open_sync()):
            self._own(refs)
        yield
        self._scope.wanted.update(refs)
        if now:
            with after_commits():
                self._run_own()
        elif not self._is_in_job:
            self._defer(source, target, refs)

    def _own(self, refs: list[str]) -> None:
        """Reserve the errors of jobs for this thread, before other threads can claim them."""
        own = self._calls.setdefault(threading.get_ident(), Failures())
        self._scope.owners.update(dict.fromkeys(refs, own))

    def _run_own(self, source: Any = None, store: Store | None = None) -> None:
        """Run the ready jobs, and wait for those of this thread that another one has claimed.

        A lock would be simpler, but would deadlock if a job waits for a thread that enqueues.
        """
        scope, own = self._scope, self._calls.pop(threading.get_ident(), None) or Failures()
        try:
            while True:
                count = len(scope.owned_by(own))
                (drain := EagerDrain(self._app, scope, own, source)).blocking(store)
                while drain.may_wait and {own, None} & set(scope.busy.values()):
                    time.sleep(POLL_S)
                if not scope.busy or count == len(scope.owned_by(own)):
                    break
        finally:
            for ref in scope.owned_by(own):
                del scope.owners[ref]
        own.check()

    def _add(self, refs: list[str]) -> None:
        self._scope.new.update(refs)
        if owner := self._scope.owners.get(getattr(running_job.get(None), "ref", "")):
            self._scope.owners.update(dict.fromkeys(refs, owner))

    @contextlib.asynccontextmanager
    async def writing(self, source: Any, target: object, refs: list[str]) -> AsyncGenerator[None]:
        """Run the jobs that an async caller writes in the block."""
        self._add(refs)
        now = not self._is_in_job and is_visible(target, await source.open())
        async with self._lock() if now else contextlib.nullcontext():
            yield
            self._scope.wanted.update(refs)
            if now:
                with after_commits(), self._drain() as drain:
                    await drain.awaited(None)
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
            failures = self._scope.owners.get(ref, drain.failures)
            failures.waits.append((getattr(running_job.get(None), "ref", ""), ref))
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
        blocking, awaited = partial(self._run_own, source), partial(self._run, source)
        if not after_commit(handle, self, blocking, awaited, partial(self._own, refs)):
            self._runs_at_exit = True

    def _run_sync(self, *, skipped: set[str] | None = None) -> None:
        with self._drain(skipped=skipped) as drain:
            drain.blocking(None)

    async def _run(
        self, source: Any = None, store: Store | None = None, *, skipped: set[str] | None = None
    ) -> None:
        async with contextlib.nullcontext() if self._is_in_job else self._lock():
            with self._drain(source, skipped=skipped) as drain:
                await drain.awaited(store)

    @contextlib.contextmanager
    def _drain(
        self, source: Any = None, *, skipped: set[str] | None = None
    ) -> Generator[EagerDrain]:
        """Provide a drain. Then raise its error, unless that belongs to another call.

        Only a wait for a result passes `skipped`.
        """
        scope = evolve(self._scope, skipped=skipped) if skipped else self._scope
        if isinstance(outer := DRAINING.get({}).get(self._app), EagerDrain):
            yield EagerDrain(self._app, scope, outer.failures, source)
        elif skipped is not None and self in self._app._modes:
            yield EagerDrain(self._app, scope, self._postponed, source)
            if self._postponed.interrupt:
                self._postponed.check()
        else:
            yield EagerDrain(self._app, scope, failures := Failures(), source)
            failures.check()

    def _lock(self) -> asyncio.Lock:
        """Return the lock that keeps concurrent callers from running each other's jobs."""
        return self._locks.setdefault(asyncio.get_running_loop(), asyncio.Lock())
