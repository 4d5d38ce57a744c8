"""The error about an argument of the wrong type does not quote it, and neither do its causes."""

# ruff: noqa: D101 - the names of these small classes describe them.

import enum
import json
from dataclasses import dataclass
from datetime import date, datetime, time, timedelta
from decimal import Decimal
from pathlib import Path
from typing import Literal
from uuid import UUID

import attrs
import pydantic
import pytest

from alkstore_core import App, CodecError
from alkstore_core._tasks.definition.signature import Signature
from alkstore_core.support.stored_names import SQL_HEADER

SECRET = "4242"
VALUES = (f"x/{SECRET}", int(SECRET), float(f"{SECRET}.5"), [SECRET], {"card": SECRET})


class Colour(enum.Enum):
    RED = "red"


def reject(value):
    """Fail like a validator that quotes its input."""
    raise ValueError(f"{value} is not allowed")


@dataclass
class Checked:
    card: str

    def __post_init__(self):
        reject(self.card)


@attrs.define
class Converted:
    card: str = attrs.field(converter=reject)


class Model(pydantic.BaseModel):
    card: str

    check = pydantic.field_validator("card")(reject)


@pydantic.dataclasses.dataclass
class Validated:
    card: date


def chain_of(error):
    """Return the text of an exception and of all before it, even those that a traceback hides."""
    return f"{error} {chain_of(error.__cause__ or error.__context__)}" if error else ""


@pytest.mark.parametrize(
    "kind",
    [
        *(int, bool, bytes, date, datetime, time, timedelta, Decimal, UUID, Path, Colour),
        *(Literal["a"], date | UUID, list[int], tuple[int, int], dict[str, date]),
        *(Checked, Converted, Model, Validated, Model | Validated),
    ],
    ids=str,
)
def test_no_value_is_quoted(kind):
    """Values that do not fit are enqueued, read from a job, and read from a job from SQL."""

    def function(value: kind) -> kind: ...

    signature, errors = Signature("t", function), []
    for value in VALUES:
        payload = json.dumps({"value": value}).encode()
        for convert, *args in (
            (signature.encode, (value,), {}),
            (signature.decode, payload),
            (signature.decode, payload, {SQL_HEADER: "1"}),
            (signature.encode_result, value),
            (signature.decode_result, value),
        ):
            try:
                convert(*args)
            except CodecError as error:
                errors.append(chain_of(error))
    assert errors
    assert [text for text in errors if SECRET in text] == []


async def test_send_does_not_quote_arguments_that_are_not_a_dictionary(alk_store):
    """The error names their type."""
    with pytest.raises(TypeError, match=r"by parameter name, not list$"):
        await App(alk_store).send("charge", [SECRET])
