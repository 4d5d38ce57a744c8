"""Variants of the example engine, each of which uses freedoms that the contract gives.

They need `docs/examples/custom-engine/src` on the import path:

    alkstore-contract run variants:Sparse
"""

import asyncio
import contextlib
import itertools
from unittest import mock

from attrs import evolve
from dictstore import streams
from dictstore.data import Data
from dictstore.harness import DictHarness
from dictstore.session import Primitives

from alkstore_core.hub import HubSubscription
from alkstore_core.spi import Topic


class Variant(DictHarness):
    """The example, with the methods that `changes` yields replaced while a database exists."""

    @contextlib.asynccontextmanager
    async def home(self):
        with contextlib.ExitStack() as stack:
            for change in self.changes():
                stack.enter_context(mock.patch.object(*change))
            async with super().home() as address:
                yield address


def _changed(name, change):
    real = getattr(Primitives, name)

    async def method(*args, **options):
        return change(await real(*args, **options))

    return Primitives, name, method


def _without_payloads(jobs):
    return [evolve(job, payload=b"") for job in jobs]


_numbers = itertools.accumulate(itertools.cycle((7, 2, 1000, 1, 13)), initial=2**61)
_fire, _wait = HubSubscription.fire, HubSubscription.wait

_LEAST = (
    *(
        _changed(name, lambda jobs: sorted(jobs, key=lambda job: -job.id))
        for name in ("find_jobs", "locate_latest_many", "list_unreported")
    ),
    *(
        _changed(name, _without_payloads)
        for name in (
            "locate_jobs",
            "list_deaths",
            "locate_delayed",
            "locate_claimed",
            "locate_samples",
        )
    ),
)


class Sparse(Variant):
    """Ids, offsets and tokens are large and have gaps. Results omit what they may, in any order."""

    def changes(self):
        return (Data, "next", lambda *_: next(_numbers)), *_LEAST


class Coalescing(Variant):
    """Wakes arrive after the commit has returned, and those of several commits are merged."""

    delay = 0.002

    def changes(self):
        due = {}

        def deliver():
            for wake in due:
                _fire(*wake)
            due.clear()

        def fire(*wake):
            if not due:
                asyncio.get_running_loop().call_later(self.delay, deliver)
            due[wake] = None

        yield HubSubscription, "fire", fire


class Repeating(Variant):
    """Each wake arrives again as soon as its receiver has taken it, and a trim wakes too."""

    def changes(self):
        async def wait(subscription):
            if repeated := vars(subscription).pop("repeated", None):
                subscription.fire(repeated, None)
            fired = await _wait(subscription)
            subscription.repeated = None if repeated else fired
            return fired

        async def trim(session, stream, *extent):
            count = await streams.StreamPart.trim(session, stream, *extent)
            session.wake([Topic("stream", stream)])
            return count

        return (HubSubscription, "wait", wait), (Primitives, "trim", trim)
