"""Know which `App.task` functions use checkpoints, so that their jobs read them before they start.

A function can return before its first checkpoint, and so skip the steps that it has left to do. The
job can only be held for that if its records have been read, which other tasks should not pay for.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from alkstore_core._store.job_records import layout
from alkstore_core._store.records import record
from alkstore_core.support.stored_names import CHECKPOINTING_PREFIX

if TYPE_CHECKING:
    from alkstore_core._store.jobs import JobHandle
    from alkstore_core._store.records import Records
    from alkstore_core._worker.state import Run
    from alkstore_core.spi import RecordWrite


class CheckpointingTasks:
    """The tasks of one store whose jobs have entered a checkpoint."""

    def __init__(self) -> None:
        self.names: set[str] = set()
        self._stored: set[str] = set()
        self._writers: dict[str, JobHandle] = {}

    async def load(self, records: Records) -> None:
        """Read the names that workers have stored."""
        async for each in records.scan(CHECKPOINTING_PREFIX):
            self._stored.add(each.key.removeprefix(CHECKPOINTING_PREFIX))
        self.names |= self._stored

    def is_stored(self, name: str) -> bool:
        """Return whether this worker knows that a task's name is stored."""
        return name in self._stored

    def writes_for(self, name: str, handle: JobHandle) -> list[RecordWrite]:
        """Return the record with which a job's outcome must store its task's name, if any.

        Only one unsaved outcome has it, because a batch of outcomes must not write a key twice.
        """
        writer = self._writers.get(name, handle)
        if name in self._stored or not (writer is handle or writer.settled):
            return []
        self.names.add(name)
        self._writers[name] = handle
        return [record(CHECKPOINTING_PREFIX + name, None)]

    async def store(self, name: str, records: Records) -> None:
        """Store a task's name, at the first checkpoint of one of its jobs."""
        await (await records.writer()).add_records((record(CHECKPOINTING_PREFIX + name, None),))
        self.names.add(name)
        self._writers.pop(name, None)
        self._stored.add(name)

    async def refresh(self, records: Records, runs: list[Run]) -> None:
        """Add the tasks of these jobs, if another worker has stored their names since `load`.

        A job's wait also counts, because it can be older than the stored names.
        """
        names = {layout.wait(run.ref): run.route.executor.task_of(run.job) or "" for run in runs}
        names |= {CHECKPOINTING_PREFIX + name: name for name in names.values()}
        self.names.update([names[each.key] async for each in records.get_many(list(names))])
