"""The workflow of a chat. Each job answers one message, and then continues in a new job."""

import itertools
from typing import Literal

from pydantic import BaseModel

from alkstore_core import TaskCancelled, TaskFailed, current_job
from assistant import Answer, answer, tasks


class Line(BaseModel):
    """A message on the page."""

    speaker: Literal["customer", "agent"]
    text: str


class Approval(BaseModel):
    """A refund that waits for a decision. `id` is the name of the signal that brings it."""

    id: str
    order: int


class View(BaseModel):
    """What the page shows. While the agent writes, `stream` names the stream of its text."""

    lines: list[Line] = []
    stream: str | None = None
    approval: Approval | None = None


@tasks.workflow(visibility_timeout=3)
async def chat(lines: list[Line], history: str = "[]") -> None:
    """Answer the customer's next message, or end the chat after a day without one."""
    job = current_job()
    job.publish("view", View(lines=lines))
    try:
        request_id, text = await job.receive(
            "messages", tuple[str | None, str], timeout="1d", close=True
        )
    except TimeoutError:
        return
    lines, stream = [*lines, Line(speaker="customer", text=text)], f"answer-{job.id}"
    try:
        reply = await consult_agent(lines, stream, history)
    except (TaskFailed, TaskCancelled):
        reply = Answer(history=history, text="Sorry, something went wrong. Please try again.")
    lines = [*lines, Line(speaker="agent", text=reply.text)]
    job.publish("view", View(lines=lines))
    if request_id is not None:
        job.publish(request_id, reply.text)
    await job.step("trim", delete_events, stream)
    job.continue_with(chat.bind(lines, reply.history))


async def consult_agent(lines: list[Line], stream: str, history: str) -> Answer:
    """Run the agent in child jobs until it has an answer, and get the approvals in between."""
    job, prompt, approved, numbers = current_job(), lines[-1].text, {}, itertools.count(1)
    while True:
        job.publish("view", View(lines=lines, stream=stream))
        call = answer.bind(stream, history, prompt, approved)
        reply = await job.call(f"answer-{next(numbers)}", call)
        if not reply.refunds:
            return reply
        history, prompt, approved = reply.history, None, {}
        for tool_call, order in reply.refunds.items():
            approval = Approval(id=f"approve-{job.id}-{next(numbers)}", order=order)
            job.publish("view", View(lines=lines, approval=approval))
            try:
                approved[tool_call] = await job.wait_for(approval.id, bool, timeout="1d")
            except TimeoutError:
                approved[tool_call] = False


async def delete_events(stream: str) -> None:
    """Empty a stream, whose events would otherwise be kept forever."""
    await tasks.async_store.call(lambda store: store.stream(stream).trim_to(2**63 - 1))
