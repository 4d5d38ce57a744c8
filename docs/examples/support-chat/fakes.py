"""Stand-ins for a language model and a payment service, both slow enough to interrupt."""

import asyncio
import json
import os
import re
import sqlite3
from collections.abc import AsyncIterator
from contextlib import closing

from pydantic_ai import ModelMessage, ToolReturnPart
from pydantic_ai.models.function import AgentInfo, DeltaToolCall, DeltaToolCalls, FunctionModel

WORD_S = float(os.environ.get("CHAT_WORD_SECONDS", "0.15"))
PAYMENT_S = float(os.environ.get("CHAT_PAYMENT_SECONDS", "3"))


async def reply(messages: list[ModelMessage], _: AgentInfo) -> AsyncIterator[str | DeltaToolCalls]:
    """Call the refund tool if the customer asks for it, and otherwise answer word by word."""
    last = messages[-1].parts[-1]
    if isinstance(last, ToolReturnPart):
        text = f"Thank you for waiting. {last.content} Is there anything else I can do?"
    elif order := re.search(r"refund\D*(\d{1,9})\b", last.content, re.IGNORECASE):
        yield {0: DeltaToolCall("refund", json.dumps({"order": int(order[1])}))}
        return
    else:
        text = f"You wrote “{last.content[:80]}”. I only know about refunds: try “Refund order 17”."
    for word in re.findall(r"\S+\s*", text):
        yield word
        await asyncio.sleep(WORD_S)


model = FunctionModel(stream_function=reply)


async def pay_back(order: int, *, idempotency_key: str) -> None:
    """Record a refund in `payments.db`. A request with a known key is only counted."""

    def record() -> None:
        with closing(sqlite3.connect("payments.db")) as db, db:
            db.execute("CREATE TABLE IF NOT EXISTS refunds (key PRIMARY KEY, order_id, requests)")
            db.execute(
                "INSERT INTO refunds VALUES (?, ?, 1) "
                "ON CONFLICT (key) DO UPDATE SET requests = requests + 1",
                (idempotency_key, order),
            )

    await asyncio.to_thread(record)
    await asyncio.sleep(PAYMENT_S)  # The money has moved, but the caller does not know yet.
