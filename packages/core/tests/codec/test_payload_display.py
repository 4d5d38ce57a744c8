"""`laid_out` indents a stored payload for display, and changes nothing but whitespace."""

import json
import re

import pytest
from hypothesis import given
from hypothesis import strategies as st

from alkstore_core import CodecError
from alkstore_core._display.formatting import BODY_LIMIT, laid_out, progress_text
from alkstore_core.payload import encode_payload

VALUES = st.recursive(
    st.none()
    | st.booleans()
    | st.integers()
    | st.floats(allow_nan=False, allow_infinity=False)
    | st.text(),
    lambda inner: st.lists(inner) | st.dictionaries(st.text(max_size=3), inner),
    max_leaves=20,
)


@pytest.mark.slow
@given(VALUES)
def test_payloads_are_indented_like_the_json_module(value):
    """`laid_out` formats a stored payload for display. For any JSON value that is short enough to
    be shown in full, it gives the same text as `json.dumps` with `indent=2`.
    """
    expected = json.dumps(value, ensure_ascii=False, indent=2)
    if len(expected) <= BODY_LIMIT:
        assert (expected, False) == laid_out(encode_payload(value))


@pytest.mark.parametrize(
    "number",
    [
        *("1e999", "-1E+999", "1e-999", "-0", "-0.0", "1.50", "1E2"),
        *("0.1000000000000000055511151231257827", "12345678901234567890.123", "9" * 4_300),
    ],
)
def test_numbers_are_shown_exactly_as_stored(number):
    """`laid_out` formats a stored JSON payload for display. It shows each number exactly as stored,
    even one such as `1e999` or `1.50` that would change if parsed as a Python float.
    """
    assert (number, False) == laid_out(number.encode())
    assert f'{{\n  "n": [\n    {number}\n  ]\n}}' == laid_out(f'{{"n":[{number}]}}'.encode())[0]


@pytest.mark.parametrize(
    "text",
    [
        r'{"a":"\u00e9 \ud800 \/ \" \\","a":[{},[ ],"[1,{:}]"],"":{"\\":null}}',
        '\t{ "a b" :\r\n[ true , false,{"c" : "x  y"} ] }\n',
        '"\\\\"',
        '"\u2028\u202e\u00a0"',
    ],
)
def test_only_whitespace_between_tokens_changes(text):
    """`laid_out` formats a stored JSON payload for display. It changes only the whitespace between
    tokens, so escapes, duplicate keys and spaces inside strings appear exactly as stored.
    """

    def parts(given):
        return re.findall(r'"(?:\\.|[^"\\])*"|\S', given)

    shown, cut = laid_out(text.encode())

    assert parts(text) == parts(shown)
    assert json.loads(text) == json.loads(shown)
    assert not cut


@pytest.mark.parametrize("wrong", ["", "NaN", "[Infinity]", "[1,]", "1 2", "9" * 4_301])
def test_invalid_json_raises_codec_error(wrong):
    """`laid_out` formats a stored JSON payload for display. It raises `CodecError` for bytes that
    are not valid JSON.
    """
    with pytest.raises(CodecError):
        laid_out(wrong.encode())


def test_only_complete_work_is_shown_as_100_percent():
    """A large batch with a few children left is not rounded up."""
    assert [*map(progress_text, (0, 0.29, 0.9999, 1))] == ["0%", "29%", "99%", "100%"]
