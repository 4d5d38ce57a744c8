"""The `send`, `get` and `discard-message` commands, which talk to a running workflow."""

from __future__ import annotations

import asyncio
import json
import os
from typing import Any

import click

from alkstore_core import InvalidArgument
from alkstore_core._state.chains import later_job
from alkstore_core._state.task_names import TaskNames
from alkstore_core._store.records import Records
from alkstore_core._tasks.refs.published import Lookup
from alkstore_core.cli._errors import Refused, invalid_argument_as, say
from alkstore_core.cli._input import stdin_payload
from alkstore_core.cli._job_ids import find_ref, job_id, queue_option
from alkstore_core.cli._open_store import opened
from alkstore_core.cli._params import Duration, json_option, typed_payload, url_option
from alkstore_core.cli._render.escaping import shown
from alkstore_core.cli._render.output import report
from alkstore_core.cli._target import ref_id
from alkstore_core.fleet import Fleet
from alkstore_core.fleet._actions.sending import MessageRefusedError, awaited_topics, send_message
from alkstore_core.support.names import split_task_queue


@click.command(short_help="Send a message to a workflow.")
@click.argument("job", type=job_id)
@click.argument("topic")
@click.argument("value", default="null")
@queue_option
@json_option
@url_option
def send(
    job: int | str, topic: str, value: str, queue: str | None, url: str | None, *, as_json: bool
) -> None:
    """Add a message for a workflow's receive(TOPIC). It may arrive before the wait.

    JOB is the job's number or its ref.id. VALUE is JSON and defaults to null; - reads it from
    standard input.

    The exit status is 1 if the topic is closed or full, or the job is gone.
    """
    data = stdin_payload() if value == "-" else typed_payload(os.fsencode(value))
    ref = asyncio.run(_send(url, queue, job, topic, data))
    fields = {"ref": ref_id(ref), "topic": topic}
    report(shown(f"message on topic {topic!r} sent to job {job}"), fields, as_json=as_json)


@click.command(short_help="Print a value that a workflow has published.")
@click.argument("job", type=job_id)
@click.argument("name")
@click.option(
    "seconds", "--timeout", type=Duration(), default="0", help="Wait this long for the first value."
)
@queue_option
@json_option
@url_option
async def get(
    job: int | str, name: str, seconds: float, queue: str | None, url: str | None, *, as_json: bool
) -> None:
    """Print the latest value that a workflow has published under NAME, as JSON.

    JOB is the job's number or its ref.id. A finished job needs its ref.id.

    The exit status is 1 if there is no value within the timeout, or the job has ended without one.
    """
    async with opened(url) as store:
        records, ref = Records(store), await find_ref(store, queue, job)
        tasks = (await TaskNames.read(store)).defaults

        def task_of(stored: str) -> str:
            return stored if stored in tasks else split_task_queue(stored)[0]

        with invalid_argument_as(click.UsageError):
            lookup = Lookup(ref, None, name, seconds, task_of)
        await lookup.read(records)
        await lookup.wait(records)
        await lookup.read(records)
        if latest := await later_job(records, ref):
            say(f"job {job} has continued, and job {ref_id(latest.ref)} may have a newer value")
    try:
        value = lookup.value(Any)
    except TimeoutError as error:
        raise Refused(str(error)) from None
    report(json.dumps(value), {"ref": ref_id(ref), "name": name, "value": value}, as_json=as_json)


@click.command(name="discard-message", short_help="Discard the message that holds a workflow.")
@click.argument("job", type=job_id)
@queue_option
@json_option
@url_option
async def discard_message(
    job: int | str, queue: str | None, url: str | None, *, as_json: bool
) -> None:
    """Discard the mistyped message or unread signal that holds a job, so that it continues.

    JOB is the job's number or its ref.id. Its timeline still shows the message.

    The exit status is 1 if no message holds the job.
    """
    async with opened(url) as store:
        if not await Fleet(store).discard_message(ref := await find_ref(store, queue, job)):
            raise Refused(f"job {job} is not held by a message, so nothing was discarded")
    fields = {"ref": ref_id(ref)}
    report(shown(f"discarded the message that held job {job}"), fields, as_json=as_json)


async def _send(
    url: str | None, queue: str | None, job: int | str, topic: str, data: object
) -> str:
    async with opened(url) as store:
        records, ref = Records(store), await find_ref(store, queue, job)
        awaited = await awaited_topics(records, ref)
        try:
            outcome = await send_message(records, ref, topic, data, ref_id=ref_id)
        except InvalidArgument as error:
            raise click.UsageError(str(error)) from None
        except MessageRefusedError as error:
            raise Refused(f"the message was not sent to job {job}: {error}") from None
        if outcome == "dead":
            say(f"job {job} is dead, and gets the message only after a redrive")
        elif awaited and topic not in awaited:
            topics = " or ".join(map(repr, awaited))
            say(f"the job keeps the message for later; it now waits on topic {topics}")
    return ref
