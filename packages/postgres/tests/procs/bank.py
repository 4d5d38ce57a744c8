# ruff: noqa: D103 - each job is named after the feature that it uses.
"""A worker whose jobs write a ledger across a failover. `BANK` has its databases' URLs as JSON.

A typical job waits at the gate "cut", commits something that the failover may lose, and waits at
the gate "resume" until there is a new primary. Its argument names its scene in the ledger.
"""

import asyncio
import contextlib
import json
import os
import random
import time
import uuid
from pathlib import Path

import psycopg
from gates import gate, log_to
from sqlalchemy import NullPool, create_engine, text

from alkstore_core import App, current_job


def connect(url):
    # A pooled connection would fail after the failover, and the retry would hide a fault.
    return create_engine(
        "postgresql+psycopg://",
        creator=lambda: psycopg.connect(url, prepare_threshold=None),
        poolclass=NullPool,
    )


urls = json.loads(os.environ["BANK"])
engines = {shard: connect(url) for shard, url in urls.items()}
app = App(urls.pop("main"), shards=urls, concurrency=60)


def task(function, declare=app.task, **options):
    options = {"visibility_timeout": 600, "keep_result": "1h", "backoff": 1} | options
    return declare(name=function.__name__, **options)(function)


def workflow(function):
    return task(function, app.workflow)


def begin():
    return engines[current_job().shard or "main"].begin()


def book(tx, scene, entry) -> None:
    tx.execute(text("INSERT INTO ledger VALUES (:scene, :entry)"), {"scene": scene, "entry": entry})


def book_once(scene, entry) -> None:
    with begin() as tx:
        if current_job().once_sync(tx, entry):
            book(tx, scene, entry)


def commit(scene, name, entry=None):
    current_job().transaction_sync(name, begin, book, scene, entry or name)


def wait(scene, name):
    current_job().step_sync(name, gate, scene, name)


def transfer(scene) -> None:
    gate(scene, "cut")
    book_once(scene, "debit")
    gate(scene, "resume")
    book_once(scene, "credit")


def draw() -> str:
    return uuid.uuid4().hex


def book_across_replay(scene, value):
    """Debit a value that the job remembers, and credit the one that a replay reads."""
    commit(scene, "debit", f"debit {value}")
    current_job().sleep_sync("replay", 1)
    commit(scene, "credit", f"credit {value}")


@task
def booking(scene, entry):
    book_once(scene, entry)


@task
def late_credit(scene):
    gate(scene, "resume")
    book_once(scene, "credit")


@task
def early_debit(scene):
    """Finish before the failover, which can bring the job back with a claim that nobody holds."""
    gate(scene, "cut")
    book_once(scene, "debit")
    if scene == "running_successor":
        current_job().continue_with(late_credit.bind(scene))


@task
def once(scene):
    transfer(scene)


@app.task(name="single_attempt", visibility_timeout=600, max_attempts=1)
def single_attempt(scene):
    transfer(scene)


@task
def outcome(scene, until="resume"):
    gate(scene, "cut")
    book_once(scene, "debit")
    book_once(scene, "credit")
    gate(scene, until)


@task
def replicated_once(scene):
    book_once(scene, "debit")
    gate(scene, "cut")
    gate(scene, "resume")
    book_once(scene, "credit")


@task
def rolled_back_once(scene):
    gate(scene, "cut")
    with contextlib.suppress(KeyError), begin() as tx:
        current_job().once_sync(tx, "abandoned")
        raise KeyError
    gate(scene, "resume")
    book_once(scene, "debit")
    book_once(scene, "credit")


@workflow
def once_in_step(scene):
    current_job().step_sync("transfer", transfer, scene)


@workflow
def transaction(scene):
    wait(scene, "cut")
    commit(scene, "debit")
    wait(scene, "resume")
    commit(scene, "credit")


def steps(scene):
    wait(scene, "cut")
    value = current_job().step_sync("draw", draw)
    wait(scene, "resume")
    book_across_replay(scene, value)


@workflow
def step_in_workflow(scene):
    steps(scene)


@task
def step_in_task(scene):
    steps(scene)


@workflow
def message(scene):
    wait(scene, "cut")
    first = current_job().receive_sync("entries", str)
    wait(scene, "resume")
    commit(scene, "first", first)
    commit(scene, "second", current_job().receive_sync("entries", str))


@workflow
def signal(scene):
    wait(scene, "cut")
    with contextlib.suppress(TimeoutError):
        entry = current_job().wait_for_sync("paid", str, 0)
        wait(scene, "resume")
        commit(scene, entry)


@workflow
def published(scene):
    wait(scene, "cut")
    current_job().publish("next", "credit")
    wait(scene, "resume")
    commit(scene, "debit")
    commit(scene, current_job().wait_for_sync("echo", str))


@workflow
def clean_up(scene):
    wait(scene, "cut")
    current_job().on_cancel(booking.bind(scene, "credit"))
    wait(scene, "resume")
    commit(scene, "debit")
    current_job().wait_for_sync("never")


@workflow
async def child(scene):
    job = current_job()
    await job.step("cut", gate, scene, "cut")
    await job.parallel(
        "both",
        lambda: job.call("child", booking.bind(scene, "debit")),
        lambda: job.step("resume", gate, scene, "resume"),
    )
    await job.transaction("credit", begin, book, scene, "credit")


async def racer(name) -> None:
    """Let "old" win before the failover, and "new" after it."""
    job = current_job()
    if await job.step(name, Path("down").exists) != (name == "new"):
        await job.wait_for(f"never {name}")


@task
async def race(scene):
    job = current_job()
    await job.step("cut", gate, scene, "cut")
    winner, _ = await job.race("race", old=lambda: racer("old"), new=lambda: racer("new"))
    await job.step("resume", gate, scene, "resume")
    await job.transaction("debit", begin, book, scene, f"debit {winner}")
    await job.sleep("replay", 1)
    await job.transaction("credit", begin, book, scene, f"credit {winner}")


@workflow
def successor(scene):
    wait(scene, "cut")
    commit(scene, "debit")
    current_job().continue_with(booking.bind(scene, "credit"))
    wait(scene, "resume")


def pay(tx, scene, key) -> None:
    """Debit and enqueue the credit, unless the option `key` shows that this has been done."""
    if not late_credit.using(tx=tx, **{key: scene}).enqueue_sync(scene).duplicate:
        book(tx, scene, "debit")


@task
def key_in_once(scene, key):
    gate(scene, "cut")
    with begin() as tx:
        if current_job().once_sync(tx):
            pay(tx, scene, key)
    gate(f"{scene}-payer", "resume")


@workflow
def key_in_transaction(scene, key):
    wait(scene, "cut")
    current_job().transaction_sync("pay", begin, pay, scene, key)
    wait(f"{scene}-payer", "resume")


@task
def plain(scene):
    gate(scene, "end")


@app.consumer("payments", "auditor", lease=600)
def audit(scene: str):
    gate(scene, "end")


def pause() -> None:
    time.sleep(random.uniform(0, 1.5))


UNTIMED = {"visibility_timeout": 8, "max_attempts": 100, "backoff": 1, "max_backoff": 1}


@app.task(name="untimed_once", **UNTIMED)
def untimed_once(scene):
    for entry in ("debit", "credit"):
        pause()
        book_once(scene, entry)


@app.workflow(name="untimed_transaction", **UNTIMED)
def untimed_transaction(scene):
    for entry in ("debit", "credit"):
        current_job().step_sync(f"before {entry}", pause)
        commit(scene, entry)


@app.workflow(name="untimed_step", **UNTIMED)
def untimed_step(scene):
    current_job().step_sync("before", pause)
    value = current_job().step_sync("draw", draw)
    current_job().step_sync("after", pause)
    book_across_replay(scene, value)


if __name__ == "__main__":
    log_to("bank.log")
    asyncio.run(app.run())
