"""The headers and records of workflows and groups. They are stored data and must not change.

A waiting job is delayed far into the future. Every transaction that may end a wait also writes a
*watch*, a record that asks workers to check the job. The transaction that begins the wait writes a
watch too. Whichever of the two commits last, a worker handles its watch when both are visible, so
the job cannot miss the event that it waits for.

The *subject* of a watch is a job or a group. Crashes, expiry and deletion write no watch, so
subjects that depend on other jobs are also listed as *active*, and workers check them in turn.
A group's job writes no watch when it ends either, because its own worker then checks the group.

| Key | Value |
|---|---|
| `flow/watch/SUBJECT/NONCE` | none |
| `flow/active/group/GROUP` | the jobs that may run: `{ref: [id, concurrency]}` |
| `flow/active/job/REF/BASE` | the number of children in an unfinished `gather` |
| `line/GROUP/ID` | none; the owner is the job that waits for its turn |
| `step/REF/NAME.PART` | a part of a checkpoint |
| `step/REF/wait` | what the job last waited for |
| `step/REF/trace` | the trace context of the first run, if it is traced |
| `child/REF` | the result of a child, owned by its parent |
"""

from __future__ import annotations

import json
from typing import TYPE_CHECKING, Any, Final, Literal

from alkstore_core._records import channel, new_id
from alkstore_core._state.keys import digest
from alkstore_core.errors import InvalidArgument
from alkstore_core.headers import is_ref
from alkstore_core.spi import RecordWrite

if TYPE_CHECKING:
    from collections.abc import Iterable, Mapping

    from alkstore_core.spi import Session, StoredRecord
    from alkstore_core.values import Job

PARENT_HEADER: Final = "alkstore-parent"
GROUP_HEADER: Final = "alkstore-group"
CONCURRENCY_HEADER: Final = "alkstore-group-concurrency"
RATE_HEADER: Final = "alkstore-group-rate"
HEADERS: Final = frozenset({PARENT_HEADER, GROUP_HEADER, CONCURRENCY_HEADER, RATE_HEADER})

FLOWS: Final = "flow/"
ACTIVE: Final = "flow/active/"
WATCHES: Final = "flow/watch/"
LINES: Final = "line/"
STEPS: Final = "step/"
CHILDREN: Final = "child/"
WATCH_CHANNEL: Final = channel("watch")

GROUP: Final = "group/"
JOB: Final = "job/"

_YEAR_S: Final = 365 * 86_400
FOREVER_S: Final = 100 * _YEAR_S
"""The delay of a workflow that waits without a time limit."""
IN_LINE_S: Final = 2000 * _YEAR_S
"""The delay of a job that waits for its group. It exceeds `FOREVER_S`, to tell the two apart."""

COPIED: Final = "-"
"""Marks the id of a group's waiting job as copied from another database. It sorts before digits."""

MAX_VALUE_BYTES: Final = 2**20
MAX_JOB_BYTES: Final = 16 * 2**20
MAX_NAME: Final = 200

Part = Literal["value", "tries", "until", "signal", "children", "again"]


def group_of(headers: Mapping[str, str] | None) -> str | None:
    """Return `group/DIGEST` for the group that these headers name, or `None` if there is none."""
    name = headers.get(GROUP_HEADER) if headers else None
    return None if name is None else GROUP + digest(name)


def parent_of(job: Job) -> str | None:
    """Return the ref of the workflow that started a job."""
    ref = job.headers.get(PARENT_HEADER) if job.headers else None
    return ref if ref and is_ref(ref) else None


def subjects_of(job: Job) -> list[str]:
    """Return a job's parent and group as `job/REF` and `group/DIGEST`, if it has them.

    Workers must check these when the job ends, because they may then be able to continue.
    """
    parent, group = parent_of(job), group_of(job.headers)
    return [subject for subject in (parent and JOB + parent, group) if subject]


def subject_in(key: str) -> str:
    """Return the `job/REF` or `group/DIGEST` part of a `flow/watch/` or `flow/active/` key."""
    return "/".join(key.split("/")[2:4])


def watch(subject: str) -> RecordWrite:
    """Build a record that asks workers to check a job or group.

    Each such record has a unique key, so transactions that write them never conflict.
    """
    nonce = new_id()
    return RecordWrite(f"{WATCHES}{subject}/{nonce}", "null", nonce)


async def announce(
    session: Session, subjects: Iterable[str], others: Iterable[RecordWrite] = ()
) -> None:
    """Write records that ask workers to check these jobs or groups, and notify the workers.

    The records in `others` are written too, unless `subjects` is empty.
    """
    if watches := [watch(subject) for subject in set(subjects)]:
        await session.put_records([*watches, *others])
        await session.signal((WATCH_CHANNEL,))


def line(group: str) -> str:
    """Return the key prefix of the records that list a group's waiting jobs in order."""
    return f"{LINES}{group.removeprefix(GROUP)}/"


def place(group: str, ref: str, job_id: int) -> RecordWrite:
    """Build the record that adds a job to its group's list of waiting jobs.

    The keys sort by job id, so if job A commits before job B is enqueued, A comes first.
    """
    return RecordWrite(f"{line(group)}{job_id:019d}", "null", ref, None, ref)


def is_in_line(job: Job, now: int) -> bool:
    """Return whether a job is delayed until its group allows it to start."""
    return job.run_at - now > IN_LINE_S // 2 and job.standing(now) == "delayed"


def is_parked(job: Job, now: int) -> bool:
    """Return whether a job is delayed indefinitely, until a signal, child or group resumes it."""
    return job.run_at - now > FOREVER_S // 2 and job.standing(now) == "delayed"


def still_waits(job: Job, wait: Mapping[str, Any], now: int) -> bool:
    """Return whether a job's delay is still the one that `wait` records, not a later retry's."""
    return job.standing(now) == "delayed" and job.run_at >= int(wait["until"])


def has_ended(job: Job | None, now: int) -> bool:
    """Return whether a job is gone, dead or expired."""
    return job is None or job.standing(now) in {"dead", "expired"}


def steps(ref: str) -> str:
    """Return the key prefix of a job's checkpoint records."""
    return f"{STEPS}{ref}/"


def step(ref: str, name: str, part: Part) -> str:
    """Return the key of one of a checkpoint's records, such as its value or its deadline."""
    return f"{steps(ref)}{digest(name)}.{part}"


def wait(ref: str) -> str:
    """Return the key of the record that says what a suspended job is waiting for."""
    return f"{steps(ref)}wait"


def fan_outs(ref: str) -> str:
    """Return the key prefix of the records that mark a job's unfinished `gather` calls."""
    return f"{ACTIVE}{JOB}{ref}/"


def fan_out(ref: str, base: str, count: int) -> RecordWrite:
    """Build the record that marks a `gather` of job `ref` as unfinished, with its child count."""
    return RecordWrite(fan_outs(ref) + base, str(count), base)


def new_base() -> str:
    """Generate the prefix that the refs of all the children of one `gather` share."""
    return new_id()[:26]


def child(base: str, index: int) -> str:
    """Return the ref of child number `index` of the `gather` whose ref prefix is `base`."""
    return f"{base}{index:06x}"


def for_copy(stored: StoredRecord) -> StoredRecord:
    """Convert a record for a copy of the database, in which the jobs get new ids.

    A group's waiting jobs keep their order. In the list of a group's jobs that may run, each id
    becomes 0, which matches any job with the right ref.
    """
    if stored.key.startswith(LINES):
        group, _, position = stored.key.rpartition("/")
        return stored._replace(key=f"{group}/{COPIED}{position}")
    if stored.key.startswith(ACTIVE + GROUP):
        released = {ref: [0, limit] for ref, (_, limit) in json.loads(stored.value).items()}
        return stored._replace(value=json.dumps(released))
    return stored


def check_size(text: str) -> str:
    """Return JSON text unchanged if it is short enough to be saved.

    Raises:
        InvalidArgument: It is too long.

    """
    if (size := len(text.encode())) > MAX_VALUE_BYTES:
        raise InvalidArgument(
            f"the value is {size} bytes of JSON and the limit is {MAX_VALUE_BYTES}; store it "
            "elsewhere and pass its id"
        )
    return text
