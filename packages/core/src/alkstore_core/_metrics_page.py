"""The `/metrics` page of the commands, which also start without Prometheus' client."""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

if TYPE_CHECKING:
    from alkstore_core.prometheus._scrape import Openers, Scraper

PLAIN: Final = "text/plain; charset=utf-8"


class MetricsPage:
    """Answers scrapes of a store and its shards. The first scrape imports Prometheus' client."""

    def __init__(self, openers: Openers) -> None:
        self._openers = openers
        self._scraper: Scraper | None = None

    async def answer(self) -> tuple[int, str, str]:
        """Return the HTTP status, the content type and the text."""
        try:
            from alkstore_core.prometheus._scrape import Scraper  # noqa: PLC0415 - optional.
        except ModuleNotFoundError:
            advice = "install alkstore-core[prometheus] from the same source as alkstore-core"
            return 501, PLAIN, f"/metrics needs an extra: {advice}\n"
        self._scraper = self._scraper or Scraper(self._openers)
        return await self._scraper.answer()
