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
def test_a_missing_cli_extra_prints_the_install_command(missing):
    """If click or rich is not installed, the `alkstore` command exits with status 2. It prints a
    advice to install the `cli` extra on stderr.
    """
    code = (
        f"import sys; sys.modules[{missing!r}] = None; from alkstore_core.cli import main; main()"
    )

    done = subprocess.run([sys.executable, "-c", code], capture_output=True, text=True, check=False)

    assert (2, "") == (done.returncode, done.stdout)
    advice = "install alkstore-core[cli] from the same source as alkstore-core"
    assert f"alkstore needs the extra `cli`: {advice}\n" == done.stderr


@pytest.mark.slow
@pytest.mark.parametrize("missing", ["jinja2", "starlette", "uvicorn"])
def test_a_missing_web_extra_prints_the_install_command(missing):
    """If a library of the `web` extra is not installed, `alkstore web` exits with status 2, and
    prints how to install that extra. It reports this even if the database URL is
    missing too.
    """
    code = (
        f"import sys; sys.modules[{missing!r}] = None; sys.argv[1:] = ['web']; "
        "from alkstore_core.cli import main; main()"
    )

    done = subprocess.run([sys.executable, "-c", code], capture_output=True, text=True, check=False)

    assert (2, "") == (done.returncode, done.stdout)
    assert (
        "Error: alkstore web needs the extra `web`: install alkstore-core[cli,web] "
        "from the same source as alkstore-core\n" == done.stderr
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
def test_each_error_has_its_exit_status(error, status, capsys):
    """An exception ends an `alkstore` command. The exit status depends on the exception's class,
    such as 2 for a usage error and 3 for `DatabaseError`. No traceback is printed.
    """

    def call():
        raise error

    assert status == status_of(call)
    assert "Traceback" not in capsys.readouterr().err


def test_error_messages_mask_passwords_and_escape_control_characters(capsys):
    """An error that contains a database password and a terminal escape sequence is printed with the
    password masked and the sequence escaped.
    """

    def call():
        raise DatabaseError(f"{HOST} said \x1b[31m")

    status_of(call)

    assert "Error: postgresql://me:***@host/db said \\x1b[31m\n" == capsys.readouterr().err


@pytest.mark.parametrize("arguments", [(HOST,), ("status", HOST), ("status", f"--{HOST}")])
def test_usage_errors_do_not_show_a_password(arguments):
    """A database URL with a password is passed to `alkstore` as a stray argument, instead of with
    `--url`. The command exits with a usage error, whose message does not contain the password.
    """
    done = run(*arguments)

    assert 2 == done.exit_code
    assert "hunter2" not in done.output


@pytest.mark.parametrize("arguments", [("status",), ("locks",), ("jobs", "q"), ("doctor",)])
def test_a_missing_url_is_a_usage_error(arguments):
    """A command such as `alkstore status` is run without a database URL, and its error message
    suggests `--url`. An empty `ALKSTORE_URL` also counts as no URL, and gives exit status 2.
    """
    assert "--url" in run(*arguments).stderr
    assert 2 == run(*arguments, ALKSTORE_URL="").exit_code


def test_an_in_memory_url_is_rejected():
    """`alkstore status` is given the URL `mem:`, which stands for an in-memory database. The
    command exits with status 2, and explains that such a database is private to the process that
    created it.
    """
    done = run("status", "--url", "mem:")

    assert 2 == done.exit_code
    assert "private to its process" in done.stderr


def test_a_connection_string_as_url_asks_for_a_postgres_url():
    """A libpq connection string passed to `--url` is not mistaken for a SQLite file."""
    done = run("status", "--url", "host=a dbname=shop")

    assert 2 == done.exit_code
    assert "does not name an engine" in done.stderr


@pytest.mark.parametrize("path", ["shop.db", "/var/lib/shop.db"])
def test_a_file_path_as_url_suggests_the_sqlite_url(path):
    """A file path passed to `--url` is a usage error that shows the matching `sqlite:///` URL."""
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
def test_the_displayed_database_name_never_contains_the_password(url, name):
    """`name_of` extracts a database's name from its URL, for display. In a URL such as
    `postgresql://me:hunt/er2@host`, the end of the password looks like a database name. The
    function then returns "alkstore", so that no part of the password is shown.
    """
    assert name == name_of(url)


def test_an_unknown_url_scheme_exits_with_status_3():
    """`alkstore status` is given an `oracle://` URL. The command exits with status 3, and says that
    no engine supports the URL's scheme.
    """
    done = run("status", "--url", "oracle://host")

    assert (3, "") == (done.exit_code, done.stdout)
    assert "no engine supports this URL's scheme" in done.stderr
