"""The options of `alkstore worker`."""

from __future__ import annotations

import sys
import time
from typing import TYPE_CHECKING

from attrs import field, frozen
from attrs.converters import optional

from alkstore_core.support.urls import SecretUrl

if TYPE_CHECKING:
    from collections.abc import Sequence


def sitecustomize() -> str | None:
    """Return the file of the module with which a wrapper, such as a tracer, set up this process."""
    return getattr(sys.modules.get("sitecustomize"), "__file__", None)


@frozen(kw_only=True)
class Settings:
    """The parsed options of `alkstore worker`. A supervisor sends them to its children as JSON."""

    app: str
    url: str | None = field(converter=optional(SecretUrl))
    queues: Sequence[str]
    exclude_queues: Sequence[str] = ()
    in_order: bool = False
    shards: Sequence[str] = ()
    outboxes: Sequence[str]
    consumers: Sequence[str]
    concurrency: int | None
    no_schedules: bool | None
    log_level: str
    processes: int | None
    max_jobs: int | None
    max_memory: int | None
    reload: bool
    burst: bool
    health_host: str
    health_port: int | None
    wait_for_database: float = 0
    began: float = field(factory=time.monotonic)

    @property
    def asks_for_supervisor(self) -> bool:
        """Whether an option needs a supervisor."""
        options = (self.max_jobs, self.max_memory, self.health_port)
        return self.reload or bool(self.processes) or any(each is not None for each in options)

    @property
    def supervised(self) -> bool:
        """Whether to run a supervisor, since only that can end a hung thread."""
        return self.asks_for_supervisor or (self.processes is None and not self.burst)

    @property
    def schedules(self) -> bool:
        """Whether to fire schedules and periodic tasks. `--burst` needs `--schedules` for that."""
        return not (self.burst if self.no_schedules is None else self.no_schedules)
