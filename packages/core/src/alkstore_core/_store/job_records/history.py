"""The records from which a job's timeline is built, and the copy of them that a kept job has.

In the records of attempts and checkpoints, `from` and `to` are times on the engine's clock.
"""

from __future__ import annotations

import json
import re
from typing import TYPE_CHECKING, Any, Final

from alkstore_core.support.stored_names import (
    ATTEMPT_PART,
    CHANGES_PART,
    ERROR_PART,
    JOB_PREFIX,
    LEFT_CLEAN_UPS_PART,
    MISMATCHES_PART,
    STEP_PREFIX,
)

if TYPE_CHECKING:
    from collections.abc import Iterable, Sequence

    from alkstore_core.spi import RecordWrite, Session, StoredRecord

CRASHED: Final = "worker process died: "
"""The prefix of the error that a supervisor stores on the jobs of a crashed process."""
ERROR_LENGTH: Final = 500
READ: Final = 4000
"""How many characters to read of each record.

This must cover the checkpoint's name, which can take 2,400 characters when JSON-escaped.
"""
_READ_NESTED: Final = 16 * READ
"""The same for a record with a long name. In a branch, the name is a path, and is stored twice."""
_LONG_NAME: Final = re.compile(r'\{"v": 2, "name": "(?!.{0,1000}?", "kind")')

CHANGE_STATES: Final = {
    CHANGES_PART: "excused",
    MISMATCHES_PART: "undeclared",
    LEFT_CLEAN_UPS_PART: "leftover",
}
"""The records that list mismatches, each with the state that the timeline gives those."""

_KEY: Final = re.compile(r'[{,]\s*"(\w+)":\s*')
_DECODER: Final = json.JSONDecoder()
_KEPT: Final = frozenset(
    {
        *("name", "kind", "n", "from", "to", "worker", "state", "error", "attempt", "at"),
        *("count", "until", "base", "tasks", "failed", "branch", "raised"),
        *CHANGE_STATES.values(),
    }
)
_PAGE: Final = 500

History = dict[str, dict[str, Any]]
"""The parsed records of one job, by the part of their key that follows the ref."""


class TruncatedJson(str):
    """The raw JSON text of a value that was truncated when its record was read."""

    __slots__ = ()


def fields_of(text: str) -> dict[str, Any]:
    """Parse a JSON object that may be truncated. A partial value becomes a `TruncatedJson`."""
    fields: dict[str, Any] = {}
    position = 0
    while key := _KEY.match(text, position):
        try:
            fields[key[1]], position = _DECODER.raw_decode(text, key.end())
        except (ValueError, RecursionError):
            fields[key[1]] = TruncatedJson(text[key.end() :])
            break
    return fields


def short_error(error: str | None) -> str | None:
    """Return an error as a timeline shows it. It may be a `TruncatedJson`."""
    if isinstance(error, TruncatedJson):
        return error[1 : ERROR_LENGTH + 1] + "…"
    return error[:ERROR_LENGTH] + "…" if error and len(error) > ERROR_LENGTH else error


def parse_history(records: Iterable[StoredRecord | RecordWrite]) -> History:
    """Parse the start of those of a job's records that describe a checkpoint or an attempt."""
    parts = ((each.key.split("/", 2)[2], each.value) for each in records)
    return {
        part: _parsed(part, value)
        for part, value in parts
        if "." in part or part.startswith((ATTEMPT_PART, ERROR_PART, *CHANGE_STATES))
    }


def _parsed(part: str, value: str) -> dict[str, Any]:
    if state := CHANGE_STATES.get(part):
        return {state: {name: short_error(text) for name, text in json.loads(value).items()}}
    return fields_of(value[: _READ_NESTED if _LONG_NAME.match(value) else READ])


async def read_history(session: Session, ref: str) -> History:
    """Read a job's records, without loading large values."""
    history: History = {}
    for prefix in _prefixes(ref):
        after = ""
        while page := await session.scan_previews(prefix, after, _PAGE, READ):
            cut = [each.key for each, size in page if size and _LONG_NAME.match(each.value)]
            longer = await session.get_previews(cut, _READ_NESTED) if cut else ()
            found = {each.key: each for each, _ in (*page, *longer)}
            # These cannot be parsed in part. The workflow limits their number of entries.
            for part in CHANGE_STATES:
                if found.pop(key := f"{STEP_PREFIX}{ref}/{part}", None):
                    history |= parse_history(await session.get_records((key,)))
            history |= parse_history(found.values())
            if len(page) < _PAGE:
                break
            after = page[-1].record.key
    return history


async def read_histories(session: Session, refs: Sequence[str]) -> dict[str, History]:
    """Return, by ref, what to keep of the history of each job that has one."""
    prefixes = [each for ref in refs for each in _prefixes(ref)]
    found = await session.scan_prefixes(prefixes, 1) if refs else []
    started = {first.key.split("/")[1] for each in found for first in each}
    return {ref: history_to_keep(await read_history(session, ref)) for ref in started}


def history_to_keep(history: History) -> History:
    """Return a history without values, tracebacks and lists that were too long to read."""
    return {part: _without_values(fields) for part, fields in history.items()}


def _prefixes(ref: str) -> tuple[str, str]:
    return f"{STEP_PREFIX}{ref}/", f"{JOB_PREFIX}{ref}/{ERROR_PART}"


def _without_values(fields: dict[str, Any]) -> dict[str, Any]:
    kept = {key: value for key, value in fields.items() if key in _KEPT}
    if kept.get("kind") == "race" and "raised" in kept:
        kept["value"] = fields.get("value")  # The winner's keyword.
    if "error" in kept:
        kept["error"] = short_error(kept["error"])
    if isinstance(failed := kept.get("failed"), dict):
        kept["failed"] = {index: outcome[:1] for index, outcome in failed.items()}
    kept |= {key: True for key, value in kept.items() if isinstance(value, TruncatedJson)}
    return kept | {"had_value": True} if "value" in fields else kept
