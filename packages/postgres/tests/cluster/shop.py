# ruff: noqa: D103 - each job is named after the feature that it uses.
"""An application on the database `SHOP_URL`, whose jobs each add rows to the table `effects`."""

import os
import time
from pathlib import Path

from sqlalchemy import create_engine, text

from alkstore_core import App, current_job
from alkstore_core.sql import SqlTxHandle

ADD = text("INSERT INTO effects (kind, n) VALUES (:kind, :n)")
KEEPALIVES = {"keepalives_idle": 15, "keepalives_interval": 5, "keepalives_count": 3}

url = os.environ["SHOP_URL"]
app = App(url)
engine = create_engine(
    url.replace(":", "+psycopg:", 1), pool_pre_ping=True, connect_args=KEEPALIVES
)


def add(tx, kind, n) -> None:
    tx.execute(ADD, {"kind": kind, "n": n})


def add_once(kind, n):
    """Add a row slowly, so that a failure finds jobs both before and after their commit."""
    with engine.begin() as tx:
        if current_job().once_sync(tx, kind):
            add(tx, kind, n)
            time.sleep(0.2)
    time.sleep(0.3)


@app.task(name="task")
def task(kind, n):
    add_once(kind, n)


@app.task(name="schedule", every="2s", catch_up=1000)
def schedule():
    add_once("schedule", int(current_job().scheduled_at.timestamp()))


@app.workflow(name="workflow")
def workflow(n):
    job = current_job()
    job.transaction_sync("first", engine.begin, add, "workflow", n)
    job.sleep_sync("pause", 2)
    job.call_sync("child", task.bind("child", n))
    job.transaction_sync("last", engine.begin, add, "last step", n)


@app.consumer("orders", "billing")
async def consumer(n: int, tx: SqlTxHandle):
    await tx.connection.execute(ADD, {"kind": "consumer", "n": n})


def gate(name, n) -> None:
    """Report that a transfer has come this far, and wait until the test lets it go on."""
    Path(f"{name}.{n}").touch()
    while not Path(name).exists():
        time.sleep(0.1)


# These two keep their claims through the outage, so no retry makes up for a lost debit.
@app.task(name="transfer_task", visibility_timeout=600)
def transfer_task(n):
    for kind in ("debit", "credit"):
        gate(kind, n)
        add_once(kind, n)


@app.workflow(name="transfer_workflow", visibility_timeout=600)
def transfer_workflow(n):
    for kind in ("debit", "credit"):
        current_job().step_sync(f"before {kind}", gate, kind, n)
        current_job().transaction_sync(kind, engine.begin, add, kind, n)


def order(n):
    """Commit an order with a task, a workflow and an event, unless an earlier call has done so."""
    with engine.begin() as tx:
        if not task.using(tx=tx, idempotency_key=n).enqueue_sync("task", n).duplicate:
            tx.execute(text("INSERT INTO orders VALUES (:n)"), {"n": n})
            workflow.using(tx=tx).enqueue_sync(n)
            app.store.join(tx).publish_tx("orders", n)
