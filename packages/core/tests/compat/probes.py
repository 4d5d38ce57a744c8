"""Observe the commands and HTTP routes from outside, on the recorded data.

Each probe returns a list of facts, such as an exit code or a JSON key. A later release may add
facts but must keep the recorded ones.
"""

import contextlib
import io
import json
import re
import shlex
import tempfile
from importlib.metadata import entry_points
from unittest import mock

import httpx
from releases import copy_newest_samples, newest_refs

from alkstore_core.web import status_app
from alkstore_localstores.owner.owner import QueueOwner
from alkstore_localstores.owner.server import serving
from alkstore_sqlite import SqliteStore

TOKEN = "a-token-of-sixteen-characters"
PAGES = (
    "/",
    "/queue?queue=emails",
    "/queue?outbox=hooks&state=dead&after=1",
    "/job?queue=emails&id=10",
    "/job-payload?queue=emails&id=10",
    "/stream?stream=orders",
    "/event?stream=orders&offset=2",
    "/event-payload?stream=orders&offset=2",
    "/?period=day",
    "/workers",
    "/retries?queue=plain",
    "/errors?queue=plain",
    "/search?q=declined&state=dead",
    "/queue?queue=other@example.org&period=day",
)
SCRIPTS = entry_points(group="console_scripts")
FLAG = re.compile(r"(?<![\w-])--?[a-z][a-z-]*")
CHOICES = re.compile(r"[\[{](\w+(?:[|,]\w+)+)[\]}]")


def json_keys(value, path=""):
    """Yield the path of every key, and the type of every value other than null."""
    if isinstance(value, dict):
        for key, item in value.items():
            yield from json_keys(item, f"{path}.{key}")
    elif isinstance(value, list):
        for item in value:
            yield from json_keys(item, f"{path}[]")
    elif value is not None:
        yield f"{path}:{'number' if type(value) in {int, float} else type(value).__name__}"
    if path:
        yield path


def execute(line, postgres_url="", **variables):
    """Run a console script in this process; return its exit code, stdout and stderr."""
    arguments = shlex.split(line)
    script = SCRIPTS[arguments[0]]
    environment = {"ALKSTORE_URL": "sqlite:///store.sqlite", "ALKSTORE_POSTGRES_URL": postgres_url}
    with (
        mock.patch("sys.argv", arguments),
        mock.patch.dict("os.environ", environment | variables, NO_COLOR="1"),
        contextlib.redirect_stdout(io.StringIO()) as out,
        contextlib.redirect_stderr(io.StringIO()) as err,
    ):
        try:
            code = script.load()()
        except SystemExit as error:
            code = error.code
    return code or 0, out.getvalue(), err.getvalue()


def command(line, postgres_url=""):
    """Run commands separated by `;` on fresh data, and return the facts about the last one."""
    if "{ref}" in line.lower():
        ref = newest_refs("branches")["succeeded"]
        line = line.replace("{ref}", ref).replace("{REF}", ref.upper())
    with tempfile.TemporaryDirectory() as directory, contextlib.chdir(directory):
        if "--help" not in line:
            copy_newest_samples(directory)
        for part in line.split(";"):
            code, out, err = execute(part, postgres_url)
    facts = {f"exit {code}"}
    if "--help" in line:
        # Only the left column: a description may mention a flag that is gone.
        options = " ".join(re.findall(r"^  (-\S+(?: \S+)*)", out, re.MULTILINE))
        facts.update(FLAG.findall(options), re.findall(r"\w+", " ".join(CHOICES.findall(options))))
    elif "--json" in line:
        text = (out or err).strip()
        while text.startswith(("{", "[")):
            value, end = json.JSONDecoder().raw_decode(text)
            facts.update(json_keys(value))
            text = text[end:].lstrip()
    return sorted(facts)


def response_facts(response):
    """Return the status, content type and JSON keys of a response."""
    kind = response.headers.get("content-type", "no content").partition(";")[0]
    keys = json_keys(response.json()) if kind == "application/json" else ()
    return sorted({f"status {response.status_code}", kind, *keys})


async def status_page(directory):
    """Return the status page's routes, and the facts about a request for each page."""
    copy_newest_samples(directory)
    async with SqliteStore(directory / "store.sqlite") as store:
        app = status_app(store, token=TOKEN, actions=True)
        found = {"routes": sorted(f"{m} {r.path}" for r in app.routes for m in r.methods)}
        transport = httpx.ASGITransport(app)
        async with httpx.AsyncClient(transport=transport, base_url="http://localhost") as client:
            found["/ without a token"] = response_facts(await client.get("/"))
            client.headers["Authorization"] = f"Bearer {TOKEN}"
            for path in PAGES:
                found[path] = response_facts(await client.get(path))
    return found


async def queue_owner(directory):
    """Return the facts about each operation of the local queue's HTTP protocol."""
    found = {}
    async with (
        QueueOwner(directory / "state") as owner,
        serving(owner) as address,
        httpx.AsyncClient(base_url=address, trust_env=False) as client,
    ):

        async def call(operation, **fields):
            response = await client.post("/queues/jobs", json={"operation": operation, **fields})
            found[operation] = response_facts(response)
            return response.json()

        await call("without a token")
        client.headers["Authorization"] = f"Bearer {await owner.create('jobs')}"
        await call("send", message={"type": "text", "data": "one"})
        await call("sendBatch", messages=[{"type": "json", "data": 2}] * 2)
        first, second, third = (m["receiptHandle"] for m in await call("receive", maxMessages=3))
        await call("renew", receipt=first, durationSeconds=60)
        await call("ack", receipt=first)
        await call("ackBatch", receipts=[second])
        await call("nack", receipt=third)
        for operation in ("stats", "purge", "unknown operation"):
            await call(operation)
        found["/openapi.json"] = sorted((await client.get("/openapi.json")).json()["paths"])
    return found
