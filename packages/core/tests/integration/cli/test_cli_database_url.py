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
def test_url_option_overrides_the_environment(do, path, tmp_path, alkstore):
    """`--url` overrides `ALKSTORE_URL`, whether it comes before or after the subcommand. If `--url`
    is given in both places, the one after the subcommand is used.
    """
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
def test_a_missing_database_file_is_not_created(alkstore, path, arguments):
    """A command exits with 3 if its SQLite file is missing, and does not create the file."""
    done = alkstore(*arguments)

    assert 3 == done.exit_code
    assert not path.exists()


@pytest.mark.slow
def test_a_database_without_alkstore_tables_is_left_unchanged(alkstore, path):
    """Read-only commands exit with 3 on a SQLite file that has no alkstore tables, and do not
    modify it.
    """
    with contextlib.closing(sqlite3.connect(path)) as file:
        file.execute("CREATE TABLE t (x)")
    before = path.read_bytes()
    for command in (["status"], ["jobs", "q"], ["dead", "list", "q"], ["doctor"]):
        done = alkstore(*command)
        assert "has no alkstore tables" in " ".join(done.output.split())
        assert done.exit_code == 3
    assert before == path.read_bytes()


@pytest.mark.parametrize("form", ["sqlite3:///{}", "sqlite+aiosqlite:///{}?timeout=9"])
def test_alternative_url_schemes_open_the_same_file(enqueue, path, form):
    """`alkstore jobs` is given a URL that starts with `sqlite3:` or `sqlite+aiosqlite:`. If the
    file is missing, the command says so and does not create it. After a job has been enqueued in
    that file, the command lists the job.
    """
    arguments = ["jobs", "q", "--url", form.format(path)]
    assert "there is no file" in CliRunner().invoke(root, arguments).stderr
    assert not path.exists()
    enqueue('"marker"', b"")
    assert "marker" in CliRunner().invoke(root, arguments).stdout


def test_a_url_with_a_carriage_return_opens_the_intended_file(path):
    """`ALKSTORE_URL` ends in a carriage return, as happens with a settings file that has Windows
    line endings. `alkstore enqueue --create` creates the file without it.
    """
    environment = {"ALKSTORE_URL": f"sqlite:///{path}\r"}
    result = CliRunner().invoke(root, ["enqueue", "q", "1", "--create"], env=environment)
    assert result.exit_code == 0
    assert list(path.parent.iterdir()) == [path]


@pytest.mark.parametrize("command", [["status"], ["worker", "json:loads"]], ids=" ".join)
def test_an_inaccessible_database_path_exits_with_3(tmp_path, monkeypatch, command):
    """If the database's file name is too long, `status` and `worker` exit with 3 and print the path
    and the operating system's error.
    """
    monkeypatch.setattr("alkstore_core.cli._commands.worker.load", lambda _: App())
    url = f"sqlite:///{tmp_path / ('n' * 300)}"

    done = CliRunner().invoke(root, [*command, "--url", url])

    assert (3, "") == (done.exit_code, done.stdout), done.stderr
    assert f"cannot access {tmp_path}" in done.stderr
    assert "File name too long" in done.stderr


@pytest.mark.parametrize("url", ["sqlite:///shop.db", "sqlite:////var/lib/shop.db"])
def test_a_database_is_named_after_its_file(url):
    """The status page takes its title from `name_of(url)`. For a SQLite URL, that function returns
    the file's name without its directory.
    """
    assert "shop.db" == name_of(url)
