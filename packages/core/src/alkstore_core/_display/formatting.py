"""Time and payload formatting shared by the command line and the status page."""

from __future__ import annotations

import re
from typing import TYPE_CHECKING, Final

from alkstore_core._state.frameworks import deliveries_of, task_and_retries
from alkstore_core.payload import decode_payload

if TYPE_CHECKING:
    from alkstore_core.fleet._values import Frame
    from alkstore_core.values import Job

BODY_LIMIT: Final = 64 * 1024
"""How much of a payload is shown: in characters for formatted JSON, otherwise in bytes."""

_UNITS: Final = (("d", 86_400), ("h", 3_600), ("m", 60), ("s", 1))
_RUN_UNITS: Final = ((3600, "h"), (60, "min"), (1, "s"), (0.001, "ms"))
_PART: Final = re.compile(r'"(?:[^"\\]|\\.)*+"|[\[\]{},:]|[^\s\[\]{},:"]+')
_OPENING: Final = frozenset("[{")
_CLOSING: Final = frozenset("]}")


def since(job: Job, standing: str) -> int | None:
    """Return the time to show next to a job's status, `standing`.

    That is the claim's deadline for a claimed job, the time of death for a dead one, the expiry for
    an expired one, and otherwise `run_at`.
    """
    if standing in {"processing", "lapsed"}:
        return job.claim_expires_at
    if standing == "dead":
        return job.died_at
    return job.expires_at if standing == "expired" else job.run_at


def age(seconds: int | None) -> str:
    """Format a duration with its two largest units, or `-` for `None`."""
    if seconds is None:
        return "-"
    parts: list[tuple[int, str]] = []
    rest = max(seconds, 0)
    for unit, size in _UNITS:
        count, rest = divmod(rest, size)
        if count or (parts and len(parts) < 2):  # noqa: PLR2004 - two units are shown.
            parts.append((count, unit))
    return "".join(f"{count}{unit}" for count, unit in parts[:2] if count) or "0s"


def some(number: int, thing: str) -> str:
    """Format a count with a singular or plural noun, such as `2 jobs`."""
    return f"{number} {thing}" if number == 1 else f"{number} {thing}s"


def attempts(job: Job, separator: str = " of ") -> str:
    """Format a job's attempts. Those of a message are deliveries, which its retries do not use."""
    if (found := task_and_retries(job.payload)) is None:
        return f"{job.attempts}{separator}{job.max_attempts}"
    text = f"{deliveries_of(job, found[1])}{separator}{job.max_attempts} deliveries"
    return f"retry {found[1]}, {text}" if found[1] else text


def run_time(seconds: float | None) -> str | None:
    """Format a run time, such as `4.2 ms`, `38 s` or `2.5 min`."""
    if seconds is None:
        return None
    size, unit = next((each for each in _RUN_UNITS if seconds >= each[0]), _RUN_UNITS[-1])
    value = seconds / size
    return f"{value:.{1 if value < 10 else 0}f} {unit}"  # noqa: PLR2004 - two digits.


def percent(share: float | None) -> str | None:
    """Format a fraction as a percentage, never rounding it to `0%` or `100%`."""
    if share is None:
        return None
    if share in {0, 1}:
        return f"{share:.0%}"
    return "<0.1%" if share < 0.001 else f"{min(share, 0.999):.1%}"  # noqa: PLR2004 - one decimal.


def shown(text: str) -> str:
    """Replace unprintable characters with backslash escapes.

    These include terminal escapes, newlines, bidirectional controls and lone surrogates.
    """
    if text.isprintable():
        return text
    return "".join(
        sign if sign.isprintable() else sign.encode("unicode_escape").decode() for sign in text
    )


def frame_text(frame: Frame) -> str:
    """Format a frame as one escaped line, such as `/app/shop.py:12 in charge`."""
    return shown(f"{frame.file}:{frame.line} in {frame.function}")


def laid_out(payload: bytes) -> tuple[str, bool]:
    """Return indented JSON, and whether it was truncated at `BODY_LIMIT`.

    Only whitespace changes. Numbers, strings and keys appear exactly as stored, even a number that
    Python cannot represent, such as 1e999.

    Raises:
        CodecError: `decode_payload` rejects the payload.

    """
    decode_payload(payload)
    # Stop at the limit: a small but deeply nested payload could become megabytes of indentation.
    pieces: list[str] = []
    length = level = 0
    last = ""
    for found in _PART.finditer(payload.decode()):
        part = found[0]
        level -= part in _CLOSING
        if last == "," or (last in _OPENING) is not (part in _CLOSING):
            pieces.append("\n" + "  " * level)
            length += len(pieces[-1])
        pieces.append(": " if part == ":" else part)
        length += len(pieces[-1])
        if length > BODY_LIMIT:
            return "".join(pieces)[:BODY_LIMIT], True
        level += part in _OPENING
        last = part
    return "".join(pieces), False


def progress_text(progress: float) -> str:
    """Format a job's progress. Only complete work is 100%."""
    return f"{min(progress, 0.99) if progress < 1 else 1:.0%}"
