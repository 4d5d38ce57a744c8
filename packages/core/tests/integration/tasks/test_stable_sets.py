"""A set that a checkpoint returns has the same order in every process."""

import copy
import os
import pickle
import subprocess
import sys
from dataclasses import dataclass
from random import Random
from typing import NamedTuple, TypedDict
from uuid import UUID

import pytest

from alkstore_core._tasks.definition.annotations import codec_of
from alkstore_core._tasks.definition.stable_sets import StableSet

WORDS = list("abcdefghijklmnop")


@dataclass(frozen=True)
class Audience:
    """A class with a set in it."""

    users: frozenset[str]


class Pair(NamedTuple):
    """A tuple with a set in it."""

    users: set[str]


class Page(TypedDict):
    """A dictionary with a set in it."""

    users: set[str]


@pytest.mark.parametrize(
    ("annotation", "wrap", "unwrap"),
    [
        (set[str], set, lambda value: value),
        (frozenset[str] | None, frozenset, lambda value: value),
        (set[str] | int, set, lambda value: value),
        (list[set[str]], lambda words: [set(words)], lambda value: value[0]),
        (dict[str, set[str]], lambda words: {"a": set(words)}, lambda value: value["a"]),
        (Audience, lambda words: Audience(frozenset(words)), lambda value: value.users),
        (Pair, lambda words: Pair(set(words)), lambda value: value.users),
        (Page, lambda words: {"users": set(words)}, lambda value: value["users"]),
    ],
)
def test_sets_of_text_are_sorted(annotation, wrap, unwrap):
    """A value that contains a set of strings, directly or nested, is encoded as JSON and decoded.
    The decoded value equals the original, and its set iterates in sorted order.
    """
    codec = codec_of(annotation)
    value = codec.decode_checkpoint(codec.to_json(wrap(WORDS)))
    assert value == wrap(WORDS)
    assert list(unwrap(value)) == WORDS
    assert codec.decode_checkpoint(codec.to_json(value)) == value


@pytest.mark.parametrize(
    ("annotation", "value"),
    [(set[int], {8, 1}), (set[tuple[int, float]], {(1, 2.0)}), (set[UUID], {UUID(int=1)})],
)
def test_sets_of_numbers_are_decoded_as_plain_sets(annotation, value):
    """A set of numbers or UUIDs is encoded as JSON and decoded. The result is a built-in `set`.
    Unlike a set of strings, it iterates in the same order in every process, and so needs no special
    set class.
    """
    codec = codec_of(annotation)
    assert type(codec.decode_checkpoint(codec.to_json(value))) is set


def test_stable_set_order_does_not_depend_on_earlier_iteration():
    """`StableSet` is a set whose iteration order is the same in every process. Two are built from
    the same items, and only one of them is iterated. After the same item is added to both, they
    iterate in the same order.
    """
    read, unread = StableSet("bd"), StableSet("bd")
    assert list(read) == ["b", "d"]
    for each in (read, unread):
        each.add("a")
    assert list(read) == list(unread)


def test_stable_set_behaves_like_a_set():
    """`StableSet` is a set whose iteration order is the same in every process. After each of 500
    random `add`, `discard` and `pop` calls, it has the same items as a plain set that got the same
    changes. Copying or pickling it gives a plain set.
    """
    random = Random(69)
    stable, plain = StableSet(WORDS[:8]), set(WORDS[:8])
    for _ in range(500):
        if (method := random.choice(["add", "add", "discard", "pop"])) != "pop":
            getattr(stable, method)(word := random.choice(WORDS))
            getattr(plain, method)(word)
        elif plain:
            plain.remove(stable.pop())
        assert sorted(stable) == sorted(plain)
    assert type(pickle.loads(pickle.dumps(stable))) is type(copy.copy(stable)) is set
    with pytest.raises(KeyError):
        StableSet().pop()


PROGRAM = """
from alkstore_core import App, current_job
from alkstore_core.sync import SyncStore
from alkstore_mem import MemStore
from alkstore_mem.testing import drain

with SyncStore(MemStore()) as store:
    app, words = App(store), set("abcdefgh")

    @app.task(name="child")
    def child() -> set[str]:
        return words

    @app.workflow(name="flow", keep_result=60)
    def flow(given: set[str]) -> list[str]:
        job = current_job()
        sets = given, job.step_sync("step", child), job.call_sync("call", child.bind())
        return ["".join(each) for each in (*sets, job.wait_for_sync("go", frozenset[str]))]

    ref = flow.enqueue_sync(words)
    ref.signal_sync("go", sorted(words))
    drain(app)
    print(*ref.result_sync())
"""


@pytest.mark.slow
@pytest.mark.parametrize("seed", ["1", "2"])
def test_sets_in_a_workflow_are_sorted_under_any_hash_seed(seed):
    """A workflow receives sets of strings in four ways: as its argument, from a step, from a child
    job and in a signal. Each set iterates in sorted order, whatever the value of `PYTHONHASHSEED`.
    """
    env = os.environ | {"PYTHONHASHSEED": seed}
    output = subprocess.check_output([sys.executable, "-c", PROGRAM], env=env, text=True)
    assert output.split() == ["abcdefgh"] * 4
