"""When the supervisor kills a worker process that is stopping or has been stopped."""

import asyncio
import os
import signal
import subprocess
import sys
import time
from unittest.mock import Mock

import pytest

from alkstore_core._app.supervisor import process

pytestmark = [pytest.mark.oldest, pytest.mark.usefixtures("blocking_calls")]


async def test_a_process_that_ignores_shutdown_is_killed(monkeypatch):
    """A supervisor sends SIGTERM to a worker process that it started, and the process ignores the
    signal. Once the time allowed for shutting down has passed, the supervisor kills the process
    with SIGKILL.
    """
    monkeypatch.setattr(process, "TEARDOWN_S", 0)
    script = (
        "import os, signal, sys; signal.signal(signal.SIGTERM, signal.SIG_IGN); "
        """os.write(int(sys.argv[1]), b'{"ready": true}\\n'); signal.pause()"""
    )
    async with process.spawn((sys.executable, "-c", script), None) as child:
        assert await child.wait(child.stop) == -signal.SIGKILL
    assert child.killed


@pytest.mark.parametrize(("grace", "teardown"), [(60, 0), (0, 60)])
async def test_a_process_that_shuts_down_in_time_is_not_killed(monkeypatch, grace, teardown):
    """A supervisor tells a worker process to stop, and the process takes a moment to exit. It stays
    within its grace period plus the extra time allowed for cleaning up, so the supervisor does not
    kill it, and it exits with status 0.
    """
    monkeypatch.setattr(process, "CHECK_S", 0.01)
    monkeypatch.setattr(process, "TEARDOWN_S", teardown)
    script = (
        "import os, signal, sys, time; signal.signal(signal.SIGTERM, signal.SIG_IGN); "
        f"""os.write(int(sys.argv[1]), b'{{"ready": true, "grace": {grace}}}\\n'); """
        "time.sleep(0.2)"
    )
    async with process.spawn((sys.executable, "-c", script), None) as child:
        assert await child.wait(child.stop) == 0


@pytest.mark.slow
def test_a_child_can_read_from_the_terminal():
    """It runs in a background process group, which a read would stop. `breakpoint()` needs that."""
    script = """
import fcntl, os, termios
from alkstore_core.support.platforms import prepare_child
fcntl.ioctl(0, termios.TIOCSCTTY)
if os.fork():
    os.wait()
else:
    os.setpgid(0, 0)
    prepare_child()
    print(input())
"""
    keyboard, terminal = os.openpty()
    with os.fdopen(keyboard, "wb", buffering=0) as keys, os.fdopen(terminal) as stdin:
        keys.write(b"typed\n")
        command = [sys.executable, "-c", script]
        assert subprocess.check_output(command, stdin=stdin, start_new_session=True) == b"typed\n"


async def test_a_stopped_process_is_killed(monkeypatch, caplog):
    """A worker process is frozen by SIGSTOP. Its supervisor logs that the process has been stopped,
    kills it with SIGKILL, and treats this as a crash.
    """
    monkeypatch.setattr(process, "CHECK_S", 0.01)
    script = "import signal; signal.raise_signal(signal.SIGSTOP)"
    async with process.spawn((sys.executable, "-c", script), None) as child:
        assert await child.wait(Mock()) == -signal.SIGKILL
    assert not child.killed
    assert f"process {child.pid} has been stopped" in caplog.text


@pytest.mark.slow
async def test_a_process_paused_with_its_supervisor_survives(monkeypatch):
    """When a worker process and its supervisor are both frozen for a while, the supervisor does not
    kill the process on waking, and the process exits normally.
    """
    monkeypatch.setattr(process, "CHECK_S", 0.01)
    script = """import os, sys; os.write(int(sys.argv[1]), b'{"ready": true}\\n'); """
    script += "import time; time.sleep(0.5)"

    def pause():
        child.send_signal(signal.SIGSTOP)
        time.sleep(0.3)
        asyncio.get_running_loop().call_later(0.02, child.send_signal, signal.SIGCONT)

    async with process.spawn((sys.executable, "-c", script), None) as child:
        assert await child.wait(pause) == 0
