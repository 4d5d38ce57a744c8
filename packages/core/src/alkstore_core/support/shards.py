"""The names of shards, the shard that the calling code is in, and ids that include a shard."""

from __future__ import annotations

import itertools
import re
import sys
import traceback
from contextvars import ContextVar
from typing import TYPE_CHECKING, Final

from alkstore_core.support.context_variables import set_to
from alkstore_core.support.job_contexts import inherited
from alkstore_core.support.quoting import quoted

if TYPE_CHECKING:
    from contextlib import AbstractContextManager

MAIN: Final = "main"
"""The name of the main store wherever `None` cannot be written, such as on the command line."""

DEFAULT: Final = object()
"""Stands for a `shard` option that was not given. `None` means the main store."""

active_shard: Final[ContextVar[str | None]] = inherited(ContextVar("alkstore_shard", default=None))
"""The shard of the running job, or that of `App.use_shard`."""

_NAME: Final = r"\w[\w.-]{0,62}"
_ID: Final = re.compile(rf"({_NAME})-([0-9a-f]{{32}})", re.ASCII)


def check_shard_name(name: object) -> str:
    """Return a valid name for a new shard, or raise `ValueError`."""
    if not isinstance(name, str) or not re.fullmatch(_NAME, name, re.ASCII):
        raise ValueError(
            f"invalid shard name {quoted(name)}: use a string of up to 63 ASCII letters, digits, "
            "underscores, dots and hyphens"
        )
    if name == MAIN:
        raise ValueError(f"the shard name {MAIN!r} is reserved for the App's own store")
    return name


def in_shard(name: str | None) -> AbstractContextManager[None]:
    """Make a shard the default inside the block, and in any asyncio tasks that the block starts."""
    return set_to(active_shard, name)


def check_caller_keeps_context() -> None:
    """Reject `use_shard` in a generator that AnyIO's thread pool enters as a context manager.

    FastAPI runs plain `def` dependencies that way, in a copy of the request's context variables.
    The route would not see the shard, and would enqueue in the main store.
    """
    # The first three frames are this function, `use_shard` and its caller.
    frames = itertools.islice(traceback.walk_stack(sys._getframe()), 3, 5)  # noqa: SLF001
    modules = [str(frame.f_globals.get("__name__")).partition(".")[0] for frame, _ in frames]
    if modules == ["contextlib", "anyio"]:
        raise RuntimeError(
            "use_shard in a plain def dependency would not apply to the route; make the "
            "dependency async def"
        )


def labelled(label: str) -> str:
    """Add the active shard's name to a log label, because job ids repeat across shards."""
    return label if (shard := active_shard.get()) is None else f"{label} in shard {shard!r}"


def public_id(shard: str | None, ref: str) -> str:
    """Return a job's `TaskRef.id`: its stored `ref`, prefixed with the shard's name if any."""
    return ref if shard is None else f"{shard}-{ref}"


def bare_id(text: object) -> str:
    """Return a `TaskRef.id` without the parentheses that log lines put around it."""
    return str(text).strip("(): ")


def split_id(text: str) -> tuple[str | None, str]:
    """Split a `TaskRef.id` into shard and ref. Without a shard prefix, the shard is `None`."""
    text = bare_id(text)
    match = _ID.fullmatch(text)
    return (None, text) if match is None else (match[1], match[2])
