"""Task calls are checked like function calls. Both checkers reject an unused ignore."""

# pyright: reportUnnecessaryTypeIgnoreComment=true
from typing import assert_type

from alkstore_core.worker import App, TaskRef

app = App()


@app.task
async def bare(cents: int) -> str:
    """An async task without options."""
    return str(cents)


@app.task(keep_result=60)
async def configured(cents: int) -> str:
    """An async task with options."""
    return str(cents)


@app.task(max_attempts=5)
def plain(*, rate: float) -> float:
    """A plain task."""
    return rate


async def accepted() -> None:
    """Results and direct calls have the function's return type."""
    assert_type(await bare(1), str)
    assert_type(await bare.enqueue(1), TaskRef[str])
    assert_type(await configured.ref("").result(), str)
    assert_type(plain(rate=1), float)
    assert_type(plain.using(delay=1).enqueue_sync(rate=1).result_sync(), float)


async def rejected() -> None:
    """Wrong arguments and options are errors."""
    await bare.enqueue("1")  # type: ignore[arg-type]
    await configured.using(delay=1).enqueue()  # type: ignore[call-arg]
    plain.enqueue_sync(rate="1")  # type: ignore[arg-type]
    plain.using(countdown=1)  # type: ignore[call-arg]
    app.task(max_attempts="5")  # type: ignore[call-overload]
