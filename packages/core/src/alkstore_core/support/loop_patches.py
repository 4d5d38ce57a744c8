"""Wrap methods of an event loop for as long as any worker needs that."""

from __future__ import annotations

import contextlib
import threading
from abc import ABC, abstractmethod
from typing import TYPE_CHECKING, Any, ClassVar, Final, Self

if TYPE_CHECKING:
    from collections.abc import Callable, Generator

_lock: Final = threading.RLock()
"""Guards the patches, because a worker's thread can remove that of a plain function's own loop."""


class LoopPatch(ABC):
    """The wrappers that one subclass has set on one event loop."""

    attribute: ClassVar[str]
    """The attribute in which a loop holds its instance of the subclass."""

    def __init__(self, loop: Any) -> None:
        self._loop, self._users = loop, 0
        self._wrapped: dict[str, tuple[Any, Any]] = {}
        """Each wrapper by its name, with the instance attribute that it has replaced, if any."""
        self.install()

    @classmethod
    @contextlib.contextmanager
    def applied(cls, loop: Any) -> Generator[Self | None]:
        """Patch `loop` until the last of these blocks ends. Yield `None` if that is impossible."""
        patch = None
        with _lock, contextlib.suppress(AttributeError):
            patch = getattr(loop, cls.attribute, None) or cls(loop)
            setattr(loop, cls.attribute, patch)
            patch._users += 1  # noqa: SLF001 - same class.
        try:
            yield patch
        finally:
            with _lock:
                if patch is not None and patch._leave():  # noqa: SLF001
                    delattr(loop, cls.attribute)

    @abstractmethod
    def install(self) -> None:
        """Call `wrap` for each method."""

    def wrap(self, name: str, wrapper_of: Callable[[Any], Any]) -> None:
        """Replace a method with the result of passing it to `wrapper_of`."""
        wrapper = wrapper_of(getattr(self._loop, name))
        self._wrapped[name] = wrapper, self._loop.__dict__.get(name)
        setattr(self._loop, name, wrapper)

    def unwrap(self, name: str) -> None:
        """Restore a method, if it is wrapped."""
        if name not in self._wrapped:
            return
        if (replaced := self._wrapped.pop(name)[1]) is None:
            delattr(self._loop, name)
        else:
            setattr(self._loop, name, replaced)

    def _leave(self) -> bool:
        """Count the end of a block. After the last, restore the methods and return true."""
        self._users -= 1
        wrapped = dict(self._wrapped)
        # If other code has wrapped one of these wrappers, keep them all for the next worker.
        if self._users or any(getattr(self._loop, k) is not own for k, (own, _) in wrapped.items()):
            return False
        for name in wrapped:
            self.unwrap(name)
        return True
