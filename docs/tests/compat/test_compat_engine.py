"""An engine that implements only the 0.1 interface keeps working.

The engine is the example engine of release 0.1, zipped so that no refactoring can update it.
"""

import asyncio
import importlib
import json
import os
import subprocess
import sys
from pathlib import Path

import pytest
from sample_data import DECADES, NOW, RELEASE, copy_files, recorded

from alkstore_core import ManualClock, NotSupported, StopToken, copy_store
from alkstore_core.worker import Consumer, Fail, OutboxWorker, Retry, Worker
from alkstore_sqlite import SqliteStore

ENGINE = RELEASE / "dictstore.zip"
# After the recorded leases have expired: a store with live leases cannot be copied.
LATER = NOW + DECADES


@pytest.fixture
async def store(monkeypatch):
    """Return an open store on the frozen engine."""
    monkeypatch.syspath_prepend(ENGINE)
    dictstore = importlib.import_module("dictstore")
    assert Path(dictstore.__file__).is_relative_to(ENGINE)
    async with dictstore.DictStore(dictstore.DictDatabase(), clock=ManualClock(LATER)) as opened:
        yield opened


@pytest.mark.slow
@pytest.mark.timeout(600)
def test_conformance(tmp_path):
    """The engine is certified for contract 0.1, which still has every property it had."""
    ids = recorded("properties")["ids"]
    script = Path(sys.executable).with_name("alkstore-contract")
    report = tmp_path / "report.json"
    metadata = tmp_path / "dictstore-0.1.0.dist-info/METADATA"
    metadata.parent.mkdir()
    metadata.write_text("Name: dictstore\nVersion: 0.1.0\nRequires-Dist: alkstore-core>=0.1.0,<0.2")
    done = subprocess.run(
        [script, "run", "dictstore.harness:DictHarness", "--report", report],
        env=os.environ | {"PYTHONPATH": f"{ENGINE}{os.pathsep}{tmp_path}"},
        cwd=tmp_path,
        capture_output=True,
        text=True,
        check=False,
    )
    assert report.exists(), done.stderr
    found = json.loads(report.read_bytes())["canonical"]
    assert ("0.1", "conforms") == (found["contract"], found["verdict"]), done.stdout
    assert set(ids) <= found["outcomes"].keys()


async def test_missing_feature(store):
    """A delayed release raises `NotSupported` and leaves the claim usable."""
    await store.queue("jobs").enqueue(1)
    handle = await store.queue("jobs").claim_one("worker")
    with pytest.raises(NotSupported, match=r"snooze.*contract 0\.2"):
        await handle.release(5)
    assert await handle.ack()


@pytest.mark.parametrize(("kind", "worker"), [("queue", Worker), ("outbox", OutboxWorker)])
async def test_worker(store, kind, worker, caplog):
    """Workers acknowledge, retry and fail jobs, and log under the documented logger name."""
    source, stop, seen = getattr(store, kind)("jobs"), StopToken(), []

    async def handle(payload: str) -> None:
        seen.append(payload)
        if payload == "bad":
            if seen.count("bad") == 1:
                raise Retry(delay=0)
            stop.stop()
            raise Fail("declined")

    await source.enqueue("good")
    await source.enqueue("bad")
    await asyncio.wait_for(worker(store, "jobs", handle).run(stop), 60)
    assert ["good", "bad", "bad"] == seen
    source = source.backing if kind == "outbox" else source
    assert [] == await source.jobs()
    assert ["declined"] == [job.last_error for job in await source.dead_jobs()]
    failures = [r for r in caplog.records if getattr(r, "event_name", "") == "alkstore.job.failed"]
    assert {("alkstore_core", "worker")} == {tuple(r.name.split(".")[:2]) for r in failures}


async def test_consumer(store):
    """A consumer handles an event and saves its offset."""
    stop = StopToken()

    async def handle(payload: str) -> None:
        stop.stop()

    offset = await store.stream("orders").publish("placed")
    await asyncio.wait_for(Consumer(store, "orders", "mailer", handle).run(stop), 60)
    assert offset == await store.stream("orders").get_offset("mailer")


async def test_copy(store, tmp_path):
    """Data from 0.1 can be copied from a current engine to the frozen one and back."""
    copy_files(tmp_path)
    async with (
        SqliteStore(tmp_path / "store.sqlite", clock=ManualClock(LATER)) as source,
        SqliteStore(tmp_path / "back.sqlite", clock=ManualClock(LATER)) as target,
    ):
        await copy_store(source, store)
        report = await copy_store(store, target)
    assert (14, 6, 2, 2) == (report.jobs, report.dead_jobs, report.events, report.schedules)
