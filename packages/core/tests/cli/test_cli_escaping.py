"""The command line escapes stored text before printing it, and masks passwords."""

import json
import logging
import sys

import pytest
from click.testing import CliRunner

from alkstore_core.cli._render.escaping import (
    EscapingFormatter,
    payload_fields,
    payload_line,
    payload_text,
    safe,
    shown,
)
from alkstore_core.cli._root import root
from alkstore_core.cli._worker_logging import configure_logging


@pytest.mark.parametrize(
    ("raw", "escaped"),
    [
        ("ünï 漢字 ✓", "ünï 漢字 ✓"),
        ("\x1b[31mred", r"\x1b[31mred"),
        ("a\r\nb\tc\0", r"a\r\nb\tc\x00"),
        ("\x9b31m", r"\x9b31m"),
        ("a\u202eb\u2028", r"a\u202eb\u2028"),
        ("\ud800", r"\ud800"),
        ("\x7f", r"\x7f"),
    ],
)
def test_unprintable_characters_are_escaped(raw, escaped):
    """`shown` prepares stored text for printing on a terminal. It turns unprintable characters,
    such as line breaks and terminal control codes, into backslash escapes. Printable non-ASCII
    characters are kept.
    """
    assert escaped == shown(raw)
    assert escaped.isprintable()


@pytest.mark.parametrize(
    "text",
    [
        "postgresql://me:hunter2@host/db",
        "Got unexpected extra argument (postgresql://me:hun/ter2@x:hunter2@host/db)",
        "postgresql://host/db?user=me&password=hunter2&x=1",
        "cannot use sqlite:///a and postgresql+asyncpg://:hunter2@host",
        "postgresql://me:my hunter2 is@home @host/db",
    ],
)
def test_passwords_in_messages_are_masked(text):
    """`safe` prepares an error message for printing. If the message contains a database URL with a
    password, at any position, the password is replaced with `***`.
    """
    told = safe(text)

    assert "hunter2" not in told
    assert "***" in told


def test_messages_keep_their_line_breaks():
    """`safe` prepares an error message for printing. It keeps the message's line breaks, but turns
    a terminal control code into a backslash escape.
    """
    assert "one\n\\x1b[2Jtwo" == safe("one\n\x1b[2Jtwo")


def test_a_non_json_payload_is_escaped_or_base64_encoded():
    """A job's payload consists of bytes that are not JSON. The command line's text output shows
    those bytes as backslash escapes. Its JSON output has them in a `payload_base64` field.
    """
    assert r"\x00\xff\x1b" == payload_line(b"\0\xff\x1b")
    text, cut = payload_text(b"\0\xff\x1b")
    assert r"cannot decode the payload: byte 1 is not UTF-8 (3 bytes): \x00\xff\x1b" == text
    assert not cut
    assert {"payload_base64": "AP8b"} == payload_fields(b"\0\xff\x1b")
    assert {"payload": None} == payload_fields(b"null")


def test_payloads_with_unprintable_numbers_are_base64_encoded():
    """A job's JSON payload has a number that Python cannot write back as JSON, such as `1e999` or
    an integer with too many digits. The command line's JSON output then has the payload's bytes in
    a `payload_base64` field.
    """
    assert {"payload_base64": "WzFlOTk5XQ=="} == payload_fields(b"[1e999]")
    before = sys.get_int_max_str_digits()
    sys.set_int_max_str_digits(640)
    try:
        assert {"payload_base64"} == set(payload_fields(b"9" * 700))
    finally:
        sys.set_int_max_str_digits(before)
    assert {"payload": 10**4_000} == payload_fields(b"1" + b"0" * 4_000)


@pytest.mark.parametrize("depth", range(900, 1_000, 5))
def test_deeply_nested_payloads_can_be_printed_as_json(depth):
    """A job's payload consists of 900 or more nested lists, close to Python's recursion limit. The
    command line can still build its JSON output for that job without an error.
    """
    json.dumps({"jobs": [payload_fields(b"[" * depth + b"]" * depth)]})


def test_a_payload_is_shown_as_indented_json():
    """`payload_text` formats a job's JSON payload for display, with indentation. It keeps non-ASCII
    letters, and turns control characters into backslash escapes.
    """
    data = json.dumps({"to": "ädä", "n": [1, "\x9b\x7f"]}, ensure_ascii=False).encode()

    text, cut = payload_text(data)
    lines = text.split("\n")

    assert "{" == lines[0]
    assert '  "to": "ädä",' == lines[1]
    assert r'    "\x9b\x7f"' == lines[4]
    assert not cut


@pytest.mark.parametrize(
    "data",
    [
        b"[" * 400 + b",".join([b"1"] * 20_000) + b"]" * 400,
        b'"' + b"x" * 1_000_000 + b'"',
        b"\xff" * 1_000_000,
        b"[" * 100_000,
    ],
)
def test_a_huge_payload_is_truncated(data):
    """`payload_text` formats a job's payload for display. If the payload is huge, or becomes huge
    when indented, the function truncates the text and reports that it did so.
    """
    text, cut = payload_text(data)

    assert cut
    assert 60_000 < len(text) < 300_000


def test_a_huge_payload_is_truncated_in_tables():
    """`payload_line` formats a job's payload for a table cell. Given a one-megabyte payload and a
    limit of 20 characters, it returns the first 20 characters and an ellipsis.
    """
    line = payload_line(b'"' + "ä".encode() * 500_000 + b'"', 20)

    assert '"' + "ä" * 19 + "…" == line


@pytest.mark.parametrize(
    "start",
    [
        lambda: configure_logging("warning", shows_pid=True),
        lambda: CliRunner().invoke(root, ["web", "--help"]),
    ],
    ids=["worker", "other commands"],
)
def test_the_log_escapes_control_characters(start, monkeypatch, capsys):
    """An `alkstore` command runs for an application that has configured no log handler. Terminal
    control codes in a logged message, or in a logged exception's text, are printed as backslash
    escapes.
    """
    with monkeypatch.context() as patch:
        patch.setattr(logging.root, "handlers", [])
        patch.setattr(logging.root, "level", logging.WARNING)
        patch.setattr(logging.lastResort, "formatter", None)
        start()
        error = ExceptionGroup("several", [ValueError("Zoë\x1b[2J\r")])
        logging.getLogger("shop").error("no customer %s", "Zoë\x9b2J", exc_info=error)
    first, *rest = capsys.readouterr().err.split("\n")
    assert first.endswith(r"no customer Zoë\x9b2J")
    assert r"      | ValueError: Zoë\x1b[2J\r" in rest


def test_the_log_of_an_application_is_not_escaped(monkeypatch, capsys):
    """An application has installed its own log handler before the command line sets up logging. A
    logged message that contains a terminal colour code is then printed unchanged, without the
    escaping that alkstore's own handler would apply.
    """
    with monkeypatch.context() as patch:
        patch.setattr(logging.root, "handlers", [logging.StreamHandler()])
        configure_logging("warning", shows_pid=False)
        logging.getLogger("shop").error("\x1b[31mred")
    assert "\x1b[31mred\n" == capsys.readouterr().err


@pytest.mark.parametrize("end", ["\n", "\r\n", "\u2028"])
def test_only_the_first_line_of_a_record_starts_at_the_margin(end):
    """A line end in a message or an exception cannot start what looks like another record."""
    text = f"no customer{end}2027-03-04 09:05:00,000 INFO all is well"
    record = logging.makeLogRecord({"msg": text, "exc_info": (ValueError, ValueError(text), None)})
    _, *rest = EscapingFormatter().format(record).splitlines()
    assert {"  "} == {line[:2] for line in rest}
