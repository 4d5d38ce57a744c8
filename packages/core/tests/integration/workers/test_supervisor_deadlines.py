"""When the supervisor kills a worker process that is stopping or has been stopped."""

import asyncio
import signal
import sys
import time
from unittest.mock import Mock

import pytest

from alkstore_core._supervisor import process

pytestmark = [pytest.mark.oldest, pytest.mark.usefixtures("blocking_calls")]


async def test_a_process_that_ignores_shutdown_is_killed(monkeypatch):
    """The supervisor kills a worker process that ignores SIGTERM beyond the shutdown deadline."""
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
    """The supervisor does not kill a stopping process that exits within its grace period plus the
    time allowed for teardown.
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


async def test_a_stopped_process_is_killed(monkeypatch, caplog):
    """The supervisor kills a worker process that SIGSTOP has stopped, logs that, and treats it as a
    crash.
    """
    monkeypatch.setattr(process, "CHECK_S", 0.01)
    script = "import signal; signal.raise_signal(signal.SIGSTOP)"
    async with process.spawn((sys.executable, "-c", script), None) as child:
        assert await child.wait(Mock()) == -signal.SIGKILL
    assert not child.killed
    assert f"process {child.pid} has been stopped" in caplog.text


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
