"""Annotations are resolved on use, and conversion errors say what to pass."""

import asyncio
import enum
import functools
import gc
import json
import weakref
from dataclasses import dataclass
from datetime import date
from decimal import Decimal
from typing import Literal, TypedDict
from uuid import uuid4

import pydantic
import pytest
from task_rig import OnEveryEngine, running
from waiting import until

from alkstore_core._tasks.definition.annotations import codec_of, return_codec
from alkstore_core.errors import CodecError
from alkstore_core.worker import App

pytestmark = pytest.mark.interpreter

UNUSABLE = ["Missing", "json.missing", "not valid(", "1 / 0", "list[Missing]", "len[int]", json]


class Colour(enum.Enum):
    """Stored as its value."""

    RED = "red"


@dataclass
class Line:
    """Part of an order."""

    due: date
    card: str = "4242"


class Order(TypedDict):
    """Nests a dataclass."""

    lines: list[Line]


class Login(pydantic.BaseModel):
    """Has a confidential field."""

    since: date = date.min
    tries: pydantic.PositiveInt = 1
    password: pydantic.SecretStr = pydantic.Field(default="", max_length=3)


class TestInWorkers(OnEveryEngine):
    """What a worker does with annotations."""

    async def test_parameter_with_an_unresolvable_annotation_gets_plain_json(self, app):
        """One of a task's parameters has an annotation that cannot be resolved, such as an
        undefined name. The task's jobs still run, and receive that argument as plain JSON data. A
        `date` parameter of the same task still receives a `date`.
        """
        refs = []
        for index, annotation in enumerate(UNUSABLE):

            def function(value, day, unused=None):
                return [value, day.year]

            function.__annotations__ = {"value": annotation, "day": "date", "unused": annotation}
            task = app.task(function, name=f"t{index}", keep_result=60)
            refs += [await task.enqueue([1], date.max) for _ in range(2)]
        async with running(app):
            assert [await ref.result() for ref in refs] == [[[1], 9999]] * len(refs)

    @pytest.mark.parametrize("keep_result", [None, 60])
    async def test_unresolvable_return_annotation_gives_plain_json(self, app, keep_result):
        """A task's return annotation names a class that does not exist. Its job still runs, and
        a result that it keeps is plain JSON.
        """
        done = asyncio.Event()

        async def pages():
            done.set()
            return [1]

        pages.__annotations__ = {"return": f"Missing{uuid4().hex}"}
        ref = await app.task(pages, keep_result=keep_result).enqueue()
        async with running(app):
            await done.wait()
            assert keep_result is None or await ref.result() == [1]

    async def test_invalid_stored_argument_is_named_in_the_jobs_error(self, app, store):
        """A task has the parameter `day: date`, and a job's stored payload gives it the text
        "03/04/2026". When a worker tries the job, the job's `last_error` names the parameter, the
        argument and the expected format.
        """

        @app.task(name="report")
        def report(day: date):
            raise AssertionError(day)

        queue = store.queue("report")
        await queue.enqueue({"day": "03/04/2026"})

        async def last_error():
            return next((job.last_error for job in await queue.jobs()), None)

        async with running(app):
            error = await until(last_error)
        assert "day is a str, expected a date as YYYY-MM-DD" in error


async def test_annotation_may_name_a_class_that_is_defined_later():
    """A task's parameter is annotated with a class name that is not defined yet, so enqueuing an
    instance of that class raises `TypeError`. Once the task's module defines the name, the same
    enqueue succeeds.
    """
    namespace = {"__name__": "shop"}
    exec("def book(day: 'Day'): pass", namespace)
    app = App("mem:")
    task = app.task(namespace["book"])
    with pytest.raises(TypeError, match=r"annotation is ignored.*'Day' is not defined"):
        await task.enqueue(date.max)
    namespace["Day"] = date
    assert (await (await task.enqueue(date.max)).status()).state == "pending"
    await app.close()


@pytest.mark.parametrize(
    ("annotation", "data", "message"),
    [
        (date | None, "x", "value is a str, expected a date as YYYY-MM-DD"),
        (Decimal, 1.5, "value is a float, expected a Decimal as text, such as '19.90'"),
        (Colour, "blue", "is a str, expected a Colour (one of 'red')"),
        (Literal["a", "b"], "c", "is a str, expected one of 'a', 'b'"),
        (Order, {"lines": [{"due": "x", "card": "4242"}]}, "value.lines[0].due is a str"),
        (dict[str, tuple[int, date]], {"a": [1, 2]}, "value['a'][1] is an int, expected a date"),
        (dict[date, int], {"x": 1}, "value has a key that is a str"),
        (Line, {"card": "4242"}, "missing, expected date @ $.due"),
        (Login, {"since": "x"}, "value.since is a str, expected a date"),
        (Login, {"password": "4242"}, "too_long at Login.password"),
        (Login, {"tries": -1}, "value.tries is an int, which is not valid"),
        (int, "4242", "value is a str, expected an int"),
    ],
    ids=lambda each: str(each)[:20],
)
def test_a_decoding_error_names_the_failing_part(annotation, data, message):
    """JSON data is decoded as a type that it does not fit. The `CodecError` says which part is
    invalid and why, as in "value.lines[0].due is a str". The message does not reveal secrets
    from the data, such as a password.
    """
    with pytest.raises(CodecError) as caught:
        codec_of(annotation).decode(data)
    assert message in str(caught.value)
    assert "4242" not in str(caught.value)


@pytest.mark.parametrize(
    ("annotation", "value", "message"),
    [
        (date, "2026-04-03", "value is a str, expected a date object"),
        (Colour, "red", "expected a Colour (one of Colour.RED)"),
        (Order, {"lines": [Line("x")]}, "value.lines[0].due is a str, expected a date"),
        (list[Decimal], [Decimal(1), 1.5], "value[1] is a float, expected a Decimal"),
        (dict, {"a": [Decimal(1)]}, "value['a'][0] is a Decimal, expected a JSON"),
        (float, float("nan"), "a float that is not finite"),
    ],
)
def test_an_encoding_error_names_the_failing_part(annotation, value, message):
    """A value is encoded as JSON for a type that it does not fit, such as a float inside a
    `list[Decimal]`. The `CodecError` points to the invalid part, as in "value[1] is a float,
    expected a Decimal".
    """
    with pytest.raises(CodecError) as caught:
        codec_of(annotation).to_json(value)
    assert message in str(caught.value)


def test_return_codecs_are_shared_and_keep_no_closure_alive():
    """`return_codec` caches the encoder and decoder for a function's return type. Two closures that
    come from the same `def` get the same cached object. The cache does not prevent a closure from
    being garbage-collected.
    """

    def make():
        def step() -> "date":
            return make()

        return step

    step = make()
    codec, alive = return_codec(step), weakref.ref(step)
    del step
    gc.collect()
    assert alive() is None
    assert return_codec(functools.partial(make())) is codec
    assert codec.decode(json.loads(codec.encode(date.max))) == date.max
