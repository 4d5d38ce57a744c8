"""The Prometheus metrics of a store, and the ASGI application that serves them."""

import asyncio
import sys

import pytest
from dict_engine import DictEngine
from prometheus_client import CollectorRegistry, Counter
from prometheus_client.parser import text_string_to_metric_families

from alkstore_core import DatabaseError, EnqueueOpts, Store
from alkstore_core._metrics_page import MetricsPage
from alkstore_core.prometheus import metrics_app, metrics_text


def samples(text):
    """Parse metrics text into a value for each series."""
    return {
        (sample.name, *sorted(sample.labels.items())): sample.value
        for family in text_string_to_metric_families(text)
        for sample in family.samples
    }


async def shown(store, **options):
    """Return the store's series, without those of any registry."""
    return samples(await metrics_text(store, registry=None, **options))


async def test_queue_metrics_count_jobs_by_state(clock, store):
    """A queue has one ready, one delayed, one running and one dead job. The store's Prometheus
    metrics give a count of 1 for each of those states. They also show how long the ready job has
    waited.
    """
    queue = store.queue("mails")
    await queue.enqueue_many([1, 2, 3])
    await queue.enqueue(4, EnqueueOpts(delay=60))
    await store.outbox("mails").enqueue(1)
    await (await queue.claim_one("w")).fail()
    await queue.claim_one("w")
    await clock.advance(7)
    seen = await shown(store)

    states = {"ready": 1, "delayed": 1, "processing": 1, "lapsed": 0, "expired": 0, "dead": 1}
    for state, count in states.items():
        labels = (("kind", "queue"), ("queue", "mails"), ("state", state))
        assert count == seen["alkstore_queue_jobs", *labels]
    age = "alkstore_queue_oldest_ready_age_seconds"
    assert 7 == seen[age, ("kind", "queue"), ("queue", "mails")]
    assert 7 == seen[age, ("kind", "outbox"), ("queue", "mails")]


async def test_the_oldest_ready_age_is_0_without_ready_jobs(store):
    """A queue's only job is delayed. The Prometheus metric for the age of its oldest ready job is 0
    instead of missing, so that an alert on that metric can clear.
    """
    await store.queue("mails").enqueue(1, EnqueueOpts(delay=60))
    seen = await shown(store)

    age = "alkstore_queue_oldest_ready_age_seconds"
    assert 0 == seen[age, ("kind", "queue"), ("queue", "mails")]


async def test_stream_metrics_show_events_offsets_and_lag(store):
    """A stream has five events, and a consumer has saved offset 2. The store's Prometheus metrics
    show five events, a last offset of 5, and the consumer at offset 2 with a lag of 3.
    """
    stream = store.stream("orders")
    await stream.publish_many(range(5))
    await stream.save_offset("billing", 2)
    seen = await shown(store)

    name = ("stream", "orders")
    assert 5 == seen["alkstore_stream_events", name]
    assert 5 == seen["alkstore_stream_last_offset", name]
    assert 2 == seen["alkstore_consumer_offset", ("consumer", "billing"), name]
    assert 3 == seen["alkstore_consumer_lag_events", ("consumer", "billing"), name]


async def test_metrics_show_held_locks_and_next_schedule_runs(store):
    """A store has one held lock and a daily schedule. Its Prometheus metrics count one lock, and
    give the time of the schedule's next run.
    """
    await store.try_lock("l", "me", 5)
    await store.schedule("nightly", "@every 1d", "q", None)
    seen = await shown(store)

    assert 1 == seen["alkstore_locks",]
    next_fire = "alkstore_schedule_next_fire_timestamp_seconds"
    assert 1_000 + 86_400 == seen[next_fire, ("schedule", "nightly")]


async def test_special_characters_in_a_queue_name_survive_as_a_label(store):
    """A queue's name contains quotes, a newline, a backslash and non-ASCII letters. Parsing the
    store's Prometheus metrics gives exactly that name as the `queue` label.
    """
    name = 'a "quoted"\nname\\with {everything}, ünï'
    await store.queue(name).enqueue(1)
    seen = await shown(store)

    labels = (("kind", "queue"), ("queue", name), ("state", "ready"))
    assert 1 == seen["alkstore_queue_jobs", *labels]


@pytest.mark.parametrize("limit", [0, -1])
async def test_a_limit_below_1_is_rejected(store, limit):
    """The `limit` argument of `metrics_text` and `metrics_app` caps how many queues and consumers
    get Prometheus metrics. Both functions raise `ValueError` if it is 0 or less.
    """
    with pytest.raises(ValueError, match=f"limit must be at least 1, not {limit}"):
        await metrics_text(store, limit=limit)
    with pytest.raises(ValueError, match=f"limit must be at least 1, not {limit}"):
        metrics_app(store, limit=limit)


async def test_limit_caps_the_number_of_series(store):
    """A store has five queues and five stream consumers. With `limit=2`, its Prometheus metrics
    show only two of each, and the metric `alkstore_omitted` reports that three of each were left
    out.
    """
    for number in range(5):
        await store.queue(f"q{number}").enqueue(1)
        await store.stream("s").save_offset(f"c{number}", 1)
    seen = await shown(store, limit=2)

    queues = {dict(labels)["queue"] for name, *labels in seen if name == "alkstore_queue_jobs"}
    consumers = {dict(at)["consumer"] for name, *at in seen if name == "alkstore_consumer_offset"}
    assert {"q0", "q1"} == queues
    assert {"c0", "c1"} == consumers
    omitted = {what: seen["alkstore_omitted", ("what", what)] for what in ("queues", "consumers")}
    assert {"queues": 3, "consumers": 3} == omitted
    assert 0 == seen["alkstore_omitted", ("what", "streams")]


async def test_metrics_text_includes_the_registry(store):
    """`metrics_text` is given a Prometheus registry that holds an application's own counter. The
    returned text includes that counter, and has no duplicate `# TYPE` line.
    """
    registry = CollectorRegistry()
    Counter("my_things", "Mine.", registry=registry).inc(3)
    text = await metrics_text(store, registry=registry)

    assert 3 == samples(text)["my_things_total",]
    families = [line for line in text.splitlines() if line.startswith("# TYPE")]
    assert len(families) == len(set(families))


async def ask(app, method="GET", kind="http"):
    """Send one request to an ASGI application, and return the status, headers and body."""
    sent = []

    async def receive():
        return {"type": "http.request"}

    async def send(message):
        sent.append(message)

    await app({"type": kind, "method": method, "path": "/metrics", "headers": []}, receive, send)
    start, body = sent
    return start["status"], dict(start["headers"]), body["body"]


async def test_metrics_app_serves_the_same_text_as_metrics_text(store):
    """A GET request to `metrics_app` returns 200 with Prometheus's content type, and with the same
    text that `metrics_text` returns.
    """
    await store.queue("mails").enqueue(1)
    status, headers, body = await ask(metrics_app(store, registry=None))

    assert 200 == status
    assert headers[b"content-type"].startswith(b"text/plain; version=")
    assert str(len(body)).encode() == headers[b"content-length"]
    assert body.decode() == await metrics_text(store, registry=None)


async def test_head_has_no_body(store):
    """A HEAD request on `metrics_app` returns 200 with a content length and an empty body."""
    status, headers, body = await ask(metrics_app(store), "HEAD")
    assert (200, b"") == (status, body)
    assert int(headers[b"content-length"]) > 0


async def test_post_is_not_allowed(store):
    """A POST on `metrics_app` returns 405, with GET and HEAD as the allowed methods."""
    status, headers, _ = await ask(metrics_app(store), "POST")
    assert (405, b"GET, HEAD") == (status, headers[b"allow"])


async def test_a_database_error_fails_the_scrape(engine, store):
    """A database query fails while `metrics_app` is answering a request for Prometheus metrics. The
    response is a 503 with the error's message, instead of metrics.
    """
    engine.faults["names"].append(DatabaseError("the disk is gone"))
    status, _, body = await ask(metrics_app(store))
    assert (503, b"the disk is gone\n") == (status, body)


async def test_a_store_that_is_not_open_fails_the_scrape(clock):
    """For a store that was never opened, `metrics_app` returns 503 with "not open"."""
    status, _, body = await ask(metrics_app(Store(DictEngine(clock))))
    assert 503 == status
    assert b"not open" in body


async def test_concurrent_scrapes_share_one_set_of_queries(engine, store):
    """Twenty concurrent requests to `metrics_app` share one set of database queries. When the first
    request is cancelled, the other 19 still succeed. A later request queries the database again and
    gets fresh data.
    """
    app = metrics_app(store, registry=None)
    gate = engine.hold("before", "names")
    scrapes = [asyncio.create_task(ask(app)) for _ in range(20)]
    await gate.reached.wait()
    for _ in range(50):
        await asyncio.sleep(0)
    assert 1 == engine.calls.count("names")
    scrapes[0].cancel()
    del engine.gates["before", "names"]
    gate.open()
    answers = await asyncio.gather(*scrapes[1:])
    assert [200] * 19 == [status for status, _, _ in answers]
    asked = engine.calls.count("names")
    await store.queue("mails").enqueue(1)
    assert b'queue="mails"' in (await ask(app))[2]
    assert asked < engine.calls.count("names")


async def test_an_unresponsive_database_fails_the_scrape(engine, monkeypatch, store):
    """A database query of `metrics_app` hangs. Three requests in a row each time out with 503. The
    second and third do not start another query while the first query is still hanging.
    """
    monkeypatch.setattr("alkstore_core.prometheus._scrape.DATABASE_TIMEOUT_S", 0.01)
    engine.hold("before", "names")
    app = metrics_app(store)
    for _ in range(3):
        status, _, body = await ask(app)
        assert (503, True) == (status, b"did not respond within" in body)
    assert 1 == engine.calls.count("names")


async def test_a_shard_that_is_down_does_not_hide_the_others(store):
    """Prometheus scrapes the metrics of several shards, one of which is unreachable. The response
    is 200, and `alkstore_database_up` is 0 for that shard and 1 for the others. If no shard is
    reachable, the response is 503.
    """

    async def opened():
        return store

    async def down():
        raise DatabaseError("connection refused")

    status, _, text = await MetricsPage({None: opened, "eu": opened, "us": down}).answer()
    assert (200, 1) == (status, text.count("# TYPE alkstore_locks "))
    seen, name = samples(text), "alkstore_database_up"
    assert (1, 1, 0) == (seen[name,], seen[name, ("shard", "eu")], seen[name, ("shard", "us")])
    status, _, text = await MetricsPage({"us": down}).answer()
    assert (503, "shard 'us': connection refused\n") == (status, text)


async def test_the_metrics_page_names_the_missing_extra(monkeypatch):
    """When `prometheus_client` is not installed, a request for Prometheus metrics gets a 501
    response. Its body says to install `alkstore-core[prometheus]`.
    """
    for name in [name for name in sys.modules if name.startswith("alkstore_core.prometheus")]:
        monkeypatch.delitem(sys.modules, name)
    monkeypatch.setitem(sys.modules, "prometheus_client", None)
    status, _, text = await MetricsPage({}).answer()
    assert (501, True) == (status, "install alkstore-core[prometheus]" in text)


async def test_the_app_answers_the_asgi_lifespan_protocol(store):
    """`metrics_app` acknowledges lifespan startup and shutdown, so a server can run it
    on its own.
    """
    asked = ["lifespan.startup", "lifespan.shutdown"]
    sent = []

    async def receive():
        return {"type": asked.pop(0)}

    async def send(message):
        sent.append(message["type"])

    await metrics_app(store)({"type": "lifespan"}, receive, send)
    assert ["lifespan.startup.complete", "lifespan.shutdown.complete"] == sent


async def test_a_websocket_request_is_rejected(store):
    """`metrics_app` raises `ValueError` for a WebSocket connection."""
    with pytest.raises(ValueError, match="only http requests, not websocket"):
        await ask(metrics_app(store), kind="websocket")
