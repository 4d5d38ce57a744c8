"""A time in an argument or a result keeps its zone, on every route by which it can travel."""

# ruff: noqa: D101 - the names of these small classes describe them.

from dataclasses import dataclass
from datetime import UTC, date, datetime, timedelta, timezone
from zoneinfo import ZoneInfo

import pydantic
import pytest

from alkstore_core import App, current_job
from alkstore_core._codec.unset import restore_unset
from alkstore_core._tasks.definition.signature import Signature
from alkstore_core.fleet import Fleet
from alkstore_core.headers import unset_in
from alkstore_mem.testing import drain

BERLIN = ZoneInfo("Europe/Berlin")
START = datetime(2027, 3, 24, 9, tzinfo=BERLIN)
REPEATED = datetime(2027, 10, 31, 2, 30, fold=1, tzinfo=BERLIN)


@dataclass(frozen=True)
class Lesson:
    start: datetime


class Booking(pydantic.BaseModel):
    start: pydantic.AwareDatetime
    note: str = ""


def signature_of(annotation):
    """Return the signature of a function that takes and returns this type."""

    def function(value): ...

    function.__annotations__ = {"value": annotation, "return": annotation}
    return Signature("t", function)


@pytest.mark.parametrize(
    ("annotation", "value"),
    [
        (datetime, START),
        (datetime | None, REPEATED),
        (datetime, START.replace(tzinfo=timezone(timedelta(hours=1), "CET"))),
        (date, START),
        (list[datetime], [START, START.astimezone(UTC)]),
        (dict[datetime, tuple[Lesson, ...]], {START: (Lesson(REPEATED),)}),
        (frozenset[Lesson], frozenset({Lesson(START)})),
        (list[Booking], [Booking(start=START)]),
    ],
)
async def test_arguments_and_results_arrive_unchanged(alk_store, annotation, value):
    """The task and the reader of its result get the zones that the caller has passed."""
    app, seen = App(alk_store), []

    async def echo(value):
        seen.append(value)
        return value

    echo.__annotations__ = {"value": annotation, "return": annotation}
    ref = await app.task(echo, name="echo", keep_result=60).enqueue(value)
    await drain(app)
    for received in (*seen, await ref.result()):
        assert repr(received) == repr(value)


async def test_each_way_to_enqueue_keeps_the_zone(store):
    """Batches, schedules, replacements, children, successors and reruns all pass it on."""
    app, zones = App(store, keep_finished=600), {}

    @app.task(name="note")
    def note(route: str, /, *lessons: Lesson) -> None:
        zones.setdefault(route, []).append(lessons[0].start.tzinfo)

    @app.workflow(name="flow")
    async def flow(lesson: Lesson) -> None:
        await current_job().call("child", note.bind("child", lesson))
        current_job().continue_with(note.bind("successor", lesson))

    lesson, replacing = Lesson(START), note.using(unique_key=1, replace=True)
    (ref,) = await app.enqueue_many([note.bind("batch and rerun", lesson)])
    await replacing.enqueue("replaced", Lesson(START.astimezone(UTC)))
    await replacing.enqueue("replaced", lesson)
    await flow.enqueue(lesson)
    await note.bind("schedule", lesson).schedule("lessons", every=60)
    await drain(app, advance=60)
    await Fleet(store).rerun(ref.id)
    await drain(app)
    once = dict.fromkeys(("replaced", "child", "successor", "schedule"), [BERLIN])  # noqa: RUF024
    assert zones == {"batch and rerun": [BERLIN, BERLIN], **once}


@pytest.mark.parametrize("lesson", [Lesson(START), {"start": START}])
async def test_send_keeps_the_zone(alk_store, lesson):
    """That holds even if the sender lacks the task's class, and passes a dictionary."""
    app, zones = App(alk_store), []

    @app.task(name="note")
    def note(start: datetime, lessons: list[Lesson]) -> None:
        zones.extend([start.tzinfo, lessons[0].start.tzinfo])

    await App(alk_store).send("note", {"start": START, "lessons": [lesson]})
    await drain(app)
    assert zones == [BERLIN, BERLIN]


async def test_a_result_that_an_operator_supplies_keeps_its_zone(alk_store):
    """The result is given to `mark_succeeded`."""
    app = App(alk_store)

    @app.task(name="plan", keep_result=60, max_attempts=1)
    def plan() -> datetime:
        raise ConnectionError

    ref = await plan.enqueue()
    (attempt,) = await drain(app, collect_errors=True)
    await Fleet(alk_store).mark_succeeded("plan", attempt.job.id, START)
    assert (await ref.result()).tzinfo is BERLIN


@pytest.mark.parametrize("value", [None, START.astimezone(UTC), START.replace(tzinfo=None)])
def test_a_call_without_zones_has_no_header(value):
    """An offset says all there is to know about such a time."""
    assert signature_of(datetime | None).encode((value,), {})[1] is None


async def test_only_the_header_has_the_zone(alk_store):
    """Digests of the payload stay the same, and the reader of release 1.0 ignores the zones."""
    app = App(alk_store)

    @app.task(name="book")
    def book(booking: Booking) -> None: ...

    for start in (START, datetime.fromisoformat(START.isoformat())):
        await book.enqueue(Booking(start=start))
    zoned, plain = await alk_store.queue("book").jobs()
    assert zoned.payload == plain.payload
    given = {"booking": Booking(start=START, note="")}
    restore_unset(given, unset_in(zoned.headers))
    assert given["booking"].model_fields_set == {"start"}
