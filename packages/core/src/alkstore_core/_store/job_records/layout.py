"""Build the keys and records of workflows and groups. They are stored data and must not change.

Every transaction that may end a wait writes a *watch*, a record that asks workers to check a job or
a group, its *subject*. The transaction that begins the wait writes a watch too. Whichever of the
two commits last, a worker handles its watch when both are visible, so the job cannot miss the event
that it waits for. A subject that must be checked at a certain time gets a *due* record.
"""

from __future__ import annotations

import json
from typing import TYPE_CHECKING, Final

from alkstore_core._store.job_records.ids import channel, digest, new_id, ref_of
from alkstore_core._store.job_records.ids import parent_of as parent_of  # noqa: PLC0414 - used through this module
from alkstore_core.errors import InvalidArgument
from alkstore_core.spi import RecordWrite
from alkstore_core.support.stored_names import (
    ACTIVE_PREFIX,
    BATCH_HEADER,
    CONCURRENCY_HEADER,
    GROUP_HEADER,
    LINE_PREFIX,
    PARENT_HEADER,
    RATE_HEADER,
    RECHECK_PREFIX,
    STEP_PREFIX,
    WAIT_PART,
    WATCH_PREFIX,
    CheckpointPart,
)

if TYPE_CHECKING:
    from collections.abc import Iterable, Mapping

    from alkstore_core.spi import Session, StoredRecord
    from alkstore_core.values import Job

WATCH_CHANNEL: Final = channel("watch")
SIGNALLED_AT: Final = "@"

GROUP: Final = "group/"
JOB: Final = "job/"

COPIED: Final = "-"
"""Marks the id of a group's waiting job as copied from another database. It sorts before digits."""

HEADERS: Final = frozenset(
    {PARENT_HEADER, BATCH_HEADER, GROUP_HEADER, CONCURRENCY_HEADER, RATE_HEADER}
)

RUNNING_CHANNEL: Final = channel("running")
"""Tells running workflows that a signal has come for one of them, or that a child has ended."""

UNSET_SUFFIX: Final = ".unset"


_YEAR_S: Final = 365 * 86_400
FOREVER_S: Final = 100 * _YEAR_S
"""The delay of a workflow that waits without a time limit."""

MAX_VALUE_BYTES: Final = 2**20
MAX_JOB_BYTES: Final = 16 * 2**20
MAX_BRANCH_BYTES: Final = 128 * 2**20
"""Replaces `MAX_JOB_BYTES` in branches, so that those which have started can finish."""
MAX_NAME: Final = 200
MAX_CHECKPOINTS: Final = 1000
"""The most checkpoints per branch. Each run rereads them all, so total cost is quadratic."""


def group_of(headers: Mapping[str, str] | None) -> str | None:
    """Return `group/DIGEST` for the group that these headers name, or `None` if there is none."""
    name = headers.get(GROUP_HEADER) if headers else None
    return None if name is None else GROUP + digest(name)


def is_result_awaited(job: Job) -> bool:
    """Return whether a job has a parent that reads its result, which a `batch` does not."""
    return parent_of(job) is not None and BATCH_HEADER not in (job.headers or ())


def subjects_of(job: Job) -> list[str]:
    """Return a job's parent and group as `job/REF` and `group/DIGEST`, if it has them.

    Workers must check these when the job ends, because they may then be able to continue.
    """
    parent, group = parent_of(job), group_of(job.headers)
    return [subject for subject in (parent and JOB + parent, group) if subject]


def watch(subject: str) -> RecordWrite:
    """Build a record that asks workers to check a job or group.

    Each such record has a unique key, so transactions that write them never conflict.
    """
    nonce = new_id()
    return RecordWrite(f"{WATCH_PREFIX}{subject}/{nonce}", "null", nonce)


def signal_watch(job: Job) -> RecordWrite:
    """Build the watch for a signal. Its key has the job's `run_at`, which identifies its wait."""
    plain = watch(JOB + ref_of(job))
    return plain._replace(key=f"{plain.key}{SIGNALLED_AT}{job.run_at}")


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
    return f"{LINE_PREFIX}{group.removeprefix(GROUP)}/"


def place(group: str, ref: str, job_id: int) -> RecordWrite:
    """Build the record that adds a job to its group's list of waiting jobs.

    The keys sort by job id, so if job A commits before job B is enqueued, A comes first.
    """
    return RecordWrite(f"{line(group)}{job_id:019d}", "null", ref, None, ref)


def fan_outs(ref: str) -> str:
    """Return the key prefix of the records that mark a job's unfinished `gather` calls."""
    return f"{ACTIVE_PREFIX}{JOB}{ref}/"


def subject_in(key: str) -> str:
    """Return the `job/REF` or `group/DIGEST` part of a key that starts with `flow/`."""
    start = 3 if key.startswith(RECHECK_PREFIX) else 2
    return "/".join(key.split("/")[start : start + 2])


def has_ended(job: Job | None, now: int) -> bool:
    """Return whether a job is gone, dead or expired."""
    return job is None or job.standing(now) in {"dead", "expired"}


def steps(ref: str) -> str:
    """Return the key prefix of a job's checkpoint records."""
    return f"{STEP_PREFIX}{ref}/"


def step(ref: str, name: str, part: CheckpointPart) -> str:
    """Return the key of one of a checkpoint's records, such as its value or its deadline."""
    return f"{steps(ref)}{digest(name)}.{part}"


def wait(ref: str) -> str:
    """Return the key of the record that says what a suspended job is waiting for."""
    return f"{steps(ref)}{WAIT_PART}"


def fan_out(ref: str, base: str, count: int) -> RecordWrite:
    """Build the record that marks a `gather` of job `ref` as unfinished, with its child count."""
    return RecordWrite(fan_outs(ref) + base, str(count), base)


def new_base() -> str:
    """Generate the prefix that the refs of all the children of one `gather` share.

    Postgres sorts refs by the database's collation. The last letter keeps them in one range even if
    that compares digits as numbers, or treats pairs such as "aa" as one letter.
    """
    return new_id()[:25] + "b"


def child(base: str, index: int) -> str:
    """Return the ref of child number `index` of the `gather` whose ref prefix is `base`."""
    return f"{base}{index:06x}"


def base_of(child_ref: str) -> str:
    """Return the prefix that a child's ref shares with the other children of its `gather`."""
    return child_ref[:26]


def index_of(child_ref: str) -> int:
    """Return a child's number in its `gather`."""
    return int(child_ref[26:], 16)


def for_copy(stored: StoredRecord) -> StoredRecord:
    """Convert a record for a copy of the database, in which the jobs get new ids.

    A group's waiting jobs keep their order. In the list of a group's jobs that may run, each id
    becomes 0, which matches any job with the right ref.
    """
    if stored.key.startswith(LINE_PREFIX):
        group, _, position = stored.key.rpartition("/")
        return stored._replace(key=f"{group}/{COPIED}{position}")
    if stored.key.startswith(ACTIVE_PREFIX + GROUP):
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
