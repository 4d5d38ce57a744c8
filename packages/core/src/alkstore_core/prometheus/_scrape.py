"""Read the gauges of a store and its shards for one scrape, within a time limit."""

from __future__ import annotations

import asyncio
import logging
from types import SimpleNamespace
from typing import TYPE_CHECKING, Final

from prometheus_client import CONTENT_TYPE_LATEST, generate_latest
from prometheus_client.core import GaugeMetricFamily, Metric

from alkstore_core._store.runtime.singleflight import SingleFlight
from alkstore_core._tasks.stores.stores import call
from alkstore_core.errors import AlkstoreError
from alkstore_core.prometheus._reading import read_families

if TYPE_CHECKING:
    from collections.abc import Callable, Coroutine, Iterable, Mapping
    from typing import Any

    from alkstore_core._store.store import Store

    Openers = Mapping[str | None, Callable[[], Coroutine[Any, Any, Store]]]
    """For each shard, a function that returns its open store. `None` is the main store."""

LIMIT: Final = 500

DATABASE_TIMEOUT_S: Final = 20.0
"""How long a scrape waits for the database, in seconds."""

SHARD_TIMEOUT_S: Final = 8.0
"""The wait if there are several databases. It is shorter than Prometheus' default timeout of 10 s,
so that a shard that hangs does not hide the others."""

_log = logging.getLogger("alkstore_core.prometheus")


class Scraper:
    """Reads several databases at once. Concurrent scrapes share one read of each."""

    def __init__(self, openers: Openers, limit: int = LIMIT) -> None:
        self._openers = openers
        self._limit = limit
        self._reading = SingleFlight()

    async def answer(self) -> tuple[int, str, str]:
        """Return the HTTP status, content type and text. The status is 503 if no store answers."""
        results = await asyncio.gather(*map(self._gauges_or_problem, self._openers))
        if all(isinstance(result, str) for result in results):
            return 503, "text/plain; charset=utf-8", "".join(f"{problem}\n" for problem in results)
        families: list[Metric] = []
        for shard, result in zip(self._openers, results, strict=True):
            families += with_shard([up(value=False)], shard) if isinstance(result, str) else result
        return 200, CONTENT_TYPE_LATEST, render(families)

    async def _gauges_or_problem(self, shard: str | None) -> list[Metric] | str:
        async def read() -> list[Metric]:
            store = await self._openers[shard]()
            families = await call(store, lambda records: read_families(records, self._limit))
            return with_shard([*families, up(value=True)], shard)

        seconds = DATABASE_TIMEOUT_S if len(self._openers) == 1 else SHARD_TIMEOUT_S
        try:
            async with asyncio.timeout(seconds):
                return await self._reading.run(shard, read)
        except AlkstoreError as error:
            problem = str(error)
        except TimeoutError:
            problem = f"the database did not respond within {seconds:.0f} seconds"
        problem = problem if shard is None else f"shard {shard!r}: {problem}"
        _log.warning("metrics: %s", problem)
        return problem


def up(*, value: bool) -> Metric:
    """Return the gauge that says whether a database has answered."""
    return GaugeMetricFamily("alkstore_database_up", "1 if the database could be read.", value)


def with_shard(families: list[Metric], shard: str | None) -> list[Metric]:
    """Add the label `shard` to each sample, except for the main store."""
    for family in families if shard else ():
        for sample in family.samples:
            sample.labels["shard"] = str(shard)
    return families


def render(families: Iterable[Metric]) -> str:
    """Return metrics in the text format, which allows each name only once."""
    merged: dict[str, Metric] = {}
    for family in families:
        empty = Metric(family.name, family.documentation, family.type)
        merged.setdefault(family.name, empty).samples += family.samples
    registry: Any = SimpleNamespace(collect=merged.values)
    return generate_latest(registry).decode()
