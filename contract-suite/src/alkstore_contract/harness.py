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
"""The `bench` workloads that can have a driver baseline."""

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
"""Rows per call in `enqueue-many` and `read`. Their counts are multiples of it."""


@frozen(kw_only=True)
class Facts:
    """The ways in which engines may differ.

    Every fact is required. A fact changes what a property expects, and never removes one.
    """

    notify_limit: int | None = field(validator=optional(instance_of(int)))
    """The largest notify payload in bytes, or `None` for no limit."""

    durability: Literal["durable", "volatile"] = field(validator=in_(("durable", "volatile")))
    """Whether commits outlive the process. They always outlive a store within `Harness.home`."""

    reach: Literal["process", "host", "cluster"] = field(
        validator=in_(("process", "host", "cluster"))
    )
    """Where clients of one database can run.

    The suite uses `Harness.spawn` for `host` and `cluster`, and to check a durable engine.
    """

    receiver_closes_on: Literal["close", "loss"] = field(validator=in_(("close", "loss")))
    """Whether receivers end only with their store (`close`) or also on `Harness.sever` (`loss`)."""

    single_writer: bool = field(validator=instance_of(bool))
    """Whether one write transaction at a time is open in a database."""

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

    async def sever(self, address: str) -> None:  # noqa: B027 - not every engine has what to cut
        """Interrupt the delivery of wakes to every open store at `address`.

        With `receiver_closes_on="loss"`, make receivers end, for example by deleting the file. With
        `close`, cause an outage, for example by cutting connections; receivers must then wake with
        `__alkstore_listener_reconnected__`. An in-process engine does nothing.
        """

    def caller(self, address: str, kind: JoinKind) -> AbstractAsyncContextManager[Caller]:
        """Provide an application transaction, and roll it back if the block leaves it open.

        Required unless `sql_join` is `none`.
        """
        raise NotImplementedError(f"{type(self).__name__}.caller({kind!r})")

    async def written(self, address: str) -> list[str]:
        """Return the committed values of `Caller.write`, sorted. Required with `caller`."""
        raise NotImplementedError(f"{type(self).__name__}.written")

    async def spawn(self, address: str, function: str, *args: Any) -> Process:
        """Run the async function `module:name` with its own store in another process.

        The default uses this host. Arguments and messages are JSON.
        """
        return await Process.start(reference(self), address, function, args)

    def raw(
        self,
        address: str,  # noqa: ARG002 - for those who override it
        workload: RawWorkload,  # noqa: ARG002 - as above
    ) -> AbstractAsyncContextManager[RawRun] | None:
        """Provide a `bench` baseline that uses the driver directly, or return `None`.

        The block gets a `RawRun`. It works on the engine's own tables, with the queue and stream
        `BENCH` and the encoded `BENCH_PAYLOAD`. Make it as fast as possible at the same durability:
        prepare statements, use any concurrency, and skip validation, wakes and row conversion. A
        store at `address` sets up the rows before each call and checks them after.

        * `enqueue`, `enqueue-50`: insert a ready job and commit, one job an operation.
        * `enqueue-many`: insert `BENCH_PAGE` jobs and commit; an operation is one job.
        * `drain-1`, `drain-4`: claim the next ready job as a claim would and commit, then delete
          it and commit; as many jobs are there as are asked for.
        * `publish`: insert an event and commit.
        * `read`: select the stream's events, `BENCH_PAGE` at a time, from the beginning and
          again; an operation is one event.
        * `transaction`: insert a job and an event, then commit.
        """
        return None


class UnfitHarnessError(TypeError):
    """The named object is not a complete harness."""


def reference(harness: Harness) -> str:
    """`module:name` of a harness, for another process."""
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
    """Like `load_harness`, but also search the working directory, last."""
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
