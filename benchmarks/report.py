"""Summarize samples and format tables."""

from collections.abc import Callable, Sequence
from statistics import median
from typing import Any

from benchmarks.harness import Sample


def number(value: float | None) -> str:
    """Format a figure with at least three significant digits."""
    if value is None:
        return ""
    return f"{value:,.0f}" if value >= 100 else f"{value:.3g}"  # noqa: PLR2004


def spread(values: Sequence[float], show: Callable[[float], str] = number) -> str:
    """Format the median of some rounds, followed by their range if they differ."""
    if not values:
        return ""
    low, middle, high = map(show, (min(values), median(values), max(values)))
    return middle if low == high else f"{middle} ({low}–{high})"


def table(header: Sequence[str], rows: Sequence[Sequence[str]]) -> str:
    """Format a Markdown table whose columns also line up in a terminal."""
    widths = [max(map(len, column)) for column in zip(header, *rows, strict=True)]
    lines = [header, ["-" * width for width in widths], *rows]
    return "\n".join(f"| {' | '.join(map(str.ljust, line, widths))} |" for line in lines)


def summarize(samples: Sequence[Sample]) -> dict[str, Any]:
    """Reduce the rounds of one measurement to medians. Ratios are taken within each round."""
    first, values = samples[0], [sample.value for sample in samples]
    pairs = [(sample.value, sample.reference) for sample in samples if sample.reference]
    ratios = [value / reference for value, reference in pairs]
    ratio = median(ratios) if pairs else None
    result = median(values) if ratio is None else ratio
    target, missed = "", False
    if first.at_least is not None:
        target, missed = f">= {first.at_least:g}", result < first.at_least
    elif first.at_most is not None:
        target, missed = f"<= {first.at_most:g}", result > first.at_most
    return {
        "name": first.name,
        "unit": first.unit,
        "value": median(values),
        "reference": median(reference for _, reference in pairs) if pairs else None,
        "ratio": ratio,
        "target": target,
        "missed": missed,
        "rounds": values,
        "ratios": ratios,
    }


def results(rows: Sequence[dict[str, Any]]) -> str:
    """Format the summaries as a table."""
    cells = [
        [
            row["name"],
            row["unit"],
            spread(row["rounds"]),
            number(row["reference"]),
            spread(row["ratios"]),
            row["target"] + (" MISSED" if row["missed"] else ""),
        ]
        for row in rows
    ]
    return table(["Measurement", "Unit", "Median", "Reference", "Ratio", "Target"], cells)
