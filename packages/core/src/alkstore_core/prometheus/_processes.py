"""Convert the metrics of worker processes to and from the JSON that their supervisor receives."""

from __future__ import annotations

from typing import TYPE_CHECKING

from prometheus_client import REGISTRY
from prometheus_client.core import Metric

from alkstore_core.prometheus._scrape import render
from alkstore_core.prometheus._worker_metrics import registries

if TYPE_CHECKING:
    from collections.abc import Iterable

Family = tuple[str, str, str]
"""The name, description and type of a metric."""
Series = tuple[Family, str, tuple[tuple[str, str], ...]]
"""A metric, and the name and labels of one of its samples."""


def snapshot() -> list[tuple[Family, list[tuple[str, dict[str, str], float]]]]:
    """Return the samples of the default registry and of those that have a `WorkerMetrics`."""
    families = {f.name: f for registry in (*registries, REGISTRY) for f in registry.collect()}
    return [
        ((f.name, f.documentation, f.type), [(s.name, s.labels, float(s.value)) for s in f.samples])
        for f in families.values()
    ]


def text_of(values: Iterable[tuple[Series, float]]) -> str:
    """Return samples in the text format."""
    families: dict[Family, Metric] = {}
    for (family, name, labels), value in values:
        if family not in families:
            families[family] = Metric(*family)
        families[family].add_sample(name, dict(labels), value)
    return render(families.values())
