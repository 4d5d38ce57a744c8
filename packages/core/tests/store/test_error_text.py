"""`storable_error` turns any value into text that a database can store."""

import pytest
from hypothesis import given
from hypothesis import strategies as st

from alkstore_core.support.policy.error_text import storable_error


class BrokenError(Exception):
    """An exception whose `__str__` raises."""

    def __str__(self):
        raise RuntimeError("no text for you")


class LeavingError(Exception):
    """An exception whose `__str__` raises `SystemExit`."""

    def __str__(self):
        raise SystemExit


class WrongError(Exception):
    """An exception whose `__str__` does not return a string."""

    def __str__(self):
        return 7  # noqa: PLE0307 - that is the point.


class Shout(str):
    """A string whose `__str__` differs from its value."""

    __slots__ = ()

    def __str__(self):
        return "not me"


@pytest.mark.parametrize(
    ("error", "text"),
    [
        ("boom", "boom"),
        ("", ""),
        ("a\0b", r"a\x00b"),
        ("a\ud800b\udfff", r"a\ud800b\udfff"),
        ("é🐙\n", "é🐙\n"),
        (Shout("me"), "me"),
        (ValueError("bad"), "ValueError: bad"),
        (ValueError(), "ValueError"),
        (BrokenError(), "BrokenError whose text cannot be had"),
        (LeavingError(), "LeavingError whose text cannot be had"),
        (WrongError(), "WrongError whose text cannot be had"),
        (KeyboardInterrupt(), "KeyboardInterrupt"),
        (7, "7"),
        (b"raw", "b'raw'"),
    ],
)
def test_storable_error_turns_any_value_into_text(error, text):
    """`storable_error` turns an exception or any other value into text that a database can store.
    NUL characters and lone surrogates are escaped. For an exception whose `__str__` raises, the
    text still names the exception's type.
    """
    assert storable_error(error) == text


@pytest.mark.parametrize(
    ("error", "text"),
    [
        ("x" * 8192, "x" * 8192),
        ("x" * 8193, "x" * 8192),
        ("x" * 50_000_000, "x" * 8192),
        ("é" * 5000, "é" * 4096),
        ("x" + "é" * 5000, "x" + "é" * 4095),
        ("xx" + "🐙" * 5000, "xx" + "🐙" * 2047),
        ("\0" * 5000, r"\x00" * 2048),
    ],
    ids=["fits", "one over", "megabytes", "2 bytes", "odd", "4 bytes", "escaped"],
)
def test_a_long_text_is_cut_at_8_kib(error, text):
    """`storable_error` cuts a long error message to at most 8,192 bytes of UTF-8, without splitting
    a character.
    """
    assert storable_error(error) == text


@pytest.mark.slow
@given(st.text(st.characters(codec=None), max_size=50))
def test_storable_error_always_returns_utf8_text_without_nul(error):
    """`storable_error` prepares an error message for storage in a database. For any string, its
    result can be encoded as UTF-8 and contains no NUL character.
    """
    assert b"\0" not in storable_error(error).encode()
