"""What an existing application meets when it adds a store to its SQLite file."""

import asyncio
import contextlib
import sqlite3
import sys

import pytest
from sqlalchemy import text
from task_rig import running
from waiting import until

from alkstore_core import App, DatabaseError, DeadJob, open_store
from alkstore_core._store.records import Records
from alkstore_core.sql.drivers import sqlite_mounts

not_on_windows = pytest.mark.skipif(sys.platform == "win32", reason="needs POSIX file names")


@not_on_windows
@pytest.mark.parametrize(
    ("mounted", "is_unsafe"),
    [(["/app.db"], True), ([""], False), (["/app.db", "/app.db-wal", "/app.db-shm"], False)],
)
async def test_a_file_that_is_mounted_alone_is_refused(tmp_path, monkeypatch, mounted, is_unsafe):
    """The store refuses to open, before it writes anything."""
    (folder := tmp_path.resolve() / "my data").mkdir()
    escaped = str(folder).replace(" ", "\\040")
    monkeypatch.setattr(sqlite_mounts, "MOUNTS", table := tmp_path / "mountinfo")
    table.write_text("".join(f"{n} 9 8:1 /a {escaped}{m} rw\n" for n, m in enumerate(mounted)))
    refusal = pytest.raises(DatabaseError, match="mount the directory")
    with refusal if is_unsafe else contextlib.nullcontext():
        async with open_store(f"sqlite:///{folder}/app.db") as store:
            assert await store.queue("mail").enqueue(1)
    assert (folder / "app.db").exists() != is_unsafe


@not_on_windows
@pytest.mark.parametrize(
    ("mounts", "is_unsafe"),
    [
        (["2 1 8:1 /a/app.db /a/app.db"], False),
        (["2 1 8:2 /a/app.db /a/app.db"], True),
        (["2 1 8:1 /b/app.db /a/app.db"], True),
        (["2 1 8:2 /my\\040data /a", "3 2 8:2 /my\\040data/app.db /a/app.db"], False),
        (["2 1 0:9 / /a", "3 2 8:1 /a/app.db /a/app.db"], True),
        (["2 1 8:1 /a/app.db /a/app.db", "3 2 8:1 /a/app.db /a/app.db"], False),
        (["2 1 8:2 /app.db /a/app.db", "3 2 8:2 /app.db /a/app.db"], True),
        (["2 1 8:1 /a/app.db /a/app.db", "3 2 8:2 /app.db /a/app.db"], True),
    ],
)
def test_a_file_that_is_mounted_onto_itself_is_safe(tmp_path, monkeypatch, mounts, is_unsafe):
    """A mounted file is reported unless the directory around it is the one that it comes from."""
    monkeypatch.setattr(sqlite_mounts, "MOUNTS", table := tmp_path / "mountinfo")
    table.write_text("".join(f"{each} rw - ext4 /dev/a rw\n" for each in ["1 1 8:1 / /", *mounts]))
    assert bool(sqlite_mounts.mount_problem("/a/app.db")) == is_unsafe


@pytest.mark.parametrize("scheme", ["sqlite", "sqlite+aiosqlite"])
@pytest.mark.parametrize("end", [" ", "\n", "\r\n", "?cache=shared\n"])
def test_white_space_after_a_url_is_ignored(path, scheme, end):
    """The URL names the intended file."""
    assert open_store(f"{scheme}:///{path}{end}")._runtime.engine.path == str(path)


@not_on_windows
@pytest.mark.parametrize("scheme", ["sqlite", "sqlite+aiosqlite"])
def test_an_existing_file_whose_name_ends_in_a_space_is_kept(path, scheme):
    """An earlier release has created the file, which may hold jobs."""
    path.with_name(f"{path.name} ").touch()
    assert open_store(f"{scheme}:///{path} ")._runtime.engine.path == f"{path} "


@pytest.mark.parametrize("through", ["task", "store"])
async def test_a_synchronous_enqueue_on_an_event_loop_warns_once(path, caplog, through):
    """It works, but warns, unlike one in a thread. Its lock error names the cause."""
    app = App(f"sqlite:///{path}?timeout=0.05")
    task = app.task(lambda _: None, name="mail")
    enqueue = task.enqueue_sync if through == "task" else app.store.queue("mail").enqueue
    await asyncio.to_thread(enqueue, 1)
    assert "event loop" not in caplog.text
    assert enqueue(2)
    with contextlib.closing(sqlite3.connect(path)) as other:
        other.execute("BEGIN IMMEDIATE")
        with pytest.raises(DatabaseError, match=r"blocked its event loop.*await"):
            enqueue(3)
    assert caplog.text.count("is blocking an event loop") == 1
    await app.close()


@pytest.mark.parametrize("fails", [False, True])
async def test_a_block_accepts_a_commit_on_its_connection(sqlite_store, fails):
    """What `tx.connection.commit()` has committed stays, and the block adds no error of its own."""
    with contextlib.suppress(KeyError):
        async with sqlite_store.transaction() as tx:
            await tx.enqueue_tx("mail", 1)
            await tx.connection.commit()
            if fails:
                raise KeyError
    assert len(await sqlite_store.queue("mail").jobs()) == 1


async def test_a_block_commits_a_transaction_begun_on_the_driver(sqlite_store):
    """After a commit, the application begins again without SQLAlchemy. Its job is stored."""
    async with sqlite_store.transaction() as tx:
        await tx.connection.commit()
        await (await tx.connection.get_raw_connection()).driver_connection.execute("BEGIN")
        await tx.enqueue_tx("mail", 1)
    assert len(await sqlite_store.queue("mail").jobs()) == 1


async def test_an_earlier_commit_does_not_excuse_a_rollback(sqlite_store):
    """The application commits, begins again by itself, and rolls a job back. The block raises."""

    async def work(tx):
        await tx.connection.commit()
        await tx.connection.execute(text("BEGIN IMMEDIATE"))
        await tx.enqueue_tx("mail", 1)
        await tx.connection.rollback()

    with pytest.raises(DatabaseError, match="no longer active"):
        await sqlite_store.with_tx(work)


@pytest.mark.parametrize("commits_twice", [False, True])
async def test_a_commit_on_the_connection_ends_begin_tx(sqlite_store, commits_twice):
    """It may be the program's only commit, so it stores the job. `tx.commit` then succeeds."""
    async with sqlite_store.begin_tx() as tx:
        await tx.enqueue_tx("mail", 1)
        await tx.connection.commit()
        if commits_twice:
            await tx.commit()
    assert len(await sqlite_store.queue("mail").jobs()) == 1


async def test_a_worker_commits_no_claims_for_its_checks(sqlite_store, clock):
    """A worker finds an expired job and runs `on_dead`, without records that claim those chores."""
    app, alerts = App(sqlite_store), []

    @app.task
    def alert(dead: DeadJob) -> None:
        alerts.append(dead)

    await app.task(lambda: None, name="mail", on_dead=alert).using(expires=1).enqueue()
    await clock.advance(5)
    async with running(app):
        await until(lambda: alerts)
    claims = ("chore/dead/", "chore/clean/")
    assert await Records(sqlite_store).reader().scan_prefixes(claims, 1) == [[], []]
