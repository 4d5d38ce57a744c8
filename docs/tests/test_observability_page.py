"""The tables of the page on observability name what there is, all of it."""

import inspect
import re
from pathlib import Path

from prometheus_client import CollectorRegistry

import alkstore_core
from alkstore_core.prometheus import WorkerMetrics, metrics_text
from alkstore_core.worker import Outcome
from alkstore_mem import MemStore
from wheelhouse import ROOT

PAGE = (ROOT / "docs/guides/observability.md").read_text(encoding="utf-8")
CORE = Path(inspect.getfile(alkstore_core)).parent


def first_column(heading):
    """The names in the first column of the table after a line that begins so."""
    table = PAGE[PAGE.index(heading) :].partition("\n\n")[0]
    return {
        name
        for row in table.splitlines()[2:]
        for name in re.findall(r"`([\w.]+)`", row.split("|")[1])
    }


def test_log_events():
    """The table lists exactly the events that core logs."""
    source = "\n".join(path.read_text(encoding="utf-8") for path in CORE.rglob("*.py"))
    logged = set(re.findall(r'event\(\s*f?"([a-z_.{}]+)"', source))
    logged.remove("queue.{change}")
    logged |= {"queue.paused", "queue.resumed"}

    assert logged == first_column("| Event, after")


async def test_metrics():
    """Every metric of Prometheus' has a row."""
    registry = CollectorRegistry()
    WorkerMetrics(registry=registry)
    async with MemStore() as store:
        named = set(re.findall(r"# TYPE (\w+)", await metrics_text(store, registry=registry)))

    assert named == first_column("| Metric | Labels")


def test_outcomes():
    """Every outcome has a row."""
    assert {str(outcome) for outcome in Outcome} == first_column("| Outcome | The job")
