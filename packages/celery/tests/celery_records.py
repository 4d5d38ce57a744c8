"""Write the records that a Celery worker keeps about its tasks, without running a worker."""

from alkstore_celery import _calls, _operator
from alkstore_celery._attempts import describe
from alkstore_core._store.records import Records
from alkstore_core._worker.reporting import external
from alkstore_core.fleet import Fleet
from alkstore_core.fleet._bulk import Plan
from alkstore_core.fleet._filter import JobFilter

WORKER = "celery@host:1:12345678"


def as_worker(rig, method, rows):
    """Declare the tasks, and write rows as a worker does."""
    rig.store.call(_operator.declare_parameters, rig.store.wrapped, rig.app.tasks)
    rig.store.call(lambda: getattr(Records(rig.store.wrapped).reader(), method)(rows))


def reporter(rig):
    """Return the part of a worker that reports its tasks."""
    options = {"status": lambda: ((), 1, False), "describe": describe, "keep_finished": "1h"}
    return external.ExternalWorker(rig.store.wrapped, "w", **options)


def acknowledged(rig):
    """Send and take a task. Return its job and ref."""
    as_worker(rig, "put_records", [])
    sent = rig.send("echo", 1)
    (handle := rig.queue.claim_one(WORKER)).ack()
    return handle.job, _calls.ref_of_task(sent.id)


def keep(rig, job, ref, state="failed", error="declined"):
    """Store a task's outcome as a finished job."""
    (worker := reporter(rig)).ended(job, state, ref=ref, error=error)
    rig.store.call(worker._write)


def plan(rig, action):
    """Prepare an action on the dead jobs, as a tool does before it asks for confirmation."""
    return rig.store.call(Plan.read, Fleet(rig.store.wrapped), action, JobFilter(state="dead"))
