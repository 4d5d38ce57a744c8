"""The options of `alkstore worker`."""

import socket
from unittest.mock import Mock

import pytest
from click.testing import CliRunner

from alkstore_core._app.supervisor import parent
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
        ("--processes -1", "--processes"),
        ("--processes 0 --reload", "--reload needs a supervisor"),
        ("--processes 0 --max-jobs 1", "--max-jobs needs a supervisor"),
        ("--processes 0 --max-memory 1G", "--max-memory needs a supervisor"),
        ("--processes 0 --health-port 0", "--health-port needs a supervisor"),
        ("--max-jobs 0", "--max-jobs"),
        ("--max-memory 0", "not a size"),
        ("--max-memory lots", "not a size"),
        ("--reload --burst", "mutually exclusive"),
        ("--health-host localhost", "requires --health-port"),
    ],
)
def test_invalid_options_are_usage_errors(flags, message):
    """`alkstore worker` exits with status 2 and a message for an invalid option, before it imports
    the App.
    """
    done = CliRunner().invoke(root, ["worker", "missing:app", *flags.split()])
    assert done.exit_code == 2
    assert message in done.stderr


@pytest.mark.parametrize(("text", "mib"), [("512", 512), ("64mb", 64), ("1.5Gi", 1536)])
def test_max_memory_uses_binary_units(parse, text, mib):
    """The `--max-memory` option of `alkstore worker` counts in powers of 1,024. It reads `64mb` as
    64 MiB, `1.5Gi` as 1,536 MiB, and a plain `512` as 512 MiB.
    """
    assert parse("worker", "a:b", "--max-memory", text).max_memory == mib * 2**20


def test_only_the_url_option_overrides_the_apps_store(parse):
    """The option `--url` tells `alkstore worker` to use that database instead of the App's own, and
    is accepted before or after the word `worker`. The environment variable `ALKSTORE_URL` does not
    have this effect.
    """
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
def test_no_schedules_or_burst_turns_schedules_off(parse, flags, fires):
    """By default, `alkstore worker` enqueues the jobs of schedules. The flag `--no-schedules` turns
    this off, and so does `--burst`. Adding `--schedules` to `--burst` turns it on again.
    """
    assert parse("worker", "a:b", *flags).schedules is fires


@pytest.mark.parametrize(
    ("arguments", "is_supervised"),
    [
        ("a:b", True),
        ("a:b --processes 0", False),
        ("a:b --burst", False),
        ("a:b --burst --processes 1", True),
        ("a:b --burst --max-jobs 1", True),
        ("__main__:b", False),
    ],
)
def test_the_command_supervises_by_default(parse, arguments, is_supervised):
    """Only `--burst`, `--processes 0` and an App that cannot be imported again turn that off."""
    assert parse("worker", *arguments.split()).supervised is is_supervised


def test_the_liveness_probe_fails_only_for_a_process_that_cannot_start(parse):
    """A blocked process fails only the readiness probe, since the supervisor kills a hung one."""
    supervisor = parent.Supervisor(None, parse("worker", "a:b", "--processes", "2"), ())
    assert (supervisor.live(), supervisor.ready()) == (None, "no worker process is running")
    slot = supervisor.slots[1]
    slot.vacant_since -= parent.SILENCE_S + 1
    assert "unable to start" in supervisor.live()
    slot.process = Mock(silent_s=parent.SILENCE_S)
    assert supervisor.live() is None
    assert "blocked" in supervisor.ready()


def test_a_health_port_in_use_is_reported(path, monkeypatch):
    """If the `--health-port` is already in use, `alkstore worker` exits with status 1 and names the
    address.
    """
    monkeypatch.setattr(f"{COMMAND}.load", lambda _: App(f"sqlite:///{path}"))
    with socket.create_server(("127.0.0.1", 0)) as taken:
        port = str(taken.getsockname()[1])
        done = CliRunner().invoke(root, ["worker", "a:b", "--health-port", port])
    assert done.exit_code == 1
    assert f"cannot serve probes on 127.0.0.1:{port}" in done.stderr
