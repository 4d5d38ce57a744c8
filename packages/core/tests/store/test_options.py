"""Validation of job options and headers, and how they combine with a queue's options."""

import pytest

from alkstore_core.errors import CodecError, DatabaseError
from alkstore_core.headers import decode_headers, encode_headers
from alkstore_core.jobspec import JobSpec
from alkstore_core.support.policy.options import OUTBOX, PLAIN, OptionResolver
from alkstore_core.values import EnqueueOpts, QueueOpts, ScheduleOpts

PLAIN_SPEC = JobSpec(
    priority=0,
    delay=None,
    run_at=None,
    expires=None,
    max_attempts=3,
    visibility_timeout_s=300,
    backoff_base_s=5,
    dead_letter_retention_s=None,
    headers=None,
)


def test_a_queue_without_options_uses_the_defaults():
    """When neither a queue nor an enqueue or schedule call sets any option, a job gets the
    defaults. These are a 300 s visibility timeout, 3 attempts, a base retry delay of 5 s, and no
    limit on how long it is kept once dead.
    """
    assert PLAIN.resolve() == PLAIN_SPEC
    assert PLAIN.resolve(EnqueueOpts()) == PLAIN_SPEC
    assert PLAIN.resolve_scheduled() == PLAIN_SPEC
    assert PLAIN.resolve_scheduled(ScheduleOpts()) == PLAIN_SPEC


def test_an_outbox_uses_its_own_defaults():
    """An outbox message without options gets a 60 s visibility timeout and 5 attempts. Its base
    retry delay is 5 s, and there is no limit on how long the message is kept once dead.
    """
    spec = OUTBOX.resolve()
    assert spec.visibility_timeout_s == 60
    assert spec.max_attempts == 5
    assert spec.backoff_base_s == 5
    assert spec.dead_letter_retention_s is None


def test_enqueues_without_options_reuse_one_resolved_object():
    """`OptionResolver.resolve` combines a queue's options with those of one enqueue. Called twice
    without enqueue options, it returns the same object instead of building a new one.
    """
    resolver = OptionResolver(QueueOpts())
    assert resolver.resolve() is resolver.resolve()


def test_queue_options_are_copied_to_the_job_spec():
    """`OptionResolver.resolve` combines a queue's `QueueOpts` and one call's `EnqueueOpts` into a
    `JobSpec`. That spec holds every value of the `QueueOpts`, and the priority from the
    `EnqueueOpts`.
    """
    opts = QueueOpts(
        visibility_timeout_s=1, max_attempts=9, backoff_base_s=-1, dead_letter_retention_s=60
    )
    spec = OptionResolver(opts).resolve(EnqueueOpts(priority=-4))
    assert spec == JobSpec(
        priority=-4,
        delay=None,
        run_at=None,
        expires=None,
        max_attempts=9,
        visibility_timeout_s=1,
        backoff_base_s=-1,
        dead_letter_retention_s=60,
        headers=None,
    )


@pytest.mark.parametrize("delay", [0, -5, 30, 9_223_372_036_854_775_807])
def test_delay_wins_over_run_at(delay):
    """An `EnqueueOpts` gives a job's start time twice: as a `delay` in seconds, and as a `run_at`
    timestamp. The delay is used and `run_at` is ignored, even if the delay is 0 or negative.
    """
    spec = PLAIN.resolve(EnqueueOpts(delay=delay, run_at=1000))
    assert (spec.delay, spec.run_at) == (delay, None)


def test_run_at_is_used_unchanged_when_no_delay_is_given():
    """An `EnqueueOpts` gives a job's start time as a timestamp, `run_at`, and sets no `delay`.
    `OptionResolver.resolve` keeps that timestamp unchanged, even if it is negative.
    """
    spec = PLAIN.resolve(EnqueueOpts(run_at=-1000))
    assert (spec.delay, spec.run_at) == (None, -1000)


def test_max_attempts_of_a_call_overrides_the_queue_setting():
    """A queue has a default `max_attempts`, and a job is given a different value through
    `EnqueueOpts` or `ScheduleOpts`. The job's own value is used.
    """
    assert PLAIN.resolve(EnqueueOpts(max_attempts=8)).max_attempts == 8
    assert PLAIN.resolve_scheduled(ScheduleOpts(max_attempts=8)).max_attempts == 8


@pytest.mark.parametrize("attempts", [0, -1, -9_223_372_036_854_775_808])
def test_max_attempts_below_1_becomes_1(attempts):
    """A `max_attempts` of 0 or less, in either `QueueOpts` or `EnqueueOpts`, gives a job one
    attempt.
    """
    assert OptionResolver(QueueOpts(max_attempts=attempts)).resolve().max_attempts == 1
    assert PLAIN.resolve(EnqueueOpts(max_attempts=attempts)).max_attempts == 1


@pytest.mark.parametrize("seconds", [0, -1, -9_223_372_036_854_775_808])
def test_a_visibility_timeout_below_1_is_rejected(seconds):
    """Creating an `OptionResolver` from a `QueueOpts` whose visibility timeout is 0 or less raises
    a `DatabaseError`, caused by a `ValueError`.
    """
    with pytest.raises(DatabaseError) as caught:
        OptionResolver(QueueOpts(visibility_timeout_s=seconds))
    assert isinstance(caught.value.__cause__, ValueError)


@pytest.mark.parametrize(
    "field", ["visibility_timeout_s", "max_attempts", "backoff_base_s", "dead_letter_retention_s"]
)
@pytest.mark.parametrize("value", [True, 1.0, "1", 9_223_372_036_854_775_808])
def test_queue_options_must_be_64_bit_integers(field, value):
    """A field of a `QueueOpts` holds a bool, a float, a string or an integer beyond 64 bits.
    Creating an `OptionResolver` from those options raises a `DatabaseError` that names the field.
    """
    with pytest.raises(DatabaseError, match=field):
        OptionResolver(QueueOpts(**{field: value}))


@pytest.mark.parametrize("field", ["delay", "run_at", "priority", "max_attempts", "expires"])
@pytest.mark.parametrize("value", [True, 1.0, "1", 9_223_372_036_854_775_808])
def test_enqueue_options_must_be_64_bit_integers(field, value):
    """A bool, float, string or too large integer in a numeric field of `EnqueueOpts` raises a
    `DatabaseError` that names the field. That includes a `run_at` that is unused because `delay` is
    set.
    """
    with pytest.raises(DatabaseError, match=field):
        PLAIN.resolve(EnqueueOpts(**{"delay": 1, field: value}))


@pytest.mark.parametrize("field", ["priority", "max_attempts", "expires"])
@pytest.mark.parametrize("value", [True, 1.0, "1", 9_223_372_036_854_775_808])
def test_schedule_options_must_be_64_bit_integers(field, value):
    """A numeric field of a `ScheduleOpts` holds a bool, a float, a string or an integer beyond 64
    bits. `OptionResolver.resolve_scheduled` raises a `DatabaseError` that names the field.
    """
    with pytest.raises(DatabaseError, match=field):
        PLAIN.resolve_scheduled(ScheduleOpts(**{field: value}))


@pytest.mark.parametrize("value", [None, "x"])
def test_priority_must_be_an_integer(value):
    """`OptionResolver.resolve` raises `DatabaseError` for an `EnqueueOpts` whose `priority` is
    `None` or a string.
    """
    with pytest.raises(DatabaseError, match="priority"):
        PLAIN.resolve(EnqueueOpts(priority=value))


@pytest.mark.parametrize("opts", [{"priority": 1}, QueueOpts(), ScheduleOpts(), 5])
def test_options_of_the_wrong_class_are_rejected(opts):
    """`OptionResolver.resolve` expects an `EnqueueOpts`. Given something else, such as a dict or a
    `QueueOpts`, it raises a `DatabaseError` caused by a `TypeError`.
    """
    with pytest.raises(DatabaseError) as caught:
        PLAIN.resolve(opts)
    assert isinstance(caught.value.__cause__, TypeError)


def test_headers_are_encoded_as_compact_json():
    """A job's headers are given as a dict in `EnqueueOpts` or `ScheduleOpts`. They are converted
    for storage to JSON text without spaces, which keeps the order of the keys and does not escape
    non-ASCII characters.
    """
    headers = {"traceparent": "00-ab", "b": "é"}
    text = '{"traceparent":"00-ab","b":"é"}'
    assert PLAIN.resolve(EnqueueOpts(headers=headers)).headers == text
    assert PLAIN.resolve_scheduled(ScheduleOpts(headers=headers)).headers == text


@pytest.mark.parametrize("headers", [None, {}, {"a": ""}, {"": "b"}, {"n\0": "\0\n\x1f\x7f"}])
def test_headers_round_trip(headers):
    """A job's headers are encoded with `encode_headers` and decoded with `decode_headers`. The
    result equals the original, so `None` stays `None` and an empty dict stays an empty dict.
    """
    assert decode_headers(encode_headers(headers)) == headers


def test_a_nul_in_a_header_is_stored_escaped():
    """A job's header value contains a NUL character, which Postgres cannot store in text.
    `encode_headers` returns JSON in which that character is written as an escape sequence.
    """
    assert encode_headers({"a": "\0"}) == '{"a":"\\u0000"}'


def test_headers_are_limited_to_4096_bytes():
    """`encode_headers` accepts job headers that take exactly 4,096 bytes as JSON. With one more
    byte, it raises a `CodecError` that states the limit.
    """
    assert len(encode_headers({"k": "é" * 2044}).encode()) == 4096
    with pytest.raises(CodecError) as caught:
        encode_headers({"k": "é" * 2044 + "x"})
    assert str(caught.value) == (
        "headers are 4097 bytes of JSON and the limit is 4096; put the data into the payload"
    )


@pytest.mark.parametrize(
    "headers", [{"a": 1}, {1: "a"}, {"a": None}, {"a": b"b"}, {"\ud800": "a"}, [("a", "b")], "a"]
)
def test_headers_must_map_strings_to_strings(headers):
    """The `headers` of an `EnqueueOpts` must be a dict whose keys and values are strings.
    `OptionResolver.resolve` raises `CodecError` for anything else, and for a key that contains a
    lone surrogate.
    """
    with pytest.raises(CodecError):
        PLAIN.resolve(EnqueueOpts(headers=headers))


@pytest.mark.parametrize("text", ["", "[]", '{"a":1}', "{", "null", "[" * 100_000])
def test_malformed_stored_headers_raise_codec_error(text):
    """Decoding stored headers that are not a JSON object of strings raises `CodecError`."""
    with pytest.raises(CodecError):
        decode_headers(text)
