"""The latest release works on the current schema, and runs the jobs of its enqueue view."""

import contextlib
import sqlite3
import subprocess
import sys
from pathlib import Path

import psycopg
import pytest
from peer_processes import Calls, Peer, until
from releases import LATEST

from alkstore_core import open_store
from alkstore_core.sync import SyncStore

INSERT = """INSERT INTO __alkstore_enqueue (task, arguments, run_at)
    VALUES ('t', '{"label": "sql"}', '2020/1/1 9:00+01')"""


@pytest.mark.slow
def test_an_old_worker_runs_jobs_enqueued_from_sql(engine, environment_of, request, tmp_path):
    """The current code upgrades a database's schema, and a SQL client enqueues a job by inserting a
    row into the view `__alkstore_enqueue`. A worker of the latest release runs the job, whether
    that worker started before or after the upgrade.
    """
    (directory := tmp_path / "calls").mkdir()
    calls = Calls(directory)
    if engine == "postgres":
        url = request.getfixturevalue("postgres_url")
        client = psycopg.connect(url, options="-c search_path=alkstore")
    else:
        url, client = f"sqlite:///{tmp_path}/a.db", sqlite3.connect(tmp_path / "a.db", timeout=60)
    command = [sys.executable, Path(__file__).with_name("peer.py"), url, directory]
    pipes = {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE, "text": True}
    with contextlib.closing(client):
        for count in 1, 2:
            with subprocess.Popen(command, env=environment_of(LATEST), **pipes) as process:
                (old := Peer(process)).serve("t")
                with SyncStore(open_store(url)):
                    client.execute(INSERT)
                    client.commit()
                until(lambda count=count: calls.labels().count("sql") >= count)
                assert f"{LATEST.version}.0" == old.result("t", old.put("t", "own"))
