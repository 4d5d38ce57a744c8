"""Admin commands, sent to a running queue server over its Unix socket or run without one."""

import asyncio
import os
import stat

import pytest

from alkstore_localstores import LocalStoreError
from alkstore_localstores.owner._admin import ask
from alkstore_localstores.owner.owner import QueueOwner
from alkstore_localstores.owner.server import serving


async def test_admin_commands_work_with_and_without_a_server(tmp_path, driver):
    """The admin commands `create` and `stats` are run on a queue server's data directory. While the
    server is running, they are sent to it through a Unix socket. While no server is running, they
    still work, by opening the queues' files directly.
    """
    state = tmp_path / "state"
    made = await asyncio.to_thread(ask, state, {"command": "create", "resource": "before"})
    assert made["endpoint"] is None
    async with QueueOwner(state, driver=driver) as owner, serving(owner) as address:
        assert 0o600 == stat.S_IMODE((state / "owner.sock").stat().st_mode)
        made = await asyncio.to_thread(ask, state, {"command": "create", "resource": "jobs"})
        assert f"{address}/queues/jobs" == made["endpoint"]
        assert owner.tokens.accepts("jobs", made["token"].encode())
        async with owner.use("jobs") as queue:
            await queue.send("x")
        found = await asyncio.to_thread(ask, state, {"command": "stats"})
        assert [("before", 0), ("jobs", 1)] == [(row["resource"], row["total"]) for row in found]
        await asyncio.to_thread(ask, state, {"command": "delete", "resource": "jobs"})
        for request in ({"command": "delete", "resource": "jobs"}, {"command": "reboot"}, []):
            with pytest.raises(LocalStoreError) as caught:
                await asyncio.to_thread(ask, state, request)
            assert "INVALID_INPUT" == caught.value.code
    assert not (state / "owner.sock").exists()
    found = await asyncio.to_thread(ask, state, {"command": "stats"})
    assert ["before"] == [row["resource"] for row in found]


async def test_endpoints_use_the_public_url(tmp_path):
    """A queue server is started with a public URL, by `serving(url=...)`. When the `create` command
    makes a queue, the endpoint that it returns has that URL instead of the address that the server
    listens on.
    """
    async with (
        QueueOwner(tmp_path) as owner,
        serving(owner, url="http://queues.internal:8071/") as address,
    ):
        made = await asyncio.to_thread(ask, tmp_path, {"command": "create", "resource": "jobs"})
    assert "http://queues.internal:8071" == address
    assert "http://queues.internal:8071/queues/jobs" == made["endpoint"]


async def test_admin_commands_work_in_a_directory_with_a_long_path(tmp_path):
    """A queue server takes admin commands on a Unix socket in its data directory. The `create`
    command reaches the server even if that directory's path is longer than a socket path may be.
    """
    state = tmp_path / ("d" * 100) / ("e" * 100)
    async with QueueOwner(state) as owner, serving(owner):
        made = await asyncio.to_thread(ask, state, {"command": "create", "resource": "jobs"})
        assert made["endpoint"]


async def test_a_stale_admin_socket_is_ignored(tmp_path):
    """A queue server takes admin commands on a Unix socket, and a killed server leaves the socket's
    file behind. With such a file present, the `create` command still works, and a new server can
    start and take commands.
    """
    async with QueueOwner(tmp_path) as owner, serving(owner):
        os.link(tmp_path / "owner.sock", tmp_path / "left")
    (tmp_path / "left").rename(tmp_path / "owner.sock")
    made = await asyncio.to_thread(ask, tmp_path, {"command": "create", "resource": "jobs"})
    assert made["endpoint"] is None
    async with QueueOwner(tmp_path) as owner, serving(owner):
        made = await asyncio.to_thread(ask, tmp_path, {"command": "create", "resource": "jobs"})
        assert made["endpoint"]


async def test_stats_and_delete_do_not_create_a_state_directory(tmp_path):
    """The admin commands `stats` and `delete` are given a path for the queue server's data (its
    state directory) that does not exist. Each raises an error, and does not create the directory.
    """
    for request in ({"command": "stats"}, {"command": "delete", "resource": "jobs"}):
        with pytest.raises(LocalStoreError, match="not a state directory"):
            await asyncio.to_thread(ask, tmp_path / "typo", request)
    assert not (tmp_path / "typo").exists()


async def test_the_admin_socket_reports_an_unexpected_exception(served, monkeypatch, caplog):
    """A `create` command is sent to a queue server's admin socket, and the server hits an
    unexpected exception while running it. The caller gets an error that is marked as internal, and
    the server runs the next command normally.
    """

    async def fail(*_):
        raise RuntimeError("a defect")

    state = served.owner.state.path
    with monkeypatch.context() as patch:
        patch.setattr(QueueOwner, "create", fail)
        with pytest.raises(LocalStoreError, match=r"a defect.*unknown") as caught:
            await asyncio.to_thread(ask, state, {"command": "create", "resource": "new"})
    assert (caught.value.code, caught.value.internal) == ("QUEUE_OPERATION_FAILED", True)
    assert "a command failed" in caplog.text
    assert await asyncio.to_thread(ask, state, {"command": "create", "resource": "new"})


@pytest.mark.parametrize("line", [b"[" * 100_000, b"\xff", b"{"], ids=["deep", "bytes", "half"])
async def test_the_admin_socket_rejects_malformed_json(served, line):
    """A client sends a line of malformed JSON to the Unix socket on which a queue server takes
    admin commands. The server answers with the error code INVALID_INPUT.
    """
    reader, writer = await asyncio.open_unix_connection(str(served.owner.state.socket))
    writer.write(line + b"\n")
    answer = await reader.read()
    writer.close()
    await writer.wait_closed()
    assert b"INVALID_INPUT" in answer
