"""The queue owner's bearer tokens: storage, damaged token files and revocation."""

from pathlib import Path

import pytest
from conftest import Served, code_of

from alkstore_localstores import LocalStoreError
from alkstore_localstores._queue.local import LocalQueue
from alkstore_localstores._queue.messages import QueueStats
from alkstore_localstores.owner._admin import carry_out
from alkstore_localstores.owner._tokens import Tokens
from alkstore_localstores.owner.owner import QueueOwner
from alkstore_localstores.owner.server import serving


async def test_a_token_survives_restarts(tmp_path, driver):
    """A `QueueOwner`, which manages a server's queues, creates a queue with a bearer token, and one
    message is sent. A new `QueueOwner` on the same directory accepts the same token, and the
    message is still there.
    """
    async with QueueOwner(tmp_path, driver=driver) as owner:
        token = await owner.create("jobs")
        async with owner.use("jobs") as queue:
            await queue.send("x")
        assert token == await owner.create("jobs")
    async with QueueOwner(tmp_path, driver=driver) as owner:
        assert owner.tokens.accepts("jobs", token.encode())
        assert token == await owner.create("jobs")
        assert QueueStats(1, 1, 0, 0) == await owner.stats("jobs")


async def test_a_token_is_valid_only_for_its_own_queue(owner):
    """Two queues are created on one queue server. Each gets its own bearer token, which is accepted
    for that queue and rejected for the other.
    """
    first, second = await owner.create("a"), await owner.create("b")
    assert first != second
    assert 43 == len(first)
    accepts = owner.tokens.accepts
    assert accepts("a", first.encode())
    assert not accepts("a", second.encode())
    assert not accepts("b", first.encode())
    assert not accepts("c", first.encode())
    assert not accepts("a", first[:-1].encode())
    assert owner.tokens.accepts_any(second.encode())
    assert not owner.tokens.accepts_any(b"")


@pytest.mark.parametrize("content", ["", "short\n", "x" * 200, "\x00" * 43])
def test_a_damaged_token_file_is_an_error(tmp_path, content):
    """Each queue's bearer token is kept in a file. If that file is empty or malformed,
    `Tokens.issue` raises LOCAL_FILESYSTEM_ERROR instead of returning the contents as a token.
    """
    path = tmp_path / "jobs"
    path.touch(0o600)
    path.write_text(content)
    with pytest.raises(LocalStoreError, match="not contain a valid token") as caught:
        Tokens(tmp_path).issue("jobs")
    assert "LOCAL_FILESYSTEM_ERROR" == caught.value.code


def test_a_token_file_that_others_can_read_is_an_error(tmp_path):
    """The file that holds a queue's bearer token is made group-readable (mode 640). `Tokens.issue`
    then raises an error whose message shows the file's mode and does not reveal the token.
    """
    token = Tokens(tmp_path).issue("jobs")
    (tmp_path / "jobs").chmod(0o640)
    with pytest.raises(LocalStoreError, match="640") as caught:
        Tokens(tmp_path).issue("jobs")
    assert token not in str(caught.value)


def test_a_symlinked_token_file_is_an_error(tmp_path):
    """Each queue's bearer token is kept in a file. If the file for a queue is a symlink,
    `Tokens.issue` raises instead of following the link.
    """
    Tokens(tmp_path).issue("jobs")
    (tmp_path / "other").symlink_to(tmp_path / "jobs")
    with pytest.raises(LocalStoreError):
        Tokens(tmp_path).issue("other")


async def test_a_world_readable_token_file_blocks_http_access_to_its_queue(tmp_path, caplog):
    """The file that holds a queue's bearer token has been made world-readable. The queue server
    still starts, but answers HTTP requests for that queue with 401, even with the right token. Once
    the file is private again and `QueueOwner.create` is called for the queue, the same token works.
    """
    async with QueueOwner(tmp_path) as owner:
        await owner.create("good")
        token = await owner.create("open")
        async with owner.use("open") as queue:
            await queue.send("x")
    path = tmp_path / "queue-tokens" / "open"
    path.chmod(0o644)
    async with QueueOwner(tmp_path) as owner:
        assert ["good", "open"] == owner.resources
        assert QueueStats(1, 1, 0, 0) == await owner.stats("open")
        rows = await carry_out(owner, None, {"command": "stats"})
        assert [("good", 0), ("open", 1)] == [(row["resource"], row["total"]) for row in rows]
        assert "LOCAL_FILESYSTEM_ERROR" == await code_of(owner.create("open"))
        async with serving(owner, request_seconds=1) as address:
            for shown in (token, ""):
                served = Served(owner, address, shown, "open")
                status, envelope = await served.ask("stats")
                assert (401, "LOCAL_QUEUE_UNAUTHORIZED") == (status, envelope["code"])
            path.chmod(0o600)
            assert token == await owner.create("open")
            assert 200 == (await Served(owner, address, token, "open").ask("stats"))[0]
    assert "'open' is not served over HTTP" in caplog.text


async def test_a_queue_without_a_token_gets_one(tmp_path):
    """A queue with one message is placed in a queue server's data directory, without a bearer
    token. When a `QueueOwner` opens that directory, the queue gets a working token and keeps its
    message.
    """
    async with LocalQueue(tmp_path / "queue-owned" / "moved") as queue:
        await queue.send("kept")
    async with QueueOwner(tmp_path) as owner:
        assert ["moved"] == owner.resources
        assert owner.tokens.accepts("moved", (await owner.create("moved")).encode())
        assert 1 == (await owner.stats("moved")).total


async def test_an_unrevoked_token_is_not_reused_after_a_restart(tmp_path, monkeypatch):
    """Deleting a queue fails halfway: its data is removed, but its bearer token cannot be revoked.
    After the `QueueOwner` that manages the queues restarts, the old token is rejected, and a new
    queue of the same name gets a different token.
    """

    def refuse(_, resource) -> None:
        raise LocalStoreError("LOCAL_FILESYSTEM_ERROR", f"{resource} stays")

    async with QueueOwner(tmp_path) as owner:
        token = await owner.create("jobs")
        other = await owner.create("other")
        with monkeypatch.context() as patch:
            patch.setattr(Tokens, "revoke", refuse)
            assert await code_of(owner.delete("jobs")) == "LOCAL_FILESYSTEM_ERROR"
            assert await code_of(owner.create("jobs")) == "LOCAL_FILESYSTEM_ERROR"
        assert [path.name for path in (tmp_path / "queue-owned").glob("jobs")] == []
        with monkeypatch.context() as patch:
            patch.setattr(Tokens, "issue", refuse)
            assert await code_of(owner.create("jobs")) == "LOCAL_FILESYSTEM_ERROR"
        assert owner.resources == ["other"]
    async with QueueOwner(tmp_path) as owner:
        assert not owner.tokens.accepts("jobs", token.encode())
        new = await owner.create("jobs")
        assert new != token
        assert new == await owner.create("jobs")
        assert other == await owner.create("other")


async def test_a_new_queue_after_a_failed_revocation_has_a_new_token(tmp_path, monkeypatch):
    """`QueueOwner.delete` fails because it cannot revoke the queue's bearer token. The same
    `QueueOwner` then creates a queue with the same name. The new queue gets a different token, and
    the old token is rejected.
    """

    def refuse(*_) -> None:
        raise LocalStoreError("LOCAL_FILESYSTEM_ERROR", "it stays")

    async with QueueOwner(tmp_path) as owner:
        token = await owner.create("jobs")
        with monkeypatch.context() as patch:
            patch.setattr(Tokens, "revoke", refuse)
            assert await code_of(owner.delete("jobs")) == "LOCAL_FILESYSTEM_ERROR"
        new = await owner.create("jobs")
        assert new != token
        assert not owner.tokens.accepts("jobs", token.encode())
        assert new == await owner.create("jobs")


async def test_a_token_survives_a_temporarily_missing_directory(tmp_path):
    """A `QueueOwner` starts once while the directory with its queues is missing, as if unmounted.
    After the directory is back and the `QueueOwner` restarts, a queue's old bearer token is
    accepted again.
    """
    async with QueueOwner(tmp_path) as owner:
        token = await owner.create("jobs")
    (tmp_path / "queue-owned").rename(tmp_path / "unmounted")
    async with QueueOwner(tmp_path) as owner:
        assert [] == owner.resources
        assert not owner.tokens.accepts("jobs", token.encode())
    (tmp_path / "unmounted").rename(tmp_path / "queue-owned")
    async with QueueOwner(tmp_path) as owner:
        assert owner.tokens.accepts("jobs", token.encode())


def descriptors() -> int:
    """How many files this process has open."""
    return len(list(Path("/proc/self/fd").iterdir()))


async def test_a_failed_create_leaks_no_descriptors(owner):
    """`QueueOwner.create` fails three times because it cannot read the file for the new queue's
    bearer token. Afterwards the process has no more open file descriptors than before.
    """
    owner.state.tokens.mkdir(mode=0o700, exist_ok=True)
    token = owner.state.tokens / "jobs"
    token.mkdir()
    before = descriptors()
    for _ in range(3):
        assert await code_of(owner.create("jobs")) == "LOCAL_FILESYSTEM_ERROR"
    assert descriptors() == before
    token.rmdir()
    assert await owner.create("jobs")


async def test_an_undecodable_token_file_affects_only_its_queue(tmp_path, driver):
    """Each queue's bearer token is kept in a file, and one queue's file is overwritten with bytes
    that are not UTF-8. A `QueueOwner` still starts, and accepts the token of a second, undamaged
    queue.
    """
    async with QueueOwner(tmp_path, driver=driver) as owner:
        token = await owner.create("good")
        await owner.create("odd")
    (tmp_path / "queue-tokens" / "odd").write_bytes(b"\xff\xfe")
    async with QueueOwner(tmp_path, driver=driver) as owner:
        assert owner.resources == ["good", "odd"]
        assert owner.tokens.accepts("good", token.encode())
        assert await code_of(owner.create("odd")) == "LOCAL_FILESYSTEM_ERROR"
