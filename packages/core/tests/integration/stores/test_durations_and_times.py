"""Python, Django, the command line and the status page read durations and times alike."""

import html
import json
import sqlite3
import subprocess
import sys
from contextlib import closing

import httpx
import pytest
from click.testing import CliRunner
from spellings import BAD_DURATIONS, BAD_TIMES, DURATIONS, NINE, TIMES

from alkstore_core import App, InvalidArgument, ManualClock, Retry, Snooze, current_job, open_store
from alkstore_core._app.database_wait import wait_limit
from alkstore_core._state.limits import parse_rate
from alkstore_core.cli._root import root
from alkstore_core.fleet import JobFilter
from alkstore_core.web import status_app
from alkstore_mem.testing import assert_enqueued, drain
from alkstore_postgres import PostgresOpts
from alkstore_sqlite import SqliteOpts

AGO = {text: seconds for text, seconds in DURATIONS.items() if any(map(str.isalpha, text))}
"""As a time in the past, a duration needs a unit."""

DJANGO = """
import json, sys
import django
from django.conf import settings
from django.core.exceptions import ImproperlyConfigured

settings.configure(DATABASES={"default": {"ENGINE": "django.db.backends.sqlite3"}})
django.setup()
from alkstore_core.django._app import DjangoApp
from alkstore_core.support.durations import to_seconds
from alkstore_core.django._settings import setting

def read(key, text):
    settings.ALKSTORE = {key: text}
    try:
        DjangoApp()
    except ImproperlyConfigured as error:
        return str(error)
    return to_seconds(setting(key))

texts = json.load(sys.stdin)
print(json.dumps({k: [read(k, t) for t in texts] for k in ("TIMEOUT", "GRACE", "KEEP_FINISHED")}))
"""


@pytest.fixture
async def store():
    """A store in memory, one second before the time that most examples name."""
    async with open_store("mem:", clock=ManualClock(NINE - 1)) as opened:
        yield opened


def check(read, accepted, rejected):
    """Check that `read` returns each value, and raises a short error with each cause."""
    assert {text: read(text) for text in accepted} == accepted
    for text, cause in rejected.items():
        with pytest.raises((InvalidArgument, TypeError, ValueError), match=cause) as caught:
            read(text)
        assert len(str(caught.value)) < 300


def command(*arguments):
    """Run a command and return its output. Raise its message if it is a usage error."""
    done = CliRunner().invoke(root, arguments, input="n\n")
    if done.exit_code == 2:
        raise ValueError(done.output.partition("Error: ")[2] or done.output)
    return done.output


def declared(**options):
    """Return the definition of a task with these options."""
    (app := App()).task(lambda: None, name="t", **options)
    return app._tasks["t"]


@pytest.mark.parametrize(
    "read",
    [
        pytest.param(lambda text: declared(timeout=text).timeout, id="timeout"),
        pytest.param(lambda text: declared(keep_result=text).keep_result, id="keep_result"),
        pytest.param(lambda text: declared(every=text).timetable.when, id="every"),
        pytest.param(lambda text: Retry(delay=text).delay, id="Retry"),
        pytest.param(lambda text: Snooze(text).delay, id="Snooze"),
        pytest.param(lambda text: SqliteOpts(busy_timeout=text).busy_timeout, id="sqlite"),
        pytest.param(lambda text: PostgresOpts(pool_timeout=text).pool_timeout, id="postgres"),
        pytest.param(wait_limit, id="wait_for_database"),
    ],
)
def test_durations_in_python(read):
    """An option reads each clear duration, and rejects each unclear one with its cause."""
    check(read, DURATIONS, BAD_DURATIONS)


def test_period_of_a_rate_limit():
    """The period is a duration of whole seconds, whose number may be left out if it is 1."""
    rejected = {text: cause for text, cause in BAD_DURATIONS.items() if not text.isalpha()}
    rejected |= {"M": "minutes or months", "500ms": "whole seconds", "0s": "whole seconds"}
    check(lambda text: parse_rate(f"5/{text}").period, DURATIONS | {"Hour": 3600}, rejected)


async def test_delay_and_run_at_of_a_call(store):
    """A job is due at the time that the text names, and `using` rejects unclear text."""
    task = App(store).task(lambda: None, name="t")
    due = {("delay", text): NINE - 1 + seconds for text, seconds in DURATIONS.items()}
    due |= {("run_at", text): moment for text, moment in TIMES.items()}
    for (option, text), moment in due.items():
        await task.using(**{option: text}).enqueue()
        (job,) = await assert_enqueued(task, **{option: text})
        assert job.run_at == moment, text
        await store.queue("t").cancel(job.id)
    check(lambda text: task.using(delay=text), {}, BAD_DURATIONS)
    check(lambda text: task.using(run_at=text), {}, BAD_TIMES)


def test_times_of_a_search():
    """`JobFilter(since=...)` accepts a time, or a duration that counts back from now, and rejects
    unclear text.
    """
    accepted = TIMES | {"now": 0, "0": 0}
    for suffix in "", " ago":
        accepted |= {text.strip() + suffix: -seconds for text, seconds in AGO.items()}
    rejected = BAD_TIMES | {text: BAD_DURATIONS[text] for text in ("5M", "P1M", "1h30", "1,5h")}
    check(lambda text: JobFilter(since=text).period(0)[0], accepted, rejected)


def test_environment_variable(monkeypatch):
    """`ALKSTORE_WAIT_FOR_DATABASE` takes the same durations as the option."""

    def read(text):
        monkeypatch.setenv("ALKSTORE_WAIT_FOR_DATABASE", text)
        return wait_limit(None)

    check(read, DURATIONS, BAD_DURATIONS)


def test_django_settings():
    """Each setting reads the durations, and its error has the setting's name and the cause."""
    texts = json.dumps([*DURATIONS, *BAD_DURATIONS])
    output = subprocess.check_output([sys.executable, "-c", DJANGO], input=texts, text=True)
    for key, results in json.loads(output).items():
        assert results[: len(DURATIONS)] == list(DURATIONS.values())
        for error, cause in zip(results[len(DURATIONS) :], BAD_DURATIONS.values(), strict=True):
            assert error.startswith(f"ALKSTORE[{key!r}]")
            assert cause in error


@pytest.mark.parametrize(
    ("option", "column", "accepted", "rejected"),
    [
        ("--backoff", "backoff_base_s", DURATIONS | {"250ms": 1}, BAD_DURATIONS),
        ("--run-at", "run_at", TIMES | {"2037-03-04 08:59:59.5": NINE}, BAD_TIMES),
    ],
    ids=["duration", "time"],
)
def test_enqueue_command(tmp_path, option, column, accepted, rejected):
    """The job gets the value that the text names, rounded up. Unclear text is a usage error."""
    path = tmp_path / "a.db"

    def read(text):
        command("enqueue", "q", "{}", "--create", "--url", f"sqlite:///{path}", f"{option}={text}")
        with closing(sqlite3.connect(path)) as db:
            query = f"SELECT {column} FROM __alkstore_jobs ORDER BY id DESC"
            return db.execute(query).fetchone()[0]

    check(read, accepted, rejected)


@pytest.mark.parametrize(
    ("line", "rejected"),
    [
        ("worker a:b --wait-for-database", BAD_DURATIONS),
        ("status --watch-for", BAD_DURATIONS),
        ("top --interval", BAD_DURATIONS),
        ("dead purge q --before", BAD_TIMES),
        ("search --url sqlite:///no.db --since", BAD_TIMES),
    ],
    ids=["worker", "status", "top", "purge", "search"],
)
def test_other_commands(line, rejected):
    """Every command rejects unclear text with the same cause, before it opens a database."""
    *words, option = line.split()
    check(lambda text: command(*words, f"{option}={text}"), {}, rejected)


async def test_status_page(store):
    """The Jobs page's `until` field reads each spelling of a time, and shows the cause for an
    invalid one.
    """
    await store.queue("q").enqueue({"note": "needle"})
    transport = httpx.ASGITransport(status_app(store, token=None, insecure_without_token=True))
    async with httpx.AsyncClient(transport=transport, base_url="http://localhost") as client:
        for text, moment in (TIMES | dict.fromkeys(AGO, 0)).items():
            page = await client.get("/jobs", params={"until": text})
            assert (200, moment >= NINE) == (page.status_code, "needle" in page.text), text
        for text, cause in BAD_TIMES.items():
            page = await client.get("/jobs", params={"until": text[:1000]})
            assert cause in html.unescape(page.text), text


@pytest.mark.parametrize("text", ["20370305", "2037-03-05 00:00", str(NINE + 15 * 3600)])
async def test_a_workflow_sleeps_until_a_time_in_text(store, text):
    """`job.sleep` reads text as a time, and does not take a date without hyphens for a number of
    seconds.
    """
    app = App(store)

    @app.task(name="t")
    async def flow() -> int:
        await current_job().sleep("until", text)
        return await store.now()

    await flow.enqueue()
    assert (await drain(app, advance=True))[-1].result == NINE + 15 * 3600


def test_a_subclass_of_retry_gets_only_the_given_delay():
    """A class attribute named `delay` is not the delay of the retry."""
    assert type("Throttled", (Retry,), {"delay": 3600})("busy").delay is None
