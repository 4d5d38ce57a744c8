"""The transport's behavior, seen through kombu."""

import asyncio
import json
import math
import time
from unittest.mock import AsyncMock, Mock
from urllib.parse import quote

import pytest
from celery import Celery
from celery_rig import receive, until
from kombu import Connection, Exchange, Queue

from alkstore_celery._background import Background
from alkstore_celery._broadcasts import _trim
from alkstore_celery._leases import Leases, Outcome
from alkstore_core import DatabaseError, InvalidArgument, JobHandle
from alkstore_core.sync import SyncFleet

CELERY = Queue("celery", no_declare=True)


def arguments(messages):
    """Return the first argument of each task message."""
    return [message.decode()[0][0] for message in messages]


@pytest.mark.parametrize(("lowest_first", "order"), [(False, [9, 5, 0]), (True, [0, 5, 9])])
def test_messages_are_delivered_in_priority_order(url, rigs, lowest_first, order):
    """Three Celery tasks are queued with different priorities. A consumer receives the highest
    number first, or the lowest number first if `lowest_priority_first` is set.
    """
    rig = rigs(url, lowest_priority_first=lowest_first)
    for priority in (5, 0, 9):
        rig.send("echo", priority, priority=priority)
    with rig.app.connection() as connection:
        assert order == arguments(receive(connection, CELERY, 3))


def test_closing_a_connection_saves_acks_rejects_and_requeues(rig):
    """A consumer receives four Celery messages. It acknowledges one, rejects one, requeues one and
    leaves one untouched, and then closes its connection. The acknowledged message is deleted, the
    rejected one is dead, and the other two are pending again.
    """
    for number in range(5):
        rig.send("echo", number)
    with rig.app.connection() as connection:
        acked, rejected, requeued, _ = receive(connection, CELERY, 4, prefetch=4)
        assert 1 == rig.queue.stats().ready
        acked.ack()
        rejected.reject()
        requeued.requeue()
    assert [1, 0, 0] == [job.attempts for job in rig.queue.jobs("pending")]
    assert 1 == len(rig.queue.dead_jobs())


def test_a_late_acknowledgement_prevents_a_second_delivery(rig):
    """A consumer claims a Celery message, loses the claim, and claims the same message again.
    Before the message is handed to Celery a second time, the acknowledgement of its first delivery
    arrives. The message is deleted instead of being delivered twice.
    """
    rig.send("echo", 1)
    background = Background(rig.store, lambda: None)
    queue = background.store.queue("celery")

    async def acknowledge_during_the_second_claim():
        leases = Leases(background, 60, lambda: None)
        first = await queue.claim_one("worker")
        lease = leases.hold(first)
        await first.retry("the claim expired", delay=0)
        second = await queue.claim_one("worker")
        leases.settle(lease, Outcome.ACK)
        await leases.close()
        delivered = leases.hold(second)
        await background.stop(leases)
        return delivered

    assert rig.store.call(acknowledge_during_the_second_claim) is None
    assert rig.is_idle()


@pytest.mark.parametrize("not_written", [True, False])
def test_a_task_runs_after_a_failed_ack_only_if_the_ack_may_have_committed(
    rig, monkeypatch, not_written
):
    """A Celery worker acknowledges (deletes) a message before running its task, and gets a database
    error. When it tries again, the message is gone. If the failed attempt may have been committed,
    the worker runs the task. If that attempt certainly wrote nothing, someone else removed the
    message, so the worker skips the task.
    """
    rig.send("echo", 1)
    background, ack = Background(rig.store, lambda: None), JobHandle.ack
    queue = background.store.queue("celery")

    async def fail(handle):
        monkeypatch.setattr(JobHandle, "ack", ack)
        await queue.cancel(handle.job.id)
        error = DatabaseError("away")
        error.not_written = not_written
        raise error

    async def take():
        leases = Leases(background, 60, lambda: None)
        is_ours = await leases.take(leases.hold(await queue.claim_one("worker")))
        await background.stop(leases)
        return is_ours

    monkeypatch.setattr(JobHandle, "ack", fail)
    monkeypatch.setattr("alkstore_celery._background.RETRY_S", 0)
    assert rig.store.call(take) is not not_written


def test_countdown_waits_in_the_database(rig):
    """A Celery task that is sent with a countdown is stored as a delayed job, while a task without
    one is stored as a ready job. `control.purge` deletes both jobs.
    """
    rig.send("echo", 1, countdown=3600)
    rig.send("echo", 2)
    stats = rig.queue.stats()
    assert (1, 1) == (stats.delayed, stats.ready)
    with rig.app.connection() as connection:
        assert 1 == connection.default_channel.queue_declare("celery", passive=True).message_count
    assert 2 == rig.app.control.purge()
    assert rig.is_idle()


@pytest.mark.slow
@pytest.mark.oldest
def test_a_paused_queue_delivers_nothing_until_resumed(rig):
    """One of a Celery consumer's two queues is paused, and a task is sent to each. The consumer
    receives only the task in the unpaused queue. After `resume`, it receives the other task too.
    """
    fleet, messages = SyncFleet(rig.store), []
    fleet.pause("celery")
    rig.send("echo", "paused")
    rig.send("echo", "other", queue="other")
    with (
        rig.app.connection() as connection,
        connection.Consumer([CELERY, Queue("other")], on_message=messages.append),
    ):
        connection.drain_events()
        assert (["other"], 1) == (arguments(messages), rig.queue.stats().ready)
        fleet.resume("celery")
        connection.drain_events()
    assert ["other", "paused"] == arguments(messages)


def test_a_claim_uses_the_consumers_visibility_timeout(url, rigs):
    """The sender and the consumer of a Celery message have different `visibility_timeout` settings.
    The consumer's setting decides how long its claim on the message lasts.
    """
    rigs(url, visibility_timeout=9000).send("echo", 1)
    rig = rigs(url, visibility_timeout=100)
    with rig.app.connection() as connection:
        receive(connection, CELERY, 1)
        assert rig.queue.jobs()[0].claim_expires_at <= rig.store.now() + 100


def test_bindings_route_messages_from_other_connections(rig, caplog):
    """One connection binds queues to a topic exchange and a fanout exchange. A second connection
    publishes to those exchanges without declaring anything, and its messages reach the matching
    queues.
    """
    topics, everyone = Exchange("t", "topic"), Exchange("f", "fanout")
    queues = [Queue("one", topics, "a.*"), Queue("any", topics, "a.#"), Queue("copy", everyone)]
    with rig.app.connection() as connection:
        for queue in queues:
            queue(connection).declare()
    with rig.app.connection() as connection:
        for exchange, key in [("t", "a"), ("t", "a.b"), ("t", "a.b.c"), ("t", "ab"), ("f", "x")]:
            connection.Producer().publish({}, exchange=exchange, routing_key=key)
        assert [1, 3, 1] == [rig.store.queue(queue.name).stats().ready for queue in queues]
        queues[1](connection).delete()
        connection.Producer().publish({}, exchange="t", routing_key="a.b")
    assert ["copy", "one"] == rig.store.queues()
    assert "routing key 'ab'" in caplog.text


def test_a_job_that_is_not_a_celery_message_is_dead_lettered(rig):
    """A Celery queue holds an ordinary alkstore job, followed by a Celery message. A consumer marks
    the ordinary job as dead, with the error "not a Celery message", and still receives the Celery
    message.
    """
    rig.queue.enqueue({"order": 7})
    rig.send("echo", 1, headers={"odd": "\ud800", "big": math.inf, "nul": "\0"}, unknown=object())
    with rig.app.connection() as connection:
        (message,) = receive(connection, CELERY, 1)
    assert ["\ud800", math.inf, "\0"] == [message.headers[name] for name in ("odd", "big", "nul")]
    assert "not a Celery message" in rig.queue.dead_jobs()[0].last_error


def test_global_keyprefix_is_added_to_queue_and_stream_names(url, rigs):
    """A Celery application with `global_keyprefix="shop:"` sends a task and a control command. They
    are stored in a queue and a stream whose names start with `shop:`. A consumer with the same
    prefix receives the task.
    """
    rig = rigs(url, global_keyprefix="shop:")
    rig.send("echo", 1)
    rig.app.control.revoke("x")
    assert (["shop:celery"], ["shop:kombu:celery.pidbox"]) == (
        rig.store.queues(),
        rig.store.streams(),
    )
    with rig.app.connection() as connection, connection.SimpleQueue(CELERY, no_ack=True) as queue:
        assert [1] == arguments([queue.get_nowait()])
    assert [] == rig.store.queues()


@pytest.mark.slow
@pytest.mark.oldest
def test_senders_delete_old_control_commands(url, rigs):
    """Celery control commands, such as `revoke`, are stored in a stream. A client keeps sending
    them while no worker runs. Once the first command is older than `broadcast_retention`, a later
    send deletes it.
    """
    rig = rigs(url, broadcast_retention=1)
    stream = rig.store.stream("kombu:celery.pidbox")
    rig.app.control.revoke("first")
    first = stream.bounds().first
    until(lambda: time.sleep(0.3) or rig.app.control.revoke("x") or stream.bounds().first > first)


def test_a_trim_of_commands_ends_if_another_has_the_turn():
    """Each further try would make the sender wait again."""
    stream = AsyncMock()
    stream.read_since.side_effect = lambda _, size: [Mock(created_at=0)] * size
    stream.trim_to.return_value = 0
    asyncio.run(_trim(stream, before=1, pages=3))
    assert 1 == stream.trim_to.await_count


def test_passwords_are_hidden():
    """A Celery broker URL contains a password and an `sslpassword`. A kombu connection for that URL
    masks the passwords when it describes itself with `as_uri` or `info`. A clone of the connection
    still has the real passwords.
    """
    url = "alkstore+postgresql://ada:s%40cret@db/shop?sslpassword=key"
    connection = Connection(url)
    assert "alkstore+postgresql://ada:**@db/shop?sslpassword=**" == connection.as_uri()
    assert "cret" not in connection.info()["hostname"]
    assert url == connection.clone().as_uri(include_password=True)
    assert connection.as_uri() == Celery(backend=url, set_as_current=False).backend.as_uri()


@pytest.mark.parametrize("query", ["", "?keepalives=1", "?sslpassword=key&keepalives=1"])
def test_a_connection_rebuilt_from_info_has_the_real_url(query):
    """A kombu connection has a password in its URL. The dict that its `info()` method returns is
    used to build a new connection, which has the same URL, including the real password.
    """
    connection = Connection(url := f"alkstore+postgresql://ada:old@db/shop{query}")
    copy = Connection(**json.loads(json.dumps(connection.info())))
    assert url == copy.as_uri(include_password=True)
    if "sslpassword" in query:
        with pytest.raises(InvalidArgument, match="from the whole URL"):
            copy.clone(password="new").as_uri()
    else:
        assert url.replace("old", "new") == copy.clone(password="new").as_uri(include_password=True)


@pytest.mark.slow
def test_a_worker_shows_no_password(rigs, postgres_url, capfd):
    """A Celery worker's broker URL has passwords in its query string. They appear neither in the
    worker's debug log nor in its reply to `inspect stats`.
    """
    url = f"{postgres_url}?sslpassword=Marked"
    rig = rigs(f"{url}&listen_url={quote(url, safe='')}")
    rig.start("solo", "--loglevel=debug", "--without-mingle")
    stats = str(until(rig.app.control.inspect(limit=1).stats))
    logs = "".join(capfd.readouterr())
    for output in (stats, logs):
        assert "listen_url=**" in output
        assert "Marked" not in output


@pytest.mark.parametrize(("given", "used"), [("a@b", "a@b:setting"), ("a@b:own", "a@b:own")])
def test_broker_password_applies_only_if_the_url_has_none(given, used):
    """A Celery broker connection is given a password as a separate setting (`broker_password`). It
    uses that password if the broker URL has none. If the URL has its own password, the setting is
    ignored.
    """
    connection = Connection(f"alkstore+postgresql://{given}@db/shop", password="setting").clone()
    assert f"alkstore+postgresql://{used}@db/shop" == connection.as_uri(include_password=True)


@pytest.mark.parametrize(
    ("url", "options", "message"),
    [
        ("alkstore://db", {}, "names no database"),
        ("alkstore+django://other", {}, "must be just"),
        ("alkstore+django://", {"visibility_timeout": 0}, "visibility_timeout.*not 0"),
        ("alkstore+django://", {"max_deliveries": "3"}, "max_deliveries.*not '3'"),
    ],
)
def test_invalid_settings_raise_without_a_retry(url, options, message):
    """In kombu, `ensure_connection` normally retries a connection that fails. With an invalid
    alkstore broker URL or transport option, it raises `InvalidArgument` instead.
    """
    with pytest.raises(InvalidArgument, match=message):
        Connection(url, transport_options=options).ensure_connection()


@pytest.mark.parametrize("url", ["postgres"], indirect=True)
def test_a_new_listener_gets_a_broadcast_that_commits_after_a_later_one(rig):
    """A broadcast's transaction is still open, and a later broadcast has committed, when a
    listener binds its queue. The listener gets the first one when it commits.
    """
    everyone = Exchange("f", "fanout")
    queue, stream = Queue("mine", everyone, auto_delete=True), rig.store.stream("kombu:f")
    with rig.app.connection() as sender, rig.app.connection() as listener:
        Queue("early", everyone, auto_delete=True)(sender).declare()
        sender.Producer().publish("slow", exchange="f")
        (template,) = stream.read_since(0, 9)
        with rig.store.transaction() as tx:
            tx.publish_tx("kombu:f", json.loads(template.payload))
            sender.Producer().publish("later", exchange="f")
            queue(listener).declare()
        assert ["slow", "later"] == [each.decode() for each in receive(listener, queue, 2)]
