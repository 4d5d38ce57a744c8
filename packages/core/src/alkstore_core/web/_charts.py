"""Turn the workers' history into the data of four bar charts."""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

from attrs import frozen
from starlette.exceptions import HTTPException

from alkstore_core._store.records import Records
from alkstore_core.fleet import Fleet
from alkstore_core.web._filters import duration

if TYPE_CHECKING:
    from collections.abc import Callable, Sequence

    from alkstore_core.queues import JobSource
    from alkstore_core.store import Store

_PERIODS: Final = {"hour": (3_600, 60), "day": (86_400, 900)}


@frozen(kw_only=True)
class Chart:
    """A chart. Each bar has its position, start time, height in percent, and label."""

    title: str
    summary: str
    peak: str
    bars: list[tuple[int, int, float, str]]


@frozen(kw_only=True)
class History:
    """The charts for one period. Each chart has `width` bars, and a bar covers `step` seconds."""

    period: str
    step: int
    width: int
    charts: list[Chart]


async def history(store: Store, queue: str | JobSource | None, period: str) -> History | None:
    """Chart one queue or all of them. Return `None` if the store cannot keep history."""
    if period not in _PERIODS:
        raise HTTPException(400, "The period must be hour or day.")
    seconds, step = _PERIODS[period]
    if not await Records(store).are_supported():
        return None
    points = await Fleet(store).history(queue, period=seconds, step=step)

    def chart(
        title: str, values: Sequence[float | None], label: Callable[[float], str], total: str = ""
    ) -> Chart:
        known = [value for value in values if value is not None]
        peak = max(known, default=0)
        latest = f"latest {label(known[-1])}" if known else "no data"
        return Chart(
            title=title,
            summary=f"{label(sum(known))} {total}" if total else latest,
            peak=label(peak),
            bars=[
                (x, point.at, max(2, round(100 * value / peak, 1)), label(value))
                for x, (point, value) in enumerate(zip(points, values, strict=True))
                if value
            ],
        )

    count = "{:,.0f}".format
    charts = [
        chart("Throughput", [point.succeeded for point in points], count, "succeeded"),
        chart("Failed attempts", [point.failed for point in points], count, "failed"),
        chart("Queue depth", [point.depth for point in points], count),
        chart("Mean wait", [point.wait_mean_s for point in points], _seconds),
    ]
    return History(period=period, step=step, width=len(points), charts=charts)


def _seconds(value: float) -> str:
    return f"{value:.1f} s" if 0 < value < 1 else duration(round(value))
