"""Exit statuses and error messages of the `alkstore` command."""

import subprocess
import sys

import click
import pytest
from cli_invocation import run

from alkstore_core import (
    Closed,
    CodecError,
    CopyRefused,
    DatabaseError,
    InvalidName,
    InvalidSpec,
)
from alkstore_core.cli._errors import Refused, status_of
from alkstore_core.cli._open_store import name_of
from alkstore_core.worker import PoisonedEvent

HOST = "postgresql://me:hunter2@host/db"


@pytest.mark.parametrize("missing", ["click", "rich"])
def test_without_its_extra_it_says_what_to_install(missing):
    """One sentence on stderr, and the status of a wrong call."""
    code = (
        f"import sys; sys.modules[{missing!r}] = None; from alkstore_core.cli import main; main()"
    )

    done = subprocess.run([sys.executable, "-c", code], capture_output=True, text=True, check=False)

    assert (2, "") == (done.returncode, done.stdout)
    assert "alkstore needs the extra `cli`: pip install 'alkstore-core[cli]'\n" == done.stderr


@pytest.mark.parametrize("missing", ["jinja2", "starlette", "uvicorn"])
def test_without_the_extra_of_the_status_page_it_says_what_to_install(missing):
    """The rest of the command is there, and says so before it asks for a database."""
    code = (
        f"import sys; sys.modules[{missing!r}] = None; sys.argv[1:] = ['web']; "
        "from alkstore_core.cli import main; main()"
    )

    done = subprocess.run([sys.executable, "-c", code], capture_output=True, text=True, check=False)

    assert (2, "") == (done.returncode, done.stdout)
    assert (
        "Error: alkstore web needs the extra `web`: pip install 'alkstore-core[cli,web]'\n"
        == done.stderr
    )


@pytest.mark.parametrize(
    ("error", "status"),
    [
        (Refused("no"), 1),
        (CopyRefused("no"), 1),
        (PoisonedEvent("s", "c", 1), 1),
        (click.UsageError("no"), 2),
        (CodecError("no"), 2),
        (InvalidName("queue", "", "is empty"), 2),
        (InvalidSpec("x"), 2),
        (DatabaseError("no"), 3),
        (Closed("no"), 3),
        (KeyboardInterrupt(), 130),
        (click.Abort(), 130),
    ],
)
def test_statuses(error, status, capsys):
    """Each kind of end has the status of the documented table, and no traceback."""

    def call():
        raise error

    assert status == status_of(call)
    assert "Traceback" not in capsys.readouterr().err


def test_errors_tell_no_password_and_no_escape_sequence(capsys):
    """Whatever an error holds."""

    def call():
        raise DatabaseError(f"{HOST} said \x1b[31m")

    status_of(call)

    assert "Error: postgresql://me:***@host/db said \\x1b[31m\n" == capsys.readouterr().err


@pytest.mark.parametrize("arguments", [(HOST,), ("status", HOST), ("status", f"--{HOST}")])
def test_usage_errors_tell_no_password(arguments):
    """Also where the URL stands in the wrong place."""
    done = run(*arguments)

    assert 2 == done.exit_code
    assert "hunter2" not in done.output


@pytest.mark.parametrize("arguments", [("status",), ("locks",), ("jobs", "q"), ("doctor",)])
def test_without_a_url_it_says_how_to_give_one(arguments):
    """Neither an empty one is one."""
    assert "--url" in run(*arguments).stderr
    assert 2 == run(*arguments, ALKSTORE_URL="").exit_code


def test_a_database_in_memory_makes_no_sense():
    """It says why, instead of showing an empty one."""
    done = run("status", "--url", "mem:")

    assert 2 == done.exit_code
    assert "private to its process" in done.stderr


@pytest.mark.parametrize("path", ["shop.db", "/var/lib/shop.db"])
def test_a_path_is_no_url(path):
    """What would be one is said."""
    done = run("status", "--url", path)

    assert 2 == done.exit_code
    assert f"{path!r} is not a URL; for a SQLite file, use sqlite:///{path}\n" in done.stderr


@pytest.mark.parametrize(
    ("url", "name"),
    [
        ("postgresql://host/my%20shop", "my shop"),
        ("postgresql+asyncpg://me:hunter2@host:5432/shop?sslmode=require", "shop"),
        ("postgresql://host/shop?password=hunter2/x", "shop"),
        ("postgresql://me:hunt/er2@host", "alkstore"),
        ("postgresql://me:hunt?er/2@host/shop", "alkstore"),
        ("postgresql://me:hunter2@host", "alkstore"),
        ("postgresql://host:5432", "alkstore"),
        ("postgresql:///", "alkstore"),
    ],
)
def test_the_name_of_a_database_has_no_password(url, name):
    """Not even where it was not encoded."""
    assert name == name_of(url)


def test_an_engine_that_is_not_there_is_no_database():
    """What to do is said by the registry."""
    done = run("status", "--url", "oracle://host")

    assert (3, "") == (done.exit_code, done.stdout)
    assert "no engine supports this URL's scheme" in done.stderr
