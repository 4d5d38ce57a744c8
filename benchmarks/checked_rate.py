"""Print the jobs per second of tasks with `once`, steps or messages."""

import asyncio
import json
import sys
import time
from typing import Any

from sqlalchemy import Connection, Engine, create_engine, make_url, text

from alkstore_core import App, StopToken, current_job

BOOK = text("INSERT INTO ledger VALUES (1)")


def work() -> None:
    """Stand for a short call to another service."""
    time.sleep(0.002)


def book(tx: Connection) -> None:
    """Write the application's row."""
    tx.execute(BOOK)


def define(app: App, engine: Engine) -> dict[str, tuple[Any, int]]:
    """Return each kind of task, with its relative number of jobs."""

    @app.task
    def once() -> None:
        work()
        with engine.begin() as tx:
            if current_job().once_sync(tx):
                book(tx)

    @app.workflow
    def steps() -> None:
        for n in range(5):
            current_job().step_sync(f"step {n}", work)

    @app.workflow
    def transactions() -> None:
        for name in ("debit", "credit"):
            current_job().transaction_sync(name, engine.begin, book)

    @app.workflow
    def message() -> None:
        job = current_job()
        job.publish("seen", job.receive_sync("inbox", int))
        job.step_sync("answer", work)

    return {
        "one once": (once, 4),
        "five steps": (steps, 2),
        "two transactions": (transactions, 1),
        "a message": (message, 1),
    }


async def rate(app: App, task: Any, count: int, *, sends: bool) -> float:
    """Measure a worker with default settings, from the first job's end to that of a backlog."""
    refs = await app.enqueue_many([task.bind()] * count)
    for ref in refs if sends else ():
        await ref.send("inbox", 1)
    stop = StopToken()
    worker = asyncio.create_task(app.run(stop=stop, signals=False))
    ends = []
    for ref in (refs[0], refs[-1]):
        while (await ref.status()).state in {"pending", "running"}:  # noqa: ASYNC110
            await asyncio.sleep(0.02)
        ends.append(time.perf_counter())
    stop.stop()
    await worker
    if (status := await refs[-1].status()).state == "failed":
        raise RuntimeError(status.last_error)
    return count / (ends[1] - ends[0])


async def main(url: str, scale: int) -> None:
    """Measure each kind in turn."""
    app = App(url)
    engine = create_engine(make_url(url).set(drivername="postgresql+psycopg"), pool_size=10)
    with engine.begin() as tx:
        tx.execute(text("CREATE TABLE ledger (cents int)"))
    rates = {
        kind: await rate(app, task, size * scale, sends=kind == "a message")
        for kind, (task, size) in define(app, engine).items()
    }
    await app.close()
    engine.dispose()
    sys.stdout.write(json.dumps(rates))


if __name__ == "__main__":
    asyncio.run(main(sys.argv[1], int(sys.argv[2])))
