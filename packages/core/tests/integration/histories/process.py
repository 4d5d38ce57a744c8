"""One of the six processes. It runs the workloads of its role until it is killed."""

import asyncio
import contextlib
import ctypes
import importlib
import json
import logging
import os
import signal
import sys
import traceback
from pathlib import Path
from random import Random

from sqlalchemy.ext.asyncio import create_async_engine

from alkstore_core import DatabaseError, InvalidArgument, NotSupported, open_store

from . import leasing, reading, scheduling, writing
from .actor import Actor
from .history import STREAMS
from .log import Log
from .transactions import Transactions, modes

DRIVERS = ("asyncpg", "psycopg", "sqlalchemy", "sqlite3")
PR_SET_PDEATHSIG = 1


def workloads(role, number, is_postgres):
    """Return the functions that a process repeats concurrently, each with its arguments."""
    if role == "writer":
        in_transactions = [(writing.write_in_transaction, mode) for mode in modes(is_postgres)]
        return [(writing.write_at_once,), *in_transactions]
    if role == "reader":
        return [
            *((reading.poll, stream, f"poller{number}") for stream in STREAMS),
            *((reading.subscribe, stream, f"subscriber{number}") for stream in STREAMS),
            *((reading.project,), (reading.find_end,), (reading.trim,)),
        ]
    leases = [(leasing.claim_jobs,), (leasing.hold_lock,)]
    return [*leases, *leases, (scheduling.run_schedules,), (scheduling.depose_leader,)]


def is_expected(error):
    """Return whether a fault can cause an error. The application's own SQL raises a driver's."""
    if isinstance(error, ExceptionGroup):
        return all(map(is_expected, error.exceptions))
    if isinstance(error, InvalidArgument | NotSupported):
        return False
    return isinstance(error, DatabaseError | OSError) or type(error).__module__.startswith(DRIVERS)


async def repeat(actor, workload, *arguments):
    """Run a workload again whenever it returns or fails."""
    while True:
        try:
            await workload(actor, *arguments)
        except Exception as error:  # noqa: BLE001 - the checks report it.
            if is_expected(error):
                actor.log.note("error", text=repr(error))
            else:
                actor.log.note("unexpected", text=traceback.format_exc())
            await asyncio.sleep(0.2)


def application_engine(url):
    """Return the SQLAlchemy engine of the application."""
    if url.startswith("postgres"):
        return create_async_engine(url.replace(":", "+asyncpg:", 1))
    from alkstore_sqlite import prepare_engine  # noqa: PLC0415 - a process needs only one engine.

    return prepare_engine(create_async_engine(url.replace(":", "+aiosqlite:", 1)))


async def connect(url, engine):
    """Open a store, on the application's engine if one is given. Wait out a server's crash."""
    while True:
        if engine is None:
            store = open_store(url)
        else:
            from alkstore_postgres import PostgresStore  # noqa: PLC0415 - as above.

            store = PostgresStore(engine)
        with contextlib.suppress(DatabaseError):
            await store.open()
            return store
        await asyncio.sleep(0.2)


async def work(url, folder, seed, role, number, name):
    """Open the store, and run the workloads forever."""
    log, engine = Log(Path(folder), name), application_engine(url)
    is_postgres = url.startswith("postgres")
    shares_engine = is_postgres and number == 1  # A SQLite store always opens its file itself.
    store = await connect(url, engine if shares_engine else None)
    log.note("open", process=name, shares_engine=shares_engine)
    actor = Actor(
        store, Transactions(url, store, engine), log, Random(f"{seed} {name}"), is_postgres
    )
    await asyncio.gather(
        *(repeat(actor.split(), *workload) for workload in workloads(role, number, is_postgres))
    )


def main(parent, bug, **settings):
    """Run until killed. On Linux, even a frozen process dies with its parent."""
    if sys.platform == "linux":
        ctypes.CDLL(None).prctl(PR_SET_PDEATHSIG, signal.SIGKILL, 0, 0, 0)
    if os.getppid() != parent:
        return
    logging.basicConfig(format="%(created).3f %(name)s: %(message)s")
    with contextlib.ExitStack() as stack:
        if bug:
            stack.enter_context(importlib.import_module("histories.planted").planted(bug))
        asyncio.run(work(**settings))


if __name__ == "__main__":
    main(**json.loads(sys.argv[1]))
