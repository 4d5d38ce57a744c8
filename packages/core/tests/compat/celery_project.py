"""A Celery project as written for release 0.3.

    python celery_project.py URL send|options
    python celery_project.py URL finish ID...

Each command prints one JSON value. The ids of the tasks say what state they were recorded in.
"""

import json
import os
import sys
import threading
import time
import traceback
from datetime import UTC, datetime
from decimal import Decimal

from celery import Celery, chain, chord, group
from kombu import Exchange, Queue

import alkstore_celery  # noqa: F401 - registers the URL schemes.
from alkstore_core import InvalidArgument, open_store
from alkstore_core.sync import SyncStore

DECADES = 50 * 365 * 86_400
SOON = datetime(2023, 11, 15, tzinfo=UTC)
"""A time after that of the recording, and before that of any test run."""
TOPICS = Exchange("topics", "topic")
DEADLINE_S = 60


class Project:
    """An application whose tasks can fail or never return if `recording`, and otherwise succeed."""

    def __init__(self, url, *, recording=False, **settings):
        self.url, self.recording, self.calls = url, recording, []
        self.app = app = Celery("shop", broker=f"alkstore+{url}", backend=f"alkstore+{url}")
        app.conf.update(result_accept_content=["json", "pickle"], result_expires=DECADES)
        app.conf.update(task_acks_late=True, **settings)

        def act(task, *values, then=None):
            return self._act(task, values, then)

        # The recorded worker lacks the second task, so its message becomes a dead job.
        for name in ("act",) if recording else ("act", "added"):
            app.task(act, name=name, bind=True, shared=False)

    def _act(self, task, values, then):
        self.calls.append(task.request.id)
        if self.recording and then == "fail":
            raise ValueError("déclined")
        if self.recording and then == "retry":
            raise task.retry(eta=SOON)
        if self.recording and then == "hang":
            task.update_state(state="PROGRESS", meta={"done": 0.5})
            threading.Event().wait()
        name = f"{task.request.id}:{'old' if self.recording else 'new'}"
        return [name, *values] if values else name

    def sig(self, task_id, *values, then=None):
        """Return the signature of a task with a given id."""
        return self.app.signature("act", values, {"then": then}, task_id=task_id)

    def header(self, name, *thens):
        """Return the header tasks of a chord."""
        return [self.sig(f"{name} {n}", then=then) for n, then in enumerate(thens)]

    def beside_a_worker(self, function):
        """Run a worker until `function` returns, print its value, and exit as if killed."""

        def call():
            try:
                os.write(1, json.dumps(function(), default=repr).encode())
                os._exit(0)
            except BaseException:  # noqa: BLE001 - the worker must not outlive the failure.
                os.write(2, traceback.format_exc().encode())
                os._exit(1)

        threading.Thread(target=call, daemon=True).start()
        options = ["--pool=threads", "--concurrency=10", "--queues=celery,reports"]
        options += ["--without-mingle", "--without-gossip", "--without-heartbeat"]
        self.app.worker_main(["--quiet", "worker", *options])
        sys.exit("the worker has stopped")

    def start(self):
        """Send tasks that the recorded worker runs as far as they can go."""
        sig, header = self.sig, self.header
        results = [sig("succeeded", "naïve ☃", Decimal("10.50")).delay(), sig("another").delay()]
        self.app.GroupResult("saved group", results).save()
        for task_id, then in (("failed", "fail"), ("retrying", "retry"), ("running", "hang")):
            sig(task_id, then=then).delay()
        self.app.send_task("added", task_id="dead")
        chain(header("chain", None, "hang", None)).delay()
        chord(header("finished chord", None, None), sig("finished chord")).delay()
        chord(header("chord", "hang", None, "retry", None), sig("chord")).delay()
        chord(header("failing chord", "fail", "hang"), sig("failing chord")).delay()
        first, *inner = header("nested chord", None, None, "hang")
        chord([sig("nested chord 3"), chain(first, group(inner))], sig("nested chord")).delay()
        time.sleep(10)

    def send(self):
        """Send messages that no worker has seen."""
        self.sig("waiting", 1).apply_async(priority=5, headers={"odd": float("nan")})
        self.sig("compressed", Decimal(1)).apply_async(compression="zlib")
        self.sig("due").apply_async(eta=SOON)
        self.sig("not due").apply_async(eta=SOON.replace(year=2100))
        chord(self.header("new chord", None, None), self.sig("new chord")).delay()
        with self.app.connection_for_write() as connection:
            Queue("reports", TOPICS, "reports.#")(connection.default_channel).declare()
        pickling = Project(self.url, result_serializer="pickle").app
        pickling.backend.store_result("pickled result", {1, 2}, "SUCCESS")

    def revoke(self):
        """Send messages and revoke them while no worker runs."""
        self.sig("revoked").apply_async(eta=SOON)
        self.app.control.revoke("revoked")
        stamped = self.sig("revoked by stamp")
        stamped.stamp(batch="übrig")
        stamped.delay()
        self.app.control.revoke_by_stamped_headers({"batch": "übrig"})

    def finish(self, *ids):
        """Run a worker until only messages that are not due are left, and describe the tasks."""
        store = SyncStore(open_store(self.url))
        store.open()
        queues = [store.queue(name) for name in ("celery", "reports")]
        for job in queues[0].dead_jobs():
            queues[0].redrive(job.id)
        # Only the stored binding leads to the queue.
        self.sig("routed").apply_async(exchange=TOPICS, routing_key="reports.daily", declare=[])
        before = {task_id: self.app.AsyncResult(task_id).state for task_id in ids}

        def describe():
            deadline = time.monotonic() + DEADLINE_S
            while sum(len(q.jobs()) for q in queues) > 1 and time.monotonic() < deadline:
                time.sleep(0.1)
            results = {task_id: self.app.AsyncResult(task_id) for task_id in ids}
            saved = self.app.GroupResult.restore("saved group")
            pickling = Project(self.url, result_serializer="pickle").app
            return {
                "tasks": {key: [before[key], r.state, r.result] for key, r in results.items()},
                "calls": sorted(self.calls),
                "left": [[len(q.jobs()), len(q.dead_jobs())] for q in queues],
                "saved group": saved and [each.id for each in saved.results],
                "pickled result": pickling.AsyncResult("pickled result").result,
            }

        self.beside_a_worker(describe)

    def options(self):
        """Return the effect of each transport option, and those whose values are validated."""
        options = {
            "visibility_timeout": 7000,
            "max_deliveries": 4,
            "dead_letter_retention": 99,
            "broadcast_retention": 60,
            "lowest_priority_first": True,
            "queue_order_strategy": "priority",
            "global_keyprefix": "shop.",
        }
        found = {"validated": [name for name in options if self._rejects({name: []})]}
        with SyncStore(open_store(self.url)) as store:
            for name, given in (("celery", {}), ("shop.celery", options)):
                project = Project(self.url, broker_transport_options=given)
                project.sig(name).apply_async(priority=3)
                (job,) = store.queue(name).jobs()
                found[name] = [job.visibility_timeout_s, job.max_attempts]
                found[name] += [job.dead_letter_retention_s, job.priority]
        return found | {"retries": self._backend_retries()}

    def _rejects(self, options):
        try:
            with self.app.connection_for_write(transport_options=options) as connection:
                connection.channel()
        except InvalidArgument:
            return True
        return False

    def _backend_retries(self):
        retries = []

        def pause(_error, _intervals, number):
            retries.append(number)
            return 0

        options = {"retry_policy": {"max_retries": 2, "errback": pause}}
        broken = Project(f"{self.url}.missing/x", result_backend_transport_options=options)
        try:
            broken.app.backend.get_task_meta("any")
        except Exception:  # noqa: BLE001 - only the number of retries matters.
            return len(retries)
        return None


if __name__ == "__main__":
    url, command, *arguments = sys.argv[1:]
    sys.stdout.write(json.dumps(getattr(Project(url), command)(*arguments)))
