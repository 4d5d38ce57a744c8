"""`App.send` enqueues a task by its name, and `App.ref` finds a job by its id."""

import asyncio
from dataclasses import dataclass
from datetime import date
from decimal import Decimal
from typing import Generic, TypeVar

import pytest
from flow_rig import on_memory
from task_rig import OnEveryEngine, reaches, running
from waiting import until

from alkstore_core import InvalidArgument, InvalidName
from alkstore_core._state.status import cancel, cancelled_refs
from alkstore_core._store.records import Records
from alkstore_core.worker import App, ResultUnavailable, TaskCancelled, TaskFailed, current_job
from alkstore_mem.testing import drain

T = TypeVar("T")

OPTIONS = {"priority": 7, "max_attempts": 1, "visibility_timeout": 90, "backoff": 11}


def options_of(job):
    """Return a job's values for `OPTIONS`."""
    return [job.priority, job.max_attempts, job.visibility_timeout_s, job.backoff_base_s]


@pytest.fixture
def ran():
    """The stored jobs that `charge` has run."""
    return []


@pytest.fixture
def charge(app, ran):
    """A task whose options all differ from the defaults."""

    @app.task(name="charge", queue="money", keep_result=60, keep_dead=77, **OPTIONS)
    async def charge(amount: Decimal, day: date = date.min) -> tuple[Decimal, date]:
        ran.append(current_job().job)
        if amount < 0:
            raise ValueError("negative")
        return amount, day

    return charge


@pytest.fixture
def sender(store):
    """An App without tasks, on the same store."""
    return App(store)


async def declare(app, store):
    """Run a worker until it has published its tasks."""
    async with running(app):
        await until(lambda: Records(store).get("options/charge"))


class TestSend(OnEveryEngine):
    """A sent job behaves as if its task had enqueued it."""

    async def test_send_uses_the_options_that_a_worker_declared(self, app, charge, sender, store):
        """A worker has saved a task's options in the database. Another App, which does not define
        that task, enqueues it by name with `App.send`. The job has the same payload and options as
        a job from the task's own `enqueue`.
        """
        await declare(app, store)
        sent = await sender.send("charge", {"amount": Decimal("1.10"), "day": date(2027, 1, 5)})
        await charge.enqueue(Decimal("1.10"), date(2027, 1, 5))
        first, second = await store.queue("charge@money").jobs()
        assert options_of(first) == options_of(second) == list(OPTIONS.values())
        assert (first.payload, first.dead_letter_retention_s) == (second.payload, 77)
        assert first.headers == {"alkstore-ref": sent.id}
        await drain(app)
        assert await sent.result() == ["1.10", "2027-01-05"]
        with pytest.raises(ValueError, match="unknown queue 'mony'"):
            await sender.send("charge", {"amount": "1"}, queue="mony")

    async def test_job_sent_before_any_worker_gets_the_tasks_options(
        self, app, charge, sender, ran
    ):
        """A job is enqueued by name with `App.send`, from a program that does not know the task's
        options, and before any worker has started. The first worker gives the job the task's
        options, such as its priority, and runs it. Options that were passed to `send` take
        precedence.
        """
        given = {"priority": -1, "max_attempts": 4, "queue": "money", "unique_key": 1}
        plain = await sender.send("charge", {"amount": "1"}, headers={"a": "b"})
        own = await asyncio.to_thread(sender.send_sync, "charge", {"amount": "2"}, **given)
        assert (await sender.send("charge", {"amount": "3"}, unique_key=1)).duplicate
        async with running(app):
            assert await charge.ref(plain.id).result() == (1, date.min)
            await own.result()
        jobs = {job.headers["alkstore-ref"]: job for job in ran}
        assert options_of(jobs[plain.id]) == list(OPTIONS.values())
        assert jobs[plain.id].headers == {"alkstore-ref": plain.id, "a": "b"}
        assert options_of(jobs[own.id]) == [-1, 4, 90, 11]
        assert [job.attempts for job in ran] == [1, 1]

    @pytest.mark.usefixtures("charge")
    async def test_drain_applies_the_tasks_options_to_a_sent_job(self, app, sender, ran):
        """An App that does not define a task enqueues it by name with `App.send`. The test helper
        `drain` then runs the job in the App that defines the task. The job has the task's priority,
        `max_attempts`, visibility timeout and backoff.
        """
        await sender.send("charge", {"amount": "1"})
        await drain(app)
        assert [options_of(job) for job in ran] == [list(OPTIONS.values())]

    async def test_an_unknown_name_is_logged(self, sender, url, caplog):
        """`App.send` is called with a task name that no worker has declared. It still enqueues the
        job, and logs a warning that quotes the name.
        """
        name = f"typo in {url}"[:200]
        assert (await (await sender.send(name)).status()).state == "pending"
        assert f"no worker has declared a task {name!r}" in caplog.text

    async def test_cancel_follows_a_sent_job_that_was_replaced(self, charge, sender, store):
        """A job is enqueued by name with `App.send`, and a cancellation reads that job. Before the
        cancellation goes on, the job is replaced by a copy with the same ref, as happens when a
        worker applies the task's options. The cancellation still succeeds, and stores a request to
        cancel that ref.
        """
        ref = await sender.send("charge", {"amount": "1"})
        (before,) = await store.queue("charge").jobs()
        await store.queue("charge").cancel(before.id)
        spec = charge._task.resolver.resolve_ready(0, f'{{"alkstore-ref":"{ref.id}"}}')
        await store._runtime.session().insert_jobs("charge", [before.payload], spec)
        assert await cancel(Records(store), before)
        assert await cancelled_refs(Records(store)) == {ref.id}

    async def test_send_commits_with_the_transaction(self, sender, store):
        """A job is enqueued with `App.send` inside a transaction. Its status is "unknown" until the
        transaction commits, and "pending" afterwards.
        """
        async with store.transaction() as tx:
            ref = await sender.send("charge", tx=tx)
            assert (await ref.status()).state == "unknown"
        assert (await ref.status()).state == "pending"

    @pytest.mark.usefixtures("charge")
    async def test_send_rejects_invalid_input_and_names_the_mistake(self, app, sender, store):
        """`App.send` is called with a mistake, such as an unknown option or an empty task name. It
        raises an error that describes the mistake, and stores no job.
        """
        with pytest.raises(TypeError, match=r"must be a dict .* not list"):
            await sender.send("charge", [1])
        with pytest.raises(TypeError, match="argument 'amount'"):
            await sender.send("charge", {"amount": object()})
        with pytest.raises(TypeError, match="no option 'countdown'"):
            await sender.send("charge", countdown=1)
        with pytest.raises(InvalidName, match="is empty"):
            await sender.send("")
        with pytest.raises(TypeError, match="unexpected argument 'amont'"):
            await app.send("charge", {"amont": "1"})
        assert await store.queues() == []


@dataclass
class Box(Generic[T]):
    """A generic dataclass."""

    item: T


@on_memory
@pytest.mark.parametrize(
    ("annotation", "value"),
    [
        (set[str], {"a", "b"}),
        (frozenset[date], frozenset({date.min, date.max})),
        (dict[str, set[str]], {"a": {"b", "c"}}),
        (list[Decimal], [Decimal("1.50")]),
        (dict[int, str], {7: "a"}),
        (Box[Decimal], Box(Decimal("1.50"))),
        (Box[dict[int, str]], Box({7: "a"})),
    ],
)
async def test_a_workflow_can_pass_on_what_it_was_given(store, sender, annotation, value):
    """A workflow passes its argument on with `App.send` and in a signal, neither of which knows
    its annotation. Both receivers get an equal value.
    """
    app, received = App(store), []

    async def receive(given):
        received.extend([given, await current_job().wait_for("again", annotation)])

    async def pass_on(given):
        async def send():
            await (await sender.send("receive", {"given": given})).signal("again", given)

        await current_job().step("send", send)

    receive.__annotations__ = pass_on.__annotations__ = {"given": annotation}
    app.task(receive, name="receive")
    await app.workflow(pass_on).enqueue(value)
    await drain(app)
    assert received == [value, value]


@on_memory
async def test_an_empty_list_for_star_args_passes_nothing(store, sender):
    """`App.send` gives an empty list for a task's `*cc`, and leaves out an earlier default. The
    task gets that default, and no extra positional or keyword argument.
    """
    app, calls = App(store), []

    @app.task(name="mail")
    async def mail(to: str, subject: str = "Hello", *cc: str, **headers: object) -> None:
        calls.append((to, subject, cc, headers))

    await sender.send("mail", {"to": "ada", "cc": []})
    await drain(app)
    assert calls == [("ada", "Hello", (), {})]


class TestRef(OnEveryEngine):
    """`App.ref` needs only a job's id, and not its task."""

    async def test_app_ref_gives_status_result_and_cancel(self, app, charge, sender):
        """`App.ref(id)` returns a ref through which a caller can read a job's status and result, or
        cancel the job. If the App defines the job's task, the result has the task's return type.
        Otherwise the result is plain JSON data.
        """
        good, bad, unwanted = [await charge.enqueue(Decimal(n)) for n in (1, -1, 2)]
        assert app.ref(good.id) == good
        assert (await sender.ref(good.id).status()).state == "pending"
        assert await sender.ref(unwanted.id).cancel()
        async with running(app):
            await reaches(good, state="succeeded")
            await reaches(bad, state="failed")
        assert await app.ref(good.id).result() == (Decimal(1), date.min)
        assert await asyncio.to_thread(sender.ref(good.id).result_sync) == ["1", "0001-01-01"]
        assert not await app.ref(good.id).cancel()
        with pytest.raises(TaskFailed, match="negative"):
            await sender.ref(bad.id).result()
        with pytest.raises(TaskCancelled):
            await app.ref(unwanted.id).result()

    @pytest.mark.parametrize("text", ["0" * 32, "../\0"])
    async def test_ref_of_an_unknown_id_has_no_job(self, app, text):
        """`App.ref` is given an id that no job has. The returned ref has the status "unknown", its
        `cancel` returns false, and its `result` raises `ResultUnavailable`.
        """
        ref = app.ref(text)
        assert ((await ref.status()).state, await ref.cancel()) == ("unknown", False)
        with pytest.raises(ResultUnavailable, match="no committed job"):
            await ref.result()

    async def test_another_tasks_ref_does_not_cancel(self, app, charge):
        """The id of a pending job of the task `charge` is passed to a different task, as in
        `other.ref(id).cancel()`. The call raises `InvalidArgument`, and the job stays pending.
        """
        other = app.task(name="other")(lambda: None)
        ref = await charge.enqueue(Decimal(1))
        with pytest.raises(InvalidArgument, match=r"belongs to task 'charge'.*app\.ref"):
            await other.ref(ref.id).cancel()
        assert (await ref.status()).state == "pending"
