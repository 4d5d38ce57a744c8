"""A forked process behaves as a newly started one, and only marked tests get one."""

import os
import signal
import subprocess
import sys
from pathlib import Path

import psutil
import pytest

SCRIPTS = Path(__file__).parents[1]
sys.path.insert(0, str(SCRIPTS))

import preloaded  # noqa: E402 - found through the line above

pytestmark = [pytest.mark.slow, pytest.mark.skipif(sys.platform != "linux", reason="needs Linux")]

PROGRAM = """
import atexit, os, sys, threading, time, warnings
print(__name__, globals().get("__file__"), getattr(__spec__, "name", None), sys.argv, sys.orig_argv)
print(sys.path, os.getcwd(), sorted(os.environ.items()), os.getppid(), os.getsid(0) == os.getpid())
print(sys.stdin.read(), sys.stdout.encoding, sys.stdout.line_buffering, hash("a"), sys.flags)
print(sorted(os.listdir("/proc/self/fd")), sys.modules["__main__"].__dict__ is globals())
print("to stderr", warnings.filters[0][0] == "error", file=sys.stderr)
atexit.register(lambda: print("at exit", sys.platform))
threading.Thread(target=lambda: (time.sleep(0.05), print("thread"))).start()
sys.exit(3)
"""
IS_FORKED = "import sys; print('alkstore_core' in sys.modules)"


@pytest.fixture(scope="module", autouse=True)
def servers():
    """End the servers after these tests."""
    yield
    preloaded.pytest_unconfigure()


def is_forked(*flags, frameworks=(), **options):
    """Return whether a command was forked."""
    with preloaded.forking(frameworks):
        output = subprocess.check_output([sys.executable, *flags, "-c", IS_FORKED], **options)
    return output == b"True\n"


@pytest.mark.parametrize(
    "command", [["-c", PROGRAM], ["-m", "program"], ["-W", "error", "folder/program.py"]]
)
def test_a_program_sees_what_it_sees_after_a_real_start(command, tmp_path):
    """A program prints its arguments, paths, streams and more, and then exits with a thread and an
    exit handler still to run. Its output and status are the same either way.
    """
    (tmp_path / "folder").mkdir()
    (tmp_path / "folder/program.py").write_text(PROGRAM)
    environment = {"PYTHONPATH": "folder", "PYTHONHASHSEED": "1", "LANG": "C.UTF-8", "OWN": "é"}
    options = {"cwd": tmp_path, "env": environment, "start_new_session": "-m" in command}

    def run():
        line = [sys.executable, *command, "one", "--two"]
        done = subprocess.run(line, input=b"in", capture_output=True, check=False, **options)
        return done.returncode, done.stdout.decode().splitlines(), done.stderr

    with preloaded.forking(()):
        forked = run()
    assert forked == run()
    assert (3, ["thread", "at exit linux"]) == (forked[0], forked[1][-2:])
    assert is_forked(**options)


def test_a_forked_process_can_be_stopped_and_killed():
    """The test is the parent of the process, so it learns how the process has ended."""
    with preloaded.forking(()):
        process = subprocess.Popen([sys.executable, "-c", "import time; time.sleep(60)"])
    process.send_signal(signal.SIGSTOP)
    assert os.WIFSTOPPED(os.waitpid(process.pid, os.WUNTRACED)[1])
    process.kill()
    assert -signal.SIGKILL == process.wait()


def test_a_worker_collects_garbage_as_usual():
    """`lazy_gc.py` must leave a worker alone, although it runs in the server."""
    code = "import os; print(b'TESTS_LAZY_GC' in open('/proc/self/environ', 'rb').read())"
    command, environment = [sys.executable, "-c", code], os.environ | {"TESTS_LAZY_GC": "1"}
    with preloaded.forking(()):
        assert b"True\n" == subprocess.check_output(command, env=environment)
        assert b"False\n" == subprocess.check_output([*command, "worker"], env=environment)


def test_other_orphans_are_not_adopted():
    """After a fork, the child of a process that has exited does not become the test's child."""
    assert is_forked()
    orphan = psutil.Process(int(subprocess.check_output("sleep 9 >&- & echo $!", shell=True)))
    parent = orphan.ppid()
    orphan.kill()
    assert parent != os.getpid()


def test_commands_that_a_fork_cannot_reproduce_start_anew(tmp_path):
    """Other flags, options of `Popen`, terminals and code that runs at the start need a start."""
    assert is_forked()
    assert not is_forked("-I")
    assert not is_forked("-X", "gevent")
    assert not is_forked(preexec_fn=os.setsid)
    assert not is_forked(process_group=0)
    terminal = os.openpty()
    assert not is_forked(stdin=terminal[1])
    for end in terminal:
        os.close(end)
    (tmp_path / "sitecustomize.py").touch()
    assert not is_forked(env=os.environ | {"PYTHONPATH": str(tmp_path)})


def test_another_copy_of_a_package_is_not_hidden(tmp_path):
    """With an earlier release on its path, a process must not get the preloaded code."""
    (tmp_path / "alkstore_core").mkdir()
    assert not is_forked(env=os.environ | {"PYTHONPATH": str(tmp_path)})
    assert not is_forked(cwd=tmp_path)


def test_a_server_that_fails_says_why():
    """The error has the server's traceback."""
    with pytest.raises(RuntimeError, match="KeyError: 'missing'"):
        is_forked(frameworks=("missing",))


def test_only_marked_tests_fork(tmp_path):
    """The plugin leaves a test without the marker alone, also after a marked one."""
    check = f"subprocess.check_output([sys.executable, '-c', {IS_FORKED!r}])"
    (tmp_path / "pytest.ini").write_text("[pytest]\nmarkers = preloaded\n")
    (tmp_path / "test_cases.py").write_text(
        "import pytest, subprocess, sys\n"
        f"@pytest.mark.preloaded\ndef test_marked(): assert b'True' in {check}\n"
        f"def test_other(): assert b'False' in {check}\n"
    )
    env = os.environ | {"PYTHONPATH": str(SCRIPTS), "PYTEST_DISABLE_PLUGIN_AUTOLOAD": "1"}
    command = [sys.executable, "-m", "pytest", "-p", "preloaded"]
    assert b"2 passed" in subprocess.check_output(command, cwd=tmp_path, env=env)
