"""An App that is set up for production."""

import os

import json_logs
from alkstore_core import App
from alkstore_core.prometheus import WorkerMetrics

json_logs.configure()

app = App(
    os.environ["ALKSTORE_URL"],
    grace=30,
    timeout=600,
    task_defaults={"max_attempts": 12},  # outlasts an outage of an hour
    middlewares=[WorkerMetrics().jobs],
)


@app.task(name="shop.invoice")
async def invoice(order: int) -> None:
    """Stand in for your own tasks."""
