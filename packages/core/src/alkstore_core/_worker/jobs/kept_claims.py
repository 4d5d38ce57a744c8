"""The claims that the stand-in's thread renews for one worker."""

from __future__ import annotations

import time
from collections import defaultdict
from typing import TYPE_CHECKING

from attrs import define

from alkstore_core._store.queues import CHUNK
from alkstore_core.support.job_calls import is_running

if TYPE_CHECKING:
    from alkstore_core._worker.state import Run
    from alkstore_core.spi import Claim, Engine, Session


@define(eq=False)
class KeptClaims:
    """A `Holder` for the started jobs of a worker. It changes only `kept_until` and `claim`."""

    _runs: set[Run]
    has_ended: bool = False
    """Whether the worker has stopped. Only the jobs whose code still runs are kept then."""

    def is_done(self) -> bool:
        """Return whether the worker has stopped, and so has the code of all its jobs."""
        return self.has_ended and not self._kept()

    def is_late(self, now: float) -> bool:
        """Return whether less than half of a claim is left."""
        return any(now > run.until - run.seconds / 2 for run in self._kept())

    def defer(self, engine: Engine) -> bool:
        """Renew the claims without waiting for the write lock, if the engine can."""
        sent_at = time.monotonic()
        for seconds, claims in self._gaining(sent_at).items():
            if not engine.defer_renewal(list(claims.values()), (), seconds):
                return False
            now = time.monotonic()
            for run in claims:
                if now < run.until:  # Otherwise another worker may have claimed the job first.
                    run.kept_until = sent_at + seconds
        return True

    async def renew(self, session: Session) -> None:
        """Renew the claims in the database."""
        sent_at = time.monotonic()
        for seconds, claims in self._gaining(sent_at).items():
            runs = list(claims)
            for start in range(0, len(runs), CHUNK):
                chunk = runs[start : start + CHUNK]
                pairs = [(run.route.queue, claims[run]) for run in chunk]
                kept = await session.extend_many(pairs, seconds)
                for run, is_live in zip(chunk, kept, strict=True):
                    if is_live:
                        run.kept_until = max(run.kept_until, sent_at + seconds)
                    elif run.claim is claims[run]:
                        run.claim = None

    def _gaining(self, sent_at: float) -> dict[int, dict[Run, Claim]]:
        """Return the claims that a renewal would not shorten, by their length."""
        found: dict[int, dict[Run, Claim]] = defaultdict(dict)
        for run in self._kept():
            if (claim := run.claim) is not None and run.gains(sent_at):
                found[run.seconds][run] = claim
        return found

    def _kept(self) -> list[Run]:
        return [
            run
            for run in self._runs.copy()
            if run.claim and not (run.is_left or run.handle.settled)
            if not self.has_ended or is_running(run.task) or run.calls.are_running()
        ]
