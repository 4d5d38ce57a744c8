"""The probes that are handlers or stream consumers.

The stream has the events "first" and "last". A consumer that reaches "last" is done with "first".
"""

# ruff: noqa: D103 - a probe's name and its row on the page describe it.

from django.db import connection
from django.db.transaction import atomic

from alkstore_core import Store, StreamEvent
from alkstore_core.django import app
from alkstore_core.sql import SqlTxHandle
from guarantees.project.ledger import book, book_async
from guarantees.project.runs import effect, effect_async, journal
from guarantees.project.settings import SCENE

STREAM = "events"


def handle(name: str):
    effect(name)


async def handle_async(name: str):
    await effect_async(name)


for mechanism, decorator in {"handler": app.handler, "outbox": app.outbox}.items():
    decorator(f"{mechanism}.def", timeout=SCENE["timeout"])(handle)
    decorator(f"{mechanism}.async", timeout=SCENE["timeout"])(handle_async)


def consumer(name):
    return app.consumer(STREAM, name, lease=SCENE["claim"], timeout=SCENE["timeout"])


def is_first(event, name):
    """Return whether this is the event of the probe, and record the other."""
    if event.payload_as(str) == "last":
        journal.write("caught up", name)
        return False
    return True


@consumer("consumer.def")
def consume(event: StreamEvent):
    if is_first(event, name := "consumer.def"):
        effect(name)


@consumer("consumer.async")
async def consume_async(event: StreamEvent):
    if is_first(event, name := "consumer.async"):
        await effect_async(name)


@consumer("save_offset.def")
def save_offset(event: StreamEvent):
    if is_first(event, name := "save_offset.def"):
        app.store.stream(STREAM).save_offset(name, event.offset)
        effect(name)


@consumer("save_offset.async")
async def save_offset_async(event: StreamEvent, store: Store):
    if is_first(event, name := "save_offset.async"):
        await store.stream(STREAM).save_offset(name, event.offset)
        await effect_async(name)


@consumer("save_offset_tx.def")
def save_offset_tx(event: StreamEvent):
    if is_first(event, name := "save_offset_tx.def"):
        with atomic():
            book(connection, name, "before")
            app.store.join(connection).save_offset_tx(STREAM, name, event.offset)
        effect(name)


@consumer("save_offset_tx.async")
async def save_offset_tx_async(event: StreamEvent, store: Store):
    if is_first(event, name := "save_offset_tx.async"):
        async with store.transaction() as tx:
            await book_async(tx, name, "before")
            await tx.save_offset_tx(STREAM, name, event.offset)
        await effect_async(name)


@consumer("committed_tx.async")
async def commit_tx(event: StreamEvent, tx: SqlTxHandle):
    if is_first(event, name := "committed_tx.async"):
        await book_async(tx, name, "before")
        await tx.commit()
        await effect_async(name)


if SCENE["engine"] != "sqlite":

    @consumer("open_tx.async")
    async def leave_tx_open(event: StreamEvent, tx: SqlTxHandle):
        if is_first(event, name := "open_tx.async"):
            await book_async(tx, name, "before")
            await effect_async(name)
