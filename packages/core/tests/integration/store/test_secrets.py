"""A marked secret in every setting that can hold one appears in no output."""

import asyncio
import logging
import os
import socket
import subprocess
import sys
import traceback
from urllib.parse import quote, urlsplit

import httpx
import pytest
from click.testing import CliRunner
from opentelemetry.sdk.trace import TracerProvider
from opentelemetry.sdk.trace.export import SimpleSpanProcessor
from opentelemetry.sdk.trace.export.in_memory_span_exporter import InMemorySpanExporter
from sqlalchemy import create_engine
from sqlalchemy.ext.asyncio import AsyncSession, create_async_engine
from sqlalchemy.orm import Session
from task_rig import reaches, running

from alkstore_core import App, DatabaseError, current_job, open_store, otel
from alkstore_core.cli._root import root
from alkstore_core.web import status_app
from alkstore_postgres import PostgresOpts, PostgresStore, cli

pytestmark = pytest.mark.slow

MARK = "Marked4711"
TOKEN = MARK * 2

# `{place}` is a port that refuses connections.
UNUSABLE = [
    "postgresql://me:{mark}@{place}/shop?sslpassword={mark}",
    "postgresql://me:{mark}@#{mark}@{place},{place}/shop",
    "postgresql://{place}/shop?password={mark}&sslmode=verify-full&sslrootcert=missing",
    "postgresql://{place}/shop?listen_url=postgresql://me:{mark}/{mark}@{place}",
    "postgresql://{place}/shop?listen_url=postgresql%3A%2F%2Fme%3A{mark}%40{place}",
    "postgresql://{place}/shop?password={mark}&{mark}",
    "postgresql://{place}/shop?pool_size=4?password={mark}",
    "postgresql://{place}/shop?oauth_client_secret={mark}",
    "postgresql://{place}/shop&password={mark}",
    "postgresql://{place}/{mark}@{place}/shop",
    "postgresql://me:{mark}/{mark}@{place}/shop",
    "postgresql://me:{mark}?{mark}@{place}/shop",
    "postgresql://me:{mark}@[{place}/shop",
    "unknown://me:{mark}@{place}",
    "host=127.0.0.1 port={port} dbname=shop password='{mark} {mark}'",
]

DJANGO = """
import asyncio, logging, os, sys, types
import django
from django.conf import settings
from django.core import mail
from django.core.management import call_command
from django.db import connection
from django.views.debug import ExceptionReporter

settings.configure(**eval(os.environ["SETTINGS"]))
class Frozen(dict):
    __setitem__ = update = None
given, shards = settings.ALKSTORE, settings.ALKSTORE["SHARDS"]
settings.ALKSTORE = Frozen(given, OPTIONS=types.MappingProxyType(given["OPTIONS"]))
django.setup()
assert settings.ALKSTORE["SHARDS"] is shards
from alkstore_core.django import app

@app.task(name="idle")
def idle(): ...

def report(call):
    try:
        call()
    except Exception:
        logging.getLogger("django").exception("failed")
        print(ExceptionReporter(None, *sys.exc_info()).get_traceback_html(), mail.outbox[0].body)
    else:
        sys.exit("no error")

report(idle.using(shard="eu").enqueue_sync)
with app.use_shard("eu"):
    report(app.store.queues)
call_command("alkstore", "worker", "--burst", "--shard", "main", "--log-level", "debug")

# Only Django's connection fails from here on, because OPTIONS has the open store's port.
main = idle.using(shard="main")
ref = main.enqueue_sync()
connection.close()
connection.settings_dict["PORT"] = settings.DATABASES["eu"]["PORT"]
report(main.enqueue_sync)
report(ref.status_sync)
report(lambda: asyncio.run(main.enqueue()))
report(lambda: app.store.join(connection).in_transaction)
"""


def check(*outputs):
    """Fail with the lines that have the secret."""
    assert [line for each in outputs for line in str(each).splitlines() if MARK in line] == []


def report(error):
    """Return what an error tracker collects below the test's own frame."""
    below = error.__traceback__.tb_next
    return "".join(
        traceback.TracebackException(type(error), error, below, capture_locals=True).format()
    )


def with_secrets(url):
    """Add every kind of password to a URL. The tests' own servers accept any."""
    parts = urlsplit(url)
    netloc = f"{parts.username}:{parts.password or MARK}@{parts.hostname}:{parts.port or 5432}"
    url = parts._replace(netloc=netloc, query=f"password={MARK}&sslpassword={MARK}").geturl()
    return f"{url}&listen_url={quote(url, safe='')}"


@pytest.fixture
def has_tables():
    """Copy the tables instead of migrating."""
    return True


@pytest.fixture
def closed_port():
    """A port of our own that refuses connections."""
    with socket.socket() as unused:
        unused.bind(("127.0.0.1", 0))
        yield unused.getsockname()[1]


@pytest.fixture(autouse=True)
def logs(caplog, monkeypatch):
    """Search each test's log records, at every level."""
    monkeypatch.setenv("PGPASSWORD", MARK)
    monkeypatch.setenv("ALKSTORE_WEB_TOKEN", TOKEN)
    caplog.set_level(logging.DEBUG)
    yield
    check(*map(vars, caplog.get_records("call")))


@pytest.mark.parametrize("template", UNUSABLE)
def test_errors_for_an_unusable_url_hide_the_secret(template, closed_port, capsys):
    """A database URL contains a secret, such as a password, and is malformed or names a server that
    is down. Opening a store or running a command with that URL fails. The secret is not in the
    exception, its traceback's local variables or the command's output.
    """
    url = template.format(mark=MARK, place=f"127.0.0.1:{closed_port}", port=closed_port)

    async def use():
        for make in (open_store, PostgresStore, App):
            with pytest.raises(DatabaseError) as caught:
                await make(url).open()
            check(report(caught.value), repr(caught.value))

    asyncio.run(use())
    for arguments in (["status"], ["doctor", "--json"], ["copy", url, url], ["status", url], [url]):
        done = CliRunner().invoke(root, arguments, env={"ALKSTORE_URL": url})
        assert done.exit_code in {2, 3}
        check(done.output)
    assert cli.main(["upgrade", "--url", url]) == 2
    with pytest.raises(SystemExit):
        cli.main(["upgrade", url])
    check(*capsys.readouterr())


def test_a_connection_error_hides_the_password(closed_port):
    """A Postgres URL contains a password, and its server refuses connections. Given that URL, the
    commands `status`, `doctor` and `copy` each exit with code 3, and print the host but not the
    password.
    """
    url = f"postgresql://me:hunter2@127.0.0.1:{closed_port}/db"
    for arguments in (["status"], ["doctor"], ["copy", url, url]):
        target = [] if arguments[0] == "copy" else ["--url", url]
        done = CliRunner().invoke(root, [*arguments, *target], prog_name="alkstore")

        assert 3 == done.exit_code
        assert "127.0.0.1" in done.output
        assert "hunter2" not in done.output


async def test_a_running_app_hides_the_secret(postgres_url, closed_port, sql):
    """An App's database URLs contain a password, and a job fails because one of the App's shards is
    unreachable. The password does not leak into the status pages, metrics, trace spans, database
    rows or any `repr` of the App and its store.
    """
    url, down = map(with_secrets, (postgres_url, f"postgresql://me@127.0.0.1:{closed_port}/eu"))
    exporter, provider = InMemorySpanExporter(), TracerProvider()
    provider.add_span_processor(SimpleSpanProcessor(exporter))
    opts = PostgresOpts(listen_url=down)
    async with PostgresStore(url, opts=opts) as store:
        app = App(
            store, shards={"eu": down}, middlewares=[otel.trace_jobs(tracer_provider=provider)]
        )
        otel.instrument(app, tracer_provider=provider)

        @app.task(name="relay", max_attempts=1)
        async def relay() -> None:
            await relay.using(shard="eu").enqueue()

        ref = await relay.enqueue()
        async with running(app):
            assert str(closed_port) in str(await reaches(ref, state="failed"))
            check(opts, store, app, relay, ref)
            paths = ["", "workers", "tasks", "jobs", f"job?ref={ref.id}", "metrics"]
            for target, pages in ((store, paths), (app, ["", "shards/eu/"])):
                transport = httpx.ASGITransport(status_app(target, token=TOKEN))
                async with httpx.AsyncClient(transport=transport, follow_redirects=True) as client:
                    for path in pages:
                        headers = {"Alkstore-Token": TOKEN}
                        page = await client.get(f"http://localhost/{path}", headers=headers)
                        assert page.status_code == (503 if "eu/" in path else 200), path
                        check(page.text, page.headers.raw)
            for (name,) in await sql.fetch("SELECT relid::regclass::text FROM pg_stat_user_tables"):
                check(*map(tuple, await sql.fetch(f"TABLE {name}")))
        await app.close()
    spans = "".join(span.to_json() for span in exporter.get_finished_spans())
    assert str(closed_port) in spans
    check(spans)


async def test_errors_of_the_applications_engine_hide_the_secret(postgres_url, closed_port):
    """An application gives alkstore a SQLAlchemy engine or session whose URL contains a password,
    and whose server is down. alkstore raises `DatabaseError`. The password is in neither the
    error's message nor the local variables of its traceback.
    """
    down = f"://me:{MARK}@127.0.0.1:{closed_port}/shop"
    engine = create_async_engine(f"postgresql+asyncpg{down}")
    with pytest.raises(DatabaseError) as opening:
        await PostgresStore(engine).open()
    async with PostgresStore(postgres_url) as store:
        with pytest.raises(DatabaseError) as awaiting:
            await store.join(AsyncSession(engine)).enqueue_tx("q", 1)
        with pytest.raises(DatabaseError) as blocking:
            store.join(Session(create_engine(f"postgresql+psycopg{down}"))).enqueue_tx("q", 1)
    check(*(report(each.value) for each in (opening, awaiting, blocking)))


async def test_errors_of_a_workflow_transaction_hide_the_secret(postgres_url, closed_port, caplog):
    """A job calls `current_job().transaction` with a SQLAlchemy engine whose URL contains a
    password, and whose server is down. The worker logs the connection error without that password.
    """
    engine = create_engine(f"postgresql+psycopg://me:{MARK}@127.0.0.1:{closed_port}/shop")
    async with PostgresStore(postgres_url) as store:
        app = App(store)

        @app.task(name="save", max_attempts=1)
        async def save() -> None:
            await current_job().transaction("row", engine.begin, id)

        async with running(app):
            await reaches(await save.enqueue(), state="failed")
    reports = "".join(report(each.exc_info[1]) for each in caplog.records if each.exc_info)
    assert "OperationalError" in reports
    check(reports)


async def test_listen_connection_error_hides_the_password(postgres_url, closed_port):
    """A Postgres store's `listen_url`, its separate URL for notifications, contains a password and
    names a server that is down. `store.listen` raises an error that mentions `listen_url` and the
    server's port, but not the password.
    """
    opts = PostgresOpts(listen_url=f"postgresql://me:{MARK}@127.0.0.1:{closed_port}/shop")
    async with PostgresStore(postgres_url, opts=opts) as store:
        with pytest.raises(DatabaseError, match=rf":{closed_port} \(listen_url\)") as caught:
            await store.listen("news").__aenter__()
    check(report(caught.value))


def test_commands_hide_the_secret(postgres_url, tmp_path):
    """`ALKSTORE_URL` holds a working Postgres URL that contains a password. Commands such as
    `status` and `doctor` do not print that password, and neither does `alkstore worker` with debug
    logging.
    """
    env = {"ALKSTORE_URL": with_secrets(postgres_url)}
    for command in ("status", "doctor", "workers", "tasks", "locks", "search"):
        done = CliRunner().invoke(root, [command], env=env)
        assert done.exit_code == 0, done.output
        check(done.output)
    (tmp_path / "jobs.py").write_text(
        "from alkstore_core import App\napp = App()\n@app.task\ndef idle(): ..."
    )
    arguments = ["worker", "jobs:app", "--burst", "--processes", "1", "--log-level", "debug"]
    output = python("from alkstore_core.cli import main; main()", arguments, env, tmp_path)
    assert "listen_url=***" in output


def test_django_hides_the_secret(postgres_url, closed_port, tmp_path):
    """A Django project's `ALKSTORE` setting contains a password, and one of its databases is
    unreachable. Django's error mail and debug page show the settings and local variables, but not
    that password. A worker's log does not contain it either.
    """
    url = with_secrets(postgres_url)
    parts, options = urlsplit(url), {"listen_url": url, "sslpassword": MARK}
    main = {"ENGINE": "django.db.backends.postgresql", "NAME": parts.path[1:], "PORT": parts.port}
    main |= {"USER": parts.username, "PASSWORD": parts.password, "HOST": parts.hostname}
    settings = {
        "INSTALLED_APPS": ["alkstore_core.django"],
        "SECRET_KEY": MARK,
        "ADMINS": [("Ada", "ada@example.org")],
        "EMAIL_BACKEND": "django.core.mail.backends.locmem.EmailBackend",
        "DATABASES": {"default": main, "eu": main | {"HOST": "127.0.0.1", "PORT": closed_port}},
        "ALKSTORE": {
            "OPTIONS": options | {"port": parts.port},
            "SHARDS": {"eu": options | {"password": MARK}},
        },
    }
    output = python(DJANGO, [], {"SETTINGS": repr(settings)}, tmp_path)
    assert all(text in output for text in ("ALKSTORE = ", "Local vars", "asyncpg"))


def python(code, arguments, env, folder):
    """Run a program, and search and return its output."""
    done = subprocess.run(
        [sys.executable, "-c", code, *arguments],
        env=os.environ | env,
        cwd=folder,
        capture_output=True,
        text=True,
        timeout=120,
        check=False,
    )
    assert done.returncode == 0, done.stderr
    check(done.stdout, done.stderr)
    return done.stdout + done.stderr
