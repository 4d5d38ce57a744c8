"""Start jobs without the context variables of the code that has started their worker.

That code may be a request, whose user or tenant would otherwise apply to every job.
"""

from __future__ import annotations

import contextlib
import decimal
from contextvars import Context, ContextVar
from typing import TYPE_CHECKING, Any, Final, TypeVar

from alkstore_core.support.context_variables import set_to
from alkstore_core.support.coroutines import in_context
from alkstore_core.support.sentry_scopes import copy_scopes

if TYPE_CHECKING:
    from collections.abc import AsyncGenerator

T = TypeVar("T")

JOBS_CONTEXT: Final[ContextVar[Context]] = ContextVar("alkstore_jobs_context")
"""The variables that jobs start with, if a lifespan or the `worker` command has provided any."""

_inherited: Final[list[ContextVar[Any]]] = []


def inherited(variable: ContextVar[T]) -> ContextVar[T]:
    """Mark one of alkstore's own variables as passing from a worker's caller to its jobs."""
    _inherited.append(variable)
    return variable


def jobs_context() -> Context:
    """Return a new context for a worker or a lifespan that the caller starts."""
    if (given := JOBS_CONTEXT.get(None)) is not None:
        context = given.copy()
    else:
        context = Context()
        # Programs set their rounding once, and losing it would silently change amounts of money.
        context.run(decimal.setcontext, decimal.getcontext().copy())
        copy_scopes(context)
    for variable in _inherited:
        context.run(variable.set, variable.get())
    return context


@contextlib.asynccontextmanager
async def providing(lifespan: contextlib.AbstractAsyncContextManager[T]) -> AsyncGenerator[T]:
    """Run a lifespan in a context of its own, which the workers in the block pass to their jobs."""
    context, stack = jobs_context(), contextlib.AsyncExitStack()
    async with contextlib.AsyncExitStack() as outer:
        outer.push_async_exit(lambda *raised: in_context(context, stack.__aexit__(*raised)))
        value: T = await in_context(context, stack.enter_async_context(lifespan))
        with set_to(JOBS_CONTEXT, context):
            yield value
