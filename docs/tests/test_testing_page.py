"""The tests that the page on testing shows are collected by pytest, and pass."""

import os
import re
import subprocess
import sys

import pytest
from test_examples import fences
from walks import blocks

from wheelhouse import ROOT

PAGE = ROOT / "docs/testing/testing.md"
FASTAPI = ROOT / "docs/frameworks/fastapi.md"

SYNC_TEST = """
import pytest
from fastapi.testclient import TestClient

from alkstore_mem.testing import drain
from shop import confirm, tasks
from web import app


@pytest.mark.parametrize("again", range(2))
def test_order(again, capsys):
    with TestClient(app) as client:
        assert client.post("/orders/tea").json() == {"order": 1}
        confirm.using(delay="1h").enqueue_sync(1)
        drain(tasks, advance=True)
        assert client.post("/orders/milk").status_code == 201  # Its job stays pending.
    assert capsys.readouterr().out == "mail about tea\\n" * 2
"""

ASYNC_TEST = """
import httpx
import pytest

from alkstore_mem.testing import drain
from shop import confirm, tasks
from web import app


@pytest.mark.parametrize("again", range(2))
async def test_order(again, capsys):
    transport = httpx.ASGITransport(app)
    async with httpx.AsyncClient(transport=transport, base_url="http://example.org") as client:
        assert (await client.post("/orders/tea")).json() == {"order": 1}
        await confirm.using(delay="1h").enqueue(1)
        await drain(tasks, advance=True)
        assert (await client.post("/orders/milk")).status_code == 201  # Its job stays pending.
    assert capsys.readouterr().out == "mail about tea\\n" * 2
"""

ASYNC_NAMES = """
from os import environ

from shop import Base, engine, tasks as app

TEST_DATABASE_URL = environ["TEST_DATABASE_URL"]
"""


def modules(page):
    """Return the page's examples that define tests, each joined with its continuations."""
    examples = []
    for _, continues, body in fences(page, "python"):
        examples.append(f"{examples.pop()}\n\n{body}" if continues else body)
    return [example for example in examples if "def test_" in example]


@pytest.mark.parametrize(("name", "fewest"), [("testing.md", 9), ("eager.md", 3)])
def test_the_pages_tests_pass(tmp_path, name, fewest):
    """The manual's pages on testing applications show example tests and a pytest configuration.
    Those tests are copied into files, and all of them pass under that configuration.
    """
    (configuration,) = [body for _, _, body in fences(PAGE, "toml")]
    (tmp_path / "pyproject.toml").write_text(configuration)
    examples = modules(PAGE.with_name(name))
    for number, body in enumerate(examples):
        (tmp_path / f"test_block_{number}.py").write_text(body)
    expected = sum(len(re.findall(r"^(?:async )?def test_", b, re.MULTILINE)) for b in examples)

    done = subprocess.run(
        [sys.executable, "-m", "pytest", "-q", "-W", "error", "-p", "no:cacheprovider"],
        check=False,
        cwd=tmp_path,
        capture_output=True,
        text=True,
    )

    assert 0 == done.returncode, done.stdout + done.stderr
    assert f"{expected} passed" in done.stdout
    assert fewest <= expected


@pytest.mark.parametrize("kind", ["sync", "async"])
def test_the_postgres_fixtures_isolate_tests(tmp_path, postgres_url, kind):
    """The FastAPI guide has a fixture for synchronous tests on Postgres, and the page on testing
    has one for async tests. With either, a test of the guide's application can move the clock, and
    finds no rows or jobs of the test before it. The first also overrides `ALKSTORE_URL`.
    """
    url = postgres_url.replace(":", "+asyncpg:", 1)
    for _, _, mark, body in blocks(FASTAPI):
        if mark in {"file: shop.py", "file: web.py", "file: conftest.py"}:
            (tmp_path / mark.removeprefix("file: ")).write_text(body)
    if kind == "async":
        (fixture,) = [body for *_, body in fences(PAGE, "python") if "PostgresStore" in body]
        (tmp_path / "conftest.py").write_text(ASYNC_NAMES + fixture)
    (tmp_path / "test_order.py").write_text(SYNC_TEST if kind == "sync" else ASYNC_TEST)
    (tmp_path / "pyproject.toml").write_text(next(fences(PAGE, "toml"))[2])
    own = "sqlite+aiosqlite:///development.db" if kind == "sync" else url

    done = subprocess.run(
        [sys.executable, "-m", "pytest", "-q", "-W", "error", "-p", "no:cacheprovider"],
        check=False,
        cwd=tmp_path,
        env=os.environ | {"ALKSTORE_URL": own, "TEST_DATABASE_URL": url},
        capture_output=True,
        text=True,
    )

    assert 0 == done.returncode, done.stdout + done.stderr
    assert "2 passed" in done.stdout
    assert not (tmp_path / "development.db").exists()
