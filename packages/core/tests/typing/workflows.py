"""The return types of checkpoints are inferred. Both checkers reject an unused ignore."""

# pyright: reportUnnecessaryTypeIgnoreComment=true
from contextlib import nullcontext
from typing import Any, assert_type

from alkstore_core.worker import App, current_job

app = App()


@app.task
async def render(page: int) -> str:
    """A child."""
    return str(page)


@app.workflow
async def book_trip(trip: int) -> str:
    """A workflow without options."""
    return str(trip)


@app.workflow(keep_result="1h")
def refund(cents: int) -> float:
    """A plain workflow with options."""
    return cents / 100


async def workflows_are_tasks() -> None:
    """The decorator keeps the function's parameters and result, as `App.task` does."""
    assert_type(await (await book_trip.enqueue(1)).result(), str)
    assert_type(refund.enqueue_sync(1).result_sync(), float)
    assert_type(refund(1), float)
    await book_trip.enqueue("1")  # type: ignore[arg-type]


async def charge(cents: int) -> bytes:
    """An async step."""
    return bytes(cents)


def book(_tx: object, cents: int) -> float:
    """A plain transaction."""
    return cents / 100


async def book_async(_tx: object, cents: int) -> float:
    """An async transaction."""
    return cents / 100


async def accepted() -> None:
    """Each checkpoint returns the type of its function, signal or children."""
    job, calls = current_job(), [render.bind(1)]
    assert_type(await job.step("a", charge, 1), bytes)
    assert_type(await job.step("a", book, None, cents=1), float)
    assert_type(await job.transaction("a", nullcontext, book, 1), float)
    assert_type(await job.transaction("a", nullcontext, book_async, cents=1), float)
    assert_type(await job.wait_for("a", bool, timeout=5), bool)
    assert_type(await job.wait_for("a", list[int]), list[int])
    assert_type(await job.wait_for("a"), Any)
    assert_type(await job.gather("a", calls), list[str])
    assert_type(await job.gather("a", calls, return_exceptions=True), list[str | Exception])
    assert_type(await job.call("a", render.bind(1)), str)


def accepted_sync() -> None:
    """So do the blocking forms."""
    job, calls = current_job(), [render.bind(1)]
    assert_type(job.step_sync("a", book, None, 1), float)
    assert_type(job.transaction_sync("a", nullcontext, book, 1), float)
    assert_type(job.wait_for_sync("a", bool), bool)
    assert_type(job.gather_sync("a", calls), list[str])
    assert_type(job.gather_sync("a", calls, return_exceptions=True), list[str | Exception])
    assert_type(job.call_sync("a", render.bind(1)), str)


async def conversations() -> None:
    """Messages and published values have the type that the caller names."""
    job = current_job()
    assert_type(await job.receive("a", list[int], timeout="1m", close=True), list[int])
    assert_type(job.receive_sync("a", str), str)
    assert_type(await job.receive("a"), Any)
    job.on_cancel(refund.bind(1))
    job.continue_with(refund)  # type: ignore[arg-type]
    if ref := await book_trip.find("key"):
        assert_type(await ref.result(), str)
        assert_type(await ref.send("a", 1), bool)
        assert_type(await ref.get("a", int, timeout=5), int)
        assert_type(ref.get_sync("a", int), int)


async def requests() -> None:
    """`send` returns the task's ref, and `ask` the type that the caller names."""
    call = book_trip.using(unique_key="k", idempotency_key=7, idempotency_ttl="1d").bind(1)
    assert_type(await (await call.send("a", 1)).result(), str)
    assert_type(call.send_sync("a", 1).result_sync(), str)
    assert_type(await call.ask("a", 1, list[int], timeout="1m"), list[int])
    assert_type(call.ask_sync("a", 1, int, timeout=5), int)
    book_trip.using(idempotency_key=1.5)  # type: ignore[arg-type]


def rejected() -> None:
    """Arguments are checked against the function."""
    job = current_job()
    job.step_sync("a", book, None, "1")  # type: ignore[arg-type]
    job.transaction_sync("a", nullcontext, book, "1")  # type: ignore[arg-type]
