"""A job that another program has stored, and that cannot be read, affects no other job."""

import base64
import json
import re

import httpx
import pytest
from attrs import evolve

from alkstore_core import CopyRefused, open_store
from alkstore_core._store.job_records.finished import finished_job
from alkstore_core._store.records import Records, new_id
from alkstore_core.cli._commands import search
from alkstore_core.copying import copy_store
from alkstore_core.fleet import Fleet
from alkstore_core.web import status_app
from alkstore_core.worker import App

TOKEN = "a-token-of-sixteen-characters"


def nested(depth):
    """Return arguments with this many levels in all."""
    return b'{"order":7,"body":' + b"[" * (depth - 1) + b"]" * (depth - 1) + b"}"


# Python 3.11 decodes a little under 1,000 levels, and later versions up to 10,000 or more.
UNREADABLE = {
    **{nested(depth): "nested too deep" for depth in (501, *range(900, 1000, 10), 9990)},
    b'{"body":': "Expecting value at character 8",
    b'{"body":"\xff"}': "byte 9 is not UTF-8",
    b'{"body":1e999}': "number that is too large",
    b'{"body":' + b"9" * 5000 + b"}": "more than 4300 digits",
}


async def insert(store, payloads):
    """Store jobs of the task `hook` without any check."""
    writer, spec = await Records(store).writer(), store.queue("hook")._spec
    for payload in payloads:
        headers = json.dumps({"alkstore-ref": new_id()}, separators=(",", ":"))
        await writer.insert_jobs("hook", (payload,), evolve(spec, headers=headers))


@pytest.fixture
async def get(store):
    """Return a function that loads a page of the status page."""
    async with httpx.AsyncClient(
        transport=httpx.ASGITransport(status_app(store, token=TOKEN)),
        base_url="http://page.test",
        headers={"authorization": f"Bearer {TOKEN}"},
    ) as client:

        async def load(url):
            return (await client.get(url)).raise_for_status().text

        yield load


async def test_lists_say_which_arguments_cannot_be_shown(store, get, capsys):
    """A queue has jobs whose payloads cannot be decoded. `Fleet.search`, the status page and
    `alkstore search` still list those jobs. For each, they say why its arguments cannot be shown.
    """
    await insert(store, [nested(500), b'{"body":"\\ud800"}', *UNREADABLE])
    fleet = Fleet(store)
    deepest, surrogate, *jobs = found = (await fleet.search(timeout=None))[::-1]
    assert (deepest.unreadable, surrogate.arguments) == (None, {"body": "\ud800"})
    for job, (payload, reason) in zip(jobs, UNREADABLE.items(), strict=True):
        assert reason in job.unreadable
        assert job.arguments == payload.decode(errors="replace")
    assert len(await fleet.search(text='"body":', timeout=None)) >= len(found) - 10
    assert (await get("jobs")).count(">Cannot be shown: ") == len(UNREADABLE)
    search._print(found, as_json=False)
    assert capsys.readouterr().out.count("cannot be shown: ") == len(UNREADABLE)
    search._print(found, as_json=True)
    lines = capsys.readouterr().out.splitlines()
    assert len([json.loads(line, parse_constant=pytest.fail) for line in lines]) == len(found)


async def test_a_job_with_an_unreadable_argument_is_found_by_another_argument(store):
    """One argument of a job is nested too deeply to be displayed. A search by the value of another
    argument still finds the job.
    """
    await insert(store, [nested(600)])
    assert await Fleet(store).count_matching(arguments={"order": 7}) == 1


async def test_a_celery_message_is_not_shown_instead_of_its_arguments(store):
    """A Celery message has an argument that cannot be decoded, the number `1e999`. `Fleet.search`
    returns the job with `arguments=None`, and says that a number is too large. It does not show the
    raw message instead, which could contain secrets.
    """
    body = base64.b64encode(b"[[1e999],{},{}]").decode()
    message = {"body": body, "content-type": "application/json"}
    message["headers"] = {"task": "proj.add", "id": "1"}
    message["properties"] = {"delivery_info": {}, "body_encoding": "base64"}
    await store.queue("celery").enqueue(message)
    (job,) = await Fleet(store).search(timeout=None)
    assert (job.arguments, job.unreadable) == (None, "it has a number that is too large")


@pytest.mark.parametrize("depth", [501, 990])
async def test_deeply_nested_arguments_of_a_finished_job_are_shown_as_text(store, get, depth):
    """A finished job's JSON arguments are nested too deeply to decode. `Fleet.task_job` and the
    job's status page show them as the stored JSON text.
    """
    await insert(store, [b"{}"])
    (job,) = await store.queue("hook").jobs()
    await store.queue("hook").cancel(job.id)
    row = finished_job(job, "succeeded", "hook", None, 60, None, job.run_at)
    text = nested(depth).decode()
    await Records(store).reader().keep_finished([row._replace(arguments=text)])
    assert (await Fleet(store).task_job(row.ref)).kept.arguments == text
    assert "[[[[" in await get(f"job?ref={row.ref}")
    assert "Cannot be shown: it is nested too deep" in await get("jobs")


@pytest.mark.slow
async def test_a_worker_dead_letters_unreadable_jobs(store, clock, get):
    """A task has several jobs whose payloads cannot be decoded, and one valid job. A worker runs
    the valid job. Each of the others ends up dead, with an error that says what is wrong with its
    payload.
    """
    app, ran = App(store, keep_finished=60), []

    @app.task(name="hook")
    async def hook(body: str, order: int = 0) -> None:
        ran.append(body)

    await insert(store, [*UNREADABLE, b'{"body":"fine"}'])
    for _ in range(3):
        await app.run(burst=True)
        await clock.advance(3600)
    dead = await store.queue("hook").dead_jobs()
    assert (ran, len(dead)) == (["fine"], len(UNREADABLE))
    for job in dead:
        assert re.fullmatch(
            r"(cannot decode the payload: |task .hook., argument .body.: ).{,80}", job.last_error
        )
    assert (await get("jobs?state=dead")).count(">Cannot be shown: ") == len(UNREADABLE)
    assert "cannot decode the payload" in await get("errors")


async def test_a_bulk_rerun_skips_an_unreadable_job(store):
    """Two jobs are dead, and the payload of one is not valid UTF-8. `Fleet.rerun_matching` skips
    that job, and enqueues a copy of the other.
    """
    await insert(store, [b'{"body":"\xff"}', b'{"body":"fine"}'])
    for _ in range(2):
        await (await store.queue("hook").claim_one("w")).fail("failed")
    await Fleet(store).rerun_matching(state="dead")
    assert [job.payload for job in await store.queue("hook").jobs("pending")] == [
        b'{"body":"fine"}'
    ]


@pytest.mark.parametrize("url", ["mem"], indirect=True)
async def test_a_copy_names_the_job_that_it_cannot_store(store, tmp_path):
    """A store has a job whose payload is not valid UTF-8. Copying that store to SQLite with
    `copy_store` raises `CopyRefused`, whose message gives the job's id and queue.
    """
    await insert(store, [b'{"body":"\xff"}'])
    async with open_store(f"sqlite:///{tmp_path}/target.db") as target:
        with pytest.raises(CopyRefused, match="job 1 of queue 'hook' has a payload that is not"):
            await copy_store(store, target)
