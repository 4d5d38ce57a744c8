"""A set of objects that hold only numbers is sorted if its order depends on the process."""

import os
import subprocess
import sys
from dataclasses import dataclass, field

import attrs
import pytest

from alkstore_core._tasks.definition import hashes
from alkstore_core._tasks.definition.annotations import codec_of

pytestmark = [pytest.mark.oldest, pytest.mark.interpreter]


@attrs.frozen
class Salted:
    """Its hash includes the name of its class."""

    id: int


@attrs.frozen
class Custom:
    """Its hash is that of a number."""

    id: int

    def __hash__(self):
        return self.id


@dataclass(frozen=True)
class Plain:
    """Its hash is that of a tuple of numbers."""

    id: int


@dataclass(eq=False)
class ByAddress:
    """Its hash differs even between two runs in one process."""

    id: int


@dataclass(frozen=True)
class Nested:
    """Its hash includes a salted one."""

    id: int
    part: Salted = field(default_factory=lambda: Salted(0))


class NestedCustom(Nested):
    """Its hash leaves the salted one out."""

    def __hash__(self):
        return self.id


@pytest.mark.parametrize("is_fixed", [False, True])
@pytest.mark.parametrize("kind", [Salted, Nested, ByAddress, Custom, NestedCustom, Plain])
def test_only_an_order_that_varies_is_replaced(monkeypatch, kind, is_fixed):
    """A job that an earlier release has begun relies on every other order."""
    monkeypatch.setattr(hashes, "SEED_IS_FIXED", is_fixed)
    value = codec_of(set[kind]).decode_checkpoint([{"id": n} for n in range(25, 40)])
    if kind is ByAddress or (kind in {Salted, Nested} and not is_fixed):
        assert [each.id for each in value] == list(range(25, 40))
    else:
        assert type(value) is set


@pytest.mark.slow
@pytest.mark.parametrize(
    ("seed", "flags", "expected"), [("0", [], True), ("random", [], False), ("7", ["-E"], False)]
)
def test_the_seed_is_fixed_only_if_python_uses_it(seed, flags, expected):
    """Python ignores the variable with `-E`."""
    code = f"from {hashes.__name__} import SEED_IS_FIXED; print(SEED_IS_FIXED)"
    env = os.environ | {"PYTHONHASHSEED": seed}
    output = subprocess.check_output([sys.executable, *flags, "-c", code], env=env, text=True)
    assert output.strip() == str(expected)
