"""`keep_logs` beside Sentry, structlog and gevent."""

import json
import logging
import subprocess
import sys

import pytest
import structlog

from alkstore_core import App, job_log_fields
from alkstore_core.fleet import Fleet

# Sentry and gevent patch the standard library for good, so these run in their own processes.
SENTRY = """
import asyncio, json, logging, sys

import sentry_sdk
from sentry_sdk.integrations.logging import LoggingIntegration
from sentry_sdk.transport import Transport

from alkstore_core import App, StopToken, open_store
from alkstore_core.fleet import Fleet

log, events = logging.getLogger("shop"), []
log.setLevel(logging.INFO)


class Collect(Transport):
    def capture_envelope(self, envelope):
        if event := envelope.get_event():
            crumbs = [[c["message"], c.get("data")] for c in event["breadcrumbs"]["values"]]
            events.append([event["logentry"]["formatted"], event["extra"], crumbs])


def start_sentry():
    logs = LoggingIntegration(level=logging.INFO, event_level=logging.ERROR)
    dsn = "http://key@127.0.0.1/1"
    sentry_sdk.init(dsn, transport=Collect, default_integrations=False, integrations=[logs])


def charge() -> None:
    with sentry_sdk.isolation_scope():
        log.info("charging %d", 7, extra={"order": 1})
        log.error("card %s", "declined", extra={"order": 2})


async def main():
    async with open_store("mem:") as store:
        app, stop = App(store, keep_logs=sys.argv[2] == "True"), StopToken()
        task = app.task(name="charge", keep_result=60)(charge)
        if sys.argv[1] == "before":
            start_sentry()
        worker = asyncio.create_task(app.run(stop=stop, signals=False))
        if sys.argv[1] == "after":
            await (await task.enqueue()).result(30)
            start_sentry()
        await (ref := await task.enqueue()).result(30)
        stop.stop()
        await worker
        charge()  # Sentry still works after the worker has stopped.
        return [line.message for run in await Fleet(store).logs(ref.id) for line in run.lines]


lines = asyncio.run(main())
sentry_sdk.flush()
print(json.dumps([lines, events]))
"""

GEVENT = """
from gevent import monkey

monkey.patch_all()

import asyncio, json, logging, threading

from alkstore_core import App, open_store
from alkstore_core.fleet import Fleet

log, together = logging.getLogger("shop"), threading.Barrier(2, timeout=30)
log.setLevel(logging.INFO)


def pack(item: str) -> None:
    for verb in ("open", "close"):
        log.info("%s %s", verb, item)
        together.wait()


async def main():
    async with open_store("sqlite:///jobs.db") as store:
        app = App(store, keep_logs=True)
        task = app.task(name="pack", keep_result=60)(pack)
        refs = [await task.enqueue(item) for item in "ab"]
        await app.run(burst=True, signals=False)
        runs = [run for ref in refs for run in await Fleet(store).logs(ref.id)]
        print(json.dumps([[line.message for line in run.lines] for run in runs]))


asyncio.run(main())
"""


def output_of(program, *arguments, cwd=None):
    """Run a program, and return the JSON that it prints."""
    command = [sys.executable, "-c", program, *map(str, arguments)]
    return json.loads(subprocess.check_output(command, cwd=cwd, timeout=60))


@pytest.mark.slow
@pytest.mark.parametrize(
    ("when", "keeps"),
    [("before", True), ("after", True), pytest.param("before", False, marks=pytest.mark.repeat)],
)
def test_sentry_gets_the_same_events_and_breadcrumbs(when, keeps):
    """Sentry is initialized before or after a worker starts. It gets the same event and breadcrumb
    from a job with `keep_logs`, from one without it, and from a direct call. Lines are kept once.
    """
    lines, events = output_of(SENTRY, when, keeps)
    assert lines == ["charging 7", "card declined"] * keeps
    assert events == [["card declined", {"order": 2}, [["charging 7", {"order": 1}]]]] * 2


@pytest.mark.slow
def test_greenlets_keep_their_own_lines(tmp_path):
    """Under gevent, two plain jobs take turns to log. Each job's log has only its own lines."""
    assert output_of(GEVENT, cwd=tmp_path) == [["open a", "close a"], ["open b", "close b"]]


@pytest.mark.parametrize("url", ["mem"], indirect=True)
@pytest.mark.parametrize("renders_in", ["processor", "formatter"])
async def test_structlog_names_the_job_and_its_lines_are_kept(
    store, caplog, monkeypatch, renders_in
):
    """A task logs with structlog through `logging`, and a processor adds `job_log_fields`. The
    application's handler gets the job's fields, and the job's log has the event with its values.
    """
    last = structlog.processors.JSONRenderer()
    formatter = logging.Formatter()
    if renders_in == "formatter":
        formatter = structlog.stdlib.ProcessorFormatter(processor=last)
        last = formatter.wrap_for_formatter
    monkeypatch.setattr(caplog.handler, "formatter", formatter)
    caplog.set_level(logging.INFO, "shop")
    processors = [lambda _logger, _method, event: job_log_fields() | event, last]
    log = structlog.wrap_logger(logging.getLogger("shop"), processors, structlog.stdlib.BoundLogger)
    app = App(store, keep_logs=True)

    @app.task(name="charge", keep_result=60)
    def charge() -> None:
        log.info("charged", card="visa")

    ref = await charge.enqueue()
    await app.run(burst=True, signals=False)

    (printed,) = (json.loads(each) for each in caplog.text.splitlines() if "charged" in each)
    assert printed.items() >= {"task_id": ref.id, "task": "charge", "card": "visa"}.items()
    ((line,),) = (run.lines for run in await Fleet(store).logs(ref.id))
    assert "charged" in line.message
    assert "visa" in line.message
