"""The agent, and the task that runs it until it has an answer or needs an approval."""

import os
from collections.abc import AsyncIterable

from pydantic import BaseModel
from pydantic_ai import (
    Agent,
    AgentStreamEvent,
    DeferredToolRequests,
    DeferredToolResults,
    ModelMessagesTypeAdapter,
    PartDeltaEvent,
    PartStartEvent,
    RunContext,
    TextPart,
    TextPartDelta,
    ToolDenied,
)

from alkstore_core import App
from durability import Durability, as_steps
from fakes import model, pay_back

tasks = App(os.environ.get("ALKSTORE_URL", "sqlite:///chat.db"), keep_finished="1d")

DECLINED = ToolDenied("Our staff have not approved this refund.")


async def stream_text(context: RunContext[str], events: AsyncIterable[AgentStreamEvent]) -> None:
    """Publish the model's text as it arrives. This runs inside the step of the model call."""
    async for event in events:
        match event:
            case PartStartEvent(part=TextPart(content=text)):
                # The marker makes the browser drop the text of an interrupted attempt.
                await tasks.async_store.publish(context.deps, {"text": text, "start": True})
            case PartDeltaEvent(delta=TextPartDelta(content_delta=text)):
                await tasks.async_store.publish(context.deps, {"text": text})


agent = Agent(
    model,
    name="support",
    instructions="You help the customers of a tea shop.",
    deps_type=str,  # The name of the stream.
    output_type=[str, DeferredToolRequests],
    capabilities=[Durability(event_stream_handler=stream_text)],
)


@agent.tool_plain(requires_approval=True)
async def refund(order: int) -> str:
    """Refund an order in full."""
    # The step runs again if its worker is killed during this call.
    await pay_back(order, idempotency_key=f"refund-{order}")
    return f"Order {order} has been refunded."


class Answer(BaseModel):
    """The agent's text, or else the orders that it wants to refund, by the id of the tool call."""

    history: str
    text: str = ""
    refunds: dict[str, int] = {}


# This is not a workflow, because pydantic-ai starts asyncio tasks. The short visibility timeout
# lets you see a new worker take over within seconds.
@tasks.task(visibility_timeout=3, max_attempts=5)
async def answer(
    stream: str, history: str, prompt: str | None, approved: dict[str, bool]
) -> Answer:
    """Continue a conversation with the customer's message, or with the staff's decisions."""
    approvals = {call: decision or DECLINED for call, decision in approved.items()}
    with as_steps():
        result = await agent.run(
            prompt,
            deps=stream,
            message_history=ModelMessagesTypeAdapter.validate_json(history),
            deferred_tool_results=DeferredToolResults(approvals=approvals) if approvals else None,
        )
    history = result.all_messages_json().decode()
    if isinstance(result.output, str):
        return Answer(history=history, text=result.output)
    refunds = {call.tool_call_id: call.args_as_dict()["order"] for call in result.output.approvals}
    return Answer(history=history, refunds=refunds)
