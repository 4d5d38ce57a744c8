"""Formatting of durations, times, payloads and names on the status page."""

from __future__ import annotations

import html
import json
import re
import sys

import pytest

from alkstore_core.web import _filters as shown


@pytest.mark.parametrize(
    ("seconds", "text"),
    [
        (0, "0 s"),
        (59, "59 s"),
        (60, "1 min"),
        (61, "1 min 1 s"),
        (3_600, "1 h"),
        (3_661, "1 h 1 min"),
        (86_405, "1 d"),
        (-90_061, "1 d 1 h"),
        (2**63 - 1, "106,751,991,167,300 d 15 h"),
    ],
)
def test_a_duration_is_shown_in_its_two_largest_units(seconds, text):
    """`duration` formats a number of seconds in its largest unit and the next smaller one, so 3,661
    becomes `1 h 1 min`. A negative number is shown without its sign.
    """
    assert text == shown.duration(seconds)


@pytest.mark.parametrize(("moment", "text"), [(100, "now"), (40, "1 min ago"), (105, "in 5 s")])
def test_a_time_is_shown_relative_to_now(moment, text):
    """`distance` describes a time relative to the present, as in "now", "1 min ago" or "in 5 s"."""
    assert text == shown.distance(moment, 100)


@pytest.mark.parametrize(
    ("moment", "text"),
    [
        (0, "1970-01-01 00:00:00"),
        (253_402_300_799, "9999-12-31 23:59:59"),
        (253_402_300_800, "unix 253402300800"),
        (2**63 - 1, f"unix {2**63 - 1}"),
        (-1, "unix -1"),
    ],
)
def test_a_time_is_shown_as_a_date_if_it_is_in_range(moment, text):
    """`calendar` formats a Unix timestamp for the status page. A time in the years 1970 to 9999
    becomes a UTC date and time. Any other timestamp is shown as a number, such as "unix -1".
    """
    assert text == shown.calendar(moment)


@pytest.mark.parametrize(
    ("payload", "text", "form"),
    [
        (b'{"a":[1,"\xc3\xa9"]}', '{\n  "a": [\n    1,\n    "é"\n  ]\n}', "JSON"),
        (b"[1e999]", "[\n  1e999\n]", "JSON"),
        (b"not JSON", "not JSON", "text"),
        (b"\x00\xff\x10", "00ff10", "bytes, in hex"),
        (b"\x00\xff\x10\x80\x81", "00ff1080 81", "bytes, in hex"),
        # Too deep to parse before Python 3.14, and incomplete from then on.
        (b"[" * 30_000, "[" * 30_000, "text"),
    ],
)
def test_a_payload_is_shown_as_json_or_text_or_hex(payload, text, form):
    """`body` formats a payload for the status page: JSON is indented, other text is unchanged, and
    binary data is shown in hex.
    """
    assert shown.Body(text=text, form=form, size=len(payload), cut=False) == shown.body(payload)


@pytest.mark.parametrize(
    "payload",
    [
        b'"' + b"x" * 10**6 + b'"',
        b"[" * 400 + b",".join([b"1"] * 20_000) + b"]" * 400,
        "é".encode() * 50_000,
        b"x" + "é".encode() * 50_000,
        b"\xff" * 10**6,
    ],
)
def test_a_long_payload_is_truncated(payload):
    """`body` formats a payload for the status page. If the text would be longer than `BODY_LIMIT`
    characters, including any JSON indentation, it is cut to fit. The cut never splits a multi-byte
    character.
    """
    body = shown.body(payload)
    assert body.cut
    assert 1_000 < len(body.text) <= shown.BODY_LIMIT
    assert "\ufffd" not in body.text


def test_an_integer_beyond_pythons_digit_limit_is_shown():
    """Python is set to convert integers of at most 700 digits, and a payload is an 800-digit
    integer. `body`, which formats payloads for the status page, still shows every digit.
    """
    before = sys.get_int_max_str_digits()
    sys.set_int_max_str_digits(700)
    try:
        assert "9" * 800 == shown.body(b"9" * 800).text
    finally:
        sys.set_int_max_str_digits(before)


def test_an_excerpt_is_the_start_of_the_text_on_one_line():
    """The status page shows one-line previews of long texts. `excerpt` cuts a long payload to a
    fixed number of characters, and `shortened` turns line breaks and repeated spaces into single
    spaces.
    """
    payload = json.dumps({"text": "é" * 500}, ensure_ascii=False).encode()
    assert '{"text": "ééé' == shown.excerpt(payload)[:13]
    assert shown.EXCERPT == len(shown.excerpt(payload))
    assert "a b" == shown.shortened("a\n\n   b\t")


@pytest.mark.parametrize("mark", [shown.breakable, shown.long_name])
@pytest.mark.parametrize("text", ["<b>.&amp;_{0}@<i>%s  '\"", "..", "@", "a.", "a@b.c", "é_\n"])
@pytest.mark.parametrize("repeats", [1, 30])
def test_text_with_line_break_hints_is_escaped(mark, text, repeats):
    """`breakable` and `long_name` add HTML tags such as `<wbr>` to a text, so that it can wrap on
    the status page. Given a text that itself contains HTML, they escape that HTML and lose none of
    the text.
    """
    escaped = re.sub(r'<wbr>|<span class="\w+">|</span>', "", str(mark(text * repeats)))
    assert "<" not in escaped
    assert html.unescape(escaped) == text * repeats


@pytest.mark.parametrize(
    ("name", "short"),
    [
        ("shop.pay@bank", "shop.pay@bank"),
        ("shop.billing.tasks.charge_card@bank.eu", "charge_card"),
        ("a_long_name_that_has_no_module", "a_long_name_that_has_no_module"),
        ("a.long.name.that.ends.with.a.dot.", "a.long.name.that.ends.with.a.dot."),
    ],
)
def test_short_name_shortens_only_long_task_names(name, short):
    """`short_name` reduces a long task name such as `shop.billing.tasks.charge_card@bank.eu` to
    `charge_card`. A name that is short, or has no module part to drop, is unchanged.
    """
    assert shown.short_name(name) == short
