"""The App of a Django project."""

from __future__ import annotations

import contextlib
import functools
import importlib
from typing import TYPE_CHECKING, Any

import django
from asgiref.sync import SyncToAsync, ThreadSensitiveContext, sync_to_async
from django.db import close_old_connections, connections, reset_queries
from django.utils.module_loading import autodiscover_modules, import_string

from alkstore_core.django._settings import setting
from alkstore_core.django._stores import DjangoSource
from alkstore_core.worker import App
from alkstore_core.worker._threads import AROUND_CALL

if TYPE_CHECKING:
    from collections.abc import AsyncGenerator, Generator, Iterable
    from contextlib import AbstractAsyncContextManager

    from alkstore_core.clock import Clock
    from alkstore_core.jobs import JobHandle
    from alkstore_core.store import Store
    from alkstore_core.sync import SyncStore
    from alkstore_core.worker import CallNext, Runner


class DjangoApp(App):
    """An `App` on Django's database, whose tasks are enqueued in the current `atomic` block.

    Use the instance `alkstore_core.django.app`. The `ALKSTORE` setting configures it.
    """

    _source: DjangoSource

    def __init__(self) -> None:
        super().__init__(
            concurrency=setting("CONCURRENCY"), timeout=setting("TIMEOUT"), grace=setting("GRACE")
        )
        self._source = DjangoSource()
        self._source.app = self

    @property
    def store(self) -> SyncStore[Any]:
        """The open store on Django's database, for streams, locks and plain queues."""
        return self._source.sync_store()

    @contextlib.contextmanager
    def use_clock(self, clock: Clock) -> Generator[None]:
        """Use another clock, such as a `ManualClock`, for the length of the block."""
        previous, self._source.clock = self._source.clock, clock
        try:
            yield
        finally:
            self._source.clock = previous
            self.close_sync()

    def discover(self, queues: Iterable[str] = ()) -> None:
        """Import the `tasks` module of each installed app, and `ALKSTORE["IMPORTS"]`.

        Args:
            queues: More queues to serve, for a `django.tasks` backend that accepts any name.

        """
        autodiscover_modules("tasks")
        for module in setting("IMPORTS"):
            importlib.import_module(module)
        # Imported late, because a middleware's module may import this App.
        self._middlewares = (self._async_job, *map(import_string, setting("MIDDLEWARES")))
        if django.VERSION >= (6,):
            unknown = [
                name for name in queues if ("queue", name) not in super(DjangoApp, self).handled
            ]
            for backend in import_string("django.tasks.task_backends").all():
                if getattr(backend, "app", None) is self:
                    backend.declare_queues(unknown)

    @property
    def handled(self) -> list[tuple[str, str]]:
        """The kind and name of everything that has a handler, after `discover`."""
        self.discover()
        return super().handled

    def runners(self, store: Store, **options: Any) -> list[Runner]:
        """Call `discover`, then `App.runners`."""
        queues = options.get("queues")
        self.discover(queues if isinstance(queues, (list, tuple, set)) else ())
        if hasattr(store, "join"):
            self._source.worker_stores.add(store)
        return super().runners(store, **options)

    def lifespan(self, store: Store) -> AbstractAsyncContextManager[object]:
        """Return the context in which a worker manages Django's connections around each job."""
        return self._managing_connections(super().lifespan(store))

    @contextlib.asynccontextmanager
    async def _managing_connections(
        self, inner: AbstractAsyncContextManager[object]
    ) -> AsyncGenerator[object]:
        token = AROUND_CALL.set(self._plain_job)
        try:
            async with inner as value:
                yield value
        finally:
            AROUND_CALL.reset(token)

    @contextlib.contextmanager
    def _plain_job(self) -> Generator[None]:
        """Treat the thread's connections as Django does around a request."""
        reset_queries()
        close_old_connections()
        try:
            yield
        finally:
            close_old_connections()

    async def _async_job(self, _: JobHandle, call_next: CallNext) -> object:
        """Give each job's async ORM calls their own thread, as ASGI does for a request."""
        if AROUND_CALL.get() != self._plain_job:
            return await call_next()  # `drain` must keep the test's connection.
        async with ThreadSensitiveContext() as context:
            try:
                return await call_next()
            finally:
                if context in SyncToAsync.context_to_thread_executor:
                    await sync_to_async(connections.close_all)()


@functools.cache
def project_app() -> DjangoApp:
    """Return the project's one App."""
    return DjangoApp()
