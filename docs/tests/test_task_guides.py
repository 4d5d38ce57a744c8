"""The tasks that the guides only declare do what the guides say when a worker runs them."""

import ast
import contextlib
import functools
import inspect
import re
import sqlite3
import subprocess
import sys
import sysconfig
from types import SimpleNamespace

import httpx
import psycopg
import pytest
from test_examples import fences

from alkstore_core import App
from alkstore_mem.testing import drain
from wheelhouse import ROOT

GUIDES = ROOT / "docs/tasks"


@pytest.fixture
async def load(tmp_path, monkeypatch):
    """Runs a guide's blocks up to the one that has a given text, and returns their names."""
    monkeypatch.chdir(tmp_path)
    page = SimpleNamespace(__name__="page")

    async def run(name, last):
        for _, _, body in fences(GUIDES / name, "python"):
            code = compile(body, name, "exec", flags=ast.PyCF_ALLOW_TOP_LEVEL_AWAIT)
            if inspect.iscoroutine(block := eval(code, vars(page))):
                await block
            if last in body:
                return page
        pytest.fail(f"no block of {name} has {last!r}")

    yield run
    await page.app.close()
    if hasattr(page, "engine") and inspect.iscoroutine(disposal := page.engine.dispose()):
        await disposal


def query(statement):
    """Run a statement in the guides' database."""
    with contextlib.closing(sqlite3.connect("app.db", isolation_level=None)) as connection:
        return connection.execute(statement).fetchall()


async def outcomes(app):
    """Run the jobs that are ready, and return how each attempt has ended."""
    return [each.outcome for each in await drain(app, collect_errors=True)]


async def test_lifespan_gives_tasks_an_open_client(load, monkeypatch):
    """A task posts through the client that the lifespan has opened, and that it closes again."""
    urls = []
    transport = httpx.MockTransport(lambda request: urls.append(request.url) or httpx.Response(201))
    client = functools.partial(httpx.AsyncClient, transport=transport)
    monkeypatch.setattr(httpx, "AsyncClient", client)
    page = await load("hooks.md", "def lifespan")
    await page.add_contact.enqueue("ada@example.org")
    assert ["acked"] == await outcomes(page.app)
    assert ["https://crm.example.org/contacts"] == urls
    assert page.shared.crm.is_closed


@pytest.mark.parametrize(
    ("status", "outcome"), [(200, "acked"), (202, "released"), (404, "dead"), (429, "retried")]
)
async def test_task_chooses_what_happens_next(load, monkeypatch, status, outcome):
    """`download` succeeds, snoozes, gives up or retries, according to the response."""
    page = await load("retries.md", "def download")
    response = httpx.Response(status, request=httpx.Request("GET", "https://example.org"))
    monkeypatch.setattr(httpx, "get", lambda _: response)
    await page.download.enqueue("https://example.org")
    assert [outcome] == await outcomes(page.app)


async def test_server_error_is_retried(load, monkeypatch):
    """`fetch` retries a response with the status 500."""
    page = await load("retries.md", "def fetch")
    response = httpx.Response(500, request=httpx.Request("GET", "https://example.org"))
    monkeypatch.setattr(httpx, "get", lambda _: response)
    await page.fetch.enqueue("https://example.org")
    assert ["retried"] == await outcomes(page.app)


async def test_unanswered_approval_ends_the_workflow(load, alk_store):
    """`checkout` returns when its wait for an approval times out."""
    page = await load("../workflows/workflows.md", "def checkout")
    with page.app.use_store(alk_store):
        ref = await page.checkout.enqueue(8)
        await drain(page.app, advance=True)
        assert "unanswered" == await ref.result()


async def test_workflow_writes_in_an_async_session(load):
    """`pay_async` commits its row through an async session."""
    page = await load("../workflows/workflows.md", "def pay_async")
    query("CREATE TABLE ledger (cents INTEGER)")
    await page.pay_async.enqueue(500)
    await drain(page.pay_async)
    await page.Session.kw["bind"].dispose()
    assert [(500,)] == query("SELECT cents FROM ledger")


async def test_retry_skips_the_customers_who_have_their_points(load):
    """`award_points` fails at its second customer. The retry does not repeat the first."""
    page = await load("exactly-once.md", "def award_points")
    query("CREATE TABLE customers (id INTEGER, points INTEGER)")
    query("INSERT INTO customers VALUES (1, 0), (2, 0)")
    query(
        "CREATE TRIGGER broken BEFORE UPDATE ON customers WHEN NEW.id = 2 "
        "BEGIN SELECT RAISE(ABORT, 'broken'); END"
    )
    await page.award_points.enqueue([1, 2])
    assert ["retried"] == await outcomes(page.app)
    query("DROP TRIGGER broken")
    query("UPDATE __alkstore_jobs SET run_at = 0")
    assert ["acked"] == await outcomes(page.app)
    assert [(10,), (10,)] == query("SELECT points FROM customers")


async def test_task_writes_in_the_stores_own_transaction(load):
    """`reorder` commits its row together with the job that confirms it."""
    page = await load("transactions.md", "def reorder")
    await drain(page.app)
    await page.reorder.enqueue("jam")
    assert ["acked", "acked"] == await outcomes(page.app)
    assert ("jam",) in query("SELECT item FROM orders")


@pytest.mark.parametrize(
    ("guide", "name", "arguments", "enqueued"),
    [
        ("groups.md", "book_later", (7, 500), "book"),
        ("transactions.md", "reorder", ("jam",), "confirm"),
    ],
)
async def test_repeated_attempt_enqueues_no_second_job(load, guide, name, arguments, enqueued):
    """The task's first attempt fails after its work is done. The retry does not repeat it."""
    page = await load(guide, f"def {name}")
    await drain(page.app)

    @page.app.task(backoff=0)
    async def fails_once() -> None:
        await getattr(page, name)(*arguments)
        if page.current_job().attempt == 1:
            raise ConnectionError

    await fails_once.enqueue()
    attempts = await drain(fails_once, collect_errors=True)
    assert ["retried", "acked"] == [each.outcome for each in attempts]
    assert 1 == len(await drain(getattr(page, enqueued)))


async def test_entity_replies_with_its_state(load):
    """Each job of a cart returns the number of items, including its own."""
    page = await load("groups.md", "def add_item")
    query("CREATE TABLE items (cart INTEGER, item TEXT)")
    ref = await page.add_item.using(group="cart-7").enqueue(7, "jam")
    await drain(page.app)
    assert 2 == await ref.result()


async def test_endpoint_knows_no_other_jobs(load):
    """The endpoint for exports reveals nothing for another task's id, or for any other text."""
    page = await load("results.md", "def show_export")
    other = await page.app.send("other")
    transport = httpx.ASGITransport(page.web)
    async with httpx.AsyncClient(transport=transport, base_url="http://example.org") as client:
        for text in (other.id, f"eu-{other.id}", "nonsense"):
            assert 404 == (await client.get(f"/exports/{text}")).status_code


@pytest.mark.slow
def test_worker_module_imports_every_task(tmp_path):
    """A worker on the App's own module leaves the jobs waiting. One on `shop.worker` runs them."""
    [(_, _, worker)] = fences(GUIDES / "safe-tasks.md", "py")
    task = "from shop.app import app\n@app.task\ndef run(): print('ran', __name__)"
    app = "from alkstore_core import App\napp = App('sqlite:///app.db')"
    (tmp_path / "shop").mkdir()
    for name, text in {"app": app, "billing": task, "mail": task, "worker": worker}.items():
        (tmp_path / f"shop/{name}.py").write_text(text)
    run = functools.partial(subprocess.run, cwd=tmp_path, capture_output=True, text=True)
    enqueue = "from shop import billing, mail; billing.run.enqueue_sync(); mail.run.enqueue_sync()"
    run([sys.executable, "-c", enqueue], check=True)
    burst = [f"{sysconfig.get_path('scripts')}/alkstore", "worker", "--burst", "--schedules"]
    assert "jobs wait in" in run([*burst, "shop.app:app"]).stderr
    assert {"shop.billing", "shop.mail"} <= set(run([*burst, "shop.worker:app"]).stdout.split())


def statements(*, on_postgres):
    """Return the blocks of the SQL guide for one database, in the page's order."""
    page = GUIDES / "enqueue-from-sql.md"
    blocks = [body for _, _, body in sorted([*fences(page, "sql"), *fences(page, "plpgsql")])]
    return [
        body
        for body in blocks
        if "GRANT" not in body and bool(re.search(r"\balkstore\.", body)) == on_postgres
    ]


async def invoiced(url):
    """Run the jobs that are due, and return their orders."""
    app, orders = App(url), []

    @app.task(name="shop.invoice")
    def invoice(order: int) -> None:
        orders.append(order)

    await drain(app)
    await app.close()
    return sorted(orders)


async def test_sql_enqueues_on_sqlite(tmp_path):
    """The trigger enqueues a job that runs at once, and the statement one for later."""
    url = f"sqlite:///{tmp_path}/app.db"
    await invoiced(url)
    with contextlib.closing(sqlite3.connect(tmp_path / "app.db")) as connection:
        connection.execute("CREATE TABLE orders (id INTEGER)")
        connection.executescript("\n".join(statements(on_postgres=False)))
        connection.executescript("INSERT INTO orders VALUES (2)")
        assert (2,) == connection.execute("SELECT count(*) FROM __alkstore_jobs").fetchone()
    assert [2] == await invoiced(url)


@pytest.mark.slow
async def test_sql_enqueues_on_postgres(postgres_url):
    """The first statement and the trigger enqueue jobs that run at once, and the query one for
    later.
    """
    await invoiced(postgres_url)
    with psycopg.connect(postgres_url, autocommit=True) as connection:
        connection.execute("CREATE TABLE orders AS SELECT 1 AS id")
        for each in statements(on_postgres=True):
            connection.execute(each)
        connection.execute("INSERT INTO orders VALUES (2)")
        assert (3,) == connection.execute(
            "SELECT count(*) FROM alkstore.__alkstore_jobs"
        ).fetchone()
    assert [2, 4711] == await invoiced(postgres_url)
