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
def test_options_accept_durations_as_text(read):
    """Options such as `timeout` and `keep_result` convert each valid duration text to seconds. For
    ambiguous or malformed text, they raise an error that says what is wrong.
    """
    check(read, DURATIONS, BAD_DURATIONS)


def test_rate_limit_period_is_a_unit_or_whole_seconds():
    """In a rate limit such as "5/Hour", the part after the slash can be any duration of whole
    seconds, or just a unit. A period such as "500ms", "0s" or the ambiguous "M" is rejected.
    """
    rejected = {text: cause for text, cause in BAD_DURATIONS.items() if not text.isalpha()}
    rejected |= {"M": "minutes or months", "500ms": "whole seconds", "0s": "whole seconds"}
    check(lambda text: parse_rate(f"5/{text}").period, DURATIONS | {"Hour": 3600}, rejected)


async def test_delay_and_run_at_accept_text(store):
    """With `delay` or `run_at` given as text, `using` enqueues a job that is due at the stated
    time. Ambiguous or malformed text raises an error.
    """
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


def test_job_filter_accepts_a_time_or_duration_as_text():
    """`JobFilter(since=...)` accepts text for a point in time, or a duration that counts back from
    now. Ambiguous or malformed text raises an error.
    """
    accepted = TIMES | {"now": 0, "0": 0}
    for suffix in "", " ago":
        accepted |= {text.strip() + suffix: -seconds for text, seconds in AGO.items()}
    rejected = BAD_TIMES | {text: BAD_DURATIONS[text] for text in ("5M", "P1M", "1h30", "1,5h")}
    check(lambda text: JobFilter(since=text).period(0)[0], accepted, rejected)


def test_wait_for_database_variable_accepts_durations(monkeypatch):
    """The environment variable `ALKSTORE_WAIT_FOR_DATABASE` accepts durations as text, and rejects
    ambiguous or malformed ones with the reason.
    """

    def read(text):
        monkeypatch.setenv("ALKSTORE_WAIT_FOR_DATABASE", text)
        return wait_limit(None)

    check(read, DURATIONS, BAD_DURATIONS)


@pytest.mark.slow
def test_django_settings_accept_durations_as_text():
    """The durations in Django's `ALKSTORE` setting can be given as text. For invalid text, the
    error names the setting's key and says what is wrong.
    """
    texts = json.dumps([*DURATIONS, *BAD_DURATIONS])
    output = subprocess.check_output([sys.executable, "-c", DJANGO], input=texts, text=True)
    for key, results in json.loads(output).items():
        assert results[: len(DURATIONS)] == list(DURATIONS.values())
        for error, cause in zip(results[len(DURATIONS) :], BAD_DURATIONS.values(), strict=True):
            assert error.startswith(f"ALKSTORE[{key!r}]")
            assert cause in error


@pytest.mark.slow
@pytest.mark.parametrize(
    ("option", "column", "accepted", "rejected"),
    [
        ("--backoff", "backoff_base_s", DURATIONS | {"250ms": 1}, BAD_DURATIONS),
        ("--run-at", "run_at", TIMES | {"2037-03-04 08:59:59.5": NINE}, BAD_TIMES),
    ],
    ids=["duration", "time"],
)
def test_enqueue_command_accepts_durations_and_times(tmp_path, option, column, accepted, rejected):
    """`alkstore enqueue` accepts a duration for `--backoff` and a time for `--run-at`, and stores
    them rounded up to whole seconds. Ambiguous or malformed text is a usage error.
    """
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
def test_commands_reject_invalid_durations_and_times(line, rejected):
    """`worker`, `status`, `top`, `dead purge` and `search` each reject an ambiguous or malformed
    duration or time in an option, with an error that says what is wrong.
    """
    *words, option = line.split()
    check(lambda text: command(*words, f"{option}={text}"), {}, rejected)


async def test_status_page_filters_jobs_by_a_time_in_text(store):
    """On the status page, the job list's `until` filter accepts each supported way of writing a
    time. For invalid text, the page says what is wrong.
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
    """A workflow passes `job.sleep` a date or a Unix timestamp as text, and sleeps until that time.
    "20370305" is read as a date, and not as a number of seconds.
    """
    app = App(store)

    @app.task(name="t")
    async def flow() -> int:
        await current_job().sleep("until", text)
        return await store.now()

    await flow.enqueue()
    assert (await drain(app, advance=True))[-1].result == NINE + 15 * 3600


def test_retry_ignores_a_delay_attribute_of_its_subclass():
    """A subclass of `Retry` has the class attribute `delay = 3600`. An instance that is created
    without a delay ignores that attribute, and has `delay` set to `None`.
    """
    assert type("Throttled", (Retry,), {"delay": 3600})("busy").delay is None


def test_a_duration_may_have_200_characters():
    """Text of 200 characters is read as a duration, and longer text is rejected."""
    check(lambda text: Retry(delay=text).delay, {"7s".rjust(200): 7}, {"7s".rjust(201): "200"})
