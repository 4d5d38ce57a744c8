"""Make a new process's first enqueue, on either version, and report how it ended.

    python connection_probe.py

The first line of output is the folder of the code. Each line of input is a JSON object with the
attributes of a `Call`, and is answered with one line. This process only imports modules, and makes
each call in a forked child.
"""

import asyncio
import contextlib
import gc
import importlib
import json
import logging
import os
import pkgutil
import signal
import sys
import traceback
from pathlib import Path
from types import SimpleNamespace

from connection_clients import ASYNC_DRIVERS, connect_async, connect_sync, shared_engine

import alkstore_core
from alkstore_core.worker import App

TIME_LIMIT_S = 100
DJANGO_MODULES = ("django.core.management", "django.urls", "django.utils.log")


class RollBack(Exception):  # noqa: N818 - not an error.
    """Leaves a transaction's block without committing."""


def make_task(call, engine=None):
    """Return the App that the call asks for, and a task of it."""
    if call.driver.startswith("django"):
        from alkstore_core.django import app  # noqa: PLC0415 - needs the settings.
    elif engine is not None:
        app = App(importlib.import_module("alkstore_postgres").PostgresStore(engine))
    else:
        app = App(call.url)

    @app.task(name="mail")
    def mail(label: str) -> None: ...

    return app, mail


@contextlib.contextmanager
def noting_error(errors):
    """Record the class of an error from alkstore, and leave the transaction."""
    try:
        yield
    except Exception as error:  # noqa: BLE001 - any class is an outcome.
        errors.append(error)
        raise RollBack from None


def enqueue_sync(call, errors):
    """Enqueue a job and roll it back. If that raises nothing, enqueue another and commit it."""
    with connect_sync(call) as client, contextlib.suppress(RollBack):
        with noting_error(errors):
            app, mail = make_task(call)
        for label in ("rolled-back", "committed"):
            with contextlib.suppress(RollBack), client.transaction():
                if call.position == "later":
                    client.execute("SELECT 1")
                with noting_error(errors):
                    (mail if client.tx is None else mail.using(tx=client.tx)).enqueue_sync(label)
                if label == "rolled-back":
                    raise RollBack
            if errors:
                break
        app.close_sync()


async def enqueue_async(call, errors):
    """Do the same as `enqueue_sync`, with an asynchronous driver."""
    engine = shared_engine(call) if call.engine else None
    async with connect_async(call, engine) as client:
        try:
            with noting_error(errors):
                app, mail = make_task(call, engine)
        except RollBack:
            return
        for label in ("rolled-back", "committed"):
            with contextlib.suppress(RollBack):
                async with client.transaction():
                    if call.position == "later":
                        await client.execute("SELECT 1")
                    with noting_error(errors):
                        await (mail if client.tx is None else mail.using(tx=client.tx)).enqueue(
                            label
                        )
                    if label == "rolled-back":
                        raise RollBack
            if errors:
                break
    await app.close()


def run(call):
    """Make the call in this process, and return its answer."""
    signal.alarm(TIME_LIMIT_S)
    os.chdir(call.directory)
    os.environ.update(call.environment)
    errors = []
    try:
        if call.driver.rpartition("-")[2] in ASYNC_DRIVERS:
            asyncio.run(enqueue_async(call, errors))
        else:
            enqueue_sync(call, errors)
    except Exception:  # noqa: BLE001 - reported to the test.
        return {"crash": traceback.format_exc()}
    return {"error": type(errors[0]).__name__, "message": str(errors[0])} if errors else {}


def import_ahead():
    """Import what every child would, which takes longer than the call itself."""
    for name in ("alkstore_postgres", "alkstore_sqlite"):
        package = importlib.import_module(name)
        for module in pkgutil.walk_packages(package.__path__, f"{name}."):
            if not {"__main__", "cli", "contract", "env"} & set(module.name.split(".")):
                importlib.import_module(module.name)
    for name in ("alembic.command", "alkstore_core.sync", "alkstore_core.django", *DJANGO_MODULES):
        importlib.import_module(name)
    gc.freeze()


def main():
    """Answer each line of standard input."""
    logging.disable()
    import_ahead()
    os.write(1, json.dumps(str(Path(alkstore_core.__file__).parents[1])).encode() + b"\n")
    for line in sys.stdin:
        if not os.fork():
            os.write(1, json.dumps(run(SimpleNamespace(**json.loads(line)))).encode() + b"\n")
            os._exit(0)
        if status := os.wait()[1]:
            os.write(1, json.dumps({"crash": f"wait status {status}"}).encode() + b"\n")


if __name__ == "__main__":
    main()
