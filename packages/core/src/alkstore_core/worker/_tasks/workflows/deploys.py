"""Resume the workflows that wait at a checkpoint which a deploy has removed or renamed.

A suspended job is stored with a fingerprint of its task's code. If the code has changed and no
longer contains the checkpoint's name, the job is resumed. If the checkpoint does still exist, no
harm is done: the job reaches it and is suspended again.
"""

from __future__ import annotations

import asyncio
import contextlib
import inspect
import itertools
import json
from collections import deque
from types import CodeType, FunctionType, MethodType, ModuleType
from typing import TYPE_CHECKING, Any, Final, NamedTuple
from weakref import WeakKeyDictionary

from alkstore_core._records import PAGE, record, segment
from alkstore_core._state.flows import layout
from alkstore_core._state.flows.releasing import locate, promote
from alkstore_core._state.keys import digest
from alkstore_core.errors import DatabaseError
from alkstore_core.support.timers import Retrier

if TYPE_CHECKING:
    from collections.abc import Iterator, Mapping

    from alkstore_core._records import Records
    from alkstore_core.tasks._definition.definition import Definition

AGAIN_S: Final = (60, 540, 3000)
"""Seconds between repeated checks after a deploy. Old workers may still be suspending jobs."""
REMEMBER_S: Final = 86_400
MAX_FUNCTIONS: Final = 100
"""The most functions in a task's fingerprint. Those that it calls directly are taken first."""


class Code(NamedTuple):
    """A summary of a task's function and of the functions in the same package that it uses.

    `strings` holds the string constants of all these functions. `fingerprint` is a digest of the
    constants and of the global and attribute names in the functions.
    """

    fingerprint: str
    strings: frozenset[str]


_codes: WeakKeyDictionary[Definition, Code] = WeakKeyDictionary()


def code_of(task: Definition) -> Code:
    """Return the cached fingerprint and string constants of a task's code."""
    if task not in _codes:
        codes = list(itertools.islice(_reachable(task.function), MAX_FUNCTIONS))
        strings = frozenset(c for code in codes for c in code.co_consts if isinstance(c, str))
        names = {name for code in codes for name in code.co_names}
        _codes[task] = Code(digest(repr(sorted(strings | names))), strings)
    return _codes[task]


def _reachable(function: Any) -> Iterator[CodeType]:
    package = _package(function)
    seen: dict[int, object] = {}
    pending: deque[tuple[Any, tuple[str, ...]]] = deque([(inspect.unwrap(function), ())])
    while pending:
        value, names = pending.popleft()
        # Use `type`, because `isinstance` would make a lazy proxy object evaluate itself.
        kind = type(value)
        if kind in {MethodType, staticmethod, classmethod}:
            pending.append((value.__func__, names))
        elif kind is FunctionType and id(value) not in seen:
            seen[id(value)] = value
            pending.append((vars(value).get("__wrapped__"), ()))
            if _package(value) == package:
                yield from (codes := list(_nested(value.__code__)))
                names = tuple(sorted({name for code in codes for name in code.co_names}))
                pending += [(each, names) for each in _used_by(value, names)]
        elif kind is not FunctionType and _package(owner := _namespace_of(value)) == package:
            found = [vars(owner).get(name) for name in names]
            pending += [(each, ()) for each in found if each is not None]


def _namespace_of(value: object) -> object:
    return value if issubclass(type(value), (type, ModuleType)) else type(value)


def _package(value: Any) -> str:
    name = value.__name__ if type(value) is ModuleType else getattr(value, "__module__", "")
    return str(name).partition(".")[0]


def _nested(code: CodeType) -> Iterator[CodeType]:
    yield code
    for constant in code.co_consts:
        if isinstance(constant, CodeType):
            yield from _nested(constant)


def _used_by(function: FunctionType, names: tuple[str, ...]) -> Iterator[object]:
    yield from (function.__globals__[name] for name in names if name in function.__globals__)
    for cell in function.__closure__ or ():
        with contextlib.suppress(ValueError):  # The variable has no value yet.
            yield cell.cell_contents


async def resume_removed(records: Records, tasks: Mapping[str, Definition]) -> bool:
    """Resume each suspended job whose checkpoint name no longer appears in its task's code.

    `tasks` maps each stored queue name (`TASK` or `TASK@QUEUE`) to its task. Return whether the
    database holds checkpoints of any workflow.
    """
    after = ""
    while page := await records.reader().scan_previews(layout.STEPS, after, PAGE, 1):
        after, now = page[-1].record.key, page[-1].record.read_at
        current = {code_of(task).fingerprint for task in tasks.values()}
        wanted = [each.key for each, _ in page if each.key == layout.wait(each.owner or "")]
        waits = {
            each.owner or "": json.loads(each.value) async for each in records.get_many(wanted)
        }
        jobs = await locate(
            records, (ref for ref in waits if waits[ref].get("code") not in current)
        )
        due = [
            job
            for ref, job in jobs.items()
            if job.queue in tasks
            and layout.still_waits(job, waits[ref], now)
            and _lacks(code_of(tasks[job.queue]), waits[ref]["for"])
        ]
        await promote(records, due)
    return bool(after)


def _lacks(code: Code, waits: list[list[str]]) -> bool:
    # Ignore steps and transactions: they wait only for a retry delay, which ends by itself.
    return any(n not in code.strings for kind, n in waits if kind not in {"step", "transaction"})


async def after_deploy(records: Records, tasks: Mapping[str, Definition]) -> None:
    """Resume the jobs that wait at a checkpoint which the deployed code no longer has.

    Repeat the check a few times, because a rolling deploy may still be under way.
    """
    # The worker's other background tasks log an outage.
    changed = await Retrier().call(lambda: check_code(records, tasks))
    for pause in AGAIN_S if changed else ():
        await records.store.sleep_until(records.store.mark() + pause)
        with contextlib.suppress(DatabaseError):
            await resume_removed(records, changed)


async def check_code(records: Records, tasks: Mapping[str, Definition]) -> dict[str, Definition]:
    """Call `resume_removed` for the tasks whose code has changed since the last worker start.

    Return the changed tasks by stored queue name, so that the caller can check them again while
    older workers may still be suspending their jobs. Return an empty dict if there is no sign of
    older workers: the database has no checkpoints and no earlier fingerprints of these tasks.
    """
    keys = {task: f"chore/code/{segment(task.name)}" for task in tasks.values()}
    known = {each.key: each.value async for each in records.get_many(list(keys.values()))}
    new = {}
    for task, key in keys.items():
        write = record(key, code_of(task).fingerprint, REMEMBER_S)
        if write.value != known.get(key):
            new[task] = write
        await asyncio.sleep(0)
    if not (changed := {queue: task for queue, task in tasks.items() if task in new}):
        return {}
    has_workflows = await resume_removed(records, changed)
    await (await records.writer()).put_records(list(new.values()))
    return changed if has_workflows or known else {}
