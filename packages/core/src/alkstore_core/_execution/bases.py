"""Create an attempt's `Basis`, from the lock and unique key changes made at its admission."""

from __future__ import annotations

import threading
from functools import partial
from typing import TYPE_CHECKING, Final

from alkstore_core._state import keys
from alkstore_core._store.basis import Basis, read_versions
from alkstore_core._store.job_records import layout
from alkstore_core._store.records import Records
from alkstore_core._tasks.definition.naming import enqueued_as
from alkstore_core._worker.jobs.fenced_outcomes import save_from_handle
from alkstore_core.headers import is_ref
from alkstore_core.support.stored_names import UNIQUE_HEADER

if TYPE_CHECKING:
    from alkstore_core._store.store import Store
    from alkstore_core._worker.state import Run
    from alkstore_core.spi import Session

_creating: Final = threading.Lock()
"""Guards `Run.basis`, because two threads of a job may first call `once` at the same time."""


def begin_basis(run: Run, epoch: str, task: str, store: Store) -> None:
    """Set `run.basis`, unless it is set."""
    basis = Basis(run.job, epoch)
    basis.has_dependents = run.route.executor.has_alerts or bool(layout.parent_of(run.job))
    if run.lock:
        basis.add(*run.lock)
    if is_ref(digest := (run.job.headers or {}).get(UNIQUE_HEADER, "")):
        key = keys.unique(enqueued_as(task, run.job.queue), digest)
        basis.conditions.append(partial(_has_freed, key, run.ref))
    with _creating:
        run.basis = basis = run.basis or basis
    if run.route.executor.has_middlewares:
        run.handle._save_checked = partial(save_from_handle, Records(store), basis)  # noqa: SLF001


async def _has_freed(key: str, ref: str, session: Session) -> bool:
    """Return whether the database still shows that a job freed its unique key at its start.

    If that commit was lost, the job holds its key again although it has started. A new enqueue is
    then taken for a duplicate, and relies on this job to do work that it may already have passed.
    """
    return await read_versions(session, (key,)) != {key: ref}
