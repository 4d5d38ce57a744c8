"""Calls that fail or do harm on Windows stay in the platform module."""

import re
import sqlite3
from contextlib import closing
from pathlib import Path

from alkstore_core.support.platforms import path_of_uri, sqlite_uri

PACKAGES = Path(__file__).parents[2]
POSIX_ONLY = re.compile(
    r"\b(?:(?:import|from) (?:fcntl|grp|pty|pwd|resource|termios|tty)\b(?=\n|  #| import)"
    r"|os\.(?:fork|kill|killpg|register_at_fork|pread|pwrite|gete?uid|setsid|uname|sched_\w+"
    r"|O_CLOEXEC|O_DIRECTORY|O_NONBLOCK)\b"
    r"|signal\.(?:SIG(?!INT|TERM|_)[A-Z]+|pthread_\w+|alarm|setitimer)"
    r"|socket\.(?:AF_UNIX|MSG_DONTWAIT|SO_REUSE\w+)|select\.e?poll|faulthandler\.register"
    r"|add_signal_handler|create_subprocess_\w+|sys\.platform|os\.name\b)"
)
LINUX_ONLY = {"process_one.py", "_log_monitor.py", "sqlite_in_use.py", "sqlite_locks.py"}


def test_posix_only_calls_appear_only_in_the_allowed_modules():
    """The library's source is searched for POSIX calls that Windows lacks. Outside `platforms.py`
    and the modules that run only on Linux, the search finds just one: `pthread_sigmask` in
    `os_signals.py`.
    """
    found = {
        (path.name, call)
        for package in ("celery", "core", "mem", "postgres", "sqlite")
        for path in (PACKAGES / package / "src").rglob("*.py")
        if path.name not in {"platforms.py", *LINUX_ONLY}
        for call in POSIX_ONLY.findall(path.read_text(encoding="utf-8"))
    }
    assert found == {("os_signals.py", "signal.pthread_sigmask")}


def test_a_sqlite_uri_round_trips_an_unusual_path(tmp_path):
    """For a path with special characters and two leading slashes, `sqlite_uri` builds a URI with
    which SQLite creates that exact file. `path_of_uri` turns the URI back into the same path.
    """
    file = tmp_path / "50%25 é#?.db"
    uri = sqlite_uri(f"/{file}", "rwc")
    with closing(sqlite3.connect(uri, uri=True)):
        assert file.exists()
    assert path_of_uri(uri) == f"/{file}"
