"""The sample workflows in `workflow_programs.py` give the same results despite injected faults.

Only a sample of the faults runs by default. `ALKSTORE_TEST_FULL=1` runs all of them, which takes
several minutes on each engine.
"""

import os
import random

import pytest
from flow_rig import on_memory, slow
from sqlalchemy import create_engine
from sqlalchemy.ext.asyncio import create_async_engine
from workflow_faults import FaultyWorld
from workflow_programs import PROGRAMS
from workflow_world import World

from alkstore_core import open_store
from alkstore_core.sync import SyncStore
from alkstore_mem.testing import eager
from alkstore_sqlite import prepare_engine

RUNS_ALL = bool(os.environ.get("ALKSTORE_TEST_FULL"))
VARIED = ["gathered_chains", "ledger", "print_book", "race_in_map", "stop_during_a_step"]
SAMPLE = list(PROGRAMS) if RUNS_ALL else VARIED

on_databases = pytest.mark.parametrize("url", ["sqlite", slow("postgres")], indirect=True)


def under_both(names):
    """Run a test with each program under `App.task`, and under `App.workflow` if it can be one."""
    cases = [
        (name, kind)
        for name in names
        for kind in ("task", "workflow")
        if kind == "task" or not PROGRAMS[name].needs_task
    ]
    return pytest.mark.parametrize(("name", "decorator"), cases)


def under_one(names):
    """Like `under_both`, but use `App.task` only for the programs that need it, unless all run."""
    cases = [(name, "task" if PROGRAMS[name].needs_task else "workflow") for name in names]
    return under_both(names) if RUNS_ALL else pytest.mark.parametrize(("name", "decorator"), cases)


async def check_faults(name, decorator, store, clock, count):
    """Run a program undisturbed, and then once with each of `count` faults."""
    await (world := FaultyWorld(PROGRAMS[name], store, clock, decorator)).run()
    faults = sorted(world.passed)
    assert {"crash", "shutdown", "suspend"} <= {kind for kind, *_ in faults}
    random.Random(name + decorator).shuffle(faults)
    # Always include the first outage, in which the most waits end together.
    faults.sort(key=lambda fault: fault != ("outage", "after the outcome", 1))
    for fault in faults if RUNS_ALL else faults[:count]:
        try:
            await FaultyWorld(PROGRAMS[name], store, clock, decorator, fault).run()
        except Exception as error:
            error.add_note(f"with the fault {fault}")
            raise


@on_memory
@under_both(PROGRAMS)
async def test_program_has_its_expected_result_and_effects(name, decorator, store, clock):
    """Each sample workflow in `workflow_programs.py` declares the result and side effects that it
    should have. When it is run to its end on the memory engine, it has exactly those.
    """
    await World(PROGRAMS[name], store, clock, decorator).run()


@pytest.mark.slow
@on_memory
@under_both(PROGRAMS)
async def test_injected_faults_do_not_change_the_outcome_on_memory(name, decorator, store, clock):
    """Each sample workflow in `workflow_programs.py` runs on the memory engine with one injected
    fault, such as a worker crash or a database outage. Its result and side effects are the same as
    without the fault, except that an interrupted step may repeat.
    """
    await check_faults(name, decorator, store, clock, 6)


@pytest.mark.slow
@on_databases
@under_one(SAMPLE)
async def test_injected_faults_do_not_change_the_outcome_on_databases(
    name, decorator, store, clock
):
    """Sample workflows from `workflow_programs.py` run on SQLite and Postgres with one injected
    fault, such as a worker crash or a database outage. Their results and side effects are the same
    as without the fault, except that an interrupted step may repeat.
    """
    await check_faults(name, decorator, store, clock, 3)


@on_memory
@under_both(SAMPLE)
def test_program_has_the_same_result_on_a_sync_store(name, decorator, url, clock):
    """Sample workflows from `workflow_programs.py` are run to their end on a `SyncStore`, the
    blocking API. Each has the result and side effects that the sample declares.
    """
    with SyncStore(open_store(url, clock=clock)) as store:
        World(PROGRAMS[name], store, clock, decorator).run_sync()


@on_memory
@under_both(name for name in SAMPLE if not PROGRAMS[name].retries)
async def test_program_has_the_same_result_in_eager_mode(name, decorator, store, clock):
    """Sample workflows from `workflow_programs.py` run in eager mode, where enqueuing a job runs it
    at once. Each has the result and side effects that the sample declares. Samples that need a
    retry are left out.
    """
    world = World(PROGRAMS[name], store, clock, decorator)
    async with eager(world.app):
        await world.run()


@on_databases
@under_one(SAMPLE)
async def test_program_runs_on_a_joined_async_connection(name, decorator, url, store, clock):
    """`store.join` makes a store use one async SQLAlchemy connection, as an application's tests do.
    Sample workflows from `workflow_programs.py` run on that store, so their branches share the
    connection. Each has the result and side effects that the sample declares.
    """
    driver = "+aiosqlite:" if url.startswith("sqlite") else "+asyncpg:"
    engine = create_async_engine(url.replace(":", driver, 1))
    world = World(PROGRAMS[name], store, clock, decorator)
    try:
        async with engine.connect() as connection:
            with world.app.use_store(store.join(connection)):
                await world.run()
    finally:
        await engine.dispose()


@on_databases
@under_one(SAMPLE)
def test_program_runs_on_a_joined_blocking_connection(name, decorator, url, clock, request):
    """`store.join` makes a store use one blocking SQLAlchemy connection, as an application's tests
    do. Sample workflows from `workflow_programs.py` run on that store, so their branches share the
    connection. Each has the result and side effects that the sample declares.
    """
    if url.startswith("sqlite"):
        engine = prepare_engine(create_engine(url))
    else:
        engine = create_engine(url.replace(":", "+psycopg:", 1))
    request.addfinalizer(engine.dispose)
    with SyncStore(open_store(url, clock=clock)) as store, engine.connect() as connection:
        world = World(PROGRAMS[name], store, clock, decorator)
        with world.app.use_store(store.join(connection)):
            world.run_sync()
