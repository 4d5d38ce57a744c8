"""The web process. It keeps no state, and finds each chat by its unique key."""

import asyncio
import json
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager, suppress
from pathlib import Path
from typing import Annotated
from uuid import UUID

from fastapi import Body, FastAPI, Header, HTTPException
from fastapi.responses import JSONResponse, StreamingResponse
from fastapi.staticfiles import StaticFiles

from alkstore_core import IdempotencyConflict, ResultUnavailable
from conversation import View, chat, tasks


@asynccontextmanager
async def lifespan(_: FastAPI) -> AsyncIterator[None]:
    """Open the store in each server process, and close it at shutdown."""
    await tasks.open()
    yield
    await tasks.close()


app = FastAPI(lifespan=lifespan)


@app.exception_handler(IdempotencyConflict)
async def reject_reused_key(*_: object) -> JSONResponse:
    """Answer a client that has sent two different messages with one key."""
    return JSONResponse({"detail": "This Idempotency-Key was used for another message."}, 422)


Text = Annotated[str, Body(embed=True, min_length=1, max_length=500)]
IdempotencyKey = Annotated[str | None, Header(min_length=1)]


@app.post("/chats/{key}/messages", status_code=202)
async def send(key: UUID, text: Text, idempotency_key: IdempotencyKey = None) -> None:
    """Send a message to a chat, and start the chat if necessary."""
    call = chat.using(unique_key=key, idempotency_key=idempotency_key).bind([])
    await call.send("messages", (None, text))


@app.post("/chats/{key}/questions")
async def ask(key: UUID, text: Text, idempotency_key: IdempotencyKey = None) -> str:
    """Send a message and return the whole answer, for a client that shows no page."""
    call = chat.using(unique_key=key, idempotency_key=idempotency_key).bind([])
    try:
        return await call.ask("messages", text, str, timeout=30)
    except (TimeoutError, ResultUnavailable):
        raise HTTPException(
            503, "There is no answer yet. Retry with the same Idempotency-Key."
        ) from None


@app.get("/chats/{key}")
async def show(key: UUID) -> View:
    """Return what the chat has last published."""
    if (ref := await chat.find(str(key))) is None:
        return View()
    try:
        return await ref.get("view", View, timeout=3)
    except (TimeoutError, ResultUnavailable):
        raise HTTPException(503, "Waiting for a worker…") from None


@app.get("/chats/{key}/answer")
async def follow(
    key: UUID, last_event_id: Annotated[int, Header(ge=0, lt=2**63)] = 0
) -> StreamingResponse:
    """Stream the answer that is being written as server-sent events, for two seconds.

    The browser then reconnects and continues. It allows only six connections to a server, so
    endless responses in several tabs would block all other requests.
    """
    if (stream := (await show(key)).stream) is None:
        raise HTTPException(204)  # This tells the browser not to reconnect.

    async def lines() -> AsyncIterator[str]:
        yield "retry: 100\n\n"
        async with tasks.async_store.subscribe(stream, after=last_event_id) as events:
            deadline = asyncio.get_running_loop().time() + 2
            with suppress(TimeoutError, StopAsyncIteration):
                while True:
                    async with asyncio.timeout_at(deadline):
                        event = await anext(events)
                    yield f"id: {event.offset}\ndata: {json.dumps(event.payload_as(dict))}\n\n"

    return StreamingResponse(lines(), media_type="text/event-stream")


@app.post("/chats/{key}/approvals/{approval}", status_code=202)
async def decide(key: UUID, approval: str, approved: Annotated[bool, Body(embed=True)]) -> None:
    """Approve or decline a refund. A real application must allow only its staff to do this."""
    ref, waiting = await chat.find(str(key)), (await show(key)).approval
    # A signal accepts one value, so the first of two decisions wins.
    if not (ref and waiting and waiting.id == approval and await ref.signal(approval, approved)):
        raise HTTPException(409, "This refund is not waiting for a decision.")


app.mount("/", StaticFiles(directory=Path(__file__).with_name("static"), html=True))
