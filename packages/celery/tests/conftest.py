"""Fixtures for the Celery package. The servers are those of the Postgres engine's tests."""

import contextlib
import sys
from pathlib import Path

import pytest

from alkstore_core.cli._root import root

sys.path.append(str(Path(__file__).parents[2] / "postgres/tests"))

from celery_rig import Rig
from postgres_fixtures import *  # noqa: F403


@pytest.fixture
def has_tables(request):
    """Copy the tables for `rig`. Tests that call `rigs` start with an empty database."""
    return "rig" in request.fixturenames


@pytest.fixture(params=["sqlite", "postgres"])
def url(request, tmp_path):
    """The URL of an empty database, on each engine in turn."""
    if request.param == "sqlite":
        return f"sqlite:///{tmp_path}/app.db"
    return request.getfixturevalue("postgres_url")


@pytest.fixture
def rigs(tmp_path):
    """A function that makes a Celery application for a database URL."""
    made = []

    def make(url, **settings):
        made.append(Rig(url, tmp_path, **settings))
        return made[-1]

    yield make
    for rig in made:
        rig.close()


@pytest.fixture
def rig(url, rigs):
    """A Celery application on each engine, without workers."""
    return rigs(url)


@pytest.fixture
def shop(rigs, tmp_path):
    """An application on SQLite, without workers."""
    return rigs(f"sqlite:///{tmp_path}/app.db")


@pytest.fixture
def command(capsys):
    """A function that runs an `alkstore` command and returns all its output."""

    def run(rig, words):
        with contextlib.suppress(SystemExit):
            root([*words.split(), "--url", rig.url])
        return "".join(capsys.readouterr())

    return run
