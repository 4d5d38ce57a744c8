"""Stores, transactions, test helpers and short commands work on Windows."""

import asyncio
import contextlib
import io
import json
import os
import sqlite3
from datetime import UTC, datetime, timedelta
from pathlib import Path

import aiosqlite
import asyncpg
import psycopg
import psycopg2
import pytest
from sqlalchemy import URL, create_engine
from sqlalchemy.ext.asyncio import AsyncSession, create_async_engine
from sqlalchemy.orm import Session

from alkstore_contract import cli as contract_cli
from alkstore_core import App, ManualClock, StopToken, current_job, open_store
from alkstore_core.cli._root import root
from alkstore_core.sql.drivers.sqlite_wal import Checkpointer
from alkstore_core.web._filters import calendar
from alkstore_localstores import LocalKv, LocalQueue, LocalStoreError
from alkstore_localstores import cli as localstores_cli
from alkstore_mem import MemStore
from alkstore_mem.testing import assert_enqueued, drain, eager
from alkstore_postgres import cli as postgres_cli

LOOPS = {"proactor": asyncio.new_event_loop, "selector": asyncio.SelectorEventLoop}


def application(url):
    """Return an App, its task, and the list of the task's calls."""
    app, calls = App(url), []

    @app.task(name="note", keep_result=600)
    def note(text: str) -> str:
        calls.append(text)
        return text

    return app, note, calls


def run(loop, work):
    """Run a coroutine on this kind of event loop."""
    with asyncio.Runner(loop_factory=LOOPS[loop]) as runner:
        runner.run(work)


def with_driver(url, driver):
    """Return SQLAlchemy's URL for a driver."""
    return url.replace(":", f"+{driver}:", 1)


@pytest.mark.parametrize("loop", LOOPS)
@pytest.mark.parametrize("url", ["mem", "sqlite", "postgres"], indirect=True)
def test_a_worker_runs_on_either_loop(url, loop, project):
    """On Windows, a worker runs jobs on either of asyncio's event loops: proactor or selector.
    After the store is closed, its SQLite files can be deleted, which shows that none was left open.
    """

    async def main():
        async with open_store(url) as store:
            app, note, _ = application(store)
            stop, texts = StopToken(), [*map(str, range(50))]
            working = asyncio.create_task(app.run(stop=stop))
            async with store.transaction() as tx:
                refs = [await note.using(tx=tx).enqueue(text) for text in texts]
            assert [await ref.result() for ref in refs] == texts
            stop.stop()
            await working

    run(loop, main())
    for file in project.glob("shop.db*"):
        file.unlink()


@pytest.mark.parametrize(
    ("url", "driver", "connect"),
    [
        ("sqlite", "pysqlite", lambda _: sqlite3.connect("shop.db")),
        ("postgres", "psycopg", psycopg.connect),
        ("postgres", "psycopg2", psycopg2.connect),
    ],
    indirect=["url"],
)
def test_a_job_commits_with_a_synchronous_transaction(url, driver, connect):
    """On Windows, a job enqueued through a synchronous driver or SQLAlchemy connection runs if the
    transaction commits, and not if it is rolled back.
    """
    app, note, calls = application(url)
    app.open_sync()
    engine = create_engine(with_driver(url, driver))
    for tx in (connect(url), engine.connect(), Session(engine)):
        for end in ("rollback", "commit"):
            note.using(tx=tx).enqueue_sync(end)
            getattr(tx, end)()
        tx.close()
    engine.dispose()
    drain(app)
    app.close_sync()
    assert calls == ["commit"] * 3
    Path("shop.db").unlink(missing_ok=True)


@pytest.mark.parametrize(
    ("url", "driver", "loop", "connect"),
    [
        ("sqlite", "aiosqlite", "proactor", lambda _: aiosqlite.connect("shop.db")),
        ("postgres", "asyncpg", "proactor", asyncpg.connect),
        ("postgres", "psycopg", "selector", psycopg.AsyncConnection.connect),
    ],
    indirect=["url"],
)
def test_a_job_commits_with_an_asynchronous_transaction(url, driver, loop, connect):
    """On Windows, a job enqueued through an async driver or SQLAlchemy connection runs if the
    transaction commits, and not if it is rolled back.
    """
    app, note, calls = application(url)

    async def main():
        await app.open()
        engine = create_async_engine(with_driver(url, driver))
        for tx in (await connect(url), await engine.connect(), AsyncSession(engine)):
            for end in ("rollback", "commit"):
                owner = tx
                if isinstance(tx, asyncpg.Connection):
                    await (owner := tx.transaction()).start()
                await note.using(tx=tx).enqueue(end)
                await getattr(owner, end)()
            await tx.close()
        await engine.dispose()
        await drain(app)
        await app.close()

    run(loop, main())
    assert calls == ["commit"] * 3
    Path("shop.db").unlink(missing_ok=True)


async def test_a_sqlite_url_accepts_every_form_of_windows_path(project):
    """A SQLite URL opens the intended file however its Windows path is written: for example with
    backslashes, as a network path or as a file URI. The file can be deleted once the store is
    closed.
    """
    file = project / "shop.db"
    for url in (
        f"sqlite:///{file}",
        f"sqlite:///{file.as_posix()}",
        r"sqlite:///.\shop.db",
        rf"sqlite:///\\?\{file}",
        rf"sqlite:///\\localhost\{str(file).replace(':', '$')}",
        f"sqlite+aiosqlite:///{file}?timeout=5",
        f"sqlite:///{file.as_uri()}?uri=true",
        str(URL.create("sqlite", database=str(file))),
    ):
        async with open_store(url) as store:
            await store.queue("q").enqueue(1)
            checkpointer = Checkpointer(store._runtime.engine.path)
            assert checkpointer.log_exceeds(0), url
            assert checkpointer.run() is not None, url
        file.unlink()


async def test_a_schedule_follows_daylight_saving_time():
    """On Windows, which has no system time zone database, a task is scheduled daily for 09:00 in
    Europe/Berlin. It runs at 08:00 UTC on the day before summer time begins, and at 07:00 UTC the
    next day.
    """
    start = int(datetime(2030, 3, 30, tzinfo=UTC).timestamp())
    async with MemStore(clock=ManualClock(start=start)) as store:
        app, hours = App(store), []

        @app.task(name="report", cron="0 9 * * *", timezone="Europe/Berlin")
        def report() -> None:
            hours.append(current_job().scheduled_at.hour)

        await drain(app, advance=timedelta(days=2))
    assert hours == [8, 7]


def test_the_status_page_formats_distant_times():
    """Windows' C library cannot format dates after the year 3000. On Windows, the status page still
    formats a timestamp in the year 9999 correctly, as "9999-12-31 23:59:59".
    """
    assert calendar(253_402_300_799) == "9999-12-31 23:59:59"


def test_the_fixtures_and_helpers_work_in_a_synchronous_test(alk_sync_store, alk_store):
    """On Windows, a synchronous test uses alkstore's testing tools: it enqueues a job on the
    `alk_store` pytest fixture, and `assert_enqueued` finds that job. `drain`, which runs waiting
    jobs without a worker process, then runs the job once.
    """
    app, note, calls = application(alk_store)
    note.enqueue_sync("tea")
    assert_enqueued(note, {"text": "tea"})
    drain(app)
    assert calls == ["tea"]


@pytest.mark.parametrize("url", ["sqlite", "postgres"], indirect=True)
def test_eager_mode_runs_a_job_without_a_worker(url):
    """On Windows, a job that is enqueued inside `with eager(app)` runs without a worker. After the
    App is closed, its SQLite file can be deleted.
    """
    app, note, calls = application(url)
    with eager(app):
        note.enqueue_sync("tea")
    app.close_sync()
    assert calls == ["tea"]
    Path("shop.db").unlink(missing_ok=True)


@pytest.mark.parametrize("url", ["mem"], indirect=True)
def test_a_subprocess_in_eager_mode_fails_with_advice(url):
    """On Windows, `eager(app)` runs jobs as soon as they are enqueued, on an event loop that cannot
    start subprocesses. A task that tries to start an asyncio subprocess gets a
    `NotImplementedError` that suggests `to_thread`.
    """
    app = App(url)

    @app.task(name="program")
    async def program() -> None:
        await asyncio.create_subprocess_shell("exit")

    with eager(app), pytest.raises(NotImplementedError, match=r"psycopg.*to_thread"):
        program.enqueue_sync()
    app.close_sync()


def alkstore(*arguments, encoding="cp1252", status=0):
    """Run a command in this process, and return its output."""
    output = io.TextIOWrapper(io.BytesIO(), encoding, write_through=True)
    with contextlib.redirect_stdout(output), pytest.raises(SystemExit) as ended:
        root.main(arguments)
    text = output.buffer.getvalue().decode(encoding)
    assert ended.value.code == status, (arguments, text)
    return text


@pytest.mark.parametrize(
    ("url", "encoding"), [("sqlite", "cp1252"), ("postgres", "cp437")], indirect=["url"]
)
def test_commands_escape_characters_that_a_legacy_encoding_lacks(url, encoding):
    """Stdout uses a legacy Windows encoding, cp1252 or cp437, and a queue has a Chinese name.
    `alkstore` commands print the name as an escape sequence instead of failing. Their `--json`
    output still decodes to the original text.
    """
    alkstore("enqueue", "--create", "茶", '"é€🍵"')
    assert "\\u8336" in alkstore("status", encoding=encoding)
    (job,) = json.loads(alkstore("jobs", "茶", "--json", encoding=encoding))["jobs"]
    assert job["payload"] == "é€🍵"
    for command in (
        *("doctor", "jobs 茶", "search", "tasks", "workers", "locks", "schedules list"),
        *("pause 茶", "resume 茶", "dead list 茶", "sweep 茶", "completion bash", "--help"),
    ):
        alkstore(*command.split(), encoding=encoding)
    Path("map.json").touch()
    alkstore("copy", url, "sqlite:///copy.db", "--map", "map.json", encoding=encoding)
    assert "茶" in Path("map.json").read_text(encoding="utf-8")
    Path("copy.db").unlink()
    if url.startswith("postgres"):
        assert postgres_cli.main(["check", "--url", url]) == 0


def test_arguments_are_not_expanded(url, monkeypatch):
    """On Windows, Click normally expands wildcards and environment variables in arguments.
    `alkstore enqueue` still receives `*.py` and `%PATH%` unchanged.
    """
    monkeypatch.setattr("sys.argv", ["alkstore", "enqueue", "--create", "*.py", '"%PATH%"'])
    with pytest.raises(SystemExit, match="0"):
        root.main()
    assert "%PATH%" in alkstore("jobs", "*.py", "--json")


def test_a_closed_pipe_ends_a_command_quietly(url):
    """`alkstore status` writes to a pipe whose reader has gone, which Windows reports as "invalid
    argument". The command treats that as a broken pipe and exits with status 141, as it does on
    Unix.
    """
    alkstore("enqueue", "--create", "q", "1")
    reader, writer = os.pipe()
    os.close(reader)
    with (
        os.fdopen(writer, "w") as pipe,
        contextlib.redirect_stdout(pipe),
        pytest.raises(SystemExit, match="141"),
    ):
        root.main(["status"])


def test_a_windows_path_in_place_of_a_module_is_rejected_with_advice(project, capsys):
    """`alkstore worker` expects `module:attribute`, but is given a Windows path such as
    `C:/shop.py:app`, which has an extra colon. It exits with status 2 and suggests `shop:app`.
    """
    alkstore("worker", f"{project / 'shop.py'}:app", status=2)
    assert "write its module, as shop:app" in capsys.readouterr().err


def test_errors_give_advice_that_works_on_windows(url, capsys):
    """On Windows, a command's error for a malformed SQLite URL suggests a URL with a drive letter.
    Its error for an invalid JSON argument suggests quoting that works in cmd.exe.
    """
    alkstore("status", "--url", "sqlite://C:/shop.db", status=3)
    assert "sqlite:///C:/" in capsys.readouterr().err
    alkstore("enqueue", "mail", "{to: ada}", status=2)
    assert r'"{\"to\": \"ada\"}"' in capsys.readouterr().err


def test_features_unsupported_on_windows_fail_with_a_clear_message(project, capsys):
    """On Windows, creating a `LocalKv` or a `LocalQueue` raises an error that says they do not run
    on Windows. The command-line tools for local stores and for the engine contract tests each fail
    with a one-line message that they do not run there either.
    """
    for store in (LocalKv, LocalQueue):
        with pytest.raises(LocalStoreError, match="not run on Windows"):
            store(project)
    assert localstores_cli.main(["inspect", "x"]) == 1
    assert contract_cli.main(["run", "mem"]) == 2
    lines = capsys.readouterr().err.splitlines()
    assert ["not run on Windows" in line for line in lines] == [True, True]
