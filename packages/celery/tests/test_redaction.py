"""Tools show and search a task's arguments, unless its sender has redacted them."""

import json
import uuid
from datetime import datetime
from decimal import Decimal
from http import HTTPStatus
from zoneinfo import ZoneInfo

import pytest
from celery import signals
from celery.utils.saferepr import saferepr
from kombu.utils import json as kombu_json

from alkstore_celery import _channel
from alkstore_core._state.frameworks import call_in
from alkstore_core.sync import SyncFleet

LOCAL = datetime(2030, 1, 1, tzinfo=ZoneInfo("Europe/Berlin"))
LONG = "x" * 2000


class Pin:
    """An argument that hides its value in its text, but not in JSON."""

    def __repr__(self):
        return "<Pin>"


def last_call(shop):
    """Return what the tools read from the newest message."""
    return call_in(shop.queue.jobs()[-1].payload)


def test_arguments_changed_by_json_are_not_treated_as_redacted(shop, monkeypatch):
    """JSON encoding changes some arguments of a Celery task, such as a datetime, so they no longer
    match Celery's display text for them. alkstore does not take that mismatch to mean that the
    sender has hidden the arguments. `Fleet.search` still shows them, and finds the task by an
    argument.
    """
    monkeypatch.setitem(kombu_json._encoders, Pin, ("pin", lambda _: "secret"))
    fleet, booking = SyncFleet(shop.store), uuid.uuid4()
    cases = [
        (LOCAL, LOCAL.isoformat(), {}),
        ({1: 2}, {"1": 2}, {"unknown_option": object()}),
        ({1: [0, Pin()], None: Pin()}, {"1": [0, "<Pin>"], "null": "<Pin>"}, {}),
    ]
    for size in (1024, 5000):
        shop.app.amqp.kwargsrepr_maxsize = size
        for value, shown, options in cases:
            kwargs = {"value": value, "html": LONG, "booking": booking}
            sent = shop.app.send_task("pay", kwargs=kwargs, **options)
            found = fleet.search(arguments={"booking": booking}, limit=1)[0]
            assert (sent.id, shown) == (found.task_id, found.arguments["value"])
            assert ("<Pin>" in str(shown)) == last_call(shop).may_hide


def test_a_subclass_of_a_number_is_shown_by_its_repr(shop):
    """A task's arguments include subclasses of `int` and `Decimal` whose repr hides their value.
    They are displayed as that repr, and not as numbers. An integer enum is displayed as its number.
    """
    hidden = [type("Hidden", (Pin, base), {"__str__": Pin.__repr__})(7) for base in (int, Decimal)]
    shop.app.send_task("pay", [*hidden, HTTPStatus.OK])
    call = last_call(shop)
    assert ({"args": ["<Pin>", "<Pin>", 200]}, True) == (call.arguments, call.may_hide)


@pytest.mark.parametrize("sender", ["current", "0.5"])
def test_each_way_to_redact_hides_the_arguments(shop, monkeypatch, sender):
    """Celery tasks are sent with a secret argument that is hidden in various ways, such as with
    `kwargsrepr` or by a signal receiver. `Fleet.search` never shows the secret, and a search for it
    finds nothing. This also holds for messages in the format of release 0.5.
    """
    if sender == "0.5":
        monkeypatch.setattr(_channel, "note_unredacted", lambda _: None)
    deep = {"a": {"b": {"c": {"pin": "secret"}}}}

    def redact(headers, **_):
        if headers["task"] == "by_receiver":
            headers["kwargsrepr"] = "hidden"

    signals.before_task_publish.connect(redact)
    try:
        shop.app.send_task("by_receiver", kwargs=deep)
    finally:
        signals.before_task_publish.disconnect(redact)
    shop.app.send_task("by_header", kwargs=deep, headers={"kwargsrepr": "hidden"})
    shop.app.send_task("by_option", kwargs=deep, kwargsrepr=saferepr(deep), other=object())
    shop.app.send_task("signature", [LOCAL, shop.sig("echo", "secret").set(argsrepr="hidden")])
    if has_levels := bool(shop.app.conf.get("task_repr_maxlevels")):  # Not in Celery 5.4.
        shop.app.conf.task_repr_maxlevels = 1
        shop.app.send_task("by_levels", [{"pin": "secret"}])
    shop.app.amqp.argsrepr_maxsize = 0
    shop.app.send_task("by_size", ["secret"])
    shop.app.amqp.create_task_message = shop.app.amqp.as_task_v1
    shop.app.send_task("protocol_1", kwargs=deep, kwargsrepr="hidden")
    fleet = SyncFleet(shop.store)
    assert (6 + has_levels, 0) == (len(fleet.search()), fleet.count_matching(text="secret"))
    assert "secret" not in str([job.arguments for job in fleet.search()])
    assert all(call_in(job.payload).may_hide for job in shop.queue.jobs())


@pytest.mark.parametrize("way", [None, "option", "object"])
def test_a_retry_is_redacted_only_if_its_task_was(shop, monkeypatch, way):
    """A Celery task is sent, and then retried twice. If the sender hid the task's arguments from
    display, for example with `argsrepr`, they stay hidden in both retries. Otherwise both retries
    display the arguments in full.
    """
    shop.app.conf.task_repr_maxlevels = 5
    task, args = shop.app.tasks["echo"], [[LOCAL, LONG, "pin"]]
    monkeypatch.setitem(kombu_json._encoders, Pin, ("pin", lambda _: "pin"))
    sent = [Pin()] if way == "object" else args
    shop.app.send_task("echo", sent, argsrepr="hidden" if way == "option" else None)
    expected = {"option": "hidden", "object": ["<Pin>"], None: [[LOCAL.isoformat(), LONG, "pin"]]}
    monkeypatch.setattr("alkstore_celery._redaction.current_task", task)
    for _ in range(2):
        message = json.loads(shop.queue.jobs()[-1].payload)
        request = message["headers"] | {"properties": message["properties"], "kwargs": {}}
        task.push_request(**request, args=args, called_directly=False)
        task.retry(throw=False)
        assert {"args": expected[way]} == last_call(shop).arguments


def test_a_retry_hides_a_deeply_nested_custom_object(shop, monkeypatch):
    """A Celery task is sent a custom object inside deeply nested lists. Celery's display text omits
    the object, but the message encodes it as a secret string. The task receives that string and
    calls `retry`. A text search for the secret matches neither the original message nor the
    retry's.
    """
    task = shop.app.tasks["echo"]
    monkeypatch.setitem(kombu_json._encoders, Pin, (None, lambda _: "secret"))
    monkeypatch.setattr("alkstore_celery._redaction.current_task", task)
    shop.app.send_task("echo", [[[[Pin()]]]])
    message = json.loads(shop.queue.jobs()[-1].payload)
    request = message["headers"] | {"properties": message["properties"], "kwargs": {}}
    task.push_request(**request, args=[[[["secret"]]]], called_directly=False)
    task.retry(throw=False)
    assert (1, True) == (last_call(shop).retries, last_call(shop).may_hide)
    assert 0 == SyncFleet(shop.store).count_matching(text="secret")
