"""The cost of checking and converting structured arguments."""

import asyncio
import base64
import contextlib
import dataclasses
import json
import statistics
import time
import tracemalloc
import uuid
from collections.abc import AsyncIterator, Callable, Iterator
from datetime import UTC, datetime
from random import Random
from typing import Any

from alkstore_core import App, CodecError
from alkstore_core.payload import structure, to_json
from benchmarks.harness import Bench, Sample, workload

Case = tuple[str, Any, Any, Callable[[Any], Any], float | None]
"""A title, an annotation, a value, how to dump it by hand, and the target."""


@dataclasses.dataclass
class Row:
    """A small dataclass."""

    sku: str
    quantity: int
    price: float


def _cases(bench: Bench) -> Iterator[Case]:
    import pydantic  # noqa: PLC0415 - the other workloads must run without it.

    class Line(pydantic.BaseModel):
        sku: str
        quantity: int
        price: float
        note: str | None = None

    class Order(pydantic.BaseModel):
        id: uuid.UUID
        at: datetime
        lines: list[Line]

    count = bench.count(1000)
    dicts = [{"id": n, "name": f"n{n}", "ok": True, "price": 1.5} for n in range(10 * count)]
    rows = [Row(f"s{n}", n, 1.5) for n in range(count)]
    lines = [Line(sku=f"s{n}", quantity=n, price=1.5) for n in range(count)]
    order = Order(id=uuid.uuid4(), at=datetime.now(UTC), lines=lines)
    yield "a small dict", dict[str, Any], dicts[0], json.dumps, None
    yield "many dicts", list[dict[str, Any]], dicts, json.dumps, 4
    yield "many ints", list[int], list(range(100 * count)), json.dumps, 5.5
    yield "many dataclasses", list[Row], rows, pydantic.TypeAdapter(list[Row]).dump_json, 17
    yield "a model with many lines", Order, order, Order.model_dump_json, 17
    yield "many models", list[Line], lines, pydantic.TypeAdapter(list[Line]).dump_json, None
    yield "bytes", bytes, Random(0).randbytes(1000 * count), base64.b64encode, None


def _milliseconds(call: Callable[[], object]) -> float:
    start = time.process_time()
    call()
    return 1000 * (time.process_time() - start)


def _compare(app: App, text: Any, case: Case, rounds: int) -> Sample:
    title, annotation, value, dump, target = case

    def typed(value: Any) -> None: ...

    def by_hand() -> None:
        dumped = dump(value)
        text.enqueue_sync(dumped if isinstance(dumped, str) else dumped.decode())

    typed.__annotations__ = {"value": annotation}
    task = app.task(name=title.replace(" ", "_"))(typed)
    times = [
        (_milliseconds(lambda: task.enqueue_sync(value)), _milliseconds(by_hand))
        for _ in range(rounds)
    ]
    ours, floor = map(statistics.median, zip(*times, strict=True))
    return Sample(f"enqueue {title} / dumped by hand", "ms of CPU", ours, floor, at_most=target)


@workload("arguments", engines=["sqlite"], default=False)
async def arguments(bench: Bench) -> AsyncIterator[Sample]:
    """Compare enqueues of typed arguments with those of text that the caller has dumped."""

    def measure(url: str) -> list[Sample]:
        app = App(url)

        @app.task(name="text")
        def text(value: str) -> None: ...

        try:
            return [_compare(app, text, case, bench.count(15, 3)) for case in _cases(bench)]
        finally:
            app.close_sync()

    with bench.database() as url:
        for sample in await asyncio.to_thread(measure, url):
            yield sample


def _peak_kilobytes(convert: Callable[[Any, Any], object], value: object) -> float:
    tracemalloc.start()
    try:
        with contextlib.suppress(CodecError):
            convert(value, list[int])
        return tracemalloc.get_traced_memory()[1] / 1000
    finally:
        tracemalloc.stop()


@workload("wrong-arguments", engines=["sqlite"], default=False, repeat=False)
async def wrong_arguments(bench: Bench) -> AsyncIterator[Sample]:
    """Compare the memory to refuse a long `list[int]` of strings with that to accept a list."""
    right = list(range(bench.count(300_000)))
    wrong = [*map(str, right)]
    for title, convert, prepare in (
        ("encode", to_json, list),
        ("decode", structure, lambda items: json.dumps(items).encode()),
    ):
        refusing, accepting = (_peak_kilobytes(convert, prepare(each)) for each in (wrong, right))
        yield Sample(f"{title} wrong items / right ones", "kB", refusing, accepting, at_most=3)
