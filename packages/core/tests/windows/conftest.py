"""Fixtures for the tests that run on Windows, or under Wine with `tox -e windows`."""

import contextlib
import os
import shutil
import uuid
from pathlib import Path

import hangs
import psycopg
import pytest
import pytest_timeout
from consoles import Program

collect_ignore = ["project"]


def pytest_itemcollected(item):
    """Allow for slow process starts. On Windows, a timeout ends the whole run."""
    item.add_marker(pytest.mark.timeout(600))


@pytest.fixture(autouse=True)
def report_hangs(monkeypatch):
    """Add the tasks and event loops to the stacks that a timeout prints."""
    dump_stacks = pytest_timeout.dump_stacks

    def dump(terminal):
        dump_stacks(terminal)
        terminal.line("\n".join(hangs.describe()))

    monkeypatch.setattr(pytest_timeout, "dump_stacks", dump)


@pytest.fixture(autouse=True)
def project(tmp_path, monkeypatch):
    """Work in a copy of the sample project, whose path has a space and is not ASCII."""
    folder = shutil.copytree(Path(__file__).parent / "project", tmp_path / "my café")
    monkeypatch.chdir(folder)
    return folder


@pytest.fixture
def url(request, project, monkeypatch):
    """Provide a new database, also as ALKSTORE_URL. The parameter is the engine."""
    engine = getattr(request, "param", "sqlite")
    with contextlib.ExitStack() as stack:
        url = "mem:" if engine == "mem" else f"sqlite:///{project / 'shop.db'}"
        if engine == "postgres":
            server, name = os.environ["ALKSTORE_TEST_POSTGRES"], f"windows_{uuid.uuid4().hex}"
            admin = stack.enter_context(psycopg.connect(server, autocommit=True))
            admin.execute(f"CREATE DATABASE {name}")
            stack.callback(admin.execute, f"DROP DATABASE {name} WITH (FORCE)")
            url = f"{server.rpartition('/')[0]}/{name}"
        monkeypatch.setenv("ALKSTORE_URL", url)
        yield url


@pytest.fixture
def start(url, monkeypatch):
    """Provide a function that starts Python in a new console, with cp1252 output."""
    monkeypatch.setenv("PYTHONIOENCODING", "cp1252")
    with contextlib.ExitStack() as stack:
        yield lambda *arguments: stack.enter_context(contextlib.closing(Program(*arguments)))
