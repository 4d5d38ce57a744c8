"""`QueueOwner`: creating and deleting queues, starting and closing."""

import asyncio
import errno
import os
import stat
from pathlib import Path

import pytest
from conftest import code_of, runners, turns

from alkstore_localstores import LocalStoreError
from alkstore_localstores._queue.local import LocalQueue
from alkstore_localstores.owner._state import OwnerLock, StateDirectory
from alkstore_localstores.owner.owner import QueueOwner
from alkstore_localstores.owner.server import serving

TEXT = {"type": "text", "data": "x"}


async def test_every_operation_answers_as_documented(served, clock):
    """A client calls each operation of a queue server over HTTP, such as `send`, `receive` and
    `ack`. Each response has the documented status and JSON body. For example, `receive` returns
    each message's payload, receipt and attempt number.
    """
    assert (200, None) == await served.ask("send", message={"type": "json", "data": {"b": 1}})
    sent = await served.ask("sendBatch", messages=[TEXT, {"type": "text", "data": ""}])
    assert 200 == sent[0]
    assert {"status": "sent"} == sent[1][0]
    assert ("rejected", "QUEUE_MESSAGE_SIZE_INVALID") == (sent[1][1]["status"], sent[1][1]["code"])
    status, (first, second) = await served.ask("receive", maxMessages=3)
    assert 200 == status
    assert {"payload", "receiptHandle", "attempt"} == set(first)
    assert ({"type": "json", "data": {"b": 1}}, 1) == (first["payload"], first["attempt"])
    assert TEXT == second["payload"]
    assert (200, []) == await served.ask("receive", maxMessages=10)
    assert (200, {"total": 2, "visible": 0, "inFlight": 2, "delayed": 0}) == await served.ask(
        "stats"
    )
    receipt = first["receiptHandle"]
    assert (200, None) == await served.ask("renew", receipt=receipt, durationSeconds=60)
    assert (200, None) == await served.ask("nack", receipt=receipt)
    (again,) = (await served.ask("receive", maxMessages=1))[1]
    assert 2 == again["attempt"]
    status, stale = await served.ask("ack", receipt=receipt)
    assert (502, "QUEUE_OPERATION_FAILED") == (status, stale["code"])
    status, outcomes = await served.ask("ackBatch", receipts=[receipt, second["receiptHandle"]])
    assert ["failed", "acknowledged"] == [outcome["status"] for outcome in outcomes]
    assert (200, None) == await served.ask("ack", receipt=again["receiptHandle"])
    assert (200, None) == await served.ask("purge")
    assert (200, []) == await served.ask("sendBatch", messages=[])
    assert (200, []) == await served.ask("ackBatch", receipts=[])


async def test_create_makes_the_queue_file_and_a_private_token(owner, tmp_path):
    """`QueueOwner.create` makes a new queue's database in `queue-owned/<name>`. It saves the
    queue's bearer token in a separate file with the mode 600.
    """
    token = await owner.create("jobs-1_A")
    assert (tmp_path / "state" / "queue-owned" / "jobs-1_A" / "localqueue.sqlite").is_file()
    file = tmp_path / "state" / "queue-tokens" / "jobs-1_A"
    assert f"{token}\n" == file.read_text()
    assert 0o600 == stat.S_IMODE(file.stat().st_mode)
    assert 0o700 == stat.S_IMODE(file.parent.stat().st_mode)
    assert ["jobs-1_A"] == owner.resources


@pytest.mark.parametrize(
    "resource", ["", ".", "..", "a/b", "../x", "a" * 65, "é", "a b", "a\x00", "a\n", None, 1]
)
async def test_an_invalid_queue_name_is_rejected(owner, tmp_path, snapshot, resource):
    """`QueueOwner.create` and `QueueOwner.delete` are given an invalid queue name, such as `../x`.
    They raise INVALID_INPUT and create no file.
    """
    before = snapshot(tmp_path)
    assert "INVALID_INPUT" == await code_of(owner.create(resource))
    assert "INVALID_INPUT" == await code_of(owner.delete(resource))
    assert before.keys() == snapshot(tmp_path).keys()
    assert [] == owner.resources


async def test_a_legacy_directory_blocks_its_queue(tmp_path, driver, snapshot):
    """Older releases kept a queue in `queue/<name>`. While such a directory exists, `QueueOwner`
    refuses to create or use a queue of that name. The error from `create` points to the
    `migrate-legacy` command.
    """
    (tmp_path / "queue" / "new").mkdir(parents=True)
    async with QueueOwner(tmp_path, driver=driver) as owner:
        await owner.create("old")
    (tmp_path / "queue" / "old").mkdir()
    before = snapshot(tmp_path / "queue-owned")
    async with QueueOwner(tmp_path, driver=driver) as owner:
        for resource in ("new", "old"):
            with pytest.raises(LocalStoreError, match="migrate-legacy") as caught:
                await owner.create(resource)
            assert "BINDING_SETUP_FAILED" == caught.value.code
        assert "LOCAL_QUEUE_OWNER_NOT_READY" == await code_of(owner.stats("old"))
        assert "INVALID_INPUT" == await code_of(owner.stats("new"))
    assert before == snapshot(tmp_path / "queue-owned")
    assert not (tmp_path / "queue-owned" / "new").exists()


async def test_a_dangling_legacy_symlink_blocks_its_queue(tmp_path):
    """Older releases kept a queue in `queue/<name>`, and `QueueOwner.create` refuses a name for
    which that path exists. It also refuses if the path is only a dangling symlink.
    """
    (tmp_path / "queue").mkdir()
    (tmp_path / "queue" / "jobs").symlink_to(tmp_path / "gone")
    async with QueueOwner(tmp_path) as owner:
        assert "BINDING_SETUP_FAILED" == await code_of(owner.create("jobs"))


async def test_a_second_queue_owner_cannot_start_on_the_same_directory(tmp_path):
    """A `QueueOwner` manages the queues in one directory. Starting a second `QueueOwner` on that
    directory raises an error with the first one's process id, and the first keeps working.
    """
    async with QueueOwner(tmp_path) as owner:
        await owner.create("jobs")
        with pytest.raises(LocalStoreError, match=str(os.getpid())) as caught:
            await QueueOwner(tmp_path).start()
        assert "BINDING_SETUP_FAILED" == caught.value.code
        assert "stop that process" in str(caught.value)
        assert 0 == (await owner.stats("jobs")).total
    async with QueueOwner(tmp_path) as owner:
        assert ["jobs"] == owner.resources


async def test_a_state_directory_below_a_file_is_an_error(tmp_path):
    """A `QueueOwner` is given a state directory whose parent is in fact a regular file. `start`
    raises LOCAL_FILESYSTEM_ERROR.
    """
    (tmp_path / "file").touch()
    assert "LOCAL_FILESYSTEM_ERROR" == await code_of(QueueOwner(tmp_path / "file" / "x").start())


async def test_a_deleted_queue_is_gone(owner, tmp_path):
    """`QueueOwner.delete` removes the directory and the bearer token of a queue that holds a
    message. A queue that is then created with the same name is empty, and has a different token.
    """
    token = await owner.create("jobs")
    async with owner.use("jobs") as queue:
        await queue.send("x")
    await owner.delete("jobs")
    assert not owner.tokens.accepts("jobs", token.encode())
    assert [] == list((tmp_path / "state" / "queue-owned").iterdir())
    assert [] == list((tmp_path / "state" / "queue-tokens").iterdir())
    assert "INVALID_INPUT" == await code_of(owner.stats("jobs"))
    assert "INVALID_INPUT" == await code_of(owner.delete("jobs"))
    assert "QUEUE_OPERATION_FAILED" == await code_of(queue.send("to a revoked handle"))
    assert token != await owner.create("jobs")
    assert 0 == (await owner.stats("jobs")).total


async def test_delete_waits_for_running_operations(owner, tmp_path):
    """`QueueOwner.delete` is called while a caller is still using the queue. New calls on the queue
    are rejected at once, but its files are removed only after that caller has finished.
    """
    token = await owner.create("jobs")
    async with owner.use("jobs") as queue:
        deletion = asyncio.create_task(owner.delete("jobs"))
        await turns()
        assert not owner.tokens.accepts("jobs", token.encode())
        assert "INVALID_INPUT" == await code_of(owner.stats("jobs"))
        await queue.send("still there")
        assert 1 == (await queue.stats()).total
        assert not deletion.done()
        assert (tmp_path / "state" / "queue-owned" / "jobs").is_dir()
    await deletion
    assert not (tmp_path / "state" / "queue-owned" / "jobs").exists()


async def test_a_queue_that_is_being_deleted_gets_401(served):
    """`QueueOwner.delete` has begun to delete a queue, and waits for a caller that still uses it.
    HTTP requests with the queue's bearer token already get 401, as they do after the deletion.
    """
    async with served.owner.use("jobs"):
        deletion = asyncio.create_task(served.owner.delete("jobs"))
        await turns()
        assert [] == served.owner.resources
        status, envelope = await served.ask("stats")
        assert (401, "LOCAL_QUEUE_UNAUTHORIZED") == (status, envelope["code"])
    await deletion
    assert 401 == (await served.ask("stats"))[0]


async def test_start_finishes_an_interrupted_deletion(tmp_path):
    """`QueueOwner.delete` first renames a queue's directory and then removes it, and was
    interrupted between these steps. The next `QueueOwner` to start removes that directory and the
    queue's bearer token. A second queue, which nobody deleted, is kept.
    """
    async with QueueOwner(tmp_path) as owner:
        await owner.create("jobs")
        await owner.create("kept")
    owned = tmp_path / "queue-owned"
    (owned / "jobs").rename(owned / ".deleted-jobs-0123456789abcdef")
    async with QueueOwner(tmp_path) as owner:
        assert ["kept"] == owner.resources
    assert ["kept"] == [path.name for path in owned.iterdir()]
    assert ["kept"] == [path.name for path in (tmp_path / "queue-tokens").iterdir()]


async def test_a_failed_directory_removal_still_deletes_the_queue(tmp_path, monkeypatch):
    """`QueueOwner.delete` is denied permission to remove a queue's directory, and raises an error.
    The queue is nevertheless no longer listed, and its bearer token is deleted. The next
    `QueueOwner` to start there removes the leftover files.
    """

    def refuse(path) -> None:
        raise PermissionError(13, "Permission denied", str(path))

    async with QueueOwner(tmp_path) as owner:
        token = await owner.create("jobs")
        with monkeypatch.context() as patch:
            patch.setattr("shutil.rmtree", refuse)
            assert "LOCAL_FILESYSTEM_ERROR" == await code_of(owner.delete("jobs"))
        assert [] == owner.resources
        assert [] == list((tmp_path / "queue-tokens").iterdir())
        assert token != await owner.create("jobs")
    async with QueueOwner(tmp_path) as owner:
        assert ["jobs"] == owner.resources
        assert ["jobs"] == [path.name for path in (tmp_path / "queue-owned").iterdir()]
        assert ["jobs"] == [path.name for path in (tmp_path / "queue-tokens").iterdir()]


async def test_deleting_a_symlinked_queue_keeps_its_target(tmp_path):
    """A queue's directory is a symlink to a directory elsewhere. `QueueOwner.delete` removes the
    symlink, and leaves the database file in the directory that it pointed to.
    """
    elsewhere = tmp_path / "elsewhere"
    async with LocalQueue(elsewhere) as queue:
        await queue.send("kept")
    (tmp_path / "state" / "queue-owned").mkdir(parents=True)
    (tmp_path / "state" / "queue-owned" / "jobs").symlink_to(elsewhere)
    async with QueueOwner(tmp_path / "state") as owner:
        assert 1 == (await owner.stats("jobs")).total
        await owner.delete("jobs")
        assert [] == owner.resources
    assert [] == list((tmp_path / "state" / "queue-owned").iterdir())
    assert (elsewhere / "localqueue.sqlite").is_file()


async def test_close_waits_for_running_operations(tmp_path, driver):
    """`QueueOwner.close` is called while a caller is using a queue. It rejects new calls at once,
    waits for that caller, and then releases the lock on the state directory.
    """
    owner = QueueOwner(tmp_path, driver=driver)
    await owner.start()
    await owner.create("jobs")
    async with owner.use("jobs") as queue:
        closing = asyncio.create_task(owner.close())
        await asyncio.sleep(0)
        assert "LOCAL_QUEUE_OWNER_NOT_READY" == await code_of(owner.stats("jobs"))
        await queue.send("x")
        assert not closing.done()
    await closing
    await owner.close()
    with OwnerLock(StateDirectory(tmp_path)):
        pass


async def test_concurrent_creations_make_one_queue(owner):
    """Ten concurrent `QueueOwner.create` calls use the same queue name. All of them return the same
    bearer token, since only one queue is created.
    """
    tokens = await asyncio.gather(*(owner.create("jobs") for _ in range(10)))
    assert 1 == len(set(tokens))


async def test_a_port_in_use_is_an_error(served, tmp_path):
    """`serving` is asked to start a queue server on a port where another server listens. It raises
    an error that names the port.
    """
    async with QueueOwner(tmp_path / "other") as other:
        with pytest.raises(LocalStoreError, match=str(served.port)) as caught:
            async with serving(other, port=served.port):
                pass
    assert "LOCAL_FILESYSTEM_ERROR" == caught.value.code


async def cancel_twice(task, reached) -> None:
    """Cancel a blocked task twice, and check that it keeps running."""
    await reached.wait()
    for _ in range(2):
        task.cancel()
        await turns()
        assert not task.done()


async def test_a_cancelled_deletion_is_not_left_half_done(tmp_path):
    """`QueueOwner.delete` is cancelled while it waits for a caller that still uses the queue. It
    removes the queue's directory and bearer token all the same, and raises `CancelledError`.
    """
    before = runners()
    owner = QueueOwner(tmp_path)
    await owner.start()
    await owner.create("jobs")
    reached = asyncio.Event()
    async with owner.use("jobs"):
        deletion = asyncio.create_task(owner.delete("jobs"))
        asyncio.get_running_loop().call_soon(reached.set)
        await cancel_twice(deletion, reached)
        closing = asyncio.create_task(owner.close())
        await asyncio.sleep(0)
    await closing
    with pytest.raises(asyncio.CancelledError):
        await deletion
    assert list((tmp_path / "queue-owned").iterdir()) == []
    assert list((tmp_path / "queue-tokens").iterdir()) == []
    assert runners() == before


async def test_a_cancelled_creation_is_not_left_half_done(owner, monkeypatch):
    """`QueueOwner.create` is cancelled while it opens the new queue. The queue is created all the
    same, and a second `create` with that name reuses it instead of opening its file again.
    """
    opened = []
    reached, go_on = asyncio.Event(), asyncio.Event()
    open_ = LocalQueue.open

    async def slow(queue):
        opened.append(queue)
        await open_(queue)
        reached.set()
        await go_on.wait()

    monkeypatch.setattr(LocalQueue, "open", slow)
    creation = asyncio.create_task(owner.create("jobs"))
    try:
        await cancel_twice(creation, reached)
    finally:
        go_on.set()
    with pytest.raises(asyncio.CancelledError):
        await creation
    assert owner.resources == ["jobs"]
    assert owner.tokens.accepts("jobs", (await owner.create("jobs")).encode())
    assert len(opened) == 1


async def test_a_cancelled_close_closes_every_queue(tmp_path):
    """A `QueueOwner` has two queues open. Its `close` call is waiting for another task to finish
    using one of them, and is cancelled. Once that task is done, `close` still closes both queues,
    and only then raises `CancelledError`.
    """
    before = runners()
    owner = QueueOwner(tmp_path)
    await owner.start()
    for resource in ("a", "b"):
        await owner.create(resource)
    reached = asyncio.Event()
    async with owner.use("a"):
        closing = asyncio.create_task(owner.close())
        asyncio.get_running_loop().call_soon(reached.set)
        await cancel_twice(closing, reached)
        assert await code_of(QueueOwner(tmp_path).start()) == "BINDING_SETUP_FAILED"
    with pytest.raises(asyncio.CancelledError):
        await closing
    assert runners() == before
    async with QueueOwner(tmp_path) as again:
        assert again.resources == ["a", "b"]


@pytest.mark.parametrize("late", [False, True])
async def test_a_cancelled_start_releases_the_directory(tmp_path, monkeypatch, late):
    """`QueueOwner.start` is cancelled, either at once or while it opens the existing queues.
    Another `QueueOwner` can then start on the same state directory.
    """
    async with QueueOwner(tmp_path) as owner:
        await owner.create("jobs")
    opening = asyncio.Event()

    async def stuck(_):
        opening.set()
        await asyncio.Event().wait()

    monkeypatch.setattr(LocalQueue, "open", stuck)
    starting = asyncio.create_task(QueueOwner(tmp_path).start())
    await (opening.wait() if late else asyncio.sleep(0))
    assert starting.cancel()
    with pytest.raises(asyncio.CancelledError):
        await starting
    monkeypatch.undo()
    async with QueueOwner(tmp_path) as owner:
        assert owner.resources == ["jobs"]


async def test_a_queue_owner_starts_even_on_a_full_disk(tmp_path, monkeypatch):
    """The disk is full, so a `QueueOwner` cannot write its process id to the lock file of its state
    directory. It starts anyway, and still keeps a second `QueueOwner` from starting there.
    """

    def full(*_):
        raise OSError(errno.ENOSPC, os.strerror(errno.ENOSPC))

    monkeypatch.setattr(os, "pwrite", full)
    async with QueueOwner(tmp_path):
        assert await code_of(QueueOwner(tmp_path).start()) == "BINDING_SETUP_FAILED"
    monkeypatch.undo()
    async with QueueOwner(tmp_path):
        pass


async def test_an_unreadable_queues_directory_is_an_error(tmp_path, monkeypatch):
    """Listing the directory that contains a `QueueOwner`'s queues fails with an I/O error. `start`,
    `create` and `delete` raise LOCAL_FILESYSTEM_ERROR instead of assuming that there are no queues.
    """

    def refuse(path):
        raise OSError(errno.EIO, os.strerror(errno.EIO), str(path))

    async with QueueOwner(tmp_path) as owner:
        await owner.create("jobs")
        with monkeypatch.context() as patch:
            patch.setattr(Path, "iterdir", refuse)
            for again in (owner.delete("unknown"), owner.create("new")):
                assert await code_of(again) == "LOCAL_FILESYSTEM_ERROR"
        await owner.delete("jobs")
    with monkeypatch.context() as patch:
        patch.setattr(Path, "iterdir", refuse)
        assert await code_of(QueueOwner(tmp_path).start()) == "LOCAL_FILESYSTEM_ERROR"
    (tmp_path / "queue-owned").rmdir()
    (tmp_path / "queue-owned").touch()
    assert await code_of(QueueOwner(tmp_path).start()) == "LOCAL_FILESYSTEM_ERROR"


@pytest.mark.parametrize("path", ["a\0b", 5, None])
def test_a_state_directory_that_is_not_a_path_is_rejected(path):
    """`QueueOwner` raises INVALID_INPUT for None, a number, or a path with a NUL character."""
    with pytest.raises(LocalStoreError) as caught:
        QueueOwner(path)
    assert caught.value.code == "INVALID_INPUT"
