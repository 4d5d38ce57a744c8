"""The URL paths of shards.

Each shard has its own directory and all links are relative, so links stay within the shard.
"""

from __future__ import annotations

from typing import Final
from urllib.parse import parse_qs

from attrs import frozen

from alkstore_core.support.shards import MAIN, public_id, split_id

_ID_PARAMETERS: Final = {"search": "q", "job": "ref", "jobs": "ref"}


def directory(shard: str | None) -> str:
    """Return the path of a shard's pages, relative to those of the main store."""
    return "" if shard is None else f"shards/{shard}/"


@frozen
class Place:
    """The shard that a page is in, and the shards that it links to. `None` is the main store."""

    shard: str | None = None
    shards: tuple[str | None, ...] = ()

    @property
    def root(self) -> str:
        """The relative path of the main store's pages."""
        return "" if self.shard is None else "../../"

    @property
    def links(self) -> list[tuple[str, str, bool]]:
        """For each shard: its name, its relative path, and whether the current page is in it."""
        if self.shards == (None,):
            return []
        return [(s or MAIN, self.root + directory(s), s == self.shard) for s in self.shards]

    def ref_id(self, ref: str) -> str:
        """Return the `TaskRef.id` of a job in this shard."""
        return public_id(self.shard, split_id(ref)[1])

    def elsewhere(self, page: str, query: str) -> str | None:
        """Return a redirect URL if the request has the id of a job in another shard, or `None`."""
        text = parse_qs(query).get(_ID_PARAMETERS.get(page, ""), [""])[-1]
        shard = split_id(text.strip())[0]
        if shard is None or shard == self.shard or shard not in self.shards:
            return None
        return f"{self.root}{directory(shard)}{page}?{query}"
