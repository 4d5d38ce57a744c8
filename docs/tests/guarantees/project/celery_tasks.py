"""The Celery probe, and the module that a Celery worker loads."""

import os

from celery import Celery, signals

import alkstore_celery  # noqa: F401 - registers the broker
from guarantees.project.runs import effect, journal
from guarantees.project.settings import SCENE

celery = Celery("guarantees", broker="alkstore+django://")
celery.conf.update(
    broker_transport_options={"visibility_timeout": SCENE["claim"]},
    worker_enable_remote_control=False,
)


@celery.task(name="early_ack", time_limit=SCENE["timeout"])
def early_ack(name):
    """Have an effect in a task without `acks_late`."""
    effect(name)


@signals.worker_init.connect
def wait_for_turn(**_):
    """Keep the worker from starting until the scene starts its host."""
    journal.wait_for_signal(f"start-{os.environ['HOST_NAME']}")


@signals.worker_ready.connect
def report_ready(**_):
    """Tell the scene that the worker takes messages."""
    journal.write("ready", f"{os.environ['HOST_NAME']}-celery")
