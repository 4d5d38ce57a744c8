"""What every measurement of the comparison is given."""

from dataclasses import dataclass
from importlib import import_module
from typing import Any

WARM_UP = 10
TIMEOUT = 60


@dataclass(frozen=True)
class Trial:
    """One library on one empty database."""

    adapter: str
    url: str
    synchronous: str | None
    scale: float
    site_url: str | None = None
    """Django's database in the web rows, if `url` is not a Postgres database."""

    def connect(self, **options: Any) -> Any:
        """Return the context manager that opens the library's client."""
        return import_module(self.adapter).connect(
            self.url, synchronous=self.synchronous, **options
        )

    def count(self, full: int) -> int:
        """Scale a number of jobs."""
        return max(5, round(full * self.scale))
