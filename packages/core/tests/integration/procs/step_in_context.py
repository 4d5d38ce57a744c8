"""Print what steps see in a worker that gevent has patched. The argument is a SQLite file."""

from gevent import monkey

monkey.patch_all()

# ruff: noqa: E402, T201 - gevent must patch first.
import asyncio
import sys

import django
from django.conf import settings
from django.utils import timezone, translation

from alkstore_core import StopToken
from alkstore_core.worker import App, current_job

settings.configure()
django.setup()
app, stop = App(f"sqlite:///{sys.argv[1]}"), StopToken()


@app.task
def plain() -> None:
    """Run a step in a greenlet of the event loop's thread."""
    try:
        current_job().step_sync("print", print, "plain")
    finally:
        stop.stop()


@app.task
async def welcome() -> None:
    """Run a plain step with a language and a time zone."""
    with translation.override("de"), timezone.override("Europe/Berlin"):
        await current_job().step(
            "print", lambda: print(translation.get_language(), timezone.get_current_timezone_name())
        )
    await plain.enqueue()


welcome.enqueue_sync()
asyncio.run(app.run(stop=stop))
