"""Workers survive the failovers of a real cluster. Run with `make test-release LEGS=cluster`."""

import contextlib
import runpy
import sys
import threading
import time
from collections import Counter
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from types import SimpleNamespace

import pytest
from failovers import query
from nodes import Patroni, running, url_of, wait_for
from sqlalchemy.exc import DBAPIError

from alkstore_core import DatabaseError

pytestmark = [pytest.mark.slow, pytest.mark.timeout(900)]

HERE = Path(__file__).parent
PER_ORDER = ("task", "workflow", "child", "last step", "consumer")
KINDS = (*PER_ORDER, "schedule")
TABLES = """
    CREATE TABLE orders (n bigint);
    CREATE TABLE effects (kind text, n bigint, at timestamptz DEFAULT clock_timestamp(),
                          port int DEFAULT inet_server_port())
"""


@pytest.fixture(scope="module")
def logs(tmp_path_factory):
    """The directory of every program's log."""
    return tmp_path_factory.mktemp("logs")


@pytest.fixture(scope="module")
def patroni(cluster, logs):
    """One cluster for all tests, which a crashed node joins again."""
    with Patroni(cluster, logs) as patroni:
        patroni.start()
        yield patroni


@pytest.fixture(autouse=True)
def print_logs(logs):
    """Put the end of each log into the report of a failed test."""
    yield
    for log in sorted(logs.iterdir()):
        print(f"--- {log.name}\n{log.read_text()[-4000:]}")  # noqa: T201


@pytest.fixture
def shop(patroni, failure, logs, tmp_path, monkeypatch):
    """The names of `shop.py` and its two `workers`, on a new database behind HAProxy."""
    patroni.prepare(synchronous=failure == "synchronous_crash")
    query(url_of(patroni.proxy), f"CREATE ROLE {failure} LOGIN")
    query(url_of(patroni.proxy), f"CREATE DATABASE {failure} OWNER {failure}")
    monkeypatch.setenv("SHOP_URL", url_of(patroni.proxy, failure))
    monkeypatch.setenv("PYTHONPATH", str(HERE), prepend=":")
    monkeypatch.chdir(tmp_path)
    shop = SimpleNamespace(**runpy.run_path(str(HERE / "shop.py")))
    query(shop.url, TABLES)
    with contextlib.ExitStack() as stack:
        stack.callback(shop.engine.dispose)
        stack.callback(shop.app.close_sync)
        shop.app.open_sync()
        command = (Path(sys.executable).with_name("alkstore"), "worker", "shop:app")
        shop.workers = [
            stack.enter_context(running(logs / f"worker-{n}.log", *command)) for n in (1, 2)
        ]
        yield shop


@contextlib.contextmanager
def ordering(shop):
    """Place three orders a second, repeating a failed one, and yield the list of confirmed ones."""
    confirmed, stop = [], threading.Event()

    def produce():
        while not stop.wait(0.33):
            with contextlib.suppress(DBAPIError, DatabaseError):
                shop.order(len(confirmed))
                confirmed.append(len(confirmed))

    with ThreadPoolExecutor() as pool:
        producer = pool.submit(produce)
        try:
            yield confirmed
        finally:
            stop.set()
            producer.result()


def first_effects(url):
    """Wait until the current primary has written every kind of effect, and return the times."""
    first = """SELECT kind, date_part('epoch', min(at)) FROM effects
               WHERE port = inet_server_port() GROUP BY kind"""
    for kind in KINDS:
        wait_for(f"a {kind} to run", lambda kind=kind: kind in dict(query(url, first)))
    return dict(query(url, first))


def fail_over(patroni, failure):
    """Replace the primary, and return the time when HAProxy first led to the new one."""
    with ThreadPoolExecutor() as pool:  # Patroni answers only some time after a switchover.
        request = pool.submit(patroni.switch_over if failure == "switchover" else patroni.crash)
        try:
            wait_for("a new primary", patroni.has_failed_over)
            return time.time()
        finally:
            request.result()


def wrong_effects(url, until):
    """Wait for the work to end, and count the rows of each missing, repeated or orphaned effect."""
    remaining = """
        SELECT id FROM alkstore.__alkstore_jobs WHERE queue <> 'schedule'
        UNION ALL (SELECT n FROM orders EXCEPT SELECT n FROM effects WHERE kind = 'consumer')
        UNION ALL (SELECT unnest(%s::bigint[]) EXCEPT SELECT n FROM effects WHERE kind = 'schedule')
    """
    ((first_tick,),) = query(url, "SELECT min(n) FROM effects WHERE kind = 'schedule'")
    ticks = list(range(first_tick, until, 2))
    expected = {(kind, n) for (n,) in query(url, "SELECT n FROM orders") for kind in PER_ORDER}
    expected |= {(kind, n) for kind in ("debit", "credit") for n in (1, 2)}
    expected |= {("schedule", n) for n in ticks}
    with contextlib.suppress(TimeoutError):  # The result shows what is missing.
        wait_for("the work to end", lambda: not query(url, remaining, ticks))
    rows = Counter(query(url, "SELECT kind, n FROM effects WHERE n < %s", until))
    return {each: rows[each] for each in {*expected, *rows} if rows[each] != (each in expected)}


@pytest.mark.parametrize("failure", ["switchover", "synchronous_crash", "asynchronous_crash"])
def test_each_effect_happens_exactly_once(patroni, shop, failure, record_testsuite_property):
    """The primary is replaced under load, while two transfers are between their debit and credit.
    Each transfer, scheduled time and surviving order has its effects once, and there are no others.
    Only the asynchronous crash loses orders. No job dies, and no worker exits.
    """
    url, loses_commits = shop.url, failure == "asynchronous_crash"
    with ordering(shop) as confirmed:
        shop.transfer_task.enqueue_sync(1)
        shop.transfer_workflow.enqueue_sync(2)
        wait_for("the transfers to start", lambda: len(list(Path().glob("debit.*"))) == 2)
        first_effects(url)
        wait_for("twenty orders", lambda: len(confirmed) >= 20)
        if loses_commits:
            patroni.stop_replication()
        before = len(confirmed)
        Path("debit").touch()
        wait_for("the debits", lambda: len(list(Path().glob("credit.*"))) == 2)
        wait_for("eight more orders", lambda: len(confirmed) >= before + 8)

        failed_at = time.time()
        back_at = fail_over(patroni, failure)
        resumed = first_effects(url)
        Path("credit").touch()
        after = len(confirmed)
        wait_for("twenty new orders", lambda: len(confirmed) >= after + 20)

    orders = [n for (n,) in query(url, "SELECT n FROM orders")]
    lost = set(confirmed) - set(orders)
    back_at = min(back_at, *resumed.values())  # A worker may have connected before the test.
    record_testsuite_property(
        "measured",
        f"{failure} lost {len(lost)} of {len(confirmed)} orders; "
        f"new primary after {back_at - failed_at:.1f} s; from then to the first "
        + ", ".join(f"{kind} {resumed[kind] - back_at:.1f} s" for kind in KINDS),
    )
    assert {} == wrong_effects(url, until=int(time.time()))
    assert loses_commits == bool(lost)
    assert len(set(orders)) == len(orders)
    assert [] == query(url, "SELECT queue FROM alkstore.__alkstore_jobs WHERE queue <> 'schedule'")
    assert [] == query(url, "SELECT queue, last_error FROM alkstore.__alkstore_dead_jobs")
    assert [None, None] == [worker.poll() for worker in shop.workers]
