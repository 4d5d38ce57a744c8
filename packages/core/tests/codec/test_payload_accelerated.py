"""msgspec changes neither the stored bytes nor the decoded values."""

import json
import math
import random

import pytest

from alkstore_core import CodecError
from alkstore_core.payload import decode_payload, encode_payload


def standard(value):
    """Encode a value with the json module."""
    return json.dumps(value, ensure_ascii=False, separators=(",", ":")).encode()


def numbers(rounds):
    """Yield edge cases, then random numbers."""
    rng = random.Random(0)
    yield from (0.0, -0.0)
    for edge in (*(2.0**n for n in range(-30, 70)), *(10.0**n for n in range(-8, 24))):
        yield from (edge, -edge, math.nextafter(edge, 0), math.nextafter(edge, math.inf))
    for bits in (31, 53, 63, 64, 65, 128, 14_000):
        yield from (sign * (2**bits + step) for sign in (1, -1) for step in (-1, 0, 1))
    for _ in range(rounds):
        yield rng.uniform(-1, 1) * 10 ** rng.randint(-6, 18)
        yield round(rng.uniform(0, 1e6), 2)
        # These can lie exactly between two shortest spellings.
        yield rng.getrandbits(53) / 2 ** rng.randint(0, 12)
        yield rng.choice((1, -1)) * rng.getrandbits(rng.randint(60, 70))


def test_numbers_are_encoded_like_the_json_module():
    """Integers and floats are encoded exactly as the json module encodes them, and decode to the
    same value.
    """
    for number in numbers(5000):
        data = encode_payload([number])
        assert data == standard([number])
        assert repr(decode_payload(data)) == repr([number])


@pytest.mark.slow
def test_every_character_is_encoded_like_the_json_module():
    """Every Unicode character in a payload's keys and strings is escaped as the json module escapes
    it.
    """
    text = "".join(map(chr, (*range(0xD800), *range(0xE000, 0x110000))))
    assert encode_payload({text: text}) == standard({text: text})
    assert decode_payload(standard({text: text})) == {text: text}


@pytest.mark.parametrize(
    "data",
    [b' {"a": 1, "b": 0, "a": 2}\n', b'"\\ud800"', b'"\\ud83d\\ude00"', b"-0", b"1E2", b"1e-999"],
)
def test_unusual_json_is_decoded_like_the_json_module(data):
    """Valid JSON that alkstore would not write, such as duplicate keys, is decoded as the json
    module decodes it.
    """
    assert repr(decode_payload(data)) == repr(json.loads(data))


@pytest.mark.parametrize("number", [math.nan, math.inf, -math.inf])
def test_non_finite_numbers_are_rejected(number):
    """Encoding a payload that is or contains NaN or an infinity raises `CodecError`. The number is
    not silently stored as `null`, which is how the msgspec library would encode it.
    """
    for value in (number, [number], {"a": [1.5, {"b": number}]}):
        with pytest.raises(CodecError, match="not finite"):
            encode_payload(value)
