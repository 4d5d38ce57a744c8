"""How commands choose their database, and what they do if it is missing or unusable."""

import contextlib
import sqlite3

import pytest
from click.testing import CliRunner

from alkstore_core import App
from alkstore_core.cli._open_store import name_of
from alkstore_core.cli._root import root

pytestmark = [pytest.mark.oldest, pytest.mark.usefixtures("blocking_calls")]


@pytest.mark.slow
def test_the_database_may_be_named_before_the_command(do, path, tmp_path, alkstore):
    """It wins over the environment's, and the one behind the command over both."""
    do(lambda store: store.queue("mail").enqueue(1))
    url, nowhere = f"sqlite:///{path}", f"sqlite:///{tmp_path / 'nowhere.db'}"

    for arguments in (
        ("--url", url, "jobs", "mail"),
        ("--url", url, "dead", "list", "mail"),
        ("--url", nowhere, "jobs", "mail", "--url", url),
        ("--url", nowhere, "schedules", "--url", url),
    ):
        done = alkstore(*arguments, url="sqlite:///elsewhere.db")
        assert 0 == done.exit_code, done.output
    assert 3 == alkstore("--url", nowhere, "jobs", "mail").exit_code
    useless = alkstore("--url", url, "completion", "bash")
    assert (2, True) == (useless.exit_code, "completion takes no --url" in useless.stderr)


@pytest.mark.slow
@pytest.mark.parametrize(
    "arguments", [("status",), ("jobs", "q"), ("enqueue", "q", "1"), ("doctor",)]
)
def test_a_file_that_is_not_there_is_not_made(alkstore, path, arguments):
    """A mistyped path is an error, and no empty database."""
    done = alkstore(*arguments)

    assert 3 == done.exit_code
    assert not path.exists()


@pytest.mark.slow
def test_a_foreign_file_is_left_as_it_is(alkstore, path):
    """Whoever looks makes no tables in somebody else's file."""
    with contextlib.closing(sqlite3.connect(path)) as file:
        file.execute("CREATE TABLE t (x)")
    before = path.read_bytes()
    for command in (["status"], ["jobs", "q"], ["dead", "list", "q"], ["doctor"]):
        done = alkstore(*command)
        assert "has no alkstore tables" in " ".join(done.output.split())
        assert done.exit_code == 3
    assert before == path.read_bytes()


@pytest.mark.parametrize("form", ["sqlite3:///{}", "sqlite+aiosqlite:///{}?timeout=9"])
def test_every_url_spelling_names_the_same_file(enqueue, path, form):
    """A missing file is not created, and an existing one is found."""
    arguments = ["jobs", "q", "--url", form.format(path)]
    assert "there is no file" in CliRunner().invoke(root, arguments).stderr
    assert not path.exists()
    enqueue('"marker"', b"")
    assert "marker" in CliRunner().invoke(root, arguments).stdout


def test_a_url_from_a_crlf_file_creates_no_second_database(path):
    """A shell keeps the carriage return when it sources the file."""
    environment = {"ALKSTORE_URL": f"sqlite:///{path}\r"}
    result = CliRunner().invoke(root, ["enqueue", "q", "1", "--create"], env=environment)
    assert "carriage return" in result.stderr
    assert list(path.parent.iterdir()) == []


@pytest.mark.parametrize("command", [["status"], ["worker", "json:loads"]], ids=" ".join)
def test_a_database_that_nobody_can_look_for_is_told(tmp_path, monkeypatch, command):
    """With the path and what the system says."""
    monkeypatch.setattr("alkstore_core.cli._commands.worker.load", lambda _: App())
    url = f"sqlite:///{tmp_path / ('n' * 300)}"

    done = CliRunner().invoke(root, [*command, "--url", url])

    assert (3, "") == (done.exit_code, done.stdout), done.stderr
    assert f"cannot access {tmp_path}" in done.stderr
    assert "File name too long" in done.stderr


@pytest.mark.parametrize("url", ["sqlite:///shop.db", "sqlite:////var/lib/shop.db"])
def test_a_database_is_named_after_its_file(url):
    """The status page's title omits the directory."""
    assert "shop.db" == name_of(url)
