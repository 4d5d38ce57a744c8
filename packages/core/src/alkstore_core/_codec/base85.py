"""Convert bytes to and from the text of `base64.b85encode`, several times faster.

Base85 writes each 4 bytes as a number of 5 digits. Before Python 3.15, the standard library does
that in a Python loop. Here, the numbers of a whole block lie side by side in one large integer, far
enough apart that none overflows into the next, so each arithmetic operation converts all of them.
The standard library still converts the last few bytes, and reports invalid text.
"""

from __future__ import annotations

import base64
import contextlib
import string
from typing import Any, Final

_ALPHABET: Final = (
    f"{string.digits}{string.ascii_uppercase}{string.ascii_lowercase}!#$%&()*+-;<=>?@^_`{{|}}~"
).encode()
_TO_TEXT: Final = bytes.maketrans(bytes(range(85)), _ALPHABET)
_TO_DIGITS: Final = bytes.maketrans(_ALPHABET, bytes(range(85)))

_BLOCK: Final = 256
"""How many numbers to convert at once."""
_LOW_BYTES: Final = int.from_bytes(b"\0\0\0\0\xff" * _BLOCK)
_QUOTIENTS: Final = int.from_bytes((2**26 - 1).to_bytes(8) * _BLOCK)
_RECIPROCAL: Final = 2**38 // 85 + 1
"""`n * _RECIPROCAL >> 38` is `n // 85` for each `n` of 32 bits, and the product has 64 bits."""


def encode(value: bytes | bytearray | memoryview) -> str:
    """Return the Base85 text of a value."""
    data, size = memoryview(value or b"").tobytes(), 4 * _BLOCK
    end = len(data) - len(data) % size
    blocks = [_encode_block(data[start : start + size]) for start in range(0, end, size)]
    return b"".join([*blocks, base64.b85encode(data[end:])]).decode()


def decode(text: Any) -> bytes:
    """Return the bytes that Base85 text stands for.

    Raises:
        TypeError: It is not text.
        ValueError: The text is not Base85.

    """
    if isinstance(text, str) and len(text) >= (size := 5 * _BLOCK):
        with contextlib.suppress(ValueError):
            data, end = text.encode(), len(text) - len(text) % size
            blocks = [_decode_block(data[start : start + size]) for start in range(0, end, size)]
            return b"".join([*blocks, base64.b85decode(data[end:])])
    return base64.b85decode(text)


def _encode_block(data: bytes) -> bytearray:
    spaced = bytearray(8 * _BLOCK)
    for place in range(4):
        spaced[4 + place :: 8] = data[place::4]
    digits = quotients = int.from_bytes(spaced)
    for place in range(4):
        quotients = (quotients * _RECIPROCAL >> 38) & _QUOTIENTS
        # Move each quotient to the next byte, where it counts 256 times instead of 85 times.
        digits += quotients * ((256 - 85) << 8 * place)
    padded, text = digits.to_bytes(8 * _BLOCK), bytearray(5 * _BLOCK)
    for place in range(5):
        text[place::5] = padded[3 + place :: 8]
    return text.translate(_TO_TEXT)


def _decode_block(text: bytes) -> bytearray:
    if text.translate(None, delete=_ALPHABET):
        raise ValueError("a character is not a digit")
    digits = int.from_bytes(text.translate(_TO_DIGITS))
    numbers = sum(((digits >> 8 * place) & _LOW_BYTES) * 85**place for place in range(5))
    data = bytearray(numbers.to_bytes(5 * _BLOCK))
    if data[::5] != bytes(_BLOCK):
        raise ValueError("a number has more than 32 bits")
    del data[::5]
    return data
