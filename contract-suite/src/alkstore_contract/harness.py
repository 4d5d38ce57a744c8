"""The harness, through which the suite creates databases and stores for an engine."""

from __future__ import annotations

import importlib
import inspect
import sys
from abc import ABC, abstractmethod
from collections.abc import Awaitable, Callable
from importlib.metadata import entry_points
from pathlib import Path
from typing import TYPE_CHECKING, Any, ClassVar, Final, Literal

from attrs import field, fields, frozen
from attrs.validators import in_, instance_of, optional

from alkstore_contract.processes import Process

if TYPE_CHECKING:
    from contextlib import AbstractAsyncContextManager

    from alkstore_core import Clock, Store

GROUP = "alkstore.harnesses"

JoinKind = Literal["AsyncConnection", "AsyncSession", "Connection", "Session"]

RawWorkload = Literal[
    "enqueue",
    "enqueue-50",
    "enqueue-many",
    "drain-1",
    "drain-4",
    "publish",
    "read",
    "transaction",
]
"""The `bench` workloads for which `Harness.raw` can provide a driver-only baseline."""

RawRun = Callable[[int], Awaitable[int]]
"""Run the given number of operations and return how many were completed."""

BENCH: Final = "bench"
"""The name of the queue and of the stream that `bench` works on."""

BENCH_PAYLOAD: Final[dict[str, Any]] = {
    "task": "thumbnail",
    "image": 4711,
    "sizes": [64, 128, 256],
    "source": "https://img.example.org/originals/4711.jpeg",
}
"""The payload of every job and event in `bench`."""

BENCH_PAGE: Final = 100
"""Rows per call in the `enqueue-many` and `read` workloads. Row totals are multiples of this."""


@frozen(kw_only=True)
class Facts:
    """The capabilities and limits in which engines may differ.

    Every field is required. Its value can change the behavior that a property expects, but never
    causes a property to be skipped.
    """

    notify_limit: int | None = field(validator=optional(instance_of(int)))
    """The largest notify payload in bytes, or `None` for no limit."""

    durability: Literal["durable", "volatile"] = field(validator=in_(("durable", "volatile")))
    """Whether committed data survives the end of the process.

    Either way, it must survive closing a store while the `Harness.home` block is open.
    """

    reach: Literal["process", "host", "cluster"] = field(
        validator=in_(("process", "host", "cluster"))
    )
    """Where clients of one database can run.

    The suite uses `Harness.spawn` for `host` and `cluster`, and to check a durable engine.
    """

    receiver_closes_on: Literal["close", "loss"] = field(validator=in_(("close", "loss")))
    """When the engine's receivers (listeners and subscriptions) end.

    With `close`, they end only when their store closes. With `loss`, they also end when the source
    of notifications is lost, which `Harness.sever` simulates.
    """

    single_writer: bool = field(validator=instance_of(bool))
    """Whether a database allows only one open write transaction at a time."""

    sql_join: Literal["none", "async", "both"] = field(validator=in_(("none", "async", "both")))
    """Which SQLAlchemy objects `Store.join` accepts: none, async ones, or async and sync ones."""


class Caller(ABC):
    """An application's transaction on its own connection."""

    subject: Any
    """The connection or session to pass to `Store.join`, inside an open transaction."""

    @abstractmethod
    async def write(self, value: str) -> None:
        """Write an application row in this transaction."""

    @abstractmethod
    async def commit(self) -> None:
        """Commit the transaction."""

    @abstractmethod
    async def rollback(self) -> None:
        """Roll back the transaction."""

    async def use_snapshot(self) -> bool:
        """Begin a transaction as `REPEATABLE READ` does, read without locks, and return true.

        Override it if a transaction can still write after others have committed since its first
        read. Otherwise the suite reads through the engine at the default isolation level, and
        with a single writer tests no old snapshot.
        """
        return False


class Harness(ABC):
    """The suite's access to an engine. One instance runs many properties in sequence."""

    distribution: ClassVar[str]
    """The name under which the engine is installed, such as `alkstore-sqlite`."""

    facts: ClassVar[Facts]

    @abstractmethod
    def home(self) -> AbstractAsyncContextManager[str]:
        """Provide the address of an empty, private database for the length of the block.

        It keeps committed data even while no store is open.
        """

    @abstractmethod
    def store(self, address: str, clock: Clock | None) -> Store:
        """Return an unopened store. Stores with the same address share a database.

        The store must use `clock` if it is given. The address must also work in other processes, as
        far as `Facts.reach` declares.
        """

    async def sever(self, address: str) -> None:  # noqa: B027 - optional
        """Interrupt the delivery of notifications to every open store at `address`.

        If `Facts.receiver_closes_on` is `loss`, make receivers end, for example by deleting the
        database file. If it is `close`, cause an outage, for example by cutting connections;
        receivers must then wake with `__alkstore_listener_reconnected__`. For an in-process engine,
        do nothing.
        """

    def caller(self, address: str, kind: JoinKind) -> AbstractAsyncContextManager[Caller]:
        """Provide an application transaction, and roll it back if the block leaves it open.

        A harness must override this unless its `Facts.sql_join` is `none`.
        """
        raise NotImplementedError(f"{type(self).__name__}.caller({kind!r})")

    async def written(self, address: str) -> list[str]:
        """Return the committed values that `Caller.write` wrote, sorted.

        A harness that overrides `caller` must override this too.
        """
        raise NotImplementedError(f"{type(self).__name__}.written")

    async def spawn(self, address: str, function: str, *args: Any) -> Process:
        """Run the async function `module:name` with its own store in another process.

        By default the process runs on this host. Arguments and messages must be JSON values.
        """
        return await Process.start(reference(self), address, function, args)

    def raw(
        self,
        address: str,  # noqa: ARG002 - used by overrides
        workload: RawWorkload,  # noqa: ARG002 - used by overrides
    ) -> AbstractAsyncContextManager[RawRun] | None:
        """Provide a `bench` baseline that uses the driver directly, or return `None`.

        The block gets a `RawRun`. It works on the engine's own tables, with the queue and stream
        `BENCH` and the encoded `BENCH_PAYLOAD`. Make it as fast as possible at the same durability:
        prepare statements, use any concurrency, and skip validation, wakes and row conversion. A
        store at `address` sets up the rows before each call and checks them after.

        * `enqueue`, `enqueue-50`: insert a ready job and commit, one job an operation.
        * `enqueue-many`: insert `BENCH_PAGE` jobs and commit; an operation is one job.
        * `drain-1`, `drain-4`: claim the next ready job as a claim would and commit, then delete
          it and commit. The queue holds exactly one job per requested operation.
        * `publish`: insert an event and commit.
        * `read`: select the stream's events, `BENCH_PAGE` at a time, starting over after the last
          event; an operation is one event.
        * `transaction`: insert a job and an event, then commit.
        """
        return None


class UnfitHarnessError(TypeError):
    """The named object is not a complete harness."""


def reference(harness: Harness) -> str:
    """Return a harness's `module:name`, so that another process can load it."""
    kind = type(harness)
    return f"{kind.__module__}:{kind.__qualname__}"


def load_harness(name: str) -> Harness:
    """Load a harness from `module:attribute` or an entry point name.

    Raises:
        LookupError: It does not exist.
        UnfitHarnessError: It is not a complete harness.

    """
    if ":" in name:
        module, _, attribute = name.partition(":")
        if not module or not attribute or module.startswith("."):
            raise LookupError(f"{name!r} does not name a harness; use MODULE:HARNESS")
        try:
            found: Any = importlib.import_module(module)
            for part in attribute.split("."):
                found = getattr(found, part)
        except (ImportError, AttributeError) as error:
            raise LookupError(f"the harness {name!r} cannot be imported: {error}") from error
    else:
        installed = [entry for entry in entry_points(group=GROUP) if entry.name == name]
        if not installed:
            known = sorted({entry.name for entry in entry_points(group=GROUP)})
            raise LookupError(
                f"no installed engine registers a harness {name!r} under {GROUP}; installed: "
                f"{', '.join(known) or 'none'}. For any other harness, use MODULE:HARNESS"
            )
        found = installed[0].load()
    return _fit(name, found() if isinstance(found, type) else found)


def load_harness_here(name: str) -> Harness:
    """Like `load_harness`, but with the working directory appended to the import path."""
    if ":" in name:
        sys.path.append(str(Path.cwd()))
    return load_harness(name)


def _fit(name: str, harness: object) -> Harness:
    if not isinstance(harness, Harness):
        raise UnfitHarnessError(f"{name!r} is a {type(harness).__name__}, not a Harness")
    for attribute in ("distribution", "facts"):
        if not hasattr(harness, attribute):
            raise UnfitHarnessError(f"the harness {name!r} has no `{attribute}`")
    distribution: object = harness.distribution
    if not isinstance(distribution, str) or not distribution:
        raise UnfitHarnessError(
            f"the `distribution` of {name!r} has to be the name under which it is installed, "
            f"not {distribution!r}"
        )
    facts: object = inspect.getattr_static(harness, "facts")
    if not isinstance(facts, Facts):
        names = ", ".join(field.name for field in fields(Facts))
        raise UnfitHarnessError(f"the `facts` of {name!r} have to be a Facts({names})")
    return harness
