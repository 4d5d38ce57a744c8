"""A repeat of an idempotency key raises if its arguments differ."""

import asyncio
import contextlib
import dataclasses
import functools
import json
import pickle
from datetime import datetime
from decimal import Decimal
from ipaddress import IPv4Address
from uuid import UUID, uuid4

import attrs
import pydantic
import pytest
from flow_rig import OnMemory
from task_rig import OnEveryEngine

from alkstore_core import App, IdempotencyConflict
from alkstore_core._store.records import Records
from alkstore_core.spi import RecordWrite

conflict = functools.partial(pytest.raises, IdempotencyConflict, match="with other arguments")


@dataclasses.dataclass
class Order:
    """A dataclass with default factories."""

    items: list[int] = dataclasses.field(default_factory=list)
    id: UUID = dataclasses.field(default_factory=uuid4)


@dataclasses.dataclass
class Receipt:
    """A dataclass that derives a field from a generated one."""

    id: UUID = dataclasses.field(default_factory=uuid4)
    number: str = dataclasses.field(init=False)

    def __post_init__(self):
        self.number = self.id.hex


@attrs.define
class Refund:
    """An attrs class with the same fields."""

    items: list[int] = attrs.Factory(list)
    id: UUID = attrs.Factory(uuid4)


class Card(pydantic.BaseModel):
    """A model with a default factory."""

    id: UUID = pydantic.Field(default_factory=uuid4)
    address: IPv4Address | None = None


async def pay(cents: int, currency: str = "eur", tags: frozenset[str] = frozenset()) -> None:
    """Do nothing."""


async def marks(store):
    """Return the records of the idempotency keys."""
    return [each async for each in Records(store).scan("idempotency/")]


class TestOnEngines(OnEveryEngine):
    """Each way of using a key."""

    @pytest.mark.parametrize(
        "how", ["enqueue", "sync", "tx", "many", "name", "send", "bound", "ask"]
    )
    async def test_only_other_arguments_raise(self, app, store, how):
        """A true repeat does not, nor does a key that release 0.8 has stored."""
        task = app.workflow(name="pay")(pay).using(idempotency_key="k")

        async def call(cents):
            keyed = task.using(unique_key=1)
            if how == "tx":
                async with store.transaction() as tx:
                    try:
                        await task.using(tx=tx).enqueue(cents)
                    finally:
                        await tx.commit()  # The transaction is still usable.
                return
            ways = {
                "enqueue": lambda: task.enqueue(cents),
                "sync": lambda: asyncio.to_thread(task.enqueue_sync, cents),
                "many": lambda: app.enqueue_many([keyed.bind(cents)]),
                "name": lambda: App(store).send("pay", {"cents": cents}, idempotency_key="k"),
                "send": lambda: keyed.bind(0).send("in", cents),
                "bound": lambda: keyed.bind(cents).send("in"),
                "ask": lambda: keyed.bind(0).ask("in", cents, timeout=0),
            }
            with contextlib.suppress(TimeoutError):
                await ways[how]()

        await call(100)
        await call(100)
        (mark,), session = await marks(store), await Records(store).writer()
        old = {k: v for k, v in json.loads(mark.value).items() if k != "digests"} or None
        await session.put_records([RecordWrite(mark.key, json.dumps(old), mark.version)])
        await call(50)
        await session.put_records([RecordWrite(*mark[:3])])
        with conflict() as caught:
            await call(50)
        (job,) = await store.queue("pay").jobs()
        assert caught.value.ref.id == job.headers["alkstore-ref"]
        assert str(pickle.loads(pickle.dumps(caught.value))) == str(caught.value)

    async def test_a_refused_batch_leaves_its_other_keys_free(self, app, store):
        """That holds for a conflict within the batch too, which has no first job."""
        task = app.task(name="pay")(pay)
        first = await task.using(idempotency_key="used").enqueue(1)
        free = task.using(idempotency_key="free", unique_key=1)
        for other, ref in (task.using(idempotency_key="used"), first), (free, None):
            async with store.transaction() as tx:
                with conflict() as caught:
                    await app.enqueue_many([task.bind(0), free.bind(3), other.bind(2)], tx=tx)
            assert caught.value.ref == ref
        assert len(await marks(store)) == len(await store.queue("pay").jobs()) == 1
        assert not (await free.enqueue(4)).duplicate


class TestDigests(OnMemory):
    """What counts as the same arguments."""

    async def test_the_spelling_of_a_call_does_not_count(self, app, store):
        """Keywords, defaults and sending by name give the same call."""
        task = app.task(name="pay")(pay).using(idempotency_key="k")
        await app.enqueue_many([task.bind(1), task.bind(currency="eur", cents=1)])
        await app.send("pay", {"cents": 1, "currency": "eur"}, idempotency_key="k")
        await App(store).send("pay", {"cents": 1}, idempotency_key="k")
        with conflict():
            await task.enqueue(1, "usd")

    async def test_a_decorated_task_is_compared_by_name(self, app):
        """Its decorator supplies the first argument."""

        def one_cent(function):
            @functools.wraps(function)
            async def wrapper(*args, **kwargs):
                await function(1, *args, **kwargs)

            return wrapper

        task = app.task(one_cent(pay)).using(idempotency_key="k")
        await app.enqueue_many([task.bind("usd"), task.bind(currency="usd")])
        with conflict():
            await task.enqueue("gbp")

    @pytest.mark.parametrize(
        ("first", "second", "differs"),
        [
            ({"a": 1, "b": 2}, {"b": 2.0, "a": 1}, False),
            ({0} | {8}, {8} | {0}, False),
            ([0, 8], [8, 0], True),
            (Decimal("10.5"), Decimal("10.50"), False),
            (Decimal(10**30), Decimal(10**30 + 1), True),
            (*map(datetime.fromisoformat, ("2027-01-01T09:00Z", "2027-01-01T10:00+01:00")), False),
            ([Order(), Refund(), Card()], [Order(), Refund(), Card()], False),
            (Order(id=UUID(int=1)), {"items": [], "id": str(UUID(int=1))}, False),
            (Receipt(), Receipt(), False),
            (Order([1]), Order([2]), True),
            (Refund([1]), Refund([2]), True),
            (Order(), Refund(), True),
            (Card(id=uuid4()), Card(id=uuid4()), True),
            (Card(address="192.0.2.1"), Card(address="192.0.2.2"), True),
        ],
    )
    async def test_values(self, app, first, second, differs):
        """Neither the order of sets and dictionaries nor generated defaults count."""
        call = app.workflow(pay).using(unique_key=1, idempotency_key="k").bind(0)
        for value, is_refused in (first, False), (second, differs):
            with conflict() if is_refused else contextlib.nullcontext():
                await app.send("elsewhere", {"value": value}, idempotency_key="k")
            with conflict() if is_refused else pytest.raises(TimeoutError):
                await call.ask("in", value, timeout=0)

    async def test_the_digest_is_the_same_in_every_process(self, app, store):
        """It is stored data, and all that is stored."""
        task = app.task(name="pay")(pay).using(idempotency_key="k")
        await task.enqueue(1, tags=frozenset("abcdef"))
        ((name, digests),) = json.loads((await marks(store))[0].value).items()
        assert name == "digests"
        assert "333b9301caf4e658bac62be5daecef86" in digests
