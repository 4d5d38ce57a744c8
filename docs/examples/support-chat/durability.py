"""Run each model call and tool call of a pydantic-ai agent as a step of the current job."""

import itertools
from collections.abc import Awaitable, Callable, Iterator
from contextlib import contextmanager
from contextvars import ContextVar

from pydantic_ai.durable_exec import (
    JSON_CODEC,
    BaseDurabilityCapability,
    DurabilityEngineSpec,
    JournalCallableOperationBackend,
    RoleBasedOperationConfig,
)

from alkstore_core import current_job

_numbers: ContextVar[Iterator[int] | None] = ContextVar("step_numbers", default=None)


@contextmanager
def as_steps() -> Iterator[None]:
    """Save the agent's calls in this block as numbered steps. Use one block in each job."""
    token = _numbers.set(itertools.count(1))
    try:
        yield
    finally:
        _numbers.reset(token)


class StepBackend(JournalCallableOperationBackend[None]):
    """Passes pydantic-ai's operations to `job.step`."""

    async def execute(
        self, *, name: str, body: Callable[[], Awaitable[object]], **_: object
    ) -> object:
        """Run an operation, or return its saved value."""
        return await current_job().step(f"{next(_numbers.get())}-{name}", body)


class Durability(BaseDurabilityCapability):
    """The capability to give to an agent that runs in an `@app.task`."""

    engine_spec = DurabilityEngineSpec(
        engine_name="alkstore",
        durable_unit_noun="step",
        durable_container_noun="job",
        codec=JSON_CODEC,
        # A step's number must mean the same call in every run.
        sequential_tools_in_durable_context=True,
    )

    @property
    def in_durable_context(self) -> bool:
        """Whether the caller is inside `as_steps`."""
        return _numbers.get() is not None

    def get_durable_operation_backend(self) -> StepBackend:
        """Return the backend. Its steps take their options from the task."""
        config = RoleBasedOperationConfig(model=None, event=None, capability=None, tool=None)
        return StepBackend(agent_name=self.name, config=config)
