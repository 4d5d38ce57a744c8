"""Copy and verify finished jobs.

Like records, they can expire while a copy runs or waits to be resumed, so they are left out of the
digest that detects changes to the source. They keep their refs, their times and their old job ids.
"""

from __future__ import annotations

import functools
from typing import TYPE_CHECKING

from alkstore_core.copying._reader import PAGE_BYTES
from alkstore_core.copying._report import Stage
from alkstore_core.copying._verify import Different
from alkstore_core.errors import CopyRefused

if TYPE_CHECKING:
    from collections.abc import AsyncIterator

    from alkstore_core._store.copy_marker import TargetWriter
    from alkstore_core._store.runtime.lifecycle import Runtime
    from alkstore_core.spi import FinishedJob, Session


async def has_finished(session: Session) -> bool:
    """Return whether a store keeps any finished job."""
    return bool(await session.scan_finished("", 1, 1))


class FinishedCopier(Stage):
    """Copies the finished jobs of one store to another."""

    async def check_supported(self) -> None:
        """Raise `CopyRefused` if the target cannot store the source's finished jobs."""
        if not self._target.engine.keeps_finished and await has_finished(self._source.session()):
            raise CopyRefused(
                "the target would lose the source's finished jobs: upgrade its engine, "
                "or delete them from the source"
            )

    async def copy(self, marked: TargetWriter) -> None:
        """Write the jobs that the target lacks, one batch per transaction."""
        done = 0
        async for page in self._pages(self._source):
            done += len(page)
            await marked.advance(functools.partial(_add, page), {}, {"finished_jobs": done})
            self._report_progress("copying", "finished_jobs", done, None)

    async def verify(self) -> int:
        """Compare both stores' jobs and return how many match, or raise `Different`."""
        source = (job async for page in self._pages(self._source) for job in page)
        target = (job async for page in self._pages(self._target) for job in page)
        old, new, count = await anext(source, None), await anext(target, None), 0
        while old or new:
            if old and new and old.ref == new.ref:
                if old != new:
                    raise Different(f"the finished job {old.ref} differs")
                count += 1
                old, new = await anext(source, None), await anext(target, None)
            elif old and (not new or old.ref < new.ref):
                _check_expired(old, await self._target.engine.now(), "target")
                old = await anext(source, None)
            elif new:
                _check_expired(new, await self._source.engine.now(), "source")
                new = await anext(target, None)
        if count:
            self._report_progress("verifying", "finished_jobs", count, count)
        return count

    async def _pages(self, side: Runtime) -> AsyncIterator[list[FinishedJob]]:
        after = ""
        while page := await side.session().scan_finished(after, self._batch, PAGE_BYTES):
            after = page[-1].ref
            yield page


async def _add(page: list[FinishedJob], session: Session) -> None:
    copied = {job.ref for job in await session.get_finished([job.ref for job in page], brief=True)}
    if missing := [job for job in page if job.ref not in copied]:
        await session.keep_finished(missing)


def _check_expired(job: FinishedJob, now: int, side: str) -> None:
    if job.keep_until > now:
        raise Different(f"the finished job {job.ref} is missing from the {side}")
