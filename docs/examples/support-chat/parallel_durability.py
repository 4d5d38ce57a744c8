"""Like `durability.py`, but let the agent call its tools in parallel.

The two adapters name their steps differently. So switch only when no job of the agent is
unfinished, or those jobs are held.
"""

from collections import Counter
from collections.abc import Awaitable, Callable, Iterator
from contextlib import contextmanager
from contextvars import ContextVar

from pydantic_ai import Agent
from pydantic_ai.durable_exec import (
    JSON_CODEC,
    BaseDurabilityCapability,
    DurabilityEngineSpec,
    JournalCallableOperationBackend,
    RoleBasedOperationConfig,
)

from alkstore_core import current_job

_counts: ContextVar[Counter[str] | None] = ContextVar("step_counts", default=None)


@contextmanager
def as_steps() -> Iterator[None]:
    """Save the agent's calls in this block as steps. Use one block in each job."""
    token = _counts.set(Counter())
    try:
        # A replay must get the events of the tools in the same order, whichever ends first.
        with Agent.parallel_tool_call_execution_mode("parallel_ordered_events"):
            yield
    finally:
        _counts.reset(token)


class StepBackend(JournalCallableOperationBackend[None]):
    """Passes pydantic-ai's operations to `job.step`."""

    async def execute(
        self,
        *,
        name: str,
        body: Callable[[], Awaitable[object]],
        cache_key: tuple[object, ...],
        **_: object,
    ) -> object:
        """Run an operation, or return its saved value."""
        # Tool calls run in any order, so each one numbers its own steps.
        for each in cache_key:
            if call_id := getattr(each, "tool_call_id", None):
                name = f"{call_id}-{name}"
                break
        counts = _counts.get()
        counts[name] += 1
        return await current_job().step(f"{name}-{counts[name]}", body)


class Durability(BaseDurabilityCapability):
    """The capability to give to an agent that runs in an `@app.task`."""

    engine_spec = DurabilityEngineSpec(
        engine_name="alkstore",
        durable_unit_noun="step",
        durable_container_noun="job",
        codec=JSON_CODEC,
    )

    @property
    def in_durable_context(self) -> bool:
        """Whether the caller is inside `as_steps`."""
        return _counts.get() is not None

    def get_durable_operation_backend(self) -> StepBackend:
        """Return the backend. Its steps take their options from the task."""
        config = RoleBasedOperationConfig(model=None, event=None, capability=None, tool=None)
        return StepBackend(agent_name=self.name, config=config)
