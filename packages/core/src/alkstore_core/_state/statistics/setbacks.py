"""The record in which a worker says why its attempts fail, and which of its jobs keep snoozing.

The history has only counts. Each worker overwrites its own record, so writers never contend, and
the record outlives the worker. It only refers to the jobs' errors, because deleting a job must
delete those too.
"""

from __future__ import annotations

import json
import re
from collections import Counter
from typing import TYPE_CHECKING, Any, Final, NamedTuple, TypeVar

from attrs import asdict, evolve, fields_dict, frozen

from alkstore_core._state.statistics.minutes import HOUR
from alkstore_core._store.job_records.history import READ, TruncatedJson, fields_of
from alkstore_core._store.records import PAGE, record
from alkstore_core.support.stored_names import SETBACKS_PREFIX

if TYPE_CHECKING:
    from collections.abc import Iterable, Sequence

    from alkstore_core._store.records import Records
    from alkstore_core.spi import RecordWrite

T = TypeVar("T")

KEEP_S: Final = 2 * HOUR
"""How long a failure is remembered. This is twice the longest backoff by default."""
LATEST_S: Final = 600
"""The commonest error is that of so many seconds before the last failure."""
RECOVERED: Final = 5
"""How many successes in a row show that a run of failures has ended."""
LATE_S: Final = 60
"""A job is taken to have stopped snoozing if it has not done so again this long after its time."""
OWN_MINUTES: Final = 15
"""How many minutes of its own history a worker reports."""
SUPERVISOR: Final = "supervisor"
LOST_CLAIM: Final = "lost-claim"
"""Stands in for the key of an error's record, which an attempt without a claim cannot store."""
NO_ERROR: Final = "no-error"
"""Likewise, for a dead job whose last attempt has left no error."""

_WITHOUT_RECORD: Final = {
    LOST_CLAIM: "the job's claim expired before its outcome was saved",
    NO_ERROR: "max attempts exceeded with no error: a job crashes its worker or retries silently",
}
_USUAL_LENGTH: Final = 65_536
_LINE: Final = 200
_LAST_ESCAPE: Final = re.compile(r"\\+\w{0,5}$")
_NUMBER_OR_ID: Final = re.compile(r"\b[\w-]*\d[\w-]*")


@frozen(kw_only=True)
class Failures:
    """The latest failed attempts of a stored queue, or of a task with a `shared_name`."""

    name: str
    since: int
    """The time of the first failure after the last success."""
    at: int
    successes: int
    """The successes after the last failure, up to `RECOVERED`."""
    is_final: bool
    """False if the last failure is known to be retried."""
    is_expected: bool
    """Whether the function mostly asks for retries, or catches the failures of its steps."""
    pattern: str
    """A digest of the commonest `error_pattern`."""
    pattern_count: int
    example: str
    """The key of the record of such an error, or an empty text."""
    # An old record has none of the following.
    is_deliberate: bool = False
    """Whether the function mostly raises `Fail`."""
    began: int | None = None
    """The time of the first failure after the last long run of successes."""
    successes_between: int = 0
    """The successes between `began` and `at`."""
    jobs: int = 0
    """How many different jobs the latest failures had."""
    process: str = ""
    """The `WorkerInfo.id` of the worker, or `SUPERVISOR`."""
    host: str = ""
    supervisor: int | None = None
    """The process id of the supervisor that would replace the process."""
    serial: int = 0
    """How many processes that supervisor had started before."""
    minutes: Sequence[Sequence[int]] = ()
    """What the process has last added to the history: each minute, followed by its `Totals`."""


@frozen(kw_only=True)
class Snoozes:
    """A job that a worker has seen snooze several times."""

    queue: str
    job_id: int
    ref: str
    count: int
    since: int
    due: int
    is_postponed: bool
    """Whether the worker cannot run the job, and has stored why as its last error."""
    jobs: int
    """How many of the queue's jobs keep snoozing."""


@frozen(kw_only=True)
class Deaths:
    """The jobs of one name that have died on a worker, other than by a deliberate `Fail`."""

    name: str
    times: Sequence[Sequence[int]]
    """For up to a minute each, the time of the first and of the last death, and their number."""
    example: str
    """The key of the record of the last error."""


class Reports(NamedTuple):
    """The setbacks of all workers."""

    failures: dict[str, list[Failures]]
    deaths: dict[str, list[Deaths]]
    snoozes: list[Snoozes]
    """The jobs that still snooze, oldest first."""


def setbacks_record(
    writer: str,
    failures: Sequence[Failures],
    deaths: Sequence[Deaths],
    snoozes: Sequence[Snoozes],
    now: int,
) -> RecordWrite:
    """Build one worker's record."""
    value = {
        "failures": [asdict(each, recurse=False) for each in failures],
        "deaths": [asdict(each, recurse=False) for each in deaths],
        "snoozes": [*map(asdict, snoozes)],
    }
    ttl = max([KEEP_S, *(each.due + LATE_S - now for each in snoozes)])
    return record(SETBACKS_PREFIX + writer, value, ttl)


async def read_setbacks(records: Records) -> Reports:
    """Read the records of all workers, including those that have stopped."""
    found = Reports({}, {}, [])
    async for stored in records.scan(SETBACKS_PREFIX, usual=_USUAL_LENGTH):
        value = json.loads(stored.value)
        for each in value["failures"]:
            found.failures.setdefault(each["name"], []).append(_decoded(Failures, each))
        for each in value.get("deaths", ()):
            found.deaths.setdefault(each["name"], []).append(_decoded(Deaths, each))
        listed = (_decoded(Snoozes, each) for each in value["snoozes"])
        found.snoozes.extend(each for each in listed if each.due + LATE_S > stored.read_at)
    found.snoozes.sort(key=lambda each: each.since)
    return found


async def read_examples(records: Records, keys: Iterable[str]) -> dict[str, str]:
    """Return the first line of each error whose record still exists, by key."""
    found = dict(_WITHOUT_RECORD)
    wanted = sorted({key for key in keys if key and key not in found})
    for start in range(0, len(wanted), PAGE):
        for stored, _ in await records.reader().get_previews(wanted[start : start + PAGE], READ):
            error = fields_of(stored.value)["error"]
            text = _start_of(error) if isinstance(error, TruncatedJson) else error
            found[stored.key] = first_line(text)
    return found


def first_line(error: str) -> str:
    """Return the start of an error, for a finding."""
    return error.lstrip()[:_LINE].partition("\n")[0]


def error_pattern(error: str) -> str:
    """Return what errors have in common if they differ only in numbers and ids."""
    return _NUMBER_OR_ID.sub("#", first_line(error))


def _start_of(truncated: str) -> str:
    """Decode a JSON string that lacks its end, without an escape that may have been cut."""
    return str(json.loads(_LAST_ESCAPE.sub("", truncated) + '"'))


def merged(reports: Sequence[Failures]) -> Failures | None:
    """Return the latest of several workers' reports, with the commonest error of them all."""
    if not reports:
        return None
    reports = sorted(reports, key=lambda each: each.at, reverse=True)
    latest = [each for each in reports if each.at >= reports[0].at - LATEST_S]
    counts = Counter[str]()
    for each in latest:
        counts[each.pattern] += each.pattern_count
    commonest = max(latest, key=lambda each: counts[each.pattern])
    return evolve(latest[0], example=commonest.example, is_expected=commonest.is_expected)


def _decoded(kind: type[T], value: dict[str, Any]) -> T:
    """Leave out the fields that a later release has added."""
    return kind(**{name: value[name] for name in fields_dict(kind) if name in value})  # type: ignore[arg-type]
