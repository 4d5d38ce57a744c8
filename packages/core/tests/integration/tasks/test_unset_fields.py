"""A pydantic model keeps its values and unset fields in arguments, results and payloads."""

import functools
import random
from dataclasses import dataclass
from typing import Generic, TypeVar
from uuid import UUID, uuid4

import pydantic
import pytest
from task_rig import OnEveryEngine

from alkstore_core import App, CodecError, EnqueueOpts, current_job
from alkstore_core.fleet import Fleet
from alkstore_core.headers import MAX_HEADERS_BYTES, UNSET_HEADER
from alkstore_mem.testing import assert_enqueued, assert_published, drain

T = TypeVar("T")


class Change(pydantic.BaseModel, extra="forbid"):
    """A partial update."""

    name: str | None = None
    email: str | None = None
    active: bool = True
    token: UUID = pydantic.Field(default_factory=uuid4)


class Page(pydantic.BaseModel, Generic[T]):
    """A generic model."""

    items: list[T]
    cursor: str | None = None


@dataclass
class Request:
    """Holds models in a class that is not one."""

    changes: dict[int, Change]


def facts(model):
    """Return the values of a model, and those that a partial update would use."""
    return model.model_dump(), model.model_dump(exclude_unset=True)


def with_tenant(function):
    """Add a keyword argument, so that the payload has to record how the call was made."""

    @functools.wraps(function)
    async def wrapper(*args, tenant=None, **kwargs):
        return await function(*args, **kwargs)

    return wrapper


class TestTasks(OnEveryEngine):
    """The arguments and results of tasks."""

    @pytest.fixture
    def seen(self):
        """What the jobs of `update` have received."""
        return []

    @pytest.fixture
    def update(self, app, seen):
        """A task that records its argument and returns it."""

        @app.task(name="update", keep_result=60, keep_finished=600)
        async def update(change: Change) -> Change:
            seen.append(facts(change))
            return change

        return update

    async def test_unset_fields_survive_each_way_to_enqueue(self, app, update, seen, store, clock):
        """A pydantic model with some fields unset is passed to a task in several ways, such as
        `enqueue_many`, `App.send` and a schedule. Each job receives the model with the same fields
        unset. Those fields also stay unset when the task returns the model as its result.
        """
        change = Change(email=None)
        ref = await update.enqueue(change)
        await app.enqueue_many([update.bind(change)])
        await app.send("update", {"change": change})
        await App(store).send("update", {"change": change})
        await update.using(unique_key="k", replace=True).enqueue(Change(name="replaced"))
        await update.using(unique_key="k", replace=True).enqueue(change)
        await update.bind(change).schedule("hourly", every=3600)
        await clock.advance(3600)
        await drain(app)
        assert seen == [facts(change)] * 6
        assert facts(await ref.result(5)) == facts(change)

    async def test_search_and_rerun_handle_unset_fields(self, app, update, seen, store):
        """A job's argument is a pydantic model with some fields left unset. `Fleet.search` finds
        the job by a field that was set, and also by the default of a field that was not. After
        `Fleet.rerun`, the new job receives the model with the same fields unset.
        """
        ref = await update.enqueue(change := Change(name="Grace"))
        await assert_enqueued(update, {"change": change}, headers=None)
        await drain(app)
        fleet = Fleet(store)
        for arguments in {"change": change}, {"change.name": "Grace"}, {"change.active": True}:
            assert [job.ref for job in await fleet.search(arguments=arguments)] == [ref.id]
        await fleet.rerun(ref.id)
        await drain(app)
        assert seen == [facts(change)] * 2

    async def test_forwarded_headers_do_not_unset_another_jobs_fields(self, app, update, seen):
        """A job's headers include a note of which fields of its pydantic argument are unset. A job
        with such a note enqueues a second job, and passes on its own headers. The second job's
        argument has every field set, and the forwarded note does not make any of them unset.
        """
        complete = Change(name="a", email="b", active=False, token=uuid4())

        @app.task
        async def forward(change: Change) -> None:
            await update.using(headers=current_job().job.headers).enqueue(complete)

        await forward.enqueue(Change())
        await drain(app)
        assert seen == [facts(complete)]

    async def test_many_models_leave_room_for_headers(self, app, store):
        """A job's arguments are 500 pydantic models that each have unset fields. alkstore lists
        those fields in an internal header, which stays under 1,000 characters. That header does not
        count towards the 4,096-byte limit on the caller's own headers.
        """
        names = random.Random(1).choices(["name", "email"], k=500)
        changes = [Change(**{name: "a"}) for name in names]

        @app.task(name="bulk")
        async def bulk(*changes: Change) -> list:
            return [sorted(each.model_fields_set) for each in changes]

        await bulk.using(headers={"tenant": "x" * 3900}).enqueue(*changes)
        (job,) = await store.queue("bulk").jobs("pending")
        assert MAX_HEADERS_BYTES - 3900 < len(job.headers[UNSET_HEADER]) < 1000
        assert [each.result for each in await drain(app)] == [[[name] for name in names]]
        with pytest.raises(CodecError, match="the limit is 4096"):
            await bulk.using(headers={"tenant": "x" * 4096}).enqueue(*changes)

    async def test_a_renamed_field_stays_unset(self, app, store):
        """A job is enqueued with a pydantic model whose `email` field is unset. The task that runs
        it has a newer model, in which that field is renamed to `mail` with `email` as an alias. The
        task receives the model with `mail` unset.
        """

        class Renamed(pydantic.BaseModel):
            name: str | None = None
            mail: str | None = pydantic.Field(None, validation_alias="email")

        @app.task(name="update")
        async def update(change: Renamed) -> dict:
            return change.model_dump(exclude_unset=True)

        await App(store).send("update", {"change": Change(name="a")})
        assert [each.result for each in await drain(app)] == [{"name": "a"}]

    async def test_explicit_none_stays_set_although_it_is_not_serialized(self, app):
        """A pydantic field uses `exclude_if` to be left out of JSON when it is `None`. A caller
        sets that field to `None` explicitly, and passes the model to a task. The task still finds
        the field in `model_fields_set`.
        """

        class Sparse(pydantic.BaseModel):
            email: str | None = pydantic.Field(None, exclude_if=lambda value: value is None)

        @app.task
        async def update(change: Sparse) -> list:
            return [*change.model_fields_set]

        await update.enqueue(Sparse(email=None))
        assert [each.result for each in await drain(app)] == [["email"]]

    async def test_preview_of_a_long_signal_starts_with_its_value(self, app, store):
        """A workflow receives a signal whose value is a list of 200 pydantic models. alkstore
        stores the names of their unset fields along with that value. The signal's preview in
        `Fleet.workflow` starts with the first model's JSON, and not with those names.
        """

        @app.task
        async def flow() -> None:
            await current_job().wait_for("changes", list[Change])
            await current_job().wait_for("end")

        ref = await flow.enqueue()
        await ref.signal("changes", [Change(name="a"), Change(email="b")] * 100)
        await drain(app)
        step = (await Fleet(store).workflow(ref.id)).steps[0]
        assert (step.state, step.preview[:12]) == ("received", '[{"name":"a"')

    async def test_decorated_task_keeps_unset_fields(self, app):
        """A task's function is wrapped in a decorator that takes a keyword argument of its own. The
        task is enqueued with a pydantic model that has some fields unset. The function receives the
        model with the same fields unset.
        """

        @app.task
        @with_tenant
        async def update(request: Request) -> list:
            return [facts(each) for each in request.changes.values()]

        await update.enqueue(Request({7: (change := Change(name="a"))}), tenant="north")
        assert [each.result for each in await drain(app)] == [[facts(change)]]

    async def test_workflow_values_keep_unset_fields_in_a_replay(self, app, update):
        """A workflow obtains a pydantic model with unset fields from steps, a branch, a child job
        and signals. It then sleeps, and is replayed from its saved checkpoints. In both runs, every
        model has its original values and the same unset fields.
        """
        change, runs = Change(name="Grace"), []
        page = Page[list[Change] | None](items=[[change]])

        def annotated() -> Change:
            return change

        async def same(item):
            current_job().skip()
            return item

        @app.task
        async def flow() -> None:
            job = current_job()
            values = [
                await job.step("annotated", annotated),
                (await job.step("unannotated", lambda: {"key": [change]}))["key"][0],
                (await job.step("with a ref", lambda: (update.ref("1"), change)))[1],
                (await job.step("generic", lambda: page)).items[0][0],
                *await job.map("branches", same, [change]),
                *await job.gather("children", [update.bind(change)]),
                await job.wait_for("closing", Change),
                await job.wait_for("open", Change, signal="later"),
            ]
            runs.append([facts(each) for each in values])
            await job.sleep("replay", 60)

        ref = await flow.enqueue()
        await ref.signal("closing", change)
        await ref.signal("later", change)
        await drain(app, advance=True)
        assert runs == [[facts(change)] * 8] * 2


async def test_queue_payloads_keep_unset_fields(store):
    """A pydantic model tracks which of its fields were set explicitly. Models with some fields
    unset are enqueued on a plain queue: singly, in a batch and in a transaction. When each payload
    is decoded, the same fields are unset.
    """
    changes = [Change(name="a"), Change(email=None), Change(name="b")]
    queue, opts = store.queue("q"), EnqueueOpts(headers={"tenant": "north"})
    await queue.enqueue(changes[0], opts)
    await assert_enqueued(store, "q", changes[0], headers={"tenant": "north"})
    ids = await queue.enqueue_many(changes, opts)
    await queue.enqueue_many(changes[::2], opts)
    async with store.transaction() as tx:
        await tx.enqueue_many_tx("q", changes, opts)
    jobs = await queue.jobs("pending")
    expected = [changes[0], *changes, *changes[::2], *changes]
    assert [facts(job.payload_as(Change)) for job in jobs] == list(map(facts, expected))
    assert [job.id for job in jobs[1:4]] == ids
    assert {job.headers["tenant"] for job in jobs} == {"north"}

    seen = []

    async def handle(change: Change) -> None:
        seen.append(facts(change))

    await drain(store, "q", handle)
    assert seen == list(map(facts, expected))


async def test_stream_events_keep_unset_fields(store):
    """Pydantic models are published to a stream, with some of their fields never set explicitly.
    When the events are read and decoded, the same fields are still unset.
    """
    changes = [Change(name="a"), Change(email=None)]
    stream = store.stream("s")
    await stream.publish(changes[0])
    await assert_published(store, "s", changes[0], headers=None)
    await stream.publish_many(changes)
    events = await stream.read_since(0, 10)
    assert [facts(e.payload_as(Change)) for e in events] == list(map(facts, changes[:1] + changes))
    await stream.publish({"email": "b"}, headers=events[0].headers)
    assert (await stream.read_since(0, 10))[-1].headers is None
