"""The App of process_fleet.py. It takes its store and its log from the environment."""

import asyncio
import contextlib
import functools
import logging
import os
import random
import signal
import time

from sqlalchemy import create_engine, text

from alkstore_core.worker import App, TaskFailed, current_job

BOOK = text("INSERT INTO ledger VALUES (:number, :entry)")
LEASE = int(os.environ["FLOW_LEASE"])

log = os.open(os.environ["FLOW_LOG"], os.O_WRONLY | os.O_APPEND | os.O_CREAT)
app = App()
task = functools.partial(app.task, max_attempts=999, backoff=0, visibility_timeout=LEASE)
workflow = functools.partial(app.workflow, **task.keywords)


def _note(*words):
    os.write(log, f"{' '.join(map(str, words))}\n".encode())


@functools.cache
def _engine():
    url = os.environ["ALKSTORE_URL"]
    if url.startswith("sqlite"):
        return create_engine(url)
    # PgBouncer cannot keep prepared statements.
    url = url.replace("postgresql:", "postgresql+psycopg:").partition("?")[0]
    return create_engine(url, connect_args={"prepare_threshold": None})


def _charge(number: int) -> str:
    _note("charge", number)
    return os.urandom(8).hex()


def _book_sync(connection, number: int, entry: str) -> None:
    connection.execute(BOOK, {"number": number, "entry": entry})
    _note("book", number, os.getpid())


async def _book(tx, number: int, entry: str) -> None:
    await tx.connection.execute(BOOK, {"number": number, "entry": entry})
    _note("book", number, os.getpid())


@task(name="render")
async def _render(page: int) -> int:
    _note("render", page)
    await asyncio.sleep(random.uniform(0, 0.02))
    return page


@workflow(name="order")
async def _order(number: int) -> None:
    job = current_job()
    charge = await job.step("charge", _charge, number)
    await job.transaction("open", job.store.transaction, _book, number, f"open {charge}")
    await job.sleep("cool off", 1)
    approval = await job.wait_for("approval", int)
    pages = await job.gather("render", [_render.bind(number + n) for n in range(3)])
    entry = f"close {charge} {approval} {pages}"
    await job.transaction("close", job.store.transaction, _book, number, entry)


@workflow(name="plain_order")
def _plain_order(number: int) -> None:
    job = current_job()
    charge = job.step_sync("charge", _charge, number)
    job.transaction_sync("open", _engine().begin, _book_sync, number, f"open {charge}")
    job.sleep_sync("cool off", 1)
    approval = job.wait_for_sync("approval", int)
    pages = job.gather_sync("render", [_render.bind(number + n) for n in range(3)])
    entry = f"close {charge} {approval} {pages}"
    job.transaction_sync("close", _engine().begin, _book_sync, number, entry)


@workflow(name="collect")
async def _collect(number: int) -> None:
    job = current_job()
    for n in range(50):
        request_id, entry = await job.receive("entries", tuple[str, str])
        if entry == "end":
            return
        await job.transaction(f"book {n}", job.store.transaction, _book, number, entry)
        job.publish(request_id, entry)
    job.continue_with(_collect.bind(number))


@workflow(name="plain_collect")
def _plain_collect(number: int) -> None:
    job = current_job()
    for n in range(50):
        request_id, entry = job.receive_sync("entries", tuple[str, str])
        if entry == "end":
            return
        job.transaction_sync(f"book {n}", _engine().begin, _book_sync, number, entry)
        job.publish(request_id, entry)
    job.continue_with(_plain_collect.bind(number))


@task(name="send")
async def _send(ref: str) -> None:
    async with current_job().store.transaction() as tx:
        await app.ref(ref).signal("go", time.time(), tx=tx)
        await asyncio.sleep(random.uniform(0, 0.01))


@task(name="now")
async def _now() -> float:
    return time.time()


async def _ask(ref: str) -> None:
    await _send.enqueue(ref)


@contextlib.asynccontextmanager
async def _linger(_):
    try:
        yield
    finally:
        # The event comes before, while or after the job parks.
        await asyncio.sleep(random.uniform(0, 0.1))


@task(name="race", around=[_linger])
async def _race() -> None:
    job = current_job()
    await job.step("ask", _ask, job.id)
    sent = await job.wait_for("go", float)
    await job.step("signalled", lambda: _note("resumed", time.time() - sent))
    ended = max(await job.gather("children", [_now.bind(), _now.bind()]))
    await job.step("gathered", lambda: _note("resumed", time.time() - ended))


@task(name="crash", max_attempts=1, visibility_timeout=1)
async def _crash() -> None:
    os.kill(os.getpid(), signal.SIGKILL)


@task(name="survive")
async def _survive() -> None:
    try:
        await current_job().call("crash", _crash.using(max_attempts=1).bind())
    except TaskFailed:
        _note("survived")


@task(name="member")
async def _member(group: str, number: int, seconds: float) -> None:
    _note("member", group, number, "start", os.getpid(), time.time())
    await asyncio.sleep(seconds)
    fails = number % 7 == 3 and current_job().attempt == 1
    _note("member", group, number, "fail" if fails else "end", os.getpid(), time.time())
    if fails:
        raise ConnectionError


async def _main():
    await app.open()
    os.write(1, b"ready\n")
    await app.run()


if __name__ == "__main__":
    logging.basicConfig(level="ERROR")
    asyncio.run(_main())
