"""A pydantic field with `exclude=True` stays out of the payloads that other services read."""

from dataclasses import dataclass

import pydantic
import pytest
from flow_rig import on_memory

from alkstore_core import App, CodecError, encode_payload
from alkstore_mem.testing import ANYTHING, assert_enqueued, drain

SETTINGS = {"token": "hidden"}


def token_field():
    """Return an excluded field whose default comes from a setting."""
    return pydantic.Field(default_factory=lambda: SETTINGS["token"], exclude=True)


class Sync(pydantic.BaseModel, frozen=True):
    """A model with an excluded field."""

    shop: int = 1
    token: str = token_field()


class Vault(pydantic.BaseModel):
    """Has an excluded field whose keys would describe its unset fields."""

    sync: Sync
    by_token: dict[str, Sync] = pydantic.Field({"hidden": Sync()}, exclude=True)


@dataclass
class Batch:
    """Has a set, whose items describe their own unset fields."""

    syncs: frozenset[Sync]


@pydantic.dataclasses.dataclass
class Login:
    """A pydantic dataclass with an excluded field."""

    token: str = token_field()


SYNC = Sync(token=SETTINGS["token"])


@on_memory
@pytest.mark.parametrize("value", [SYNC, Vault(sync=SYNC), Batch(frozenset({SYNC})), Login()])
async def test_an_excluded_field_is_in_no_payload_or_header(store, value):
    """A value goes to a stream, a queue and an outbox. Each has it without the excluded field."""
    stream, queue, outbox = store.stream("s"), store.queue("q"), store.outbox("o")
    await stream.publish(value)
    await stream.publish_many([value])
    await queue.enqueue(value)
    await queue.enqueue_many([value])
    await outbox.enqueue(value)
    stored = await stream.read_since(0, 9)
    stored += [each.job for each in await queue.claim_batch("w", 9)]
    await outbox.run_once("w", lambda each: stored.append(each.job))
    assert len(stored) == 5
    for each in stored:
        assert "hidden" not in f"{each.payload} {each.headers}"
        assert (copy := each.payload_as(type(value))) == value
        assert all("shop" not in sync.model_fields_set for sync in getattr(copy, "syncs", ()))


@dataclass
class Session:
    """Has a pydantic dataclass in a union, under a quoted annotation."""

    login: "Login | Batch"


@pytest.mark.parametrize("wrap", [lambda each: each, lambda each: {"all": [each]}, Session])
@pytest.mark.parametrize("kind", [Sync, Login])
def test_another_value_than_the_default_is_rejected(kind, wrap):
    """A model or pydantic dataclass neither publishes nor drops such a value, at any depth."""
    with pytest.raises(CodecError, match=r"token.*exclude=True") as caught:
        encode_payload(wrap(kind(token="s3cret")))
    assert "s3cret" not in str(caught.value)


@on_memory
async def test_a_task_gets_the_excluded_value(store, monkeypatch):
    """The default changes before the jobs from `enqueue` and `send` run. They get what was set."""
    app, tokens = App(store), []

    @app.task(name="sync")
    async def run(syncs: list[Sync], login: Login) -> None:
        tokens.extend([syncs[0].token, login.token])

    await run.enqueue([SYNC, SYNC], Login())
    await assert_enqueued(store, run, {"syncs": [SYNC, ANYTHING], "login": ANYTHING})
    await app.send("sync", {"syncs": [SYNC], "login": Login()})
    monkeypatch.setitem(SETTINGS, "token", "changed")
    await drain(app)
    assert tokens == ["hidden"] * 4


@pytest.mark.parametrize("is_nested", [False, True])
def test_dropping_a_field_that_was_set_is_reported_once(caplog, is_nested):
    """The warning does not show the value. An unset field gets none."""

    class Order(pydantic.BaseModel):
        tenant: str = token_field()

    class Orders(pydantic.BaseModel):
        items: list[Order]

    for given in ({}, {"tenant": "hidden"}, {"tenant": "hidden"}):
        encode_payload(Orders(items=[given]) if is_nested else Order(**given))
        assert caplog.text.count("Order.tenant is left out") == len(given)
    assert "hidden" not in caplog.text


def test_a_dataclass_reports_a_dropped_default_that_can_vary(caplog):
    """It does not record which fields were set."""

    @pydantic.dataclasses.dataclass
    class Order:
        tenant: str = token_field()
        note: str = pydantic.Field("", exclude=True)

    assert encode_payload(Order(tenant="hidden")) == b"{}"
    assert caplog.text.count("left out") == caplog.text.count("Order.tenant is left out") == 1
