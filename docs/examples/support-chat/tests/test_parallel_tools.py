"""An agent with `parallel_durability.py` calls four tools at once, in each of two rounds."""

import asyncio
import json
import runpy
from collections import Counter
from pathlib import Path

import pytest
from pydantic_ai import Agent, FunctionToolResultEvent, ModelResponse, TextPart, ToolCallPart
from pydantic_ai.models.function import DeltaToolCall, FunctionModel

from alkstore_core import App, ManualClock
from alkstore_mem import MemStore
from alkstore_mem.testing import drain

ADAPTER = runpy.run_path(str(Path(__file__).resolve().parents[1] / "parallel_durability.py"))


class Fakes:
    """A model, a tool and an event handler, which count their successful calls."""

    def __init__(self):
        self.calls, self.failures = Counter(), [ConnectionError()]
        self.started = set()

    def reply(self, messages, _):
        turn = len(messages) // 2
        self.calls[f"model {turn}"] += 1
        if turn == 2:
            results = [part.content for message in messages[2::2] for part in message.parts]
            return ModelResponse([TextPart(" ".join(results))])
        # Some providers use the same ids in every round.
        calls = [ToolCallPart("tool", {"n": 4 * turn + n}, f"call-{n}") for n in range(4)]
        return ModelResponse(calls)

    async def stream(self, messages, info):
        for n, part in enumerate(self.reply(messages, info).parts):
            if isinstance(part, TextPart):
                yield part.content
            else:
                arguments = json.dumps(part.args)
                yield {n: DeltaToolCall("tool", arguments, tool_call_id=part.tool_call_id)}

    async def tool(self, n: int) -> str:
        """Wait until the whole round has started, and end in reverse order."""
        self.started.add(n)
        async with asyncio.timeout(10):
            while len(self.started) % 4:  # noqa: ASYNC110
                await asyncio.sleep(0.001)
        await asyncio.sleep(0.02 * (3 - n % 4))
        if n == 6 and self.failures:
            raise self.failures.pop()
        self.calls[f"tool {n}"] += 1
        return str(n)

    async def show(self, _, events):
        async for event in events:
            if isinstance(event, FunctionToolResultEvent):
                self.calls[f"event {event.part.content}"] += 1


@pytest.mark.parametrize("streams", [False, True])
@pytest.mark.parametrize("replay", [False, True])
async def test_each_call_succeeds_once_and_keeps_its_result(streams, replay):
    """One tool fails while others still run, so the job is replayed."""
    fakes = Fakes()
    durability = ADAPTER["Durability"](event_stream_handler=fakes.show if streams else None)
    model = FunctionModel(fakes.reply, stream_function=fakes.stream)
    agent = Agent(model, name="bot", tools=[fakes.tool], capabilities=[durability])
    app = App(store := MemStore(clock=ManualClock()))

    @app.task(name="answer", keep_result="1d")
    async def answer() -> str:
        with ADAPTER["as_steps"]():
            return (await agent.run("Hello")).output

    async with store:
        ref = await answer.enqueue()
        await drain(app, advance=True, collect_errors=True, replay=replay)
        assert await ref.result(timeout=0) == "0 1 2 3 4 5 6 7"
    assert not fakes.failures
    assert list(fakes.calls.values()) == [1] * (3 + 8 + 8 * streams)
