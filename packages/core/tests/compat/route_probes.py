"""Observe the HTTP routes on the recorded workflows, as `probes.py` does."""

import html
import re

import httpx
from probes import PAGES, TOKEN, queue_owner, response_facts, status_page
from releases import copy_newest_samples, newest_refs
from sample_flows import MIDNIGHT

from alkstore_core import ManualClock
from alkstore_core.fleet import Fleet
from alkstore_core.prometheus import metrics_app
from alkstore_core.web import status_app
from alkstore_core.worker import App
from alkstore_sqlite import SqliteStore

ASSETS = ("/style.css", "/live.js", "/icon.svg")
FLOW_PAGES = (
    "/tasks?period=day&sort=backlog&reverse&filter=flow",
    "/schedules?prefix=e&after=a",
    "/queue?queue=urgent",
    "/queue?queue=plain@urgent",
    "/job?queue=flow&id=3&after=1",
    "/job?queue=flow&ref={ref}",
    "/search?q={ref}",
)
# In an order in which each one has something to act on.
ACTIONS = {
    "/pause?queue=mail": {},
    "/resume?queue=mail": {},
    "/run-now?queue=emails&id=8": {},
    "/cancel?queue=emails&id=10": {},
    "/run-periodic?task=rarely": {},
    "/run-periodic?schedule=later": {},
    "/redrive?queue=emails": {"one": "2"},
    "/purge?outbox=hooks": {"age": "all", "sure": "yes"},
}
FLOW_ACTIONS = {"/run-schedule?name=each": {}, "/unschedule?name=each": {}}
SEARCH_PAGES = (
    "/jobs?task=plain",
    "/jobs?queue=urgent",
    "/jobs?state=cancelled&state=dead",
    "/jobs?arg=label=succeeded",
    "/jobs?header=trace=other",
    "/jobs?text=déclined",
    "/jobs?since=1d",
    "/jobs?until=2020-01-01",
    "/jobs?ref={ref}&action=rerun",
    "/job?ref={ref}",
)
SEARCH_ACTIONS = (
    "/act-on-jobs?action=rerun&state=cancelled&count=0",
    "/act-on-jobs?action=rerun&state=cancelled&count=1",
    "/act-on-jobs?action=redrive&task=plain&count=1",
    "/act-on-jobs?action=cancel&task=plain&count=2",
    "/rerun?ref={ref}",
    "/pause-schedule?name=resumed",
    "/resume-schedule?name=paused",
    "/resume-schedule?name=periodic&kind=periodic",
    "/pause-schedule?name=periodic&kind=periodic",
)
FORK_ACTIONS = {
    "/signal?ref={ref}": {"name": "signal", "value": '"yes"'},
    "/signal?ref=missing": {"name": "signal", "value": "1"},
    "/unschedule?name=periodic&kind=periodic": {},
    "/shards/eu/act-on-jobs?action=run_now&arg=label=postponed&count=1": {},
    "/shards/celery/act-on-jobs?action=redrive&task=act&count=1": {},
}
# Each page, and a stored value that it shows.
FORK_PAGES = {
    "/": "saga/1",
    "/job?ref={ref}": "map/0/signal",
    "/shards/celery/jobs?arg=order=4711": "***",
    "/shards/celery/queue?queue=celery&state=dead": "déclined",
}
HOLD_PAGES = {
    "/": "queue.held",
    "/jobs?state=held": "returned without a checkpoint",
    "/job?ref={ref}": "then use Run now",
}
HOLD_ACTIONS = ("/run-now?queue=changing&id=1", "/act-on-jobs?action=run_now&state=held&count=18")
CONVERSATION_PAGES = {
    "/job?queue=talk&id=1": "örder",
    "/job?ref={ref}": "discard-message",
    "/jobs?state=suspended": "at a race",
}
INCIDENT_PAGES = {
    "/": "ünreadable",
    "/consumer?stream=örders&consumer=failing": "nö route",
    "/skip-event?stream=örders&consumer=stopped&offset=2": "skip-event",
    "/move-consumer?stream=örders&consumer=paused&to=start": "move-consumer",
    "/remove-consumer?stream=örders&consumer=moved": "remove-consumer",
    "/trim?stream=örders&age=1s&unread=delete": "horizon",
    "/shards/eu/job?ref={ref}": "rän hang:old",
}
INCIDENT_ACTIONS = (
    "/pause-consumer?stream=örders&consumer=running",
    "/skip-event?stream=örders&consumer=stopped&offset=2",
    "/move-consumer?stream=örders&consumer=paused&offset=1&previous=3",
    "/resume-consumer?stream=örders&consumer=paused",
    "/remove-consumer?stream=örders&consumer=moved",
    "/trim?stream=örders&horizon=1",
)
DEATH_PAGES = {
    "/": "run-schedule?name=dying",
    "/workers": "bäd disk",
    "/shards/eu/job?ref={ref}": 'data-state="dropped"',
}


def _client(app):
    headers = {"Alkstore-Token": TOKEN}
    transport = httpx.ASGITransport(app)
    return httpx.AsyncClient(transport=transport, base_url="http://localhost", headers=headers)


async def _post(client, path, fields):
    return response_facts(await client.post(path, data={"form_token": ""} | fields))


async def _shown(client, pages, ref):
    found = {}
    for path, value in pages.items():
        response = await client.get(path.format(ref=ref))
        found[path] = [*response_facts(response), f"shows {value}: {value in response.text}"]
    return found


async def sharded_page(directory):
    """Return the facts about each page and action of an App with a shard."""
    copy_newest_samples(directory)
    ref, found = newest_refs("flows")["at a gather"], {}
    async with (
        SqliteStore(directory / "store.sqlite") as main,
        SqliteStore(directory / "flows.sqlite") as shard,
        _client(status_app(App(main, shards={"eu": shard}), token=TOKEN, actions=True)) as client,
    ):
        paths = [*PAGES, *ASSETS, "/shards/eu", "/shards/missing/"]
        paths += [f"/shards/eu{page}" for page in ("/", "/workers", *ASSETS, *FLOW_PAGES)]
        for path in (*paths, "/search?q=eu-{ref}"):
            response = await client.get(path.format(ref=ref))
            found[path] = response_facts(response)
            if location := response.headers.get("location", "").partition("?")[0]:
                found[path].append(f"location {location}")
        for path, fields in (
            ACTIONS | {f"/shards/eu{p}": f for p, f in FLOW_ACTIONS.items()}
        ).items():
            found[path] = await _post(client, path, fields)
        errors = html.unescape((await client.get("/shards/eu/errors")).text)
        action = re.search(r'redrive-group\?[^"]+', errors)[0]
        found["/shards/eu/redrive-group"] = await _post(client, f"/shards/eu/{action}", {})
        found["/shards/eu/redrive-group"] += re.findall(r"(\w+)=", action)
        found["/logout"] = await _post(client, "/logout", {})
        del client.headers["Alkstore-Token"]
        found["/shards/eu/ without a token"] = response_facts(await client.get("/shards/eu/"))
        found["/login"] = await _post(client, "/login", {"token": TOKEN})
    return found


async def search_page(directory):
    """Return the facts about searches, bulk actions and their metrics."""
    copy_newest_samples(directory)
    refs, found = newest_refs("branches"), {}
    async with (
        SqliteStore(directory / "branches.sqlite") as main,
        SqliteStore(directory / "flows.sqlite", clock=ManualClock(MIDNIGHT + 60)) as shard,
        _client(status_app(App(main, shards={"eu": shard}), token=TOKEN, actions=True)) as client,
    ):
        response = await client.get("/metrics")
        found["/metrics"] = response_facts(response) + _labels(response)
        for path in SEARCH_PAGES:
            response = await client.get(path.format(ref=refs["succeeded"]))
            shown = [label for label, ref in refs.items() if ref in response.text]
            found[path] = [*response_facts(response), f"shows {shown}"]
        for path in SEARCH_ACTIONS:
            found[path] = await _post(client, path.format(ref=refs["succeeded"]), {})
    return found


async def fork_page(directory):
    """Return the facts about the pages and actions for branches, signals and Celery tasks."""
    copy_newest_samples(directory)
    ref = newest_refs("forks")["map at signal"]
    clock = ManualClock(MIDNIGHT)
    async with (
        SqliteStore(directory / "forks.sqlite", clock=clock) as main,
        SqliteStore(directory / "enqueues.sqlite", clock=clock) as shard,
        SqliteStore(directory / "kept.sqlite", clock=clock) as celery,
    ):
        app = App(main, shards={"eu": shard, "celery": celery})
        async with _client(status_app(app, token=TOKEN, actions=True)) as client:
            found = await _shown(client, FORK_PAGES, ref)
            for path, fields in FORK_ACTIONS.items():
                found[path] = await _post(client, path.format(ref=ref), fields)
    return found


async def hold_page(directory):
    """Return the facts about the pages, actions and metrics for held jobs."""
    copy_newest_samples(directory)
    ref = newest_refs("holds")["awaits"]
    async with (
        SqliteStore(directory / "holds.sqlite", clock=ManualClock(MIDNIGHT)) as store,
        _client(status_app(store, token=TOKEN, actions=True)) as client,
    ):
        found = await _shown(client, HOLD_PAGES, ref)
        found["/metrics"] = _labels(await client.get("/metrics"))
        for path in HOLD_ACTIONS:
            found[path] = await _post(client, path, {})
    return found


async def conversation_page(directory):
    """Return the facts about the pages and actions for messages and for deleting dead jobs."""
    copy_newest_samples(directory)
    ref = newest_refs("conversations")["wrong type"]
    clock = ManualClock(MIDNIGHT)
    async with (
        SqliteStore(directory / "conversations.sqlite", clock=clock) as main,
        SqliteStore(directory / "flows.sqlite", clock=clock) as shard,
        _client(status_app(App(main, shards={"eu": shard}), token=TOKEN, actions=True)) as client,
    ):
        found = await _shown(client, CONVERSATION_PAGES, ref)

        async def follow(page, method, route, **fields):
            """Use a page's link or form, with the page's hidden fields."""
            target = re.search(rf'"({route}\?[^"]+)', page.text)[1]
            hidden = dict(re.findall(r'type="hidden" name="(\w+)" value="([^"]*)', page.text))
            url = page.url.join(html.unescape(target))
            data = hidden | fields if method == "POST" else None
            response = await client.request(method, url, data=data, follow_redirects=True)
            found[f"{method} {route}"] = [*response_facts(response), *url.params]
            return response

        job = f"/job?ref={ref}"
        await follow(await client.get(job), "POST", "discard-message")
        await follow(await client.get(job), "POST", "send-message", topic="other", value="1")
        dead = await client.get("/queue?queue=talk&state=dead")
        await follow(await follow(dead, "POST", "confirm-delete", id=6), "POST", "act-on-selection")
        errors = await client.get("/shards/eu/errors")
        await follow(await follow(errors, "GET", "delete-group"), "POST", "delete-group")
        messages = [e for e in await Fleet(main).timeline(ref) if e.kind == "message"]
        found["messages"] = [f"{each.name} {each.state}" for each in messages]
        for name, store in (("main", main), ("shard", shard)):
            found[f"dead in {name}"] = [len(await Fleet(store).search(state="dead"))]
    return found


async def incident_page(directory):
    """Return the facts about the pages, actions and metrics for consumers and job logs."""
    copy_newest_samples(directory)
    ref = newest_refs("chains")["in a step"]
    clock = ManualClock(MIDNIGHT + 600)
    async with (
        SqliteStore(directory / "incidents.sqlite", clock=clock) as main,
        SqliteStore(directory / "chains.sqlite", clock=clock) as shard,
        _client(status_app(App(main, shards={"eu": shard}), token=TOKEN, actions=True)) as client,
    ):
        found = await _shown(client, INCIDENT_PAGES, ref)
        found["/metrics"] = _labels(await client.get("/metrics"))
        for path in INCIDENT_ACTIONS:
            found[f"POST {path}"] = await _post(client, path, {})
        consumers = await Fleet(main).consumers()
        found["consumers"] = [f"{each.name}: {each.state} at {each.offset}" for each in consumers]
    return found


async def death_page(directory):
    """Return the facts about the pages and metrics for failing schedules and workers."""
    copy_newest_samples(directory)
    ref = newest_refs("leftovers")["dropped"]
    async with (
        SqliteStore(directory / "deaths.sqlite", clock=ManualClock(MIDNIGHT)) as main,
        SqliteStore(directory / "leftovers.sqlite", clock=ManualClock(MIDNIGHT)) as shard,
        _client(status_app(App(main, shards={"eu": shard}), token=TOKEN, actions=True)) as client,
    ):
        found = await _shown(client, DEATH_PAGES, ref)
        found["/metrics"] = _labels(await client.get("/metrics"))
    return found


async def metrics(directory):
    """Return the facts about a scrape, including the name and labels of each metric."""
    copy_newest_samples(directory)
    async with (
        SqliteStore(directory / "store.sqlite") as store,
        _client(metrics_app(store, registry=None, shard="eu")) as client,
    ):
        response = await client.get("/")
    return {"/": response_facts(response), "labels": _labels(response)}


def _labels(response):
    samples = re.findall(r"^(\w+)\{(.*)\}", response.text, re.MULTILINE)
    labels = {f"{name} {label}" for name, text in samples for label in re.findall(r'(\w+)="', text)}
    return sorted(labels)


PROBES = (
    status_page,
    queue_owner,
    sharded_page,
    metrics,
    search_page,
    fork_page,
    hold_page,
    conversation_page,
    incident_page,
    death_page,
)
