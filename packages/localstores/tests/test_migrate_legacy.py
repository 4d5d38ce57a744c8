"""`migrate_legacy`: moving an older release's queue, with checks, a backup and one rename."""

import contextlib
import errno
import os
import shutil
import sqlite3
from pathlib import Path

import pytest

from alkstore_localstores import LocalStoreError
from alkstore_localstores._maintenance import migration
from alkstore_localstores._maintenance.migration import migrate_legacy
from alkstore_localstores._storage.files import StoreFile
from alkstore_localstores._storage.formats import QUEUE
from alkstore_localstores.owner._state import OwnerLock, StateDirectory


def send(path, *texts) -> None:
    """Insert text messages directly into a queue's file."""
    with contextlib.closing(sqlite3.connect(path)) as connection:
        for text in texts:
            connection.execute(
                "INSERT INTO messages (payload_type, payload_data, enqueued_at, visible_at) "
                "VALUES ('text', ?, 1, 1)",
                (text,),
            )
        connection.commit()


def texts(path) -> list[str]:
    """Return the payloads in a queue's file."""
    with contextlib.closing(sqlite3.connect(path)) as connection:
        return [text for (text,) in connection.execute("SELECT payload_data FROM messages")]


@pytest.fixture
async def state(tmp_path):
    """A state directory with a legacy queue, its write-ahead log and an unrelated file."""
    home = tmp_path / "state" / "queue" / "jobs"
    async with StoreFile(tmp_path / "made", QUEUE):
        send(tmp_path / "made" / "localqueue.sqlite", "a", "b")
        home.mkdir(parents=True)
        for suffix in ("", "-wal", "-shm"):
            shutil.copy(tmp_path / "made" / f"localqueue.sqlite{suffix}", home)
    (home / "notes").mkdir()
    (home / "notes" / "read.me").write_text("kept")
    return tmp_path / "state"


@pytest.fixture
def refuses(state, snapshot):
    """A function that checks that `migrate_legacy` raises and changes no legacy file."""

    def check(resource="jobs", code="BINDING_SETUP_FAILED", *, match=None):
        before = snapshot(state / "queue")
        with pytest.raises(LocalStoreError, match=match) as caught:
            migrate_legacy(state, resource)
        assert code == caught.value.code
        assert before == snapshot(state / "queue")

    return check


async def test_a_queue_is_moved_and_backed_up(state, snapshot):
    """An older release left a queue in `queue/jobs`. `migrate_legacy` moves its files unchanged to
    `queue-owned/jobs`, and keeps an identical copy as a backup.
    """
    before = snapshot(state / "queue" / "jobs")
    done = migrate_legacy(state, "jobs")
    assert done.destination == state / "queue-owned" / "jobs"
    assert before == snapshot(done.destination) == snapshot(done.backup)
    assert not (state / "queue" / "jobs").exists()
    assert texts(done.destination / "localqueue.sqlite") == ["a", "b"]
    async with StoreFile(done.destination, QUEUE):
        StateDirectory(state).check_legacy("jobs")
    assert snapshot(done.backup) == before


def test_a_second_migration_is_rejected(state, refuses):
    """`migrate_legacy` has already moved an older release's queue to its new directory. A second
    call for that queue raises a "no queue to move" error.
    """
    migrate_legacy(state, "jobs")
    refuses(match="no queue to move")


@pytest.mark.parametrize("kind", ["full", "empty", "file", "dangling link"])
def test_an_existing_destination_is_refused(state, refuses, snapshot, kind):
    """`migrate_legacy` is asked to move a queue to `queue-owned/jobs`, where a directory, file or
    symlink already exists. It raises an error and leaves what is there unchanged.
    """
    destination = state / "queue-owned" / "jobs"
    destination.parent.mkdir()
    if kind == "file":
        destination.write_text("x")
    elif kind == "dangling link":
        destination.symlink_to("nowhere")
    else:
        destination.mkdir()
        if kind == "full":
            (destination / "localqueue.sqlite").write_bytes(b"x")
    before = snapshot(state / "queue-owned")
    refuses(match="already exists")
    assert before == snapshot(state / "queue-owned")


@pytest.mark.parametrize("engine", ["sqlite", "turso-single"])
def test_a_queue_in_use_is_refused(state, refuses, spawn, engine):
    """`migrate_legacy` is asked to move a queue whose file another process has open. It raises an
    "in use" error. Once that process is killed, the move succeeds, and the moved queue includes the
    change that the process had committed.
    """
    path = state / "queue" / "jobs" / "localqueue.sqlite"
    other = spawn("actor.py", engine, path)
    other.do("open")
    other.do("sql", "DELETE FROM messages WHERE payload_data = 'a'")
    refuses(match="in use")
    other.kill()
    done = migrate_legacy(state, "jobs")
    assert texts(done.destination / "localqueue.sqlite") == ["b"]


@pytest.mark.parametrize("suffix", ["-wal", "-shm"])
def test_an_open_wal_or_shm_file_blocks_migration(state, refuses, suffix):
    """A process has a queue's `-wal` or `-shm` file open, without holding a lock. `migrate_legacy`
    refuses to move the queue, and its error gives that process's id.
    """
    with (state / "queue" / "jobs" / f"localqueue.sqlite{suffix}").open("rb"):
        refuses(match=f"in use by process.*{os.getpid()}")


def test_migration_is_refused_while_a_queue_server_holds_the_directory(state, refuses):
    """A queue server holds the lock on the directory that contains its queues. `migrate_legacy` on
    that directory raises an "already owned" error.
    """
    with OwnerLock(StateDirectory(state)):
        refuses(match="already owned")


@pytest.mark.parametrize("resource", ["../jobs", "", "a/b", "j" * 65, ".", "jobs\n", None])
def test_an_invalid_queue_name_is_rejected(refuses, resource):
    """`migrate_legacy` raises INVALID_INPUT for a queue name such as `../jobs`."""
    refuses(resource, "INVALID_INPUT")


def test_another_format_is_refused(state, refuses):
    """A queue's file records the unsupported format `localqueue.v0`. `migrate_legacy` raises an
    error that names this format and the supported one, `localqueue.v1`.
    """
    with contextlib.closing(
        sqlite3.connect(state / "queue" / "jobs" / "localqueue.sqlite")
    ) as connection:
        connection.execute("UPDATE meta SET value = 'localqueue.v0'")
        connection.commit()
    refuses(match=r"localqueue\.v0.*localqueue\.v1")


def test_a_source_that_is_not_a_queue_is_rejected(state, refuses):
    """`migrate_legacy` is asked to move a queue from an older release. It raises an error if the
    queue's directory is missing, contains no database file, or is a symlink.
    """
    refuses("other", match="not a directory")
    (state / "queue" / "other").mkdir()
    refuses("other", match=r"does not contain localqueue\.sqlite")
    (state / "queue" / "linked").symlink_to("jobs")
    refuses("linked", match="not a directory")


def test_a_mismatching_backup_stops_the_migration(state, refuses, monkeypatch):
    """`migrate_legacy` copies a queue as a backup before moving it. If a copied file differs from
    its original, it raises an error and does not move the queue.
    """
    copy = shutil.copytree

    def lossy(source, target, **options):
        copy(source, target, **options)
        (target / "notes" / "read.me").write_text("cut")

    monkeypatch.setattr(migration, "copytree", lossy)
    refuses(code="LOCAL_FILESYSTEM_ERROR", match="does not match the original")


def test_the_backup_is_durable_before_anything_is_moved(state, refuses, synced, monkeypatch):
    """`migrate_legacy` copies a queue as a backup before moving it. By the time it tries the move,
    it has fsynced every file of the backup and the directories that contain them.
    """
    rename = Path.rename

    def refuse(path, target):
        if target.parent.name == "queue-owned":
            raise OSError(errno.EIO, os.strerror(errno.EIO))
        return rename(path, target)

    monkeypatch.setattr(Path, "rename", refuse)
    refuses(code="LOCAL_FILESYSTEM_ERROR", match="was not moved")
    backups = state / "queue-backups"
    (backup,) = backups.iterdir()
    assert synced[0] == state
    assert backups in synced
    # It had another name when it was made durable.
    (draft,) = {path for path in synced if path.parent == backups}
    copies = {draft / path.relative_to(backup) for path in backup.rglob("*")}
    assert len(copies) == 5
    assert copies <= set(synced)


def test_a_failed_backup_is_removed(state, refuses, monkeypatch):
    """`migrate_legacy` copies a queue as a backup before moving it, and the disk fills during that
    copy. It deletes the partial copy, and raises an error that says the queue was not moved.
    """

    def full(source, target, **_):
        target.mkdir()
        (target / "localqueue.sqlite").write_bytes((source / "localqueue.sqlite").read_bytes()[:99])
        assert target.name.startswith(".jobs-")
        raise OSError(errno.ENOSPC, os.strerror(errno.ENOSPC))

    monkeypatch.setattr(migration, "copytree", full)
    refuses(code="LOCAL_FILESYSTEM_ERROR", match="was not moved")
    assert list((state / "queue-backups").iterdir()) == []


def test_a_failed_sync_after_the_move_reports_the_move(state, monkeypatch):
    """`migrate_legacy` has moved a queue to its new directory, and the fsync that follows fails. It
    raises an error that says where the queue was moved to, and that is marked as not retryable.
    """
    sync = migration.sync_directory

    def fail(directory):
        if not (state / "queue" / "jobs").exists():
            raise OSError(errno.EIO, os.strerror(errno.EIO))
        sync(directory)

    monkeypatch.setattr(migration, "sync_directory", fail)
    with pytest.raises(LocalStoreError, match=r"was moved to .*queue-owned.* unknown") as caught:
        migrate_legacy(state, "jobs")
    assert caught.value.code == "LOCAL_FILESYSTEM_ERROR"
    assert not caught.value.retryable
    assert "not moved" not in str(caught.value)
    assert texts(state / "queue-owned" / "jobs" / "localqueue.sqlite") == ["a", "b"]
    assert texts(f"{caught.value.context['backup']}/localqueue.sqlite") == ["a", "b"]


@pytest.mark.slow
def test_the_queue_is_locked_during_migration(state, monkeypatch, spawn):
    """`migrate_legacy` copies a queue as a backup before moving it. During that copy, two other
    processes try to delete the queue's messages, one with sqlite3 and one with Turso. Both fail,
    and the moved queue still has its messages.
    """
    path = state / "queue" / "jobs" / "localqueue.sqlite"
    actors = [spawn("actor.py", engine, path) for engine in ("sqlite", "turso-single")]
    copy = shutil.copytree
    refused = []

    def meanwhile(source, target, **options):
        for actor in actors:
            actor.order("open")
            actor.order("sql", "DELETE FROM messages")
        for actor in actors:
            outcomes = []
            for _ in range(2):
                with contextlib.suppress(Exception):
                    outcomes.append(actor.answer())
            refused.append(len(outcomes) < 2)
        return copy(source, target, **options)

    monkeypatch.setattr(migration, "copytree", meanwhile)
    done = migrate_legacy(state, "jobs")
    assert refused == [True, True]
    for actor in actors:
        actor.kill()
    assert texts(done.destination / "localqueue.sqlite") == ["a", "b"]
