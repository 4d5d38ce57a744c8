"""Make each call of the table on the installed release, and print what arrives, as JSON.

    python call_probe.py DATABASE_FILE [DECORATOR ...]

A row's name is its route, a colon and its case. Its outcome lists what the job has noted, or is
`failed` if it has noted nothing, or `rejected` and some classes if the caller got an exception.
A release leaves out the routes that it lacks.
"""

import asyncio
import contextlib
import itertools
import json
import logging
import sqlite3
import sys

import pydantic_core
from call_notes import NOTES, describe, note
from call_shapes import DECORATORS, PAYLOADS, SIGNATURES
from call_values import VALUES

from alkstore_core import AlkstoreError, CodecError, InvalidArgument, StopToken, open_store
from alkstore_core.worker import App, Retry, current_job

CAUGHT = (TypeError, ValueError, AlkstoreError, CodecError, InvalidArgument)

LATEST_HEADERS = "SELECT headers FROM __alkstore_jobs ORDER BY id DESC LIMIT 1"
# A job whose arguments or signal cannot be decoded waits for a deploy instead of dying.
UNFINISHED = (
    "SELECT count(*) FROM __alkstore_jobs "
    "WHERE substr(coalesce(last_error, ''), 1, 5) NOT IN ('task ', 'held:')"
)


class Table:
    """Enqueues one job for each row, and then runs them all in a real worker."""

    def __init__(self, store, db):
        self.app, self.sender = App(store, concurrency=10), App(store)
        self._db = db
        self._tasks = 0
        self._jobs, self._outcomes, self._results = {}, {}, {}

    def task(self, function, **annotations):
        """Define a task. Annotate its function first, if asked to."""
        if annotations:
            function.__annotations__ = annotations
        self._tasks += 1
        options = {"max_attempts": 2, "backoff": 0, "keep_result": 600}
        return self.app.task(function, name=f"task{self._tasks}", **options)

    @contextlib.contextmanager
    def row(self, name):
        """Make a row of the job that the block enqueues, or of the exception that it raises."""
        try:
            yield
            self._jobs[name] = json.loads(self._ask(LATEST_HEADERS))["alkstore-ref"]
        except Exception as error:  # noqa: BLE001 - it is the outcome.
            self._outcomes[name] = rejection(error)

    def expect_result(self, name, ref):
        """Make a row of a job's result."""
        self._results[name] = ref

    def insert(self, task, arguments):
        """Enqueue a job from SQL, with JSON that pydantic has written."""
        text = pydantic_core.to_json(arguments, by_alias=True).decode()
        statement = "INSERT INTO __alkstore_enqueue (task, arguments) VALUES (?, ?)"
        self._db.execute(statement, (task.name, text))

    async def run(self):
        """Run the jobs, and return the outcome of each row."""
        stop = StopToken()
        worker = asyncio.create_task(self.app.run(stop=stop, signals=False))
        while self._ask(UNFINISHED) and not worker.done():  # noqa: ASYNC110
            await asyncio.sleep(0.1)
        stop.stop()
        await worker
        outcomes = {name: " ".join(NOTES[job]) or "failed" for name, job in self._jobs.items()}
        for name, ref in self._results.items():
            try:
                outcomes[name] = describe(await ref.result(1))
            except Exception as error:  # noqa: BLE001 - it is the outcome.
                outcomes[name] = rejection(error)
        return outcomes | self._outcomes

    def _ask(self, query):
        return self._db.execute(query).fetchall()[0][0]


def rejection(error):
    """List the classes by which a program can catch an exception."""
    return " ".join(["rejected", *(kind.__name__ for kind in CAUGHT if isinstance(error, kind))])


async def add_shape(table, decorator, function):
    """Add the rows of one signature under one decorator."""
    case = f"{decorator} {function.__name__}"
    task = table.task(DECORATORS[decorator](function))
    for args, kwargs in SIGNATURES[function]:
        with table.row(f"enqueue: {case} {describe(args)} {describe(kwargs)}"):
            await task.enqueue(*args, **kwargs)
    for payload in PAYLOADS[function]:
        with table.row(f"send: {case} {json.dumps(payload)}"):
            await table.sender.send(task.name, payload)
        with table.row(f"sql: {case} {json.dumps(payload)}"):
            table.insert(task, payload)


async def add_value(table, case, annotation, given):
    """Add the rows in which a task without checkpoints gets or returns one value."""

    def receive(value):
        note(value)

    async def retried(value):
        replay()
        note(value)

    async def give():
        return given

    task = table.task(receive, value=annotation)
    with table.row(f"enqueue: {case}"):
        await task.enqueue(given)
    with table.row(f"retry: {case}"):
        await table.task(retried, value=annotation).enqueue(value=given)
    giver = table.task(give, **{"return": annotation})
    table.expect_result(f"result: {case}", await giver.enqueue())
    with table.row(f"sql: {case}"):
        table.insert(task, {"value": given})
    with table.row(f"send: {case}"):
        await table.sender.send(task.name, {"value": given})
    await add_checkpoints(table, case, annotation, given, giver)


async def add_checkpoints(table, case, annotation, given, giver):
    """Add the rows in which a workflow gets one value, in its first run and in a replay."""

    async def annotated():
        return given

    annotated.__annotations__ = {"return": annotation}
    sources = {
        "step": lambda job: job.step("step", annotated),
        "unannotated step": lambda job: job.step("step", lambda: given),
        "child": lambda job: job.call("child", giver.bind()),
        "signal": lambda job: job.wait_for("signal", annotation, timeout=0),
    }

    async def flow(source):
        note(await sources[source](current_job()))
        replay()

    async def resumed(value):
        await current_job().step("step", int)
        replay()
        note(value)

    task = table.task(flow)
    for source in sources:
        with table.row(f"{source}: {case}"):
            ref = await task.enqueue(source)
            if source == "signal":
                await ref.signal("signal", given)
    with table.row(f"replay: {case}"):
        await table.task(resumed, value=annotation).enqueue(given)


def replay():
    """End the job's first attempt."""
    if current_job().job.attempts == 1:
        raise Retry("again", delay=0)


async def main(path, *decorators):
    """Print the table, with these decorators or with all."""
    logging.disable()
    async with open_store(f"sqlite:///{path}") as store:
        with contextlib.closing(sqlite3.connect(path, isolation_level=None)) as db:
            table = Table(store, db)
            for decorator, function in itertools.product(decorators or DECORATORS, SIGNATURES):
                await add_shape(table, decorator, function)
            for case, (annotation, given) in VALUES.items():
                await add_value(table, case, annotation, given)
            json.dump(await table.run(), sys.stdout)


if __name__ == "__main__":
    asyncio.run(main(*sys.argv[1:]))
