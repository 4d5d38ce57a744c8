"""Encode and decode opaque version tokens and cursors.

Both are compact JSON in unpadded base64url, for compatibility with other implementations of the
format. Decoding rejects malformed input as strictly as those implementations do.
"""

from __future__ import annotations

import base64
import json
from json.encoder import encode_basestring
from typing import Any, NamedTuple, NoReturn

from alkstore_localstores.errors import INVALID_INPUT, LocalStoreError

TOKEN_FORMAT = 1
CURSOR_VERSION = 1

I64_MIN, I64_MAX = -(2**63), 2**63 - 1


class Version(NamedTuple):
    """The row version and expiry decoded from a version token."""

    backend: str
    expires_at: int | None
    """The entry's expiry in Unix milliseconds, or `None` if it never expires."""


def version_token(key: str, backend: str, expires_at: int | None) -> str:
    """Encode a row's version and expiry as a token."""
    # A scan encodes one for each entry, and `json.dumps` would take most of its time.
    return _base64(
        f'{{"format":{TOKEN_FORMAT},"key":{encode_basestring(key)},'
        f'"backendVersion":{encode_basestring(backend)},'
        f'"expiresAtMillis":{"null" if expires_at is None else expires_at}}}'
    )


def read_version(token: Any, key: str) -> Version:
    """Decode a version token. Raise `INVALID_INPUT` if it is malformed or for another key."""
    fields = _decode(token, "version token", "format", "key", "backendVersion", "expiresAtMillis")
    backend, expires_at = fields.get("backendVersion"), fields.get("expiresAtMillis")
    if not _is_integer(fields.get("format"), TOKEN_FORMAT, TOKEN_FORMAT):
        _refuse("version token", "has an unsupported format (expected 1)")
    if not isinstance(fields.get("key"), str) or not isinstance(backend, str):
        _refuse("version token", "lacks a key or a version")
    if expires_at is not None and not _is_integer(expires_at, I64_MIN, I64_MAX):
        _refuse("version token", "has an expiry that is not an integer")
    if fields["key"] != key:
        _refuse("version token", f"does not belong to the key {key!r}")
    return Version(backend, expires_at)


def cursor_after(prefix: str, last_key: str) -> str:
    """Encode a cursor that continues a prefix scan after `last_key`."""
    fields = {"version": CURSOR_VERSION, "prefix": prefix, "last_key": last_key}
    return _base64(json.dumps(fields, separators=(",", ":"), ensure_ascii=False))


def read_cursor(given: Any, prefix: str) -> str:
    """Return a cursor's last key. Raise `INVALID_INPUT` if malformed or for another prefix."""
    fields = _decode(given, "cursor", "version", "prefix", "last_key")
    last_key = fields.get("last_key")
    if not _is_integer(fields.get("version"), CURSOR_VERSION, CURSOR_VERSION):
        _refuse("cursor", "has an unsupported version (expected 1)")
    if not isinstance(fields.get("prefix"), str) or not isinstance(last_key, str):
        _refuse("cursor", "lacks a prefix or a key")
    if fields["prefix"] != prefix:
        _refuse("cursor", f"does not belong to the prefix {prefix!r}")
    if not last_key.startswith(prefix):
        _refuse("cursor", f"points to a key outside the prefix {prefix!r}")
    return last_key


def _base64(text: str) -> str:
    return base64.urlsafe_b64encode(text.encode()).rstrip(b"=").decode()


def _decode(given: Any, what: str, *known: str) -> dict[str, Any]:
    if not isinstance(given, str):
        _refuse(what, f"must be a string, not {type(given).__name__}")

    def fields(pairs: list[tuple[str, Any]]) -> dict[str, Any]:
        names = [name for name, _ in pairs if name in known]
        if len(names) != len(set(names)):
            raise ValueError(names)
        return dict(pairs)

    try:
        raw = given.encode("ascii")
        # With `altchars`, Python 3.15 would warn about a token that contains + or /.
        standard = raw.replace(b"-", b"+").replace(b"_", b"/")
        content = base64.b64decode(standard + b"=" * (-len(raw) % 4), validate=True)
        # `b64decode` also accepts padding, the standard alphabet and stray trailing bits. Detect
        # those by encoding the result again and comparing it with the input.
        canonical = base64.urlsafe_b64encode(content).rstrip(b"=") == raw
        text = content.decode()
        found = json.loads(text, object_pairs_hook=fields, parse_constant=_no_constant)
        if "\\u" in text:
            # Reject lone surrogates, which cannot be stored as UTF-8.
            json.dumps(found, ensure_ascii=False).encode()
    except (ValueError, RecursionError):
        _refuse(what, "is malformed")
    if not canonical or not isinstance(found, dict):
        _refuse(what, "is malformed")
    return found


def _no_constant(name: str) -> NoReturn:
    raise ValueError(name)


def _is_integer(value: object, low: int, high: int) -> bool:
    return isinstance(value, int) and not isinstance(value, bool) and low <= value <= high


def _refuse(what: str, problem: str) -> NoReturn:
    raise LocalStoreError(
        INVALID_INPUT,
        f"the {what} {problem}",
        hint=f"pass the {what} unchanged, with the key or prefix that it was returned for",
    )
