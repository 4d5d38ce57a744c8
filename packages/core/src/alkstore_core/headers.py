"""Encode and decode headers: small metadata, such as a trace context, sent with a payload."""

from __future__ import annotations

import base64
import json
import re
import zlib
from typing import TYPE_CHECKING, Any

from alkstore_core._codec import accelerated
from alkstore_core.errors import CodecError
from alkstore_core.support.stored_names import REF_HEADER as REF_HEADER  # noqa: PLC0414 - public
from alkstore_core.support.stored_names import UNSET_HEADER

if TYPE_CHECKING:
    from collections.abc import Callable

MAX_HEADERS_BYTES = 4096

is_ref: Callable[[str], object] = re.compile(r"[0-9a-f]{32}").fullmatch

_LONGEST_UNPACKED = 500
_STR = frozenset({str})
_text = json.JSONEncoder(ensure_ascii=False, separators=(",", ":")).encode


def encode_headers(headers: Any) -> str | None:
    """Encode a dict of strings as JSON text that any engine can store; `None` stays `None`.

    Control characters, including NUL, are escaped and restored on decoding.

    Raises:
        CodecError: the headers are not a dict of str to str, contain a lone surrogate, or exceed
            4,096 bytes as UTF-8 JSON.

    """
    if headers is None:
        return None
    if not isinstance(headers, dict):
        raise CodecError(f"headers must be a dict of str to str, not {type(headers).__name__}")
    for part in (*headers.keys(), *headers.values()):
        if not isinstance(part, str):
            raise CodecError(f"header names and values must be str, found {type(part).__name__}")
    text = _text({REF_HEADER: "", **headers} if REF_HEADER in headers else headers)
    try:
        size = len(text.encode())
    except UnicodeEncodeError:
        raise CodecError("headers cannot be stored: they contain a lone surrogate") from None
    if size > MAX_HEADERS_BYTES and UNSET_HEADER in headers:
        encode_headers(with_unset(headers, None))
    elif size > MAX_HEADERS_BYTES:
        raise CodecError(
            f"headers are {size} bytes of JSON and the limit is {MAX_HEADERS_BYTES}; put the data "
            "into the payload"
        )
    return text


def with_unset(headers: dict[str, str] | None, unset: Any) -> dict[str, str] | None:
    """Return the headers for a new payload that has these unset fields, or none if `None`.

    The given headers may come from another message, so their own description is dropped.

    The description is JSON (see `_codec/unset.py`), which is compressed with zlib and written as
    Base64 if it is long. It grows with the payload, so it does not count towards
    `MAX_HEADERS_BYTES`.
    """
    if type(headers) is not dict:
        encode_headers(headers)  # Raises unless they are `None` or a subclass.
    if unset is not None:
        return {**(headers or {}), UNSET_HEADER: _packed(_text(unset))}
    if headers and UNSET_HEADER in headers:
        return {name: value for name, value in headers.items() if name != UNSET_HEADER} or None
    return headers


def unset_in(headers: dict[str, str] | None) -> Any:
    """Return the description of unset fields that `with_unset` has added, or `None`."""
    if not headers or (text := headers.get(UNSET_HEADER)) is None:
        return None
    is_packed = not text.startswith(("{", "["))
    return json.loads(zlib.decompress(base64.b64decode(text)) if is_packed else text)


def _packed(text: str) -> str:
    """Compress a long description, to keep the headers small."""
    is_short = len(text) <= _LONGEST_UNPACKED
    return text if is_short else base64.b64encode(zlib.compress(text.encode())).decode()


def encode_ref(ref: str) -> str:
    """Encode the headers of a job that has a valid ref and no other header."""
    return f'{{"{REF_HEADER}":"{ref}"}}'


def decode_headers(text: str | None) -> dict[str, str] | None:
    """Decode the output of `encode_headers`.

    Raises:
        CodecError: the text is not a JSON object of strings.

    """
    if text is None:
        return None
    try:
        try:
            headers = accelerated.decode(text)
        except accelerated.REJECTED:
            headers = json.loads(text)
    except (ValueError, RecursionError):
        raise CodecError("stored headers are not JSON") from None
    if type(headers) is not dict or not _STR.issuperset(map(type, headers.values())):
        raise CodecError("stored headers are not an object of strings")
    return headers
