"""Encode the jobs of plain queues and outboxes, and insert a batch of them."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any, NamedTuple

from attrs import evolve

from alkstore_core.headers import decode_headers, encode_headers, with_unset
from alkstore_core.payload import encode_message, encode_messages
from alkstore_core.spi import FollowUp, Topic
from alkstore_core.support.stored_names import UNSET_HEADER

if TYPE_CHECKING:
    from collections.abc import Iterable

    from alkstore_core.jobspec import JobSpec
    from alkstore_core.spi import Session


def encode_job(payload: Any, spec: JobSpec) -> tuple[bytes, JobSpec]:
    """Encode a payload, and add the header that describes its unset fields to the job's spec."""
    data, unset = encode_message(payload)
    return data, _with_unset(spec, unset)


class Batch(NamedTuple):
    """The jobs of one `enqueue_many` call."""

    queue: str
    payloads: list[bytes]
    specs: list[JobSpec]
    """One spec for all jobs, or one for each if their unset fields differ."""

    @classmethod
    def encode(cls, queue: str, payloads: Iterable[Any], spec: JobSpec) -> Batch:
        """Encode each payload, or raise as `encode_messages` does."""
        data, unset = encode_messages(payloads)
        if unset and unset.count(unset[0]) == len(unset):
            del unset[1:]
        return cls(queue, data, [_with_unset(spec, each) for each in unset])

    @property
    def needs_transaction(self) -> bool:
        """Whether `insert` is atomic only in a transaction."""
        return len(self.specs) > 1

    async def insert(self, session: Session) -> list[int]:
        """Insert the jobs, and return their ids in input order."""
        wake = (Topic("queue", self.queue),)
        if self.needs_transaction:
            pairs = zip(self.payloads, self.specs, strict=True)
            jobs = [FollowUp(self.queue, payload, spec) for payload, spec in pairs]
            return await session.insert_many(jobs, wake=wake)
        if not self.payloads:
            return []
        return await session.insert_jobs(self.queue, self.payloads, self.specs[0], wake=wake)


def _with_unset(spec: JobSpec, unset: Any) -> JobSpec:
    if unset is None and UNSET_HEADER not in (spec.headers or ""):
        return spec
    return evolve(spec, headers=encode_headers(with_unset(decode_headers(spec.headers), unset)))
