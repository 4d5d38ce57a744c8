"""Random test steps for key-value records, lookup by job ref, and rescheduling."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

from attrs import evolve
from hypothesis import strategies as st

from alkstore_contract.machine import sources
from alkstore_contract.machine.claiming import Claiming
from alkstore_contract.machine.compare import expected, same_jobs
from alkstore_contract.machine.steps import step, where, which, who
from alkstore_contract.model.numbers import LAST, later
from alkstore_contract.model.records import PINNED, Record
from alkstore_core.spi import RecordWrite, Topic

if TYPE_CHECKING:
    from alkstore_contract.model.jobs import Options

_REFS = [digit * 32 for digit in "01ab"]
_versions = st.sampled_from(["v1", "v2"])
_writes = st.builds(
    RecordWrite,
    key=st.sampled_from(["a", "a/1", "B"]),
    value=st.sampled_from(["1", '"é"']),
    version=_versions,
    ttl=st.sampled_from([None, 1, 10, 300, LAST]),
    owner=st.none() | st.sampled_from(_REFS),
)


class RecordSteps(Claiming):
    """Random test steps on key-value records and on the jobs that own them.

    The steps call the engine directly. They never wait for a lock, because the state machine that
    includes them opens no transactions.
    """

    def _call(self, client: int, method: str, *args: Any, **kwargs: Any) -> Any:
        session = self.clients[client].store._runtime.engine.auto  # noqa: SLF001
        self.log(f"store {client}: {method}{args}")
        return self.observe(lambda: getattr(session, method)(*args, **kwargs), method)

    async def _is_empty(self) -> bool:
        return not self.model.records.all and await super()._is_empty()

    @step(12, client=where, kind=st.integers(0, 3), write=_writes, version=_versions)
    def write_record(self, client: int, kind: int, write: RecordWrite, version: str) -> None:
        """Put, add, swap or delete a record."""
        model, now = self.model.records, self.now
        expires_at = None if write.ttl is None else later(now, write.ttl)
        record = Record(write.key, write.value, write.version, expires_at, write.owner)
        calls: list[tuple[Any, ...]] = [
            (lambda: model.put(record), "put_records", [write]),
            (lambda: model.add(now, record), "add_records", [write]),
            (lambda: model.swap(now, record, version), "swap_record", write, version),
            (lambda: model.delete(now, write.key, version), "delete_record", write.key, version),
        ]
        in_model, *call = calls[kind]
        expected(self._call(client, *call), in_model())
        self.read_records(client)

    @step(2, client=where)
    def read_records(self, client: int) -> None:
        """Compare all records with the model."""
        # An engine that pins records may keep its own under `gone/`.
        stored = self._call(client, "scan_records", "", "", 99)
        found = [tuple(row) for row in stored if not row.key.startswith("gone/")]
        expected(found, [(*row, self.now) for row in self.model.records.present(self.now)])

    @step(4, client=where)
    def prune_records(self, client: int) -> None:
        """Prune the expired records."""
        refs = {ref for ref in _REFS if self.model.queues.find(ref)}
        count = self._call(client, "prune_records", 99)
        stored = self._call(client, "scan_records", "", "", 99)
        pinned = {row.key for row in stored if row.expires_at == PINNED}
        counts = self.model.records.prune(self.now, refs, pinned)
        expected(count, min(max(count, counts[0]), counts[-1]))
        self.read_records(client)

    @step(5, client=where, ref=st.sampled_from(_REFS), given=sources.some_options)
    def find_or_enqueue(self, client: int, ref: str, given: Options) -> None:
        """Look up a job by its `alkstore-ref` header, and enqueue such a job if none exists."""
        jobs = self.model.queues.find(ref)
        same_jobs(self._call(client, "find_jobs", [ref]), jobs)
        if not jobs:
            self.enqueue(0, client, 0, 0, None, evolve(given, headers={"alkstore-ref": ref}))

    @step(4, actor=who, number=which, delay=st.sampled_from([1, 60, LAST]))
    def snooze(self, actor: int, number: int, delay: int) -> None:
        """Release a claimed job so that it becomes due again after `delay` seconds."""
        self._settle(
            actor,
            number,
            f"release({delay})",
            lambda handle: handle.release(delay),
            lambda held: self.model.queues.snooze(self.now, held.fence, delay),
        )

    @step(4, client=where, number=which, delete=st.booleans())
    def promote_or_delete(self, client: int, number: int, *, delete: bool) -> None:
        """Make a job due now or, if `delete` is true, delete it unless a worker holds its claim."""
        model, queue, id_ = self.model.queues, sources.NAMES[0], self.some_id(number)
        if delete:
            deleted = self._call(client, "delete_unclaimed", queue, id_)
            expected(deleted, model.delete_unclaimed(self.now, queue, id_))
        else:
            promoted = self._call(client, "promote", queue, id_, wake=[Topic("queue", queue)])
            expected(promoted, model.promote(self.now, queue, id_))
