"""Run jobs of every kind in a real worker, and check what each inherits from the earlier ones."""

import sys

if __name__ == "__main__" and sys.argv[1:] == ["gevent"]:
    __import__("gevent.monkey").monkey.patch_all()

import asyncio
import contextlib
import os
import signal
import threading
from contextvars import ContextVar

import django
from asgiref.local import Local
from asgiref.sync import sync_to_async
from django import urls
from django.conf import settings
from django.core import mail
from django.core.cache import cache, caches
from django.core.cache.backends.locmem import LocMemCache
from django.core.management import call_command
from django.utils import timezone, translation
from django.utils.connection import BaseConnectionHandler

from alkstore_core.worker import current_job

JOBS = 20
KINDS = ("plain", "async", "step", "backend", "plain event", "async event")
tenant, local = ContextVar("tenant", default=None), Local()
seen, closed, together = [], set(), threading.Barrier(2, timeout=60)


class Cache(LocMemCache):
    """A backend that notes when it is closed."""

    def close(self):
        """Note the call."""
        closed.add(self)


class Clients(BaseConnectionHandler):
    """A library's own handler."""

    def create_connection(self, _):
        """Return a new client."""
        return object()


clients = Clients({"default": {}})
settings.CACHES = {"default": {"BACKEND": "__main__.Cache"}}
settings.EMAIL_BACKEND = "django.core.mail.backends.locmem.EmailBackend"
settings.ALKSTORE = {"CONCURRENCY": 2, "AROUND": ["__main__.in_zone", "__main__.in_language"]}
django.setup()

from alkstore_core.django import app  # noqa: E402
from alkstore_core.django._settings import is_testing  # noqa: E402
from shop.api import tasks  # noqa: E402


def in_zone(_):
    """Set a `Local` in the job's thread."""
    return timezone.override("Asia/Tokyo")


@contextlib.asynccontextmanager
async def in_language(_):
    """Set a `Local` on the event loop."""
    translation.activate("de")
    yield


def visit(kind):
    """Note the state that the job found and the backends that it got, then change the state."""
    state = translation.get_language(), timezone.get_current_timezone_name()
    state += urls.get_urlconf(), urls.get_script_prefix(), tenant.get(), getattr(local, "x", None)
    translation.activate("fr")
    timezone.activate("Europe/Paris")
    urls.set_urlconf("other")
    urls.set_script_prefix("/other/")
    tenant.set("other")
    local.x = "other"
    seen.append((kind, state, caches["default"], clients["default"]))
    if len(seen) == JOBS * len(KINDS) + 2:
        os.kill(os.getpid(), signal.SIGTERM)


@app.task
def plain() -> None:
    """Run in a thread."""
    visit("plain")


@app.task
async def in_loop() -> None:
    """Use the cache on the event loop and in a thread."""
    await cache.aget("key")
    await sync_to_async(visit)("async")


@app.task
async def workflow() -> None:
    """Run a plain step."""
    await current_job().step("visit", visit, "step")


def meet() -> None:
    """Run at the same time as another step."""
    together.wait()
    visit("parallel")


@app.task
async def parallel() -> None:
    """Run two steps at once, after using the cache."""
    cache.get("key")
    await asyncio.gather(*(current_job().step(name, meet) for name in "ab"))


@tasks.task
def backend():
    """Run as a task of `django.tasks`."""
    visit("backend")


@app.consumer("events", "plain")
def plain_event(_):
    """Handle an event in a thread."""
    visit("plain event")


@app.consumer("events", "async")
async def async_event(_):
    """Handle an event in the consumer's task."""
    await asyncio.sleep(0)
    visit("async event")


def main():
    """Run the jobs, after start-up code has used the cache and sent a mail."""
    import django.test  # noqa: F401, PLC0415 - production code imports it too.

    mail.send_mail("subject", "text", "a@example.com", ["b@example.com"])
    assert (1, False) == (len(mail.outbox), is_testing())
    call_command("migrate", verbosity=0)
    at_start = caches["default"]
    parallel.enqueue_sync()
    for _ in range(JOBS):
        for task in plain, in_loop, workflow:
            task.enqueue_sync()
        backend.enqueue()
        app.store.stream("events").publish(1)
    call_command("alkstore", "worker", "--log-level=error")
    for kind in KINDS:
        _, states, backends, others = zip(*(each for each in seen if each[0] == kind), strict=True)
        hooked = ("en-us", "UTC") if "event" in kind else ("de", "Asia/Tokyo")
        assert {(*hooked, None, "/", None, None)} == set(states), (kind, set(states))
        assert len(set(backends)) < JOBS, kind
        assert len(set(others)) < JOBS, kind
        assert at_start not in backends
    assert {each[2] for each in seen if each[0] == "plain"} <= closed
    assert 2 == len({each[2] for each in seen if each[0] == "parallel"})


if __name__ == "__main__":
    main()
