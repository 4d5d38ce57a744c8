"""Test the behavior shared by the receivers that `listen`, `wakes` and `subscribe` return."""

from __future__ import annotations

import asyncio
from typing import TYPE_CHECKING, Any, Final

from alkstore_contract._pending import end, expect_waiting, let_tasks_run
from alkstore_contract.expect import expect, expect_equal
from alkstore_contract.properties import prop
from alkstore_core import DatabaseError, StopToken, Wake

if TYPE_CHECKING:
    from contextlib import AbstractAsyncContextManager

    from alkstore_contract.case import Case
    from alkstore_core import EventReceiver, Store, WakeReceiver

KINDS: Final = ("listen", "wakes", "subscribe")
HANDFUL: Final = 10
RECONNECTED: Final = "__alkstore_listener_reconnected__"


async def attach(
    store: Store, kind: str, stop: StopToken | None = None
) -> WakeReceiver | EventReceiver:
    """Return a receiver on the channel, queue or stream named `x`, according to `kind`."""
    if kind == "listen":
        return await store.listen("x", stop)
    if kind == "wakes":
        return await store.queue("x").wakes(stop)
    return await store.stream("x").subscribe("reader", stop)


async def cause(store: Store, kind: str) -> None:
    """Commit a notification, job or event that `attach(store, kind)` would receive."""
    if kind == "listen":
        await store.notify("x")
    elif kind == "wakes":
        await store.queue("x").enqueue("job")
    else:
        await store.stream("x").publish("event")


@prop("receivers.attached", decided="Store/Receivers", cases=KINDS)
async def attached(case: Case, kind: str) -> None:
    """Once a receiver is returned, it misses no commit from any client."""
    store, other = await case.store(), await case.store()
    for writer in (store, other, store, other):
        receiver = await attach(store, kind)
        await cause(writer, kind)
        expect(await receiver.recv() is not None, "the receiver ended")
        await receiver.close()


@prop("receivers.several", decided="Store/Receivers", cases=KINDS)
async def several(case: Case, kind: str) -> None:
    """Every receiver of the same source gets an item, however many there are, on any client."""
    store, other = await case.store(), await case.store()
    receivers = [await attach(client, kind) for client in (store, other, store, other)]
    waiting = [asyncio.ensure_future(receiver.recv()) for receiver in receivers]
    await cause(store, kind)
    for task in waiting:
        expect(await task is not None, "a receiver ended")


@prop("receivers.close", decided="Store/Receivers", cases=KINDS)
async def close(case: Case, kind: str) -> None:
    """`close` ends a receiver: a pending `recv` returns `None`, and so does every later one."""
    store = await case.store()
    receiver = await attach(store, kind)
    waiting = asyncio.ensure_future(receiver.recv())
    await expect_waiting(waiting, "nothing has happened yet")
    await receiver.close()
    expect_equal(await waiting, None, "the recv that was pending")
    await receiver.close()
    expect_equal(await receiver.recv(), None, "a later recv")


@prop("receivers.block", decided="Store/Receivers", cases=KINDS)
async def block(case: Case, kind: str) -> None:
    """`async with` attaches before its block and closes after it."""
    store = await case.store()
    coming: dict[str, AbstractAsyncContextManager[WakeReceiver | EventReceiver]] = {
        "listen": store.listen("x"),
        "wakes": store.queue("x").wakes(),
        "subscribe": store.stream("x").subscribe("reader"),
    }
    async with coming[kind] as receiver:
        await cause(store, kind)
        expect(await receiver.recv() is not None, "the receiver ended inside its block")
    expect_equal(await receiver.recv(), None, "recv after the block")


@prop("receivers.final", decided="Store/Receivers", cases=KINDS)
async def final(case: Case, kind: str) -> None:
    """An ended receiver stays ended despite later commits; a new one can replace it."""
    store = await case.store()
    receiver = await attach(store, kind)
    await receiver.close()
    await cause(store, kind)
    expect_equal(await receiver.recv(), None, "recv of an ended receiver")
    fresh = await attach(store, kind)
    await cause(store, kind)
    expect(await fresh.recv() is not None, "the new receiver ended")
    expect_equal(await receiver.recv(), None, "recv of the old one, once more")


@prop("receivers.stop", decided="Store/Receivers", cases=KINDS)
async def stop(case: Case, kind: str) -> None:
    """A receiver that was made with a stop token ends when the token is stopped."""
    store = await case.store()
    token = StopToken()
    receiver = await attach(store, kind, token)
    await cause(store, kind)
    expect(await receiver.recv() is not None, "the receiver ended before the stop")
    waiting = asyncio.ensure_future(receiver.recv())
    await let_tasks_run()
    token.stop()
    if await waiting is not None:
        # A duplicate of the earlier notification arrived just before the stop, so call `recv`
        # again.
        waiting = asyncio.ensure_future(receiver.recv())
    expect_equal(await waiting, None, "the recv that was pending")
    expect_equal(await receiver.recv(), None, "a later recv")


@prop("receivers.stop.before", decided="Store/Receivers", cases=KINDS)
async def stop_before(case: Case, kind: str) -> None:
    """A receiver created with an already stopped token ends immediately."""
    store = await case.store()
    token = StopToken()
    token.stop()
    receiver = await attach(store, kind, token)
    await cause(store, kind)
    expect_equal(await receiver.recv(), None, "recv with a token that was stopped before")


@prop("receivers.stop.thread", decided="Store/Receivers", cases=KINDS)
async def stop_thread(case: Case, kind: str) -> None:
    """Stopping a token from any thread ends every receiver created with it."""
    store, other = await case.store(), await case.store()
    token = StopToken()
    receivers = [await attach(client, kind, token) for client in (store, other)]
    unrelated = await attach(store, kind)
    waiting = [asyncio.ensure_future(receiver.recv()) for receiver in receivers]
    await let_tasks_run()
    await asyncio.to_thread(token.stop)
    for task in waiting:
        expect_equal(await task, None, "a recv that was pending")
    await cause(store, kind)
    expect(await unrelated.recv() is not None, "a receiver without the token ended")


@prop("receivers.iteration", decided="Store/Receivers", cases=KINDS)
async def iteration(case: Case, kind: str) -> None:
    """`async for` yields the same items as `recv` and stops when the receiver ends."""
    store = await case.store()
    token = StopToken()
    receiver = await attach(store, kind, token)
    count, wanted = 0, 3
    await cause(store, kind)
    async for item in receiver:
        expect(item is not None, "the iteration yielded None")
        count += 1
        if count < wanted:
            await cause(store, kind)
        else:
            token.stop()
            await let_tasks_run()
            await receiver.close()
    expect_equal(count, wanted, "iterations of the loop")


@prop("receivers.cancelled", decided="Store/Cancellation", cases=KINDS)
async def cancelled(case: Case, kind: str) -> None:
    """A cancelled `recv` loses nothing: the next call returns its item."""
    store = await case.store()
    receiver = await attach(store, kind)
    for started in (0, 1, 2, 3, 5, 8):
        waiting = asyncio.ensure_future(receiver.recv())
        await cause(store, kind)
        for _ in range(started):
            await asyncio.sleep(0)
        waiting.cancel()
        await asyncio.wait((waiting,))
        given = await receiver.recv() if waiting.cancelled() else waiting.result()
        expect(given is not None, "the receiver ended")


@prop("receivers.level", decided="Store/Receivers", cases=("listen", "wakes"))
async def level(case: Case, kind: str) -> None:
    """Unread wakes are merged, so many commits produce only a few wakes."""
    store, other = await case.store(), await case.store()
    receiver = await attach(other, kind)
    for _ in range(60):
        await cause(store, kind)
    async with other.listen("marker") as marker:
        await store.notify("marker")
        await marker.recv()
    # Wait for the first wake, which the marker may have overtaken.
    expect(await receiver.recv() is not None, "the receiver ended")
    count = 1
    while True:
        waiting = asyncio.ensure_future(receiver.recv())
        await let_tasks_run()
        if not waiting.done():
            await end(waiting)
            break
        expect(await waiting is not None, "the receiver ended")
        count += 1
    expect(
        count < HANDFUL,
        f"{count} wakes were buffered for 60 commits made while no task was waiting",
    )


@prop("receivers.neighbours", decided="Store/Receivers", cases=KINDS)
async def neighbours(case: Case, kind: str) -> None:
    """A receiver keeps working while other clients open and close and other receivers end."""
    store = await case.store()
    receiver = await attach(store, kind)
    gone = await attach(store, kind)
    await gone.close()
    other = case.unopened()
    async with other:
        theirs = await attach(other, kind)
    expect_equal(await theirs.recv(), None, "the receiver of the client that closed")
    waiting = asyncio.ensure_future(receiver.recv())
    await expect_waiting(waiting, "the receiver of an open client ended")
    await cause(store, kind)
    expect(await waiting is not None, "the receiver of an open client ended")


@prop("receivers.sever", decided="Notify", cases=KINDS)
async def sever(case: Case, kind: str) -> None:
    """Receivers never hang silently when their source of notifications is lost.

    Receivers end if the engine can no longer detect commits. If the engine reconnects, they stay
    open and are woken to read again. An in-process engine has no connection to lose.
    """
    store = await case.store()
    receiver = await attach(store, kind)
    waiting = asyncio.ensure_future(receiver.recv())
    await let_tasks_run()
    await case.harness.sever(case.address)
    if case.facts.receiver_closes_on == "loss":
        await _expect_end(waiting, receiver)
        return
    if case.facts.reach != "process" and kind != "subscribe":
        expect_equal(await waiting, Wake(channel=RECONNECTED), "recv after the outage")
        waiting = asyncio.ensure_future(receiver.recv())
    await cause(await case.store(), kind)
    expect(await waiting is not None, "the receiver ended, although its store is open")


async def _expect_end(waiting: asyncio.Future[Any], receiver: WakeReceiver | EventReceiver) -> None:
    while True:
        try:
            given = await waiting
        except DatabaseError:
            # A subscriber that was in the middle of a read may get an error before it ends.
            waiting = asyncio.ensure_future(receiver.recv())
        else:
            expect_equal(given, None, "recv after the loss")
            expect_equal(await receiver.recv(), None, "recv after the end")
            return
