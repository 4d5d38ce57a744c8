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
        """A pydantic argument keeps its unset fields through `enqueue`, `enqueue_many`, `send`,
        `replace=True` and a schedule, and as a result.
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
        """`Fleet.search` matches both set and unset fields of a pydantic argument, and
        `Fleet.rerun` keeps the unset fields unset.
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
        """A job whose pydantic argument has unset fields enqueues a second job, and passes on its
        own headers. The second job's argument, which sets every field, arrives with every field
        set.
        """
        complete = Change(name="a", email="b", active=False, token=uuid4())

        @app.task
        async def forward(change: Change) -> None:
            await update.using(headers=current_job().job.headers).enqueue(complete)

        await forward.enqueue(Change())
        await drain(app)
        assert seen == [facts(complete)]

    async def test_many_models_leave_room_for_headers(self, app, store):
        """A job's arguments are 500 pydantic models with unset fields. The internal header that
        lists those fields stays under 1,000 characters, and does not count towards the size limit
        for the caller's headers.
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
        """If a deploy renames a model's field and keeps the old name as an alias, the field stays
        unset in an older job.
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
        """A field that is set to `None` is still set in the job, even if `exclude_if` leaves it out
        of the model's JSON.
        """

        class Sparse(pydantic.BaseModel):
            email: str | None = pydantic.Field(None, exclude_if=lambda value: value is None)

        @app.task
        async def update(change: Sparse) -> list:
            return [*change.model_fields_set]

        await update.enqueue(Sparse(email=None))
        assert [each.result for each in await drain(app)] == [["email"]]

    async def test_preview_of_a_long_signal_starts_with_its_value(self, app, store):
        """`Fleet.workflow` previews a signal of 200 models with the start of the value, and not
        with the list of their unset fields.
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
        """A task's decorator takes a keyword argument of its own. A pydantic model that is nested
        in the task's dataclass argument still arrives with the same fields unset.
        """

        @app.task
        @with_tenant
        async def update(request: Request) -> list:
            return [facts(each) for each in request.changes.values()]

        await update.enqueue(Request({7: (change := Change(name="a"))}), tenant="north")
        assert [each.result for each in await drain(app)] == [[facts(change)]]

    async def test_workflow_values_keep_unset_fields_in_a_replay(self, app, update):
        """A model from a step, branch, child or signal has the same values and unset fields in the
        first run and in a replay.
        """
        change, runs = Change(name="Grace"), []
        page = Page[list[Change] | None](items=[[change]])

        def annotated() -> Change:
            return change

        async def same(item):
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
            if len(runs) == 1:
                await job.sleep("replay", 60)

        ref = await flow.enqueue()
        await ref.signal("closing", change)
        await ref.signal("later", change)
        await drain(app, advance=True)
        assert runs == [[facts(change)] * 8] * 2


async def test_queue_payloads_keep_unset_fields(store):
    """A model that is enqueued on a plain queue, alone, in a batch or in a transaction, is read
    back with the same unset fields.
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
    """A pydantic model that is published to a stream is read back with the same fields unset.
    Reusing that event's headers for a plain JSON event does not copy the header that lists those
    fields.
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
