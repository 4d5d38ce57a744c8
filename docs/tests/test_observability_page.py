"""The reference lists every log event, metric and outcome."""

import inspect
import re
from pathlib import Path

from prometheus_client import CollectorRegistry

import alkstore_core
import alkstore_sqlite
from alkstore_core.prometheus import WorkerMetrics, metrics_text
from alkstore_core.worker import Outcome
from alkstore_mem import MemStore
from wheelhouse import ROOT

PAGE = (ROOT / "docs/reference/log-events.md").read_text(encoding="utf-8")
METRICS = (ROOT / "docs/reference/metrics-and-spans.md").read_text(encoding="utf-8")
CORE = Path(inspect.getfile(alkstore_core)).parent
SQLITE = Path(inspect.getfile(alkstore_sqlite)).parent


def first_column(page, heading):
    """The names in the first column of the table after a line that begins so."""
    table = page[page.index(heading) :].partition("\n\n")[0]
    return {
        name
        for row in table.splitlines()[2:]
        for name in re.findall(r"`([\w.]+)`", row.split("|")[1])
    }


def test_the_log_events_page_lists_every_event():
    """The reference page of log events lists exactly the event names that the source code of core
    and of the SQLite engine logs.
    """
    paths = [*CORE.rglob("*.py"), *SQLITE.rglob("*.py")]
    source = "\n".join(path.read_text(encoding="utf-8") for path in paths)
    logged = set(re.findall(r'(?:events?|\bwarn|\.warn_once)\(\s*f?"([a-z_.{}]+)"', source))
    logged.update(re.findall(r'"event_name": "alkstore\.([a-z_.]+)"', source))
    logged.remove("queue.{change}")
    logged |= {"queue.paused", "queue.resumed"}

    items = re.findall(r"^\* (.+?): ", PAGE.partition("## Events by level")[2], flags=re.MULTILINE)
    assert logged == set(re.findall(r"`([\w.]+)`", " ".join(items)))


async def test_the_metrics_page_lists_every_metric():
    """The metrics page's table lists exactly the metrics that a scrape returns."""
    registry = CollectorRegistry()
    WorkerMetrics(registry=registry)
    async with MemStore() as store:
        named = set(re.findall(r"# TYPE (\w+)", await metrics_text(store, registry=registry)))

    assert named == first_column(METRICS, "| Metric | Labels")


def test_the_logs_page_lists_every_outcome():
    """A handler call ends with an `Outcome`, such as "acked", which is logged. The table of
    outcomes in the documentation's page on logs lists exactly the values of that enum.
    """
    assert {str(outcome) for outcome in Outcome} == first_column(PAGE, "| Outcome | The job")
