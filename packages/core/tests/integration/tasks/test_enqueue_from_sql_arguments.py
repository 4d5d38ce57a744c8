"""A job from SQL accepts the JSON that its database writes for each column type."""

import contextlib
import json
import sqlite3
from dataclasses import dataclass
from datetime import UTC, date, datetime, time, timedelta
from decimal import Decimal
from typing import Generic, Literal, NamedTuple, TypeVar
from uuid import UUID

import psycopg
import pydantic
import pytest
from task_rig import url_for

from alkstore_core import App, CodecError
from alkstore_core._codec.sql_forms import from_sql
from alkstore_core.fleet import Fleet
from alkstore_mem.testing import drain

T = TypeVar("T")
ID = UUID(int=7)
AMOUNT = "12345678901234567890.10"


@dataclass
class Line:
    """A row as a dataclass."""

    paid: bool
    price: Decimal


class Row(pydantic.BaseModel):
    """A row as a model, whose own JSON has bytes as UTF-8."""

    price: Decimal = pydantic.Field(alias="Price")
    data: bytes
    period: timedelta


class Card(pydantic.BaseModel):
    """A member of a union, with an alias that is only read."""

    kind: Literal["card"]
    price: Decimal = pydantic.Field(validation_alias=pydantic.AliasChoices("cost", "price"))


class Encoded(pydantic.BaseModel):
    """Chooses its own encoding of bytes."""

    data: pydantic.Base64Bytes


class Raw(pydantic.BaseModel):
    """Parses a JSON column itself."""

    data: pydantic.Json[list[int]]


@dataclass
class Box(Generic[T]):
    """A generic dataclass."""

    items: list[T]


class Pair(NamedTuple):
    """An array with a type for each item."""

    paid: bool
    count: int


ACCEPTED = {
    "sqlite": [
        ("TRUE", bool, True),
        ("FALSE", bool | None, False),
        ("1", bool | int, 1),
        ("19.9", Decimal, Decimal("19.9")),
        ("20", Decimal, Decimal(20)),
        ("19.9", float, 19.9),
        ("'null'", dict | None, None),
        ("'\\x' || hex(x'00ff')", bytes, b"\0\xff"),
        ("datetime(0, 'unixepoch')", datetime, datetime(1970, 1, 1)),  # noqa: DTZ001
        (f"'{ID.hex}'", UUID, ID),
        ("json_array(1, 1)", Pair, Pair(paid=True, count=1)),
        ("json_array(json_object('paid', 0, 'price', 5))", list[Line], [Line(False, Decimal(5))]),
        ("'{\"7\": 1}'", dict[int, bool], {7: True}),
        ("'[1]'", list[int] | str, "[1]"),
        ("json_array(1, 0)", list[bool] | list[int], [1, 0]),
        ("json_object('data', '[1]')", Raw, Raw(data="[1]")),
        ("json_object('items', json_array(1))", Box[bool], Box([True])),
    ],
    "postgres": [
        (AMOUNT, Decimal, Decimal(AMOUNT)),
        ("19.90", Decimal | int, Decimal("19.90")),
        (
            f"json_build_object('kind', 'card', 'cost', {AMOUNT})",
            Literal["all"] | Row | Card,
            Card(kind="card", cost=AMOUNT),
        ),
        ("19.90::text", Decimal, Decimal("19.90")),
        ("ARRAY[1.10, 2]", tuple[Decimal, ...], (Decimal("1.10"), Decimal(2))),
        ("'\\x00ff'::bytea", bytes, b"\0\xff"),
        ("''::bytea", bytes, b""),
        ("'\\x00ff'::bytea", bytes | int, b"\0\xff"),
        ("'YWI='::text", bytes | str, "YWI="),
        ("json_build_object('\\x61'::bytea, 1)", dict[bytes, int], {b"a": 1}),
        ("json_build_object('data', 'YWI=')", Encoded, Encoded(data=b"YWI=")),
        ("interval '0'", timedelta, timedelta()),
        ("interval '2 days'", timedelta, timedelta(2)),
        ("interval '100 hours 0.5 s'", timedelta, timedelta(hours=100, seconds=0.5)),
        ("interval '-1 day 2 hours'", timedelta, timedelta(-1, hours=2)),
        ("interval '1 day -1 minute'", timedelta, timedelta(1, minutes=-1)),
        ("date '2026-01-02'", date, date(2026, 1, 2)),
        ("timetz '03:04:05.5Z'", time, time(3, 4, 5, 500_000, UTC)),
        ("to_timestamp(0)", datetime, datetime(1970, 1, 1, tzinfo=UTC)),
        (f"uuid '{ID}'", UUID, ID),
        (
            (
                f"(SELECT r FROM (SELECT {AMOUNT} \"Price\", 'hi'::bytea data, "
                "interval '2 days' period) r)"
            ),
            Row,
            Row(Price=AMOUNT, data=b"hi", period=timedelta(2)),
        ),
    ],
}
REJECTED = {
    "sqlite": [("2", bool), ("1", str), ("86400", timedelta), ("19.9", Decimal | str)],
    "postgres": [
        ("interval '1 month'", timedelta),
        ("1.5", int),
        ("'\\x0'::text", bytes),
        *(
            ("json_build_object('Price', 1, 'data', '\\xff'::bytea, 'period', 1)", kind)
            for kind in (Row, Row | Card)
        ),
    ],
}


@pytest.fixture(params=["sqlite", "postgres"])
def url(request):
    """The URL of a database that other programs can reach."""
    return url_for(request.param, request)


def insert(url, task, expression):
    """Enqueue a job whose argument `value` is the database's JSON for an SQL expression."""
    if url.startswith("sqlite"):
        client, build = sqlite3.connect(url.removeprefix("sqlite:///"), timeout=60), "json_object"
    else:
        client, build = psycopg.connect(url, options="-c search_path=alkstore"), "json_build_object"
    with contextlib.closing(client):
        client.execute(
            "INSERT INTO __alkstore_enqueue (task, arguments, run_at) "
            f"VALUES ('{task}', {build}('value', {expression}), '2000-01-01')"
        )
        client.commit()


def echo(app, name, annotation):
    """Define a task that returns the `repr` of its argument."""

    async def function(value):
        return repr(value)

    function.__annotations__ = {"value": annotation}
    return app.task(name=name, keep_finished=600)(function)


async def error_of(app, store):
    """Run the one job that is ready, and return the error that it has stored."""
    (attempt,) = await drain(app)
    return (await store.queue(attempt.job.queue).get_job(attempt.job.id)).last_error


async def test_column_types_arrive_exactly(url, store):
    """Jobs are enqueued with SQL, with arguments that are built from values of various SQL types.
    Each task receives its argument as the annotated Python type, with no loss of precision. The
    same holds when `Fleet.rerun` runs the jobs again.
    """
    cases, app = ACCEPTED[url.partition(":")[0].removesuffix("ql")], App(store)
    for index, (expression, annotation, _) in enumerate(cases):
        echo(app, f"t{index:02}", annotation)
        insert(url, f"t{index:02}", expression)
    expected = sorted(repr(value) for _, _, value in cases)
    assert sorted(each.result for each in await drain(app)) == expected
    for job in await Fleet(store).search():
        await Fleet(store).rerun(job.ref)
    assert sorted(each.result for each in await drain(app)) == expected


async def test_inexact_sql_values_fail_the_job(url, store):
    """A job is enqueued with SQL, and an argument cannot be converted exactly to its parameter's
    type, such as 1.5 for an `int`. The job fails with an error that names the argument.
    """
    app = App(store)
    for index, (expression, annotation) in enumerate(
        REJECTED[url.partition(":")[0].removesuffix("ql")]
    ):
        echo(app, f"t{index}", annotation)
        insert(url, f"t{index}", expression)
        assert f"task 't{index}', argument 'value'" in await error_of(app, store)


@pytest.mark.parametrize(
    ("value", "annotation"),
    [
        *((text, bytes) for text in ("YWI=", "a/b=", "6162", "\\x616")),
        *((text, bytes | int) for text in ("YWI=", "a/b=")),
        (["YWI="], list[bytes] | int),
        ({"items": ["YWI="]}, Box[bytes | None]),
        ({"YWI=": 1}, dict[bytes, int]),
        ({"data": "\\x616"}, Row),
    ],
)
def test_bytes_that_are_not_hexadecimal_are_refused(value, annotation):
    """The decoder would take most such text for Base85. The error names the form to use."""
    with pytest.raises(CodecError, match=r"argument 'value': .* bytes as \\x and pairs of hex"):
        from_sql(json.dumps({"value": value}).encode(), lambda _: annotation)


async def test_float_sent_from_python_is_not_converted_to_decimal(store):
    """A JSON number is converted for a `Decimal` parameter only if the job was enqueued with SQL.
    When Python code sends a float for such a parameter with `App.send`, the job fails with
    "expected a Decimal as text".
    """
    echo(app := App(store), "charge", Decimal)
    await App(store).send("charge", {"value": 0.1 + 0.2})
    assert "expected a Decimal as text" in await error_of(app, store)


@dataclass
class Both:
    """A node of a tree of conditions."""

    kind: Literal["both"]
    first: "Both | Either | Line"


@dataclass
class Either:
    """Has the same fields as `Both`, so each level of a tree has several candidates."""

    kind: Literal["either"]
    first: "Both | Either | Line"


def test_deeply_nested_union_from_sql_is_converted_promptly():
    """`from_sql` converts the arguments of a job that was enqueued with SQL to their annotated
    types. One argument is nested 30 levels deep, and each level is annotated as a union of classes.
    The conversion finishes, which it would not if it tried every combination of classes.
    """
    tree = {"paid": 1, "price": 5}
    for _ in range(30):
        tree = {"kind": "either", "first": tree}
    stored = from_sql(json.dumps({"value": tree}).encode(), lambda _: Both | Either | Line)
    assert b'{"paid": true, "price": "5"}' in stored
