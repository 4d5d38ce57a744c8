"""Payloads: JSON in compact UTF-8 bytes, the same bytes on every engine.

A value that would not be decoded as an equal value is rejected before anything is written.
`alkstore_core._codec.jsontree` defines which values are accepted; this module adds fast paths.
"""

from __future__ import annotations

import json
import sys
from collections.abc import Iterable
from decimal import Decimal
from typing import Any, Final, TypeVar, overload

from alkstore_core._codec import accelerated
from alkstore_core._codec.decoding import build_hooks, decoder
from alkstore_core._codec.excluded import without_excluded
from alkstore_core._codec.fields import difference, name_of
from alkstore_core._codec.jsontree import MAX_DIGITS, encoder_for, quick_copy, to_plain
from alkstore_core._codec.models import is_checked_by_encoder
from alkstore_core._codec.structuring import structure_value, unstructure
from alkstore_core._codec.unset import unset_fields
from alkstore_core.errors import CodecError, InvalidArgument

T = TypeVar("T")

MAX_PAYLOAD_BYTES: Final = 2**30
"""The largest encoded payload. Postgres closes the connection if a message is larger."""


def encode_payload(value: Any) -> bytes:
    """Encode a value as compact UTF-8 JSON, preserving key order and non-ASCII characters.

    Dataclasses, attrs instances and pydantic or SQLModel models become JSON objects. Their typed
    fields may hold UUIDs, decimals, dates, times, durations, enums, bytes, tuples, sets and unions.
    A subclass of str, int, float, list or dict that equals its plain value, such as a `StrEnum`
    member or a defaultdict, is stored as that value.

    Raises:
        CodecError: the value cannot be stored without loss: NaN, infinity, a lone surrogate, a
            key that is not a string, a non-JSON value outside a typed field, a subclass instance
            in a field declared as its base, an ambiguous union, a cycle, more than 500 levels, or
            an integer of more than 4,300 digits.

    """
    try:
        tree = value
        if (encoder := encoder_for(tree)) is None:
            encoder = encoder_for(tree := without_excluded(to_plain, value))
        try:
            data = accelerated.encode(tree) if encoder == "accelerated" else _text(tree).encode()
        except accelerated.REJECTED:
            # `to_plain` raises an error that locates the bad value. If it does not, the only
            # problem was the interpreter's limit on integer digits, which `_exact_text` avoids.
            data = _exact_text(to_plain(tree)).encode()
    except RecursionError:
        raise CodecError("cannot encode the payload: it is nested too deep") from None
    if len(data) > MAX_DIGITS and sys.get_int_max_str_digits() != MAX_DIGITS:
        to_plain(tree)
    return data


def encode_stored(value: Any) -> bytes:
    """Encode the payload of a job, event or schedule.

    Raises:
        CodecError: as `encode_payload`.
        InvalidArgument: it exceeds `MAX_PAYLOAD_BYTES`. The contract reserves `PayloadTooLarge`
            for notifications.

    """
    data = encode_payload(value)
    if len(data) > MAX_PAYLOAD_BYTES:
        detail = (
            f"the encoded payload is {len(data):,} bytes and the limit is {MAX_PAYLOAD_BYTES:,}; "
            "store the data elsewhere and send its key"
        )
        raise InvalidArgument(detail) from ValueError(detail)
    return data


def encode_message(value: Any) -> tuple[bytes, Any]:
    """Like `encode_stored`, but also return the value's `unset_fields`."""
    return encode_stored(value), unset_fields(value, is_shared=True)


def encode_messages(payloads: Iterable[Any]) -> tuple[list[bytes], list[Any]]:
    """Return the encoded payloads, and the `unset_fields` of each.

    Raises:
        CodecError: one of them is not JSON.
        InvalidArgument: `payloads` is not a collection of payloads, such as a single str.

    """
    if isinstance(payloads, (str, bytes, dict)) or not isinstance(payloads, Iterable):
        detail = f"payloads must be a sequence of payloads, not one {type(payloads).__name__}"
        raise InvalidArgument(detail) from TypeError(detail)
    encoded, descriptions = [], []
    for index, payload in enumerate(payloads):
        try:
            data, unset = encode_message(payload)
        except CodecError as error:
            raise CodecError(f"payload {index}: {error}") from error.__cause__
        encoded.append(data)
        descriptions.append(unset)
    return encoded, descriptions


def decode_payload(data: bytes) -> Any:
    """Decode stored JSON.

    Raises:
        CodecError: the data is not valid UTF-8 JSON, is nested too deeply, or contains NaN,
            infinity or an integer of more than 4,300 digits.

    """
    if len(data) <= MAX_DIGITS or sys.get_int_max_str_digits() == MAX_DIGITS:
        try:
            return accelerated.decode(data)
        except accelerated.REJECTED:
            pass
    try:
        return _decode_exactly(data.decode())
    except json.JSONDecodeError as error:
        # These exceptions hold the whole payload, so describe them instead of chaining them.
        place = f"line {error.lineno}, column {error.colno}"
        if "\n" not in error.doc:
            place = f"character {error.pos}"
        problem = f"{error.msg.removesuffix(' at')} at {place}"
    except UnicodeDecodeError as error:
        problem = f"byte {error.start} is not UTF-8"
    except RecursionError:
        problem = "it is nested too deep"
    except _NotFiniteError:
        problem = "NaN and infinity are not valid JSON"
    except ValueError:
        problem = f"it has an integer of more than {MAX_DIGITS} digits"
    raise CodecError(f"cannot decode the payload: {problem}")


@overload
def structure(data: bytes, target: type[T]) -> T: ...
@overload
def structure(data: bytes, target: Any) -> Any: ...
def structure(data: bytes, target: Any) -> Any:
    """Decode stored JSON as the type `target`.

    Raises:
        CodecError: the data is invalid or does not match `target`. The message names the fields but
            never includes their values.

    """
    return structure_value(decode_payload(data), target)


def to_json(value: Any, annotation: Any) -> Any:
    """Convert a value to JSON types, and verify that `structure_value` restores it.

    Raises:
        CodecError: the value does not match the annotation, or would be decoded differently.

    """
    try:
        if (tree := _unconverted(value, annotation)) is not None:
            return tree
        tree = to_plain(value if annotation is Any else unstructure(value, annotation))
        if is_checked_by_encoder(value, annotation):
            return tree
        if (problem := difference(value, structure_value(tree, annotation))) is None:
            return tree
    except CodecError:
        raise
    except RecursionError:
        problem = "it is nested too deep"
    except Exception as error:  # noqa: BLE001 - reading or comparing an object can raise anything.
        problem = f"{type(error).__name__} while reading it"
    raise CodecError(
        f"cannot encode the value as {name_of(annotation)}: {problem}; convert the value or "
        "annotate its exact type"
    )


def _unconverted(value: Any, annotation: Any) -> Any:
    """Return a copy of a value that is its own JSON form and matches its annotation, or `None`."""
    if accelerated.is_json_type(annotation) and (tree := quick_copy(value)) is not None:
        return None if accelerated.convert(tree, annotation) is None else tree
    return None


def check_decodable(annotation: Any) -> None:
    """Verify that payloads can be decoded as an annotation.

    Raises:
        TypeError: the annotation, or a part of it, is unsupported or cannot be resolved.

    """
    try:
        build_hooks(annotation, [], decoder)
    except Exception as error:
        raise TypeError(
            f"cannot decode a payload as {name_of(annotation)}: {error}; use JSON types, UUID, "
            "Decimal, dates, enums, dataclasses, attrs classes or pydantic models, or add the "
            "class with register_type"
        ) from error


class _NotFiniteError(ValueError):
    pass


def _refuse_constant(_: str) -> Any:
    raise _NotFiniteError


def _exact_int(digits: str) -> int:
    # Unlike `int`, `Decimal` ignores the limit of `sys.set_int_max_str_digits`.
    if len(digits.lstrip("-")) > MAX_DIGITS:
        raise ValueError
    return int(Decimal(digits))


def _exact_text(tree: Any) -> str:
    if type(tree) is dict:
        pairs = (f"{_text(key)}:{_exact_text(item)}" for key, item in tree.items())
        return "{" + ",".join(pairs) + "}"
    if type(tree) is list:
        return "[" + ",".join(map(_exact_text, tree)) + "]"
    if type(tree) is int:
        return format(Decimal(tree), "f")
    return _text(tree)


# Skip the check for circular references, because `encoder_for` has already ruled them out.
_text = json.JSONEncoder(
    ensure_ascii=False, check_circular=False, allow_nan=False, separators=(",", ":")
).encode
_decode_exactly = json.JSONDecoder(parse_constant=_refuse_constant, parse_int=_exact_int).decode
