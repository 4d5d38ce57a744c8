"""`alkstore enqueue` reads input as editors and Windows tools save it, or names the problem."""

import io
import json

import pytest

from alkstore_core.cli import _input

pytestmark = [pytest.mark.oldest, pytest.mark.usefixtures("blocking_calls")]


@pytest.mark.parametrize(
    "encoding", ["utf-8", "utf-8-sig", "utf-16", "utf-16-le", "utf-16-be", "utf-32"]
)
def test_enqueue_reads_unicode_encodings_and_any_line_ending(enqueue, encoding):
    """`enqueue` reads JSON from stdin in UTF-8, UTF-16 or UTF-32, with any line ending. A byte
    order mark or Unicode line separator inside a JSON string is stored unchanged.
    """
    text = "\ufeffé\u2028\u010a🐙"
    enqueue("-", f'[\r\n"{text}"\r\n]\r\n'.encode(encoding))
    result, stored = enqueue("--lines", f'"{text}"\r\n\r\n2\r\ufeff3\n\x1a'.encode(encoding))
    assert (result.exit_code, result.stderr, stored) == (0, "", [[text], text, 2, 3])


def test_numbers_that_a_float_keeps_are_accepted(enqueue):
    """They may have many digits, as may integers and strings."""
    text = '[0.30000000000000004, 19.900000000000000000, 5e-324, 9007199254740993, "1e-400"]'
    result, stored = enqueue("-", text.encode())
    assert (result.exit_code, stored) == (0, [json.loads(text)])


@pytest.mark.parametrize(
    ("mode", "data", "cause"),
    [
        ("-", b"", "is empty"),
        ("-", b"{}\n{}\n", "Extra data at line 2, column 1"),
        ("-", b'\n{\n  "a" 1\n}', "Expecting ':' delimiter at line 3, column 7"),
        ("-", '{\r\n"a": }'.encode("utf-16"), "Expecting value at line 2, column 6"),
        ("-", b"// note", "Expecting value at character 0"),
        ("-", "{“a”: 1}".encode(), "enclosed in double quotes at character 1"),
        ("-", "12".encode("utf-16")[:-1], "not valid utf-16"),
        ("-", b'{"a": "cut', "Unterminated string starting at character 6"),
        pytest.param("-", b"[" * 600 + b"]" * 600, "nested too deep", id="deep"),
        pytest.param("-", b"9" * 5000, "more than 4300 digits", id="digits"),
        ("--lines", b'{"a": 1}\n{"a": ', "line 2: cannot decode the payload"),
        ("{a: 1}", b"", "double quotes"),
        ("-", b"[1e-400]", "the number 1e-400 would be rounded to 0.0;"),
        ("-", b"1e-99999999999999999999", "would be rounded to 0.0;"),
        ("99999999999999.99", b"", "to 99999999999999.98; write it as a string, or round it\n"),
        ("--lines", b'{"a": 9007199254740993.0}', "write it as a string, or round it\n"),
        ("--lines", b"[\n1,\n2\n]", "pass - instead of --lines"),
        ("--lines", b'{\n"a": 1}', "line 1: cannot decode the payload: Expecting property name"),
        (
            "--lines",
            '1\n"é"'.encode("cp1252"),
            "line 2: character 1 is not UTF-8; save the input as UTF-8\n",
        ),
    ],
)
def test_invalid_input_is_explained(enqueue, mode, data, cause):
    """`alkstore enqueue` reads malformed JSON from stdin. It exits with status 2, stores nothing,
    and gives the cause and its place.
    """
    result, stored = enqueue(mode, data)
    assert (result.exit_code, stored) == (2, [])
    assert cause in result.stderr


@pytest.mark.parametrize(
    ("data", "expected", "notice"), [(b"", [], "is empty"), (b"[1,2]\n", [[1, 2]], "one job")]
)
def test_a_single_array_or_empty_input_gets_a_notice(enqueue, data, expected, notice):
    """`alkstore enqueue --lines` makes one job from each input line. Given a single line with a
    JSON array, it enqueues one job, and points that out on stderr in case one job per item was
    intended. Empty input also succeeds with a notice.
    """
    result, stored = enqueue("--lines", data)
    assert (result.exit_code, stored) == (0, expected)
    assert notice in result.stderr


class Endless(io.RawIOBase):
    """Text without an end or a newline. Reading a megabyte of it raises `error`."""

    def __init__(self, error):
        self.error, self.left = error, 2**20

    def readable(self):
        """Allow reading."""
        return True

    def readinto(self, buffer):
        """Fill the buffer."""
        self.left -= len(buffer)
        if self.left < 0:
            raise self.error
        buffer[:] = b"x" * len(buffer)
        return len(buffer)


@pytest.fixture
def small_limit(monkeypatch):
    """Limit standard input to 100 bytes, and read it ten characters at a time."""
    monkeypatch.setattr(_input, "MAX_PAYLOAD_BYTES", 100)
    monkeypatch.setattr(_input, "_CHUNK", 10)


@pytest.mark.usefixtures("small_limit")
@pytest.mark.parametrize("mode", ["-", "--lines"])
def test_reading_stops_at_the_payload_limit(enqueue, mode):
    """`alkstore enqueue` reads a payload from a stdin that never ends. It stops reading once the
    input exceeds the maximum size of a payload, and exits with status 2 without storing a job.
    """
    result, stored = enqueue(mode, io.BufferedReader(Endless(AssertionError)))
    assert (result.exit_code, stored) == (2, [])
    assert "larger than 100 bytes" in result.stderr


@pytest.mark.parametrize("mode", ["-", "--lines"])
def test_input_that_exhausts_memory_is_rejected(enqueue, mode):
    """If memory runs out while `enqueue` reads its input, it reports a usage error and stores
    nothing.
    """
    result, stored = enqueue(mode, io.BufferedReader(Endless(MemoryError)))
    assert (result.exit_code, stored) == (2, [])
    assert "does not fit in memory" in result.stderr


@pytest.mark.usefixtures("small_limit")
def test_the_size_limit_applies_to_each_stored_payload(enqueue):
    """The maximum size of a payload is set to 100 bytes. `alkstore enqueue` accepts a longer,
    indented JSON document, because its compact stored form fits. With `--lines`, it accepts many
    small payloads that exceed 100 bytes only in total.
    """
    numbers = [10**digits for digits in range(25)]
    enqueue("-", json.dumps(["é" * 20, 1], indent=200))
    result, stored = enqueue("--lines", "\r\n".join(map(str, numbers)))
    assert (result.exit_code, stored) == (0, [["é" * 20, 1], *numbers])


def test_an_error_shortens_a_long_argument(enqueue):
    """`alkstore enqueue --priority` is mistakenly given a 50,000-character database URL. The usage
    error names `--priority`, is shorter than 1,000 characters, and does not contain the URL's
    password.
    """
    result, _ = enqueue(f"--priority=postgresql://me:{'hunter2' * 99}@host/{'x' * 50_000}", b"")
    assert (result.exit_code, len(result.stderr) < 1000) == (2, True)
    assert "--priority" in result.stderr
    assert "hunter2" not in result.stderr
