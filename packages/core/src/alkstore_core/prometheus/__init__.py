"""Prometheus metrics. Requires `alkstore-core[prometheus]`.

`WorkerMetrics` measures the handlers in this process. `metrics_text` and `metrics_app` report the
state of the whole store.
"""

try:
    import prometheus_client  # noqa: F401 - fail early with an installation hint.
except ModuleNotFoundError as _missing:
    raise ModuleNotFoundError(
        "alkstore_core.prometheus needs Prometheus' client: "
        "install alkstore-core[prometheus] from the same source as alkstore-core",
        name=_missing.name,
    ) from _missing

from alkstore_core.prometheus._endpoint import metrics_app, metrics_text
from alkstore_core.prometheus._worker_metrics import WorkerMetrics

__all__ = ["WorkerMetrics", "metrics_app", "metrics_text"]
