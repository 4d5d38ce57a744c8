"""The codec's shortcuts give the same text, values and errors as its general path."""

import base64
import collections
import contextlib
import dataclasses
import json
import math
import random
import sys
import tracemalloc
from datetime import datetime, timedelta, timezone
from fractions import Fraction

import pydantic
import pytest
from value_corpus import LONG, pairs

from alkstore_core import CodecError, payload, register_type
from alkstore_core._codec import accelerated, base85, decoding, jsontree
from alkstore_core._codec.registered import REGISTERED
from alkstore_core._codec.structuring import structure_value
from alkstore_core._codec.unset import unset_fields
from alkstore_core._codec.zones import describe_zones
from alkstore_core.payload import encode_payload, structure, to_json


@pytest.fixture
def fractions():
    """Register `Fraction`, whose values equal JSON numbers."""
    register_type(Fraction, str, lambda data, kind: kind(data))
    yield
    del REGISTERED[Fraction]


def outcome(convert, *args):
    """Describe a result with its types, or an error."""
    try:
        result = convert(*args)
    except CodecError as error:
        return "refused", str(error)
    return "accepted", [type(result), repr(result).split(" at 0x")[0]]


def outcomes():
    """Encode each value of the corpus, and also decode those that are JSON."""
    for annotation, value in pairs(1500):
        yield annotation, outcome(to_json, value, annotation)
        with contextlib.suppress(TypeError, ValueError, RecursionError):
            yield annotation, outcome(structure, json.dumps(value).encode(), annotation)


@pytest.mark.usefixtures("fractions")
def test_every_pair_of_annotation_and_value_is_converted_alike(monkeypatch):
    """With and without the shortcuts, a value has the same JSON or is refused in the same words."""
    quick = list(outcomes())
    monkeypatch.setattr(accelerated, "convert", lambda *_: None)
    monkeypatch.setattr(jsontree, "quick_copy", lambda _: None)
    monkeypatch.setattr(payload, "is_checked_by_encoder", lambda *_: False)
    monkeypatch.setattr(decoding, "SHOWN_ERRORS", math.inf)

    for one, other in zip(quick, outcomes(), strict=True):
        assert one == other
    counts = collections.Counter(verdict for _, (verdict, _) in quick)
    assert min(counts["accepted"], counts["refused"]) > 1000


def test_converted_json_shares_no_container_with_the_value():
    """A caller may change its value once it has been converted."""
    value = [{"a": [1]}]
    tree = to_json(value, list[dict])
    value[0]["a"].append(2)
    assert tree == [{"a": [1]}]


@pytest.mark.parametrize("item", [[1], {"a": 1}])
def test_a_long_list_is_decoded_into_new_containers(item):
    """Otherwise a constructor that changes its argument would change the JSON that is stored."""
    tree = [item] * LONG
    assert structure_value(tree, list[type(item)])[0] is not item


def test_a_model_of_scalars_is_still_searched_for_zones_and_unset_fields():
    """Its private attributes and extra fields may have them."""

    class Flat(pydantic.BaseModel, extra="allow"):
        number: int = 0
        _at: datetime = pydantic.PrivateAttr()

    timed = Flat()
    timed._at = datetime(2026, 1, 1, tzinfo=timezone(timedelta(hours=1), "CET"))
    assert list(describe_zones(timed)) == ["$._at 2026-01-01 00:00:00"]
    assert unset_fields(Flat(number=1, other=Flat())) == {"other": {"*": ["number"]}}


def test_a_huge_integer_is_refused_whatever_the_interpreter_allows():
    """Another process could not read it."""
    limit = sys.get_int_max_str_digits()
    sys.set_int_max_str_digits(0)
    try:
        with pytest.raises(CodecError, match="more than 4300 digits"):
            to_json([10**4300], list[int])
    finally:
        sys.set_int_max_str_digits(limit)


@pytest.mark.parametrize("annotation", [dict, dict[str, int], collections.Counter[str]])
def test_an_array_is_never_decoded_as_a_dictionary(annotation):
    """That still holds after cattrs has built a hook for another kind of dictionary."""
    for _ in range(2):
        with pytest.raises(CodecError, match="the payload is a list"):
            structure(b'["ab"]', annotation)
        structure(b"{}", type("Table", (dict,), {}))


@dataclasses.dataclass
class Batch:
    """Has a collection in a field."""

    ids: list[int]


class BatchModel(pydantic.BaseModel):
    """pydantic validates its items."""

    ids: list[int]


COUNT = 4096
WRONG = [f"n{number}" for number in range(COUNT)]


@pytest.mark.parametrize(
    ("annotation", "tree"),
    [
        (list[int], WRONG),
        (set[int], WRONG),
        (tuple[int, ...], WRONG),
        (dict[str, int], dict.fromkeys(WRONG, "a")),
        (dict[int, int], dict.fromkeys(map(str, range(COUNT)), "a")),
        (collections.Counter[str], dict.fromkeys(WRONG, "a")),
        (list[list[list[int]]], [[WRONG[:16]] * 16] * 16),
        (list[Batch], [{}] * COUNT),
        (Batch, {"ids": WRONG}),
        (BatchModel, {"ids": WRONG}),
    ],
    ids=lambda each: "" if type(each) in {list, dict} else str(each),
)
def test_refusing_many_wrong_items_keeps_no_error_for_each(annotation, tree):
    """The message names five of them, and the others cost less than half an exception each."""
    data = encode_payload(tree)
    outcome(structure, data, annotation)
    tracemalloc.start()
    try:
        _, message = outcome(structure, data, annotation)
        peak = tracemalloc.get_traced_memory()[1]
    finally:
        tracemalloc.stop()

    assert max(message.count(" @ $"), message.count(" at BatchModel")) == 5
    assert peak < 500 * COUNT


@pytest.mark.parametrize("size", [0, 1, 1023, 1024, 1025, 2048, 40_003])
def test_bytes_are_stored_as_the_base85_of_the_standard_library(size):
    """That holds for random bytes, and for the numbers at which a digit carries."""
    edges = [n * 85**power + step for power in range(5) for n in (1, 82) for step in (-1, 0)]
    words = b"".join(number.to_bytes(4) for number in (*edges, 2**32 - 1, 2**32 - 2))
    for data in (random.Random(size).randbytes(size), (words * size)[:size], b"\xff" * size):
        text = base64.b85encode(data).decode()
        assert to_json(data, bytes) == to_json(bytearray(data), bytes) == text
        assert structure(encode_payload(text), bytes) == data


@pytest.mark.parametrize("value", [3, [1]])
def test_numbers_are_not_stored_as_bytes(value):
    """`bytes(3)` would be three zeros."""
    with pytest.raises(TypeError):
        base85.encode(value)


@pytest.mark.parametrize("wrong", ["|NsC1", "~~~~~", "0000 ", "0000\x01", "0000é", "0000\ud800"])
@pytest.mark.parametrize("place", [0, 1275, 2560])
def test_invalid_base85_is_refused_at_any_place(wrong, place):
    """A number of more than 32 bits or a foreign character is never decoded as other bytes."""
    text = "0" * place + wrong + "0" * (2560 - place)
    with pytest.raises(CodecError, match="cannot decode the payload as bytes"):
        structure(json.dumps(text).encode(), bytes)
