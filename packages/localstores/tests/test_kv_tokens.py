"""The encoding and validation of `LocalKv`'s version tokens and scan cursors."""

import base64
import contextlib
import json

import pytest
from hypothesis import given
from hypothesis import strategies as st

from alkstore_localstores import LocalStoreError
from alkstore_localstores._kv.tokens import (
    I64_MAX,
    cursor_after,
    read_cursor,
    read_version,
    version_token,
)

pytestmark = pytest.mark.interpreter

KEYS = st.text("abcXYZ019-_:.", min_size=1, max_size=30)


def encode(content) -> str:
    """Return bytes, or a value's JSON, as unpadded base64url."""
    text = content if isinstance(content, bytes) else json.dumps(content).encode()
    return base64.urlsafe_b64encode(text).rstrip(b"=").decode()


def decode(token) -> str:
    """Return the text that a token encodes."""
    return base64.urlsafe_b64decode(token + "=" * (-len(token) % 4)).decode()


def test_a_version_token_has_the_documented_encoding():
    """A version token is the string that identifies one version of an entry. `version_token`
    encodes it as compact JSON with its fields in a fixed order, in base64url without padding.
    """
    expected = '{"format":1,"key":"a:b","backendVersion":"0f","expiresAtMillis":null}'
    assert expected == decode(version_token("a:b", "0f", None))
    expected = '{"format":1,"key":"a:b","backendVersion":"0f","expiresAtMillis":12}'
    assert expected == decode(version_token("a:b", "0f", 12))
    assert "=" not in version_token("a", "0f", None) + version_token("ab", "0f", None)


def test_a_cursor_has_the_documented_encoding():
    """The paging cursor of a key scan decodes to compact JSON with three fields: a format version,
    the scanned prefix and the last key returned.
    """
    assert decode(cursor_after("a:", "a:b")) == '{"version":1,"prefix":"a:","last_key":"a:b"}'


@pytest.mark.slow
@given(KEYS, st.text(), st.none() | st.integers(-(2**63), I64_MAX))
def test_a_version_token_round_trips(key, backend, expires_at):
    """`version_token` packs an entry's key, version and expiry into one string. For any such
    values, `read_version` gets the same version and expiry back.
    """
    assert read_version(version_token(key, backend, expires_at), key) == (backend, expires_at)


@pytest.mark.slow
@given(KEYS, KEYS)
def test_a_cursor_round_trips(prefix, last_key):
    """`cursor_after` packs a scan's prefix and the last key of a page into one string, from which
    the scan can continue. For any prefix and key, `read_cursor` gets the same key back.
    """
    assert prefix + last_key == read_cursor(cursor_after(prefix, prefix + last_key), prefix)


@given(KEYS, st.integers(0), st.characters())
def test_an_altered_version_token_is_accepted_only_for_the_key_it_encodes(key, place, char):
    """A version token is a string that encodes an entry's key and version, and `read_version(token,
    key)` checks it against a key. One character of a valid token is replaced at random. If
    `read_version` still accepts the token for the original key, the token must still encode that
    key.
    """
    token = version_token(key, "0f" * 16, None)
    place %= len(token)
    changed = token[:place] + char + token[place + 1 :]
    with contextlib.suppress(LocalStoreError):
        read_version(changed, key)
        assert json.loads(decode(changed))["key"] == key


@pytest.mark.parametrize(
    "fields",
    [
        {"backendVersion": "v", "key": "k", "format": 1, "expiresAtMillis": None},
        {"format": 1, "key": "k", "backendVersion": "v"},
        {"format": 1, "key": "k", "backendVersion": "v", "expiresAtMillis": None, "new": [1]},
    ],
)
def test_a_version_token_is_accepted_with_reordered_or_extra_fields_or_no_expiry(fields):
    """A version token identifies one version of an entry, and is an encoded JSON object.
    `read_version` accepts a token whose fields are in a different order, that has an unknown field,
    or that lacks the expiry field.
    """
    assert read_version(encode(fields), "k") == ("v", None)


GOOD = {"format": 1, "key": "k", "backendVersion": "v", "expiresAtMillis": None}


@pytest.mark.parametrize(
    "token",
    [
        None,
        7,
        "",
        "=",
        "!!!!",
        "ä",
        encode(b"{"),
        encode(b"\xff"),
        encode(b"[" * 100_000),
        encode([]),
        encode("text"),
        encode(None),
        encode(GOOD | {"format": 2}),
        encode(GOOD | {"format": True}),
        encode(GOOD | {"format": 1.0}),
        encode(GOOD | {"format": "1"}),
        encode(GOOD | {"key": "other"}),
        encode(GOOD | {"key": None}),
        encode(GOOD | {"backendVersion": 1}),
        encode({k: v for k, v in GOOD.items() if k != "backendVersion"}),
        encode({k: v for k, v in GOOD.items() if k != "format"}),
        encode(GOOD | {"expiresAtMillis": "1"}),
        encode(GOOD | {"expiresAtMillis": 1.5}),
        encode(GOOD | {"expiresAtMillis": False}),
        encode(GOOD | {"expiresAtMillis": 2**63}),
        encode(b'{"format":1,"format":1,"key":"k","backendVersion":"v"}'),
        encode(b'{"format":1,"key":"k","backendVersion":"v","x":NaN}'),
        encode(GOOD | {"backendVersion": ">>>"}).replace("-", "+"),
        encode(GOOD | {"backendVersion": "???"}).replace("_", "/"),
        encode(GOOD) + "=",
        encode(GOOD) + "==",
        encode(GOOD)[:-1],
        f" {encode(GOOD)}",
        f"{encode(GOOD)}\n",
    ],
)
def test_a_malformed_version_token_is_rejected(token):
    """A version token encodes an entry's key and version as JSON in base64url. `read_version`
    raises INVALID_INPUT if the encoding is broken, if a required field is missing or invalid, or if
    the token is for a different key.
    """
    with pytest.raises(LocalStoreError) as caught:
        read_version(token, "k")
    assert caught.value.code == "INVALID_INPUT"


@pytest.mark.parametrize(
    "token",
    [
        "",
        "x",
        encode({"version": 2, "prefix": "a", "last_key": "ab"}),
        encode({"version": 1, "prefix": "b", "last_key": "ab"}),
        encode({"version": 1, "prefix": "a"}),
        encode({"version": 1, "last_key": "ab"}),
        encode({"prefix": "a", "last_key": "ab"}),
        encode({"version": 1, "prefix": "a", "last_key": 7}),
        version_token("a", "v", None),
    ],
)
def test_a_malformed_cursor_is_rejected(token):
    """A cursor is an encoded string from which a key scan continues. `read_cursor` raises
    INVALID_INPUT if the cursor is malformed, has an unsupported format version, or comes from a
    scan of a different prefix.
    """
    with pytest.raises(LocalStoreError) as caught:
        read_cursor(token, "a")
    assert caught.value.code == "INVALID_INPUT"


def test_non_canonical_base64_is_rejected():
    """The unused bits in the last base64 character of a version token are changed. `read_version`
    rejects the altered token, although it decodes to the same JSON as the original.
    """
    content = b'{"format":1,"key":"k","backendVersion":"v"} '
    token = encode(content)
    assert len(content) % 3 == 2
    alphabet = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_"
    other = token[:-1] + alphabet[alphabet.index(token[-1]) + 1]
    assert decode(token) == decode(other)
    assert read_version(token, "k").backend == "v"
    with pytest.raises(LocalStoreError):
        read_version(other, "k")


@pytest.mark.parametrize(
    ("read", "text"),
    [
        (lambda t: read_cursor(t, "a"), b'{"version":1,"prefix":"a","last_key":"\\ud800"}'),
        (lambda t: read_version(t, "a"), b'{"format":1,"key":"a","backendVersion":"\\udfff"}'),
    ],
)
def test_a_lone_surrogate_is_rejected(read, text):
    """The JSON inside an entry's version token, or inside a scan's paging cursor, contains half of
    a Unicode surrogate pair. `read_version` and `read_cursor` raise INVALID_INPUT.
    """
    with pytest.raises(LocalStoreError) as caught:
        read(encode(text))
    assert caught.value.code == "INVALID_INPUT"


@pytest.mark.parametrize("last_key", ["", "a", "user", "zebra"])
def test_a_cursor_outside_its_prefix_is_rejected(last_key):
    """A scan's paging cursor records the scanned prefix and the last key returned. If that key does
    not start with that prefix, `read_cursor` raises INVALID_INPUT.
    """
    with pytest.raises(LocalStoreError, match=r"INVALID_INPUT.*outside the prefix"):
        read_cursor(cursor_after("user:", last_key), "user:")
