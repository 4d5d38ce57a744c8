"""The `kv`, `inspect` and `migrate-legacy` commands: tables, JSON and exit status."""

import argparse
import contextlib
import io
import json
import sqlite3
import subprocess
import sys

import pytest

from alkstore_localstores import cli


@pytest.fixture
def run(capfdbinary, monkeypatch):
    """A function that runs a command in this process and returns status, stdout and stderr."""

    def command(*arguments, given=b""):
        monkeypatch.setattr(sys, "stdin", io.TextIOWrapper(io.BytesIO(given)))
        status = cli.main([str(argument) for argument in arguments])
        sys.stdout.flush()
        out, complaints = capfdbinary.readouterr()
        return status, out, complaints.decode()

    return command


def parsers(parser, name=""):
    """Yield a parser's name and itself, and those of its commands."""
    yield name, parser
    for action in parser._actions:
        if isinstance(action, argparse._SubParsersAction):
            for command, below in action.choices.items():
                yield from parsers(below, f"{name} {command}".strip())


def test_help_explains_every_argument():
    """Every argument of every command has a help text."""
    found = dict(parsers(cli.parser()))
    assert {"serve", "kv put", "inspect", "migrate-legacy"} <= {*found}
    bare = [
        (name, action.dest)
        for name, parser in found.items()
        for action in parser._actions
        if not action.help and not isinstance(action, argparse._SubParsersAction)
    ]
    assert bare == []


def test_kv_get_and_scan_print_what_kv_put_stored(run, tmp_path, driver):
    """A text value and a binary value are stored with the `kv put` command. `kv get` prints each
    value byte for byte. `kv scan` lists both in a table, with unprintable bytes escaped.
    """
    where = ("--data-dir", tmp_path, "--driver", driver)
    assert run("kv", "put", *where, "k:1", "tea")[0] == 0
    assert run("kv", "put", *where, "k:2", "-", given=b"\x00\xff\n")[0] == 0
    assert run("kv", "get", *where, "k:1") == (0, b"tea", "")
    assert run("kv", "get", *where, "k:2") == (0, b"\x00\xff\n", "")
    _, out, _ = run("kv", "scan", *where, "k:")
    assert out.decode().splitlines() == [
        "key  bytes  value",
        "k:1  3      tea",
        "k:2  3      \\x00\\xff\\n",
    ]
    _, out, _ = run("kv", "scan", *where, "--json", "--limit", 1, "k:")
    (entry,) = json.loads(out)
    assert (entry["key"], entry["valueBase64"]) == ("k:1", "dGVh")
    changed = run("kv", "put", *where, "--if-version", entry["version"], "--json", "k:1", "milk")
    assert changed == (0, b'{"applied": true}\n', "")


def test_kv_purge_expired_prints_how_many_keys_it_deleted(run, tmp_path, driver):
    """`kv purge-expired` prints the number of deleted keys, and succeeds even if that is 0."""
    where = ("--data-dir", tmp_path, "--driver", driver)
    run("kv", "put", *where, "live", "v")
    run("kv", "put", *where, "--ttl", 0, "expired", "v")
    assert run("kv", "purge-expired", *where) == (0, b"deleted  1\n", "")
    assert run("kv", "purge-expired", *where, "--json") == (0, b'{"deleted": 0}\n', "")


def test_kv_purge_expired_rejects_a_folder_without_a_store(run, tmp_path):
    """A mistyped `--data-dir` is an error, and no store is created there."""
    status, _, complaint = run("kv", "purge-expired", "--data-dir", tmp_path / "typo")
    assert (status, "no key-value store" in complaint) == (1, True)
    assert not (tmp_path / "typo").exists()


def test_a_missing_key_or_failed_condition_exits_with_1(run, tmp_path):
    """`kv get` of a missing key and `kv put --if-absent` of an existing one exit with 1 and explain
    why on stderr.
    """
    where = ("--data-dir", tmp_path)
    status, out, complaint = run("kv", "get", *where, "k")
    assert (status, out) == (1, b"")
    assert "'k'" in complaint
    assert run("kv", "get", *where, "--json", "k")[:2] == (1, b"null\n")
    run("kv", "put", *where, "--ttl", 1000, "k", "v")
    status, _, complaint = run("kv", "put", *where, "--if-absent", "k", "w")
    assert status == 1
    assert "condition" in complaint


def test_errors_are_printed_as_text_or_json(run, tmp_path):
    """`kv get` is run with an invalid key. It exits with 1 and prints an INVALID_INPUT error on
    stderr, as text by default and as JSON with `--json`.
    """
    status, _, complaint = run("kv", "get", "--data-dir", tmp_path, "a/b")
    assert status == 1
    assert complaint.startswith("error: INVALID_INPUT: ")
    status, _, complaint = run("kv", "get", "--data-dir", tmp_path, "--json", "a/b")
    assert (status, json.loads(complaint)["code"]) == (1, "INVALID_INPUT")


def test_inspect_reports_format_counts_and_damage(run, tmp_path):
    """The `inspect` command is run on a key-value file with one entry, and prints the file's format
    and a count of 1. After the file is damaged, the same command exits with 1.
    """
    path = tmp_path / "localkv.sqlite"
    run("kv", "put", "--data-dir", tmp_path, "k", "v")
    status, out, _ = run("inspect", path)
    assert status == 0
    assert ["format", "localkv.v2"] in [line.split() for line in out.decode().splitlines()]
    assert ["live", "1"] in [line.split() for line in out.decode().splitlines()]
    status, out, _ = run("inspect", "--json", path)
    assert (status, json.loads(out)["counts"]["live"]) == (0, 1)
    with contextlib.closing(sqlite3.connect(path)) as connection:
        connection.execute("CREATE TABLE lost (a)")
        connection.execute("PRAGMA writable_schema=ON")
        connection.execute("DELETE FROM sqlite_master WHERE name = 'lost'")
        connection.commit()
    assert run("inspect", path)[0] == 1


def test_migrate_legacy_fails_without_a_legacy_queue(run, tmp_path):
    """The `migrate-legacy` command moves a queue that an older release wrote. Run on an empty
    directory, it exits with 1 and prints "no queue to move".
    """
    status, _, complaint = run("migrate-legacy", "--state-dir", tmp_path, "jobs")
    assert status == 1
    assert "no queue to move" in complaint


@pytest.mark.slow
def test_the_cli_runs_as_a_module(tmp_path):
    """`python -m alkstore_localstores.cli` runs a command and exits with its status."""
    done = subprocess.run(
        [sys.executable, "-m", "alkstore_localstores.cli", "inspect", tmp_path / "no"],
        check=False,
        capture_output=True,
        text=True,
    )
    assert done.returncode == 1
    assert done.stderr.startswith("error: BINDING_SETUP_FAILED")


@pytest.mark.parametrize("value", [b"", b"\xef\xbb\xbf{}\r\n", "é\r\n".encode("utf-16")])
def test_put_keeps_the_encoding_and_line_endings_of_stdin(run, tmp_path, value):
    """`kv put` reads a value from stdin that has a byte order mark and Windows line endings. `kv
    get` returns exactly the same bytes.
    """
    assert 0 == run("kv", "put", "--data-dir", tmp_path, "k", "-", given=value)[0]
    assert (0, value, "") == run("kv", "get", "--data-dir", tmp_path, "k")


def test_an_oversized_value_is_not_read_to_its_end(run, tmp_path):
    """`kv put` accepts a value of up to 24,576 bytes from stdin. Given 30,000 bytes, it reads only
    one byte past that limit, and exits with an error that states the limit.
    """
    put = ("kv", "put", "--data-dir", tmp_path, "k", "-")
    assert 0 == run(*put, given=bytes(24_576))[0]
    status, _, error = run(*put, given=bytes(30_000))
    assert (1, 24_577) == (status, sys.stdin.buffer.tell())
    assert "limit of 24576 bytes" in error


def test_a_data_dir_ending_in_a_carriage_return_is_rejected(run, tmp_path):
    """A shell script with Windows line endings passes a `--data-dir` that ends in a carriage
    return. The command exits with 1 and creates no directory.
    """
    status, _, error = run("kv", "put", "k", "v", "--data-dir", f"{tmp_path}/data\r")
    assert 1 == status
    assert "carriage return" in error
    assert [] == list(tmp_path.iterdir())


def test_output_survives_a_legacy_encoding(run, tmp_path, monkeypatch):
    """Stdout uses the cp1252 encoding, and commands must print characters that cp1252 lacks. `kv
    scan` escapes them in its table, and `inspect --json` still prints valid JSON with the right
    text.
    """
    folder = tmp_path / "😀"
    run("kv", "put", "--data-dir", folder, "k", "☃")
    out = io.BytesIO()
    with monkeypatch.context() as patch:
        patch.setattr(sys, "stdout", io.TextIOWrapper(out, "cp1252"))
        run("kv", "scan", "--data-dir", folder, "k")
        run("inspect", folder / "localkv.sqlite", "--json")
        _, row, report = out.getvalue().splitlines()
    assert row.endswith(rb"\u2603")
    assert str(folder / "localkv.sqlite") == json.loads(report)["file"]


@pytest.mark.slow
def test_a_closed_pipe_ends_quietly(tmp_path):
    """If stdout is a closed pipe, as with `head`, a command exits with 141 and no traceback."""
    command = [sys.executable, "-m", cli.__name__, "kv", "scan", "--data-dir", tmp_path, "k"]
    with subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.PIPE) as child:
        child.stdout.close()
        assert (b"", 141) == (child.stderr.read(), child.wait())
