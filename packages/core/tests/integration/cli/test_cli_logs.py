"""A job's log and stacks in `logs`, `jobs --id` and on the status page, from stored records."""

import json
import re

import httpx
import pytest
from cli_rig import EVIL

from alkstore_core import App, DatabaseError
from alkstore_core._store.records import Records, record
from alkstore_core._tasks.enqueuing.sending import publish_options
from alkstore_core.cli._commands import logs as command
from alkstore_core.web import status_app
from alkstore_mem.testing import drain

STACKS = [[["shop.py", 7, "charge", True], ["ssl.py", 9, "read", False]]]


async def enqueue(store, **options):
    """Return an App, and the ref of a pending job of its task `t`."""
    app = App(store)

    @app.task(name="t", **options)
    async def task() -> None: ...

    return app, (await task.enqueue()).id


async def save(store, ref, number, messages, source=("INFO", "shop", None), **fields):
    """Store the log of a run. Any omitted lines follow its first one."""
    value = {"attempt": 1, "worker": "w", "complete": False, "head": 1, "omitted": 0, "ttl": 60}
    value |= {"from": number, "to": await store.now(), "stacks": []}
    value |= {"lines": [[0, *source, message] for message in messages], **fields}
    await (await Records(store).writer()).put_records([record(f"log/{ref}/{number:010d}/a", value)])


async def report(store, job, at, stacks):
    """Store the report of a worker that has claimed a job at a time."""
    value = {"host": "h", "pid": 1, "started_at": at, "seen_at": at, "queues": [], "loops": []}
    value |= {"jobs": [[job.queue, job.id, 1, at]], "progress": {}, "stacks": {job.id: stacks}}
    await (await Records(store).writer()).put_records([record("worker/a", value)])


async def page(store, address):
    """Return the HTML of a page."""
    async with httpx.AsyncClient(
        transport=httpx.ASGITransport(status_app(store, token="t" * 16)),
        base_url="http://page.test",
        headers={"authorization": f"Bearer {'t' * 16}"},
    ) as client:
        return (await client.get(address, follow_redirects=True)).raise_for_status().text


def play(monkeypatch, story):
    """Advance `story(store)` before each poll of the command, and raise any error it yields."""
    read, stories = command._read, {}

    async def read_next(store, ref):
        if error := await anext(stories.setdefault(ref, story(store))):
            raise error
        return await read(store, ref)

    monkeypatch.setattr(command, "_read", read_next)
    monkeypatch.setattr(command, "POLL_S", 0)


def test_follow_prints_each_line_once(do, alkstore, monkeypatch):
    """Between polls, lines are dropped, the database fails, runs are trimmed, and the
    job ends before its log does. The command marks the gaps, and ends after the last line.
    """
    _, ref = do(enqueue)

    async def story(store):
        yield
        handle = await store.queue("t").claim_one("w")
        for messages, omitted in [("", 0), ("y", 0), ("ya", 0), ("yab", 0), ("ybc", 1)]:
            yield await save(store, ref, 1, messages, omitted=omitted, stacks=STACKS)
        yield DatabaseError("down")
        yield DatabaseError("down")
        await handle.retry("again", 0)
        yield await save(store, ref, 1, "yfg", omitted=5, complete=True)
        handle = await store.queue("t").claim_one("w")
        yield await save(store, ref, 4, "h", attempt=2)
        await handle.fail("no")
        yield
        yield
        yield await save(store, ref, 4, "hi", attempt=2, complete=True)

    play(monkeypatch, story)
    done = alkstore("logs", ref, "--follow")

    assert done.exit_code == 0, done.output
    assert "is dead; its last error: no" in done.stderr
    assert re.sub(r".* INFO shop: |, started .*", "", done.stdout).splitlines() == [
        *("-- run 1 (running): attempt 1", *"yabc", "-- 2 lines omitted", *"fg"),
        *("-- 2 runs omitted", "-- run 4 (running): attempt 2", *"hi"),
    ]
    assert done.stderr.count("retrying") == 1


@pytest.mark.parametrize("has_late_run", [False, True])
def test_follow_waits_briefly_for_the_end_of_a_log(do, alkstore, monkeypatch, has_late_run):
    """A job dies. Either its run never ends, or another with the same start is stored late."""
    _, ref = do(enqueue)

    async def story(store):
        handle = await store.queue("t").claim_one("w")
        yield await save(store, ref, 1, "a", complete=has_late_run)
        await handle.fail("no")
        yield
        if has_late_run:
            await save(store, ref, 2, "a", complete=True, **{"from": 1})
        for _ in range(command.LAST_POLLS):
            yield

    play(monkeypatch, story)
    runs = map(json.loads, alkstore("logs", ref, "--follow", "--json").stdout.splitlines())

    expected = [("ended", 1)] * 2 if has_late_run else [("running", 1), ("unfinished", 0)]
    assert [(run["state"], len(run["lines"])) for run in runs] == expected


@pytest.mark.slow
def test_only_the_current_run_is_running(do, alkstore, told):
    """A job has crashed before a redrive and after it. The tools show where its third run is."""

    async def prepare(store):
        _, ref = await enqueue(store)
        await (await store.queue("t").claim_one("w")).retry("crashed", 0)
        job = (await store.queue("t").claim_one("w")).job
        old = [[["old.py", 1, "f", True]]]
        await report(store, job, job.claimed_at, old)
        await save(store, ref, 1, "a", attempt=2, to=5, stacks=old)
        await save(store, ref, 2, "b", stacks=old)
        await save(store, ref, 3, "c", attempt=2, to=job.claimed_at + 2, stacks=STACKS)
        return await page(store, f"job?ref={ref}")

    assert "Running at <code>shop.py:7 in charge" in do(prepare)
    runs = map(json.loads, alkstore("logs", 1, "--json").stdout.splitlines())
    assert [run["state"] for run in runs] == ["unfinished", "unfinished", "running"]
    assert "running at shop.py:7 in charge" in alkstore("jobs", "t", "--id", 1).stdout
    assert told("jobs", "t", "--id", 1)["stacks"][0][1]["file"] == "ssl.py"


@pytest.mark.parametrize("age", [0, 30])
def test_a_report_gives_the_line_of_its_own_claim(do, alkstore, told, age):
    """A plain job's line comes from a worker's report, unless that is about an earlier claim."""

    async def prepare(store):
        await store.queue("q").enqueue(1)
        job = (await store.queue("q").claim_one("w")).job
        await report(store, job, job.claimed_at - age, STACKS)

    do(prepare)
    assert ("shop.py:7" in alkstore("jobs", "q", "--id", 1).stdout) == (not age)
    if age:
        found = {each["code"]: each for each in told("doctor", "--max-age", 1)["findings"]}
        assert "now at shop.py:7 in charge" in found["job.slow"]["message"]


def test_a_log_without_its_job_is_shown_as_text(do, alkstore):
    """Only a log is left, and its every field has markup, escapes and a newline."""
    ref, bad = "a" * 32, f"<b>{EVIL}\r\nforged"
    fields = {"worker": bad, "omitted": 3, "stacks": [[[bad, 1, bad, True]]]}
    do(lambda store: save(store, ref, 2, [bad, bad], (bad, bad, bad), **fields))

    text = alkstore("logs", ref, "--follow").stdout
    html = do(lambda store: page(store, f"search?q={ref}"))

    assert text.count("\\x1b[2J\\x9b31m[bold]no") == 11
    assert "\nforged" not in text
    assert "<b>" not in html
    for note in ("1 run omitted", "3 lines omitted", "did not save its end"):
        assert note in text
        assert note in html


def test_a_job_without_a_log_is_told_from_an_unknown_one(do, alkstore):
    """A kept job is found by its number or ref, but not in another task."""

    async def prepare(store):
        app, ref = await enqueue(store, keep_finished=60)
        await drain(app)
        return ref

    ref = do(prepare)
    for arguments, message in {
        (1,): "job 1 has no log; ",
        (1, "--queue", "t", "--follow"): "job 1 has no log; ",
        (ref, "--queue", "other"): "belongs to 't'",
        (2,): "no task has a job 2",
        ("a" * 32, "--follow"): "there is no job",
    }.items():
        done = alkstore("logs", *arguments)
        assert (done.exit_code, done.stdout) == (1, "")
        assert message in done.stderr


@pytest.mark.parametrize("keep_logs", [False, True])
def test_keep_logs_is_advised_only_if_it_is_not_set(do, alkstore, keep_logs):
    """Otherwise the logger's level is the likely cause of an empty log."""

    async def prepare(store):
        app, ref = await enqueue(store, keep_finished=60, keep_logs=keep_logs, queue="mail")
        await publish_options(Records(store), app._tasks.values())
        await drain(app)
        return ref

    done = alkstore("logs", do(prepare))

    assert done.exit_code == 1
    assert ("level" in done.stderr, "keep_logs" in done.stderr) == (keep_logs, not keep_logs)
