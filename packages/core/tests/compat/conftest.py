"""The earlier releases and their recorded databases, on the Postgres engine's test servers."""

import functools
import os
import sys
import tarfile
import uuid
from pathlib import Path

import psycopg
import pytest
from peer_processes import Calls, running_peers
from releases import RELEASES
from sample_data import NOW

from alkstore_core import ManualClock, open_store

sys.path.append(str(Path(__file__).parents[3] / "postgres/tests"))

from postgres_fixtures import *  # noqa: F403

# So that a wait that times out shows which jobs have not finished.
pytest.register_assert_rewrite("sample_flows")


def pytest_configure(config):
    """Register this suite's markers."""
    for line in (
        "older: a later release has recorded this case's sample",
        "every_release: CI runs this slow test on every recording, and not only on the newest",
    ):
        config.addinivalue_line("markers", line)


@pytest.hookimpl(tryfirst=True)
def pytest_collection_modifyitems(items):
    """On an older recording, make a quick test `slow`, and a slow one a `repeat`."""
    for item in items:
        if item.get_closest_marker("older"):
            if item.get_closest_marker("slow") and not item.get_closest_marker("every_release"):
                item.add_marker(pytest.mark.repeat)
            item.add_marker(pytest.mark.slow)


@pytest.fixture(params=RELEASES)
def release(request):
    """Return each earlier release."""
    return RELEASES[request.param]


@pytest.fixture(params=["sqlite", "postgres"])
def engine(request):
    """Return the name of an engine that stores data."""
    return request.param


@pytest.fixture
def clock():
    """Return a clock at the time of the recordings."""
    return ManualClock(NOW)


@pytest.fixture
def restored(release, engine, request, tmp_path):
    """Return a function that copies a recorded database and returns the copy's URL."""
    url = request.getfixturevalue("postgres_url") if engine == "postgres" else None

    def restore(name):
        if url is None:
            release.copy_sample(name, tmp_path)
            return f"sqlite:///{tmp_path}/{name}.sqlite"
        with psycopg.connect(url) as connection:
            connection.execute(release.script(name))
        return url

    return restore


@pytest.fixture
def store(restored, clock):
    """Return an unopened store on a copy of the recorded database."""
    return open_store(restored("store"), clock=clock)


@pytest.fixture(scope="session")
def environment_of(tmp_path_factory):
    """Return a function that gives the environment in which Python imports an earlier release."""

    @functools.cache
    def environment(release):
        directory = tmp_path_factory.mktemp("release")
        with tarfile.open(release.directory / "code.tar.xz") as archive:
            archive.extractall(directory, filter="data")
        return os.environ | {"PYTHONPATH": str(directory), "COMPAT_RELEASE": str(directory)}

    return environment


@pytest.fixture(scope="module", params=["sqlite", "postgres"])
def peers(request):
    """Start the latest release and the current code on one database; return them and a folder."""
    with running_peers(request, request.param) as started:
        yield started


@pytest.fixture(params=["old first", "current first"])
def pair(request, peers):
    """Return both processes, and stop their workers after the test."""
    old, current, _ = peers
    yield (old, current) if request.param == "old first" else (current, old)
    old.serve()
    current.serve()


@pytest.fixture
def calls(peers):
    """Return the calls of this test."""
    return Calls(peers[2])


@pytest.fixture
def name():
    """Return a task name that no other test uses."""
    return uuid.uuid4().hex
