"""The hooks through which `alkstore_mem.testing.eager` runs an App's jobs without a worker."""

# ruff: noqa: ARG002 - the subclass uses the arguments.
from __future__ import annotations

from contextlib import AbstractAsyncContextManager, AbstractContextManager, nullcontext
from typing import TYPE_CHECKING, Any

if TYPE_CHECKING:
    from alkstore_core._tasks.stores.stores import StoreSource


class RunMode:
    """The default mode, which leaves all jobs to workers."""

    is_eager: bool = False

    def install(self) -> None:
        """Patch what the mode must observe, before an App uses it."""

    def uninstall(self) -> None:
        """Undo `install`."""

    def writing(
        self, source: StoreSource, target: object, refs: list[str]
    ) -> AbstractAsyncContextManager[None]:
        """Wrap an enqueue or a signal, which writes to a store or a transaction handle.

        `refs` are the new jobs. The block adds those that it signals or finds under a unique key.
        """
        return nullcontext()

    def writing_sync(
        self, source: StoreSource, target: object, refs: list[str]
    ) -> AbstractContextManager[None]:
        """Call `writing` from synchronous code."""
        return nullcontext()

    async def before_result(self, ref: Any) -> None:
        """Prepare for a caller that is about to wait for the result of a `TaskRef`."""

    def before_result_sync(self, ref: Any) -> None:
        """Call `before_result` from synchronous code."""

    async def before_get(self, ref: Any) -> bool:
        """Prepare for `TaskRef.get`. Return false if nothing would run the job during a wait."""
        return True

    def before_get_sync(self, ref: Any) -> bool:
        """Call `before_get` from synchronous code."""
        return True
