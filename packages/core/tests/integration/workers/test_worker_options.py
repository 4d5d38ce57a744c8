"""The options of `alkstore worker` and the supervisor's deadlines."""

import asyncio
import signal
import socket
import sys
import time
from unittest.mock import Mock

import pytest
from click.testing import CliRunner

from alkstore_core._supervisor import parent, process
from alkstore_core.cli._root import root
from alkstore_core.worker import App

pytestmark = [pytest.mark.oldest, pytest.mark.usefixtures("blocking_calls")]

COMMAND = "alkstore_core.cli._commands.worker"


@pytest.fixture
def parse(monkeypatch):
    """Return the settings that a command line produces for an App with its own store."""

    def settings(*arguments):
        run = Mock(return_value=0)
        monkeypatch.setattr(f"{COMMAND}.load", lambda _: App("sqlite:///own.db"))
        monkeypatch.setattr(f"{COMMAND}._run", run)
        CliRunner().invoke(root, arguments, env={"ALKSTORE_URL": "sqlite:///env.db"})
        return run.call_args.args[1]

    return settings


@pytest.mark.parametrize(
    ("flags", "message"),
    [
        ("--processes 0", "--processes"),
        ("--max-jobs 0", "--max-jobs"),
        ("--max-memory 0", "not a size"),
        ("--max-memory lots", "not a size"),
        ("--reload --burst", "mutually exclusive"),
        ("--health-host localhost", "requires --health-port"),
    ],
)
def test_invalid_options_are_usage_errors(flags, message):
    """They are reported before the App is imported."""
    done = CliRunner().invoke(root, ["worker", "missing:app", *flags.split()])
    assert done.exit_code == 2
    assert message in done.stderr


@pytest.mark.parametrize(("text", "mib"), [("512", 512), ("64mb", 64), ("1.5Gi", 1536)])
def test_sizes_are_binary(parse, text, mib):
    """A plain number is MiB."""
    assert parse("worker", "a:b", "--max-memory", text).max_memory == mib * 2**20


def test_only_a_typed_url_overrides_the_apps_store(parse):
    """It may come before or after the command."""
    assert parse("worker", "a:b").url is None
    assert parse("--url", "x:", "worker", "a:b").url == "x:"
    assert parse("worker", "a:b", "--url", "x:").url == "x:"


@pytest.mark.parametrize(
    ("flags", "fires"),
    [
        ((), True),
        (("--no-schedules",), False),
        (("--burst",), False),
        (("--schedules",), True),
        (("--burst", "--schedules"), True),
    ],
)
def test_either_flag_turns_schedules_off(parse, flags, fires):
    """A burst fires none, unless it has `--schedules`."""
    assert parse("worker", "a:b", *flags).schedules is fires


def test_one_silent_process_fails_the_liveness_probe(parse):
    """A process that is still starting fails only the readiness probe."""
    supervisor = parent.Supervisor(None, parse("worker", "a:b", "--processes", "2"), ())
    assert (supervisor.live(), supervisor.ready()) == (None, "no worker process is running")
    supervisor.slots[1].heartbeat_at -= parent.SILENCE_S + 1
    assert "blocked or unable to start" in supervisor.live()


def test_a_health_port_in_use_is_reported(path, monkeypatch):
    """The command fails before it starts a process."""
    monkeypatch.setattr(f"{COMMAND}.load", lambda _: App(f"sqlite:///{path}"))
    with socket.create_server(("127.0.0.1", 0)) as taken:
        port = str(taken.getsockname()[1])
        done = CliRunner().invoke(root, ["worker", "a:b", "--health-port", port])
    assert done.exit_code == 1
    assert f"cannot serve probes on 127.0.0.1:{port}" in done.stderr


async def test_a_process_that_ignores_shutdown_is_killed(monkeypatch):
    """The supervisor's own shutdown has a deadline."""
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
    """It has its grace period, and the time for its teardown on top."""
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
    """It is treated as a crash, so the supervisor recovers its jobs and replaces it."""
    monkeypatch.setattr(process, "CHECK_S", 0.01)
    script = "import signal; signal.raise_signal(signal.SIGSTOP)"
    async with process.spawn((sys.executable, "-c", script), None) as child:
        assert await child.wait(Mock()) == -signal.SIGKILL
    assert not child.killed
    assert f"process {child.pid} has been stopped" in caplog.text


async def test_a_process_paused_with_its_supervisor_survives(monkeypatch):
    """Only the time during which the supervisor runs counts."""
    monkeypatch.setattr(process, "CHECK_S", 0.01)
    script = """import os, sys; os.write(int(sys.argv[1]), b'{"ready": true}\\n'); """
    script += "import time; time.sleep(0.5)"

    def pause():
        child.send_signal(signal.SIGSTOP)
        time.sleep(0.3)
        asyncio.get_running_loop().call_later(0.02, child.send_signal, signal.SIGCONT)

    async with process.spawn((sys.executable, "-c", script), None) as child:
        assert await child.wait(pause) == 0
