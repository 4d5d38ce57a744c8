"""Template filters that format times, durations, numbers and payloads."""

from __future__ import annotations

import codecs
import html
import json
import re
from datetime import UTC, datetime, timedelta
from typing import Final, Literal
from urllib.parse import quote, urlencode

from attrs import frozen
from markupsafe import Markup

from alkstore_core._display.formatting import BODY_LIMIT, laid_out
from alkstore_core._state.frameworks import call_in, shown_payload
from alkstore_core.errors import CodecError
from alkstore_core.support.names import outbox_behind, split_task_queue

EXCERPT: Final = 160

_LONG: Final = 28
"""Words of up to this many characters fit on a phone's line, even in a heading."""
_WORD_BREAK: Final = Markup("<wbr>")
_SEPARATOR: Final = re.compile(r"(?<=[._/:])(?=[^\W_])|(?=@)")
_UNITS: Final = ((86_400, "d"), (3_600, "h"), (60, "min"), (1, "s"))
_BIDI_CONTROL: Final = re.compile(r"[\u061c\u200e\u200f\u202a-\u202e\u2066-\u2069]")
_LATEST: Final = 253_402_300_799
"""The last second of the year 9999, the latest time that `datetime` supports."""


@frozen(kw_only=True)
class Body:
    """A payload formatted for display. `cut` is set if it was truncated."""

    text: str
    form: str
    size: int
    cut: bool


def duration(seconds: int) -> str:
    """Format a duration with its two largest units: `45 s`, `3 h 20 min`, `12 d 4 h`."""
    left = abs(seconds)
    parts: list[str] = []
    for size, unit in _UNITS:
        count, left = divmod(left, size)
        if count:
            parts.append(f"{count:,} {unit}")
        elif parts:
            break
    return " ".join(parts[:2]) or "0 s"


def distance(moment: float, now: int) -> str:
    """Format a time relative to now: `3 min ago`, `in 2 h 5 min`, `now`."""
    ahead = int(moment) - now
    if not ahead:
        return "now"
    return f"in {duration(ahead)}" if ahead > 0 else f"{duration(ahead)} ago"


def calendar(moment: float) -> str:
    """Format a Unix time in UTC, with any milliseconds, or as a number if it is out of range."""
    if 0 <= moment <= _LATEST:
        # On Windows, `fromtimestamp` fails after the year 3000.
        time = datetime(1970, 1, 1, tzinfo=UTC) + timedelta(seconds=moment)
        text = time.isoformat(" ", "milliseconds")
        return text.removesuffix("+00:00").removesuffix(".000")
    return f"unix {moment}"


def as_json(value: object) -> bytes:
    """Encode a JSON value, so that it can be shown like a payload."""
    return json.dumps(value, ensure_ascii=False).encode(errors="backslashreplace")


def excerpt(payload: bytes) -> str:
    """The beginning of a payload, on one line."""
    return shortened(shown_payload(payload)[: 4 * EXCERPT + 4].decode(errors="replace"))


def shortened(text: str) -> str:
    """The beginning of a text, on one line."""
    line = " ".join(text[: 4 * EXCERPT].split())
    return line if len(line) <= EXCERPT else line[: EXCERPT - 1] + "…"


def breakable(text: str) -> Markup:
    """Escape a text, and let its long words wrap at separators such as dots and underscores.

    Unlike a zero-width space, `<wbr>` is not copied and does not affect the browser's search.
    """
    words = text.split(" ")
    return Markup(" ").join(_separated(word) if len(word) > _LONG else word for word in words)


def long_name(name: str) -> Markup:
    """Escape a name. In a long one, mark the module and named queue, so that the rest stands out.

    Names are never shortened, because two tasks can differ in any part.
    """
    if len(name) <= _LONG:
        return breakable(name)
    task, queue = split_task_queue(name)
    module, dot, last = task.rpartition(".")
    marked = _separated(last)
    if dot:
        marked = Markup('<span class="module">{}.</span><wbr>').format(_separated(module)) + marked
    if queue:
        marked += Markup('<wbr><span class="route">@{}</span>').format(_separated(queue))
    return Markup('<span class="long">{}</span>').format(marked)


def short_name(name: str) -> str:
    """Return a long name without its module, for a button that is next to the full name."""
    return name if len(name) <= _LONG else split_task_queue(name)[0].rpartition(".")[2] or name


def _separated(word: str) -> Markup:
    return _WORD_BREAK.join(_SEPARATOR.split(word))


def called_task(payload: bytes) -> str | None:
    """Return the task that a Celery message calls, or `None` for any other payload."""
    return call.task if (call := call_in(payload)) else None


def sentence(text: str) -> str:
    """Capitalize the first letter of a message, and leave the others as they are."""
    return text[:1].upper() + text[1:]


def body(payload: bytes) -> Body:
    """Format a payload as indented JSON, plain text or hex, whichever applies first.

    A payload above `BODY_LIMIT` bytes is truncated and not indented.
    """
    size = len(payload)
    if size <= BODY_LIMIT:
        try:
            text, cut = laid_out(payload)
        except CodecError:
            pass  # Not JSON, so show it as text or hex.
        else:
            return Body(text=text, form="JSON", size=size, cut=cut)
    head = payload[:BODY_LIMIT]
    try:
        # Truncation can split a UTF-8 character. The incremental decoder ignores an incomplete last
        # character, so that truncated text is not mistaken for binary data.
        text = codecs.getincrementaldecoder("utf-8")().decode(head, final=size <= BODY_LIMIT)
    except UnicodeDecodeError:
        head = head[: BODY_LIMIT // 4]
        return Body(text=head.hex(" ", -4), form="bytes, in hex", size=size, cut=len(head) < size)
    return Body(text=text, form="text", size=size, cut=size > BODY_LIMIT)


def escape_bidi(page: str) -> str:
    """Replace bidirectional controls with visible escapes, so that they cannot reorder text."""
    return _BIDI_CONTROL.sub(lambda match: f"\\u{ord(match[0]):04x}", page)


def form_value(text: str) -> str:
    """HTML-escape a hidden field's value, writing bidirectional controls as character references.

    Otherwise `escape_bidi` would replace them, and the form would submit a different value.
    """
    return _BIDI_CONTROL.sub(lambda match: f"&#{ord(match[0])};", html.escape(text))


def kind_and_name(stored: str) -> tuple[Literal["queue", "outbox"], str]:
    """Return the kind and user-facing name of the queue or outbox with this stored queue name."""
    outbox = outbox_behind(stored)
    return ("queue", stored) if outbox is None else ("outbox", outbox)


def url(page: str, **parameters: object) -> str:
    """Build a relative link to a page, which works wherever the application is mounted."""
    query = urlencode(
        {name: value for name, value in parameters.items() if value is not None},
        doseq=True,
        quote_via=quote,
    )
    return f"{page}?{query}" if query else page
