"""The frozen value classes, such as `Job` and the options, and the error classes."""

import copy
import pickle

import attrs
import pytest

from alkstore_core import errors, values
from alkstore_core.values import (
    EnqueueOpts,
    Job,
    JobState,
    QueueOpts,
    ScheduleOpts,
    StreamEvent,
    Wake,
    new_event,
    new_job,
)

ROW = (
    7, "mail", b'{"a":1}', {"trace": "x"}, JobState.PROCESSING, 2, 100, 90, None, 1, 3, 300, 5,
    None, "w1", 101, 401, None, None,
)  # fmt: skip
JOB = Job(
    id=7,
    queue="mail",
    payload=b'{"a":1}',
    headers={"trace": "x"},
    state=JobState.PROCESSING,
    priority=2,
    run_at=100,
    created_at=90,
    expires_at=None,
    attempts=1,
    max_attempts=3,
    visibility_timeout_s=300,
    backoff_base_s=5,
    dead_letter_retention_s=None,
    worker_id="w1",
    claimed_at=101,
    claim_expires_at=401,
    last_error=None,
    died_at=None,
)
EVENT = StreamEvent(
    offset=3, stream="orders", key="k", payload=b"[1,2]", headers=None, created_at=9
)

VALUES = [
    value
    for value in vars(values).values()
    if isinstance(value, type) and attrs.has(value) and value.__module__ == values.__name__
]


def test_option_classes_have_the_documented_defaults():
    """`EnqueueOpts`, `QueueOpts` and `ScheduleOpts` without arguments have the documented default
    values.
    """
    assert attrs.asdict(EnqueueOpts()) == {
        "delay": None,
        "run_at": None,
        "priority": 0,
        "max_attempts": None,
        "expires": None,
        "headers": None,
    }
    assert attrs.asdict(QueueOpts()) == {
        "visibility_timeout_s": 300,
        "max_attempts": 3,
        "backoff_base_s": 5,
        "dead_letter_retention_s": None,
    }
    assert attrs.asdict(ScheduleOpts()) == {
        "priority": 0,
        "max_attempts": None,
        "expires": None,
        "headers": None,
    }


@pytest.mark.parametrize("cls", VALUES)
def test_value_classes_are_slotted_and_keyword_only(cls):
    """Each of the library's data classes, such as `Job` and `EnqueueOpts`, takes its fields only as
    keyword arguments and has no `__dict__`.
    """
    assert all(field.kw_only for field in attrs.fields(cls))
    assert "__dict__" not in dir(cls)


@pytest.mark.parametrize("value", [JOB, new_job(*ROW), EVENT, Wake(channel="c"), EnqueueOpts()])
def test_values_are_frozen(value):
    """Data objects such as `Job`, `StreamEvent` and `EnqueueOpts` are immutable, so setting or
    deleting an attribute raises. This includes a `Job` that `new_job` built from a database row.
    """
    name = attrs.fields(type(value))[0].name
    with pytest.raises(attrs.exceptions.FrozenInstanceError):
        setattr(value, name, 1)
    with pytest.raises((attrs.exceptions.FrozenInstanceError, AttributeError)):
        value.other = 1
    with pytest.raises(attrs.exceptions.FrozenInstanceError):
        delattr(value, name)


def test_new_job_equals_a_job_from_the_constructor():
    """`new_job` builds a `Job` from the columns of a database row. The result equals a `Job(...)`
    with the same values, and has the same hash and `repr`.
    """
    job = new_job(*ROW)
    assert type(job) is Job
    assert job == JOB
    assert hash(job) == hash(JOB)
    assert repr(job) == repr(JOB)
    assert attrs.evolve(job, id=8).id == 8


def test_new_event_equals_an_event_from_the_constructor():
    """`new_event` builds a `StreamEvent` from positional arguments. The result equals a
    `StreamEvent(...)` with the same values.
    """
    event = new_event(3, "orders", "k", b"[1,2]", None, 9)
    assert type(event) is StreamEvent
    assert event == EVENT


@pytest.mark.parametrize("row", [ROW[:-1], (*ROW, 1)])
def test_new_job_rejects_a_row_of_the_wrong_length(row):
    """`new_job` builds a `Job` from the columns of a database row. It raises `TypeError` if it is
    given one column too few or too many.
    """
    with pytest.raises(TypeError):
        new_job(*row)


@pytest.mark.parametrize("value", [JOB, new_job(*ROW), EVENT])
def test_values_can_be_copied_and_pickled(value):
    """A `Job` or `StreamEvent` equals the original after `copy.copy` or pickling."""
    assert pickle.loads(pickle.dumps(value)) == value
    assert copy.copy(value) == value


def test_values_with_headers_are_hashable():
    """A `Job` or `EnqueueOpts` is hashable even when it holds a dict of headers. Two equal ones
    count as a single element of a set.
    """
    assert {JOB, new_job(*ROW)} == {JOB}
    assert len({EnqueueOpts(headers={"a": "b"}), EnqueueOpts(headers={"a": "b"})}) == 1


def test_payloads_are_read_as_a_type():
    """`Job.payload_as` and `StreamEvent.payload_as` decode a stored JSON payload as the type that
    the caller asks for, such as `list[int]`.
    """
    assert JOB.payload_as(dict[str, int]) == {"a": 1}
    assert EVENT.payload_as(list[int]) == [1, 2]


def test_a_payload_of_another_type_is_refused():
    """`payload_as` on a job or an event raises `CodecError` if the stored payload does not match
    the requested type.
    """
    with pytest.raises(errors.CodecError):
        JOB.payload_as(list)
    with pytest.raises(errors.CodecError):
        EVENT.payload_as(list[str])


def test_states_are_strings():
    """Each member of the `JobState` enum equals a lower-case string: for example, `JobState.DEAD`
    equals "dead". `JobState("dead")` returns that member.
    """
    assert JobState("dead") is JobState.DEAD
    assert [*JobState] == ["pending", "processing", "dead"]


@pytest.mark.parametrize(
    "cls",
    [
        errors.PayloadTooLarge,
        errors.ReservedName,
        errors.InvalidName,
        errors.Closed,
        errors.CodecError,
        errors.DatabaseError,
        errors.InvalidSpec,
        errors.LeadershipLost,
    ],
)
def test_every_error_is_an_alkstore_error(cls):
    """Each of the store's error classes is a subclass of `AlkstoreError`."""
    assert issubclass(cls, errors.AlkstoreError)


def test_payload_too_large_keeps_its_size_and_limit_when_pickled():
    """A `PayloadTooLarge` error is pickled and unpickled. It still gives the payload's size and the
    engine's size limit, both as attributes and in its message.
    """
    error = pickle.loads(pickle.dumps(errors.PayloadTooLarge(limit=7999, size=8000)))
    assert (error.limit, error.size) == (7999, 8000)
    assert str(error) == (
        "the encoded payload is 8000 bytes and this engine's limit is 7999; "
        "store the data and notify its key"
    )


@pytest.mark.parametrize(
    "error",
    [
        errors.Closed("the store is closed"),
        errors.CodecError("no JSON"),
        errors.DatabaseError("refused"),
        errors.LeadershipLost("lease lapsed"),
    ],
)
def test_errors_with_a_message_survive_pickling(error):
    """`Closed`, `CodecError`, `DatabaseError` and `LeadershipLost` keep their type and message when
    pickled.
    """
    again = pickle.loads(pickle.dumps(error))
    assert type(again) is type(error)
    assert str(again) == str(error)


@pytest.mark.parametrize(
    ("changes", "now", "standing"),
    [
        ({}, 401, "processing"),
        ({}, 402, "lapsed"),
        ({"expires_at": 300}, 401, "processing"),
        ({"expires_at": 402}, 402, "expired"),
        ({"state": JobState.PENDING}, 100, "ready"),
        ({"state": JobState.PENDING}, 99, "delayed"),
        ({"state": JobState.PENDING, "expires_at": 99}, 99, "expired"),
        ({"state": JobState.DEAD, "expires_at": 99}, 500, "dead"),
    ],
)
def test_standing_gives_the_status_of_a_job_at_a_time(changes, now, standing):
    """`Job.standing(now)` returns a job's status at the time `now`, such as "ready", "delayed" or
    "expired". The test checks the exact second at which the status changes. For example, a pending
    job is "delayed" one second before its `run_at`, and "ready" at that time.
    """
    assert standing == attrs.evolve(JOB, **changes).standing(now)
