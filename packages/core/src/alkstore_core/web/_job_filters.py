"""Read the filters of a job search from a URL."""

from __future__ import annotations

import contextlib
from datetime import datetime
from typing import TYPE_CHECKING, Final

from alkstore_core._display.states import SYNONYMS
from alkstore_core.errors import InvalidArgument
from alkstore_core.fleet import JobFilter
from alkstore_core.support.times import parse_typed_time
from alkstore_core.web import _params as reading

if TYPE_CHECKING:
    from starlette.datastructures import QueryParams

    from alkstore_core.web._params import Form

FIELDS: Final = ("task", "queue", "state", "arg", "header", "text", "since", "until", "ref")


def asked_fields(query: QueryParams) -> Form:
    """Return the filters that a URL sets, with the page's own word for each state."""
    fields = {name: given for name in FIELDS if (given := [*filter(None, query.getlist(name))])}
    if "state" in fields:
        words = (word.strip().lower() for each in fields["state"] for word in each.split(","))
        fields["state"] = [",".join(SYNONYMS.get(word, word) for word in words)]
    return fields


def absolute_time(text: str) -> float | None:
    """Return `since` or `until` in Unix seconds, or `None` if it is a duration or invalid."""
    with contextlib.suppress(ValueError):
        at = parse_typed_time(text)
        return at.timestamp() if isinstance(at, datetime) else at
    return None


def job_filter(fields: Form) -> JobFilter:
    """Parse the result of `asked_fields`."""
    single = ("task", "queue", "text", "since", "until", "ref")
    if repeated := [name for name in single if fields.get(name, [])[1:]]:
        raise InvalidArgument(f"{repeated[0]} is given more than once; clear all but one")
    return JobFilter.parse(
        state=fields.get("state", ()),
        arguments=fields.get("arg", ()),
        headers=fields.get("header", ()),
        **{name: reading.field(fields, name) for name in single},
    )
