"""Copy a store: check both sides, copy the rows, verify them, and mark the copy complete."""

from __future__ import annotations

from itertools import pairwise
from typing import TYPE_CHECKING, Final, NoReturn

from alkstore_core._store.copy_marker import MARKER_NAME, CopyMarker, TargetWriter, read_marker
from alkstore_core.copying._checks import check_distinct, check_idle, check_no_scheduler, is_empty
from alkstore_core.copying._finished_jobs import FinishedCopier
from alkstore_core.copying._keyed_records import RecordCopier
from alkstore_core.copying._markers import copy_reports, copy_starts
from alkstore_core.copying._reader import NUMBERED, Rows, number_of, read_named, take_census
from alkstore_core.copying._report import CopyReport, Stage
from alkstore_core.copying._verify import Different, Verifier, check_named
from alkstore_core.errors import CopyRefused, DatabaseError, InvalidArgument
from alkstore_core.integers import check_i64
from alkstore_core.spi import Record
from alkstore_core.support.failed_writes import commits_in_steps

if TYPE_CHECKING:
    from alkstore_core._store.runtime.lifecycle import Runtime
    from alkstore_core._store.store import Store
    from alkstore_core.copying._reader import Census, Named
    from alkstore_core.copying._report import MapTo, Numbered, OnProgress
    from alkstore_core.spi import RecordKind, Session

BATCH: Final = 1000
"""Rows per transaction. Larger batches need fewer commits, but hold the write lock longer."""


async def copy_store(
    source: Store,
    target: Store,
    *,
    map_to: MapTo = None,
    progress: OnProgress = None,
    batch: int = BATCH,
) -> CopyReport:
    """Copy everything in `source` to `target`, and verify it by reading both.

    Live, dead and finished jobs, outbox messages, events, consumer positions, schedules and task
    state are copied. Ids and offsets are new and keep their order; task refs stay valid. Locks and
    monitoring data are not copied.

    Stop all processes that use either store first. After an interruption, call this again to
    resume. A target that is already a complete copy is only verified.

    Args:
        source: an open store. It is only read.
        target: an open store that is empty, or holds an earlier copy of `source`.
        map_to: receives the old and new number of each job and event: a function that takes a
            `Moved`, or a text file for JSON lines. Discard the output if the copy raises.
        progress: called with a `CopyProgress` after each batch.
        batch: the maximum number of rows per transaction.

    Raises:
        CopyRefused: the source is in use or has changed, the target holds other data or cannot
            store task state, both are the same database, or verification failed.
        DatabaseError: a database call failed.
        Closed: a store is not open.

    """
    rows = check_i64("batch", batch)
    if rows < 1:
        raise InvalidArgument(f"batch must be at least 1 row, not {rows}")
    # `dump` and `load` are engine methods that `Store` does not expose.
    sides = source._runtime, target._runtime  # noqa: SLF001
    return await _Copier(*sides, rows, progress, map_to).run()


class _Copier(Stage):
    def __init__(
        self, source: Runtime, target: Runtime, batch: int, on_progress: OnProgress, map_to: MapTo
    ) -> None:
        super().__init__(source, target, batch, on_progress)
        self._verifier = Verifier(source, target, batch, on_progress, map_to)
        self._records = RecordCopier(source, target, batch, on_progress)
        self._finished = FinishedCopier(source, target, batch, on_progress)

    @commits_in_steps
    async def run(self) -> CopyReport:
        self._source.session()
        await check_distinct(self._source, self._target)
        await check_idle(self._source)
        await check_no_scheduler(self._target.session(), "target")
        await self._records.check_supported()
        await self._finished.check_supported()
        census = await take_census(self._source, self._batch, self._on_progress)
        marker = await read_marker(self._target.session())
        if marker is None and not await is_empty(self._target.session()):
            return _report(census, *await self._verify_finished_copy(census), resumed=True)
        if marker is not None and marker.source != census.digest_of_all:
            raise CopyRefused(
                "the target holds an unfinished copy of something else, or the source has "
                "changed since that copy began: start with an empty target"
            )
        marked = TargetWriter(
            self._target, marker or CopyMarker(source=census.digest_of_all, last={}, counts={})
        )
        if marker is None:
            await marked.begin(_check_empty)
        for kind in NUMBERED:
            await self._copy(kind, census, marked)
        await self._put(marked, "schedules", census.schedules)
        await self._records.copy(marked)
        await self._finished.copy(marked)
        try:
            consumers = await self._verifier.walk(census)
            await self._put(marked, "consumers", consumers)
            await self._check_named(census, consumers)
            counts = await self._records.verify(), await self._finished.verify()
        except Different as difference:
            await self._refuse(difference, census)
        await self._check_source_unchanged(census)
        await marked.end()
        return _report(census, *counts, resumed=marker is not None)

    async def _copy(self, kind: Numbered, census: Census, marked: TargetWriter) -> None:
        done = marked.marker.counts.get(kind, 0)
        last = marked.marker.last.get(kind)
        rows = Rows(self._source, kind, self._batch, None if last is None else (last,))
        while page := await rows.page():
            last = number_of(page[-1].position)
            if last > census.last[kind]:
                raise CopyRefused(_MOVED)
            done += len(page)

            async def load(session: Session, page: list[Record] = page) -> None:
                _check_numbers(kind, page, numbers := await session.load(kind, page))
                if kind == "dead_jobs":
                    await copy_reports(self._source.session(), session, page, numbers)
                elif kind == "jobs":
                    await copy_starts(self._source.session(), session, page, numbers)

            await marked.advance(load, {kind: last}, {kind: done})
            self._report_progress("copying", kind, done, census.counts[kind])

    async def _put(self, marked: TargetWriter, kind: RecordKind, rows: Named) -> None:
        """Write consumers or schedules to the target.

        These rows are keyed by name, so a resumed copy can safely write them again.
        """
        records = [Record(key, fields) for key, fields in rows.items()]
        for start in range(0, len(records), self._batch):
            page = records[start : start + self._batch]

            async def load(session: Session, page: list[Record] = page) -> None:
                await session.load(kind, page)

            await marked.advance(load, {}, {kind: start + len(page)})
            self._report_progress("copying", kind, start + len(page), len(records))

    async def _check_named(self, census: Census, consumers: Named) -> None:
        found = await read_named(self._target, "schedules", self._batch)
        found.pop((MARKER_NAME,), None)
        check_named("schedules", census.schedules, found)
        check_named(
            "consumers", consumers, await read_named(self._target, "consumers", self._batch)
        )

    async def _verify_finished_copy(self, census: Census) -> tuple[int, int]:
        """Verify that the target is a complete copy, given that it has data but no progress marker.

        An earlier run may have been killed just after it finished and deleted the marker. Return
        the numbers of key-value records, such as task results, and of finished jobs.
        """
        try:
            await self._check_named(census, await self._verifier.walk(census))
            counts = await self._records.verify(), await self._finished.verify()
        except Different as difference:
            raise CopyRefused(
                "the target is in use: it is neither empty, nor an unfinished copy, "
                f"nor a copy of the source ({difference}); name an empty one"
            ) from None
        await self._check_source_unchanged(census)
        return counts

    async def _check_source_unchanged(self, census: Census) -> None:
        """Check that the source has not changed during the copy."""
        await check_idle(self._source)
        for kind in NUMBERED:
            last = census.last[kind]
            beyond = (last,) if last else None
            if await self._source.session().dump(kind, beyond, 1):
                raise CopyRefused(_MOVED)
        now = [await read_named(self._source, kind, self._batch) for kind in _NAMED]
        if now != [census.consumers, census.schedules]:
            raise CopyRefused(_MOVED)

    async def _refuse(self, difference: Different, census: Census) -> NoReturn:
        if (
            await take_census(self._source, self._batch, None)
        ).digest_of_all != census.digest_of_all:
            raise CopyRefused(_MOVED) from None
        raise CopyRefused(
            f"the target does not hold what was copied into it: {difference}. Either a store "
            "was in use, or the engine altered rows; start with an empty target"
        ) from None


async def _check_empty(session: Session) -> None:
    if not await is_empty(session):
        raise CopyRefused("another process has begun to use the target; name an empty one")


def _check_numbers(kind: RecordKind, page: list[Record], numbers: list[int]) -> None:
    ascending = all(a < b for a, b in pairwise(numbers))
    if len(numbers) != len(page) or not ascending:
        raise DatabaseError(
            f"the target's engine gave {len(page)} {kind} the numbers {numbers[:5]!r}…; they "
            "have to ascend, one for each"
        )


def _report(census: Census, records: int, finished_jobs: int, *, resumed: bool) -> CopyReport:
    return CopyReport(
        jobs=census.counts["jobs"],
        dead_jobs=census.counts["dead_jobs"],
        events=census.counts["events"],
        consumers=census.counts["consumers"],
        schedules=census.counts["schedules"],
        records=records,
        finished_jobs=finished_jobs,
        digests=census.digests,
        resumed=resumed,
    )


_NAMED: Final[tuple[RecordKind, ...]] = ("consumers", "schedules")

_MOVED = (
    "the source has changed while it was copied: stop all processes that use it, "
    "and start with an empty target"
)
