"""msgspec changes neither the stored bytes nor the decoded values."""

import json
import math
import random
import subprocess
import sys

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


def test_numbers():
    """Each number is spelled as the json module spells it, and comes back exactly."""
    for number in numbers(5000):
        data = encode_payload([number])
        assert data == standard([number])
        assert repr(decode_payload(data)) == repr([number])


def test_every_character():
    """Keys and strings are escaped as the json module escapes them."""
    text = "".join(map(chr, (*range(0xD800), *range(0xE000, 0x110000))))
    assert encode_payload({text: text}) == standard({text: text})
    assert decode_payload(standard({text: text})) == {text: text}


@pytest.mark.parametrize(
    "data",
    [b' {"a": 1, "b": 0, "a": 2}\n', b'"\\ud800"', b'"\\ud83d\\ude00"', b"-0", b"1E2", b"1e-999"],
)
def test_json_from_other_writers(data):
    """Text that alkstore would not write is read as the json module reads it."""
    assert repr(decode_payload(data)) == repr(json.loads(data))


@pytest.mark.parametrize("number", [math.nan, math.inf, -math.inf])
def test_non_finite_numbers_do_not_become_null(number):
    """They are rejected at any depth."""
    for value in (number, [number], {"a": [1.5, {"b": number}]}):
        with pytest.raises(CodecError, match="not finite"):
            encode_payload(value)


def test_without_msgspec():
    """Interpreters that cannot install it use the json module."""
    program = (
        "import sys; sys.modules['msgspec'] = None\n"
        "from alkstore_core.payload import decode_payload, encode_payload\n"
        "sys.stdout.buffer.write(encode_payload(decode_payload(sys.stdin.buffer.read())))"
    )
    data = standard({"é": [1, 0.5, None]})
    assert subprocess.check_output([sys.executable, "-c", program], input=data) == data
