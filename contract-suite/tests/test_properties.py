"""Registering properties, and the digests that identify their source."""

import functools
import inspect
import json
import subprocess
import sys

import attrs
import pytest

from alkstore_contract import manifest
from alkstore_contract.conformance import __all__ as tests
from alkstore_contract.properties import Property, prop


async def real(case):
    """It does something."""
    await case.store()


async def emptied(case):
    """It does something."""


def made(function, cases=()):
    """Return a property around a function."""
    return Property(
        id="x.y",
        sentence="It does something.",
        decided="Names",
        since="1.0",
        group="quick",
        cases=cases,
        seconds=1.0,
        function=function,
    )


def test_a_digest_depends_on_the_source_and_the_cases():
    """A contract property's digest is a hash that identifies its code. Changing the function's body
    or its list of cases changes the digest.
    """
    digests = {made(real).digest, made(emptied).digest, made(real, (1,)).digest}
    assert 3 == len(digests)


def test_replacing_the_code_object_changes_the_digest():
    """A contract property's digest is a hash that identifies its code. Replacing the `__code__`
    of the property's function changes the digest.
    """

    async def victim(case):
        await case.store()

    before = made(victim)
    digest = before.digest
    victim.__code__ = emptied.__code__
    assert digest != before.digest


def test_a_wrapper_changes_the_digest():
    """A contract property's function is replaced by an empty one that copies its name with
    `functools.wraps`. The property's digest, a hash of its code, changes all the same.
    """

    @functools.wraps(real)
    async def wrapper(case):
        pass

    assert made(real).digest != made(wrapper).digest


@pytest.mark.slow
def test_a_function_without_source_gets_a_distinct_digest():
    """A contract property's function is created with `exec`, so it has no source file. The
    property still gets a digest (a hash of its code), which differs from that of every real
    property.
    """
    namespace = {}
    exec("async def conjured(case): pass", namespace)
    assert made(namespace["conjured"]).digest not in {p.digest for p in manifest().values()}


@pytest.mark.slow
def test_digests_are_stable():
    """Each contract property's digest (a hash of its code) is the same when another Python
    process, with a random hash seed, computes it.
    """
    listed = subprocess.run(
        [sys.executable, "-R", "-m", "alkstore_contract.cli", "list", "--json"],
        check=True,
        capture_output=True,
        text=True,
    )
    there = {entry["id"]: entry["digest"] for entry in json.loads(listed.stdout)}
    assert {id_: p.digest for id_, p in manifest().items()} == there


def test_each_property_has_one_pytest_test():
    """The suite generates as many pytest tests as it has contract properties, and names them after
    the properties: `names.empty` becomes `test_names_empty`.
    """
    assert len(manifest()) == len(set(tests))
    assert "test_names_empty" in tests


def test_only_model_properties_are_synchronous():
    """The contract properties that compare an engine with the reference model are plain `def`
    functions. All other properties are `async def`.
    """
    loops = {i for i, p in manifest().items() if not inspect.iscoroutinefunction(p.function)}
    assert {i for i, p in manifest().items() if p.group == "model"} == loops


@pytest.mark.parametrize(
    ("id_", "sentence", "cases"),
    [
        ("Upper.case", "A sentence.", None),
        ("alone", "A sentence.", None),
        ("names.empty", "A sentence.", None),
        ("x.sentence", "no full stop", None),
        ("x.cases", "A sentence.", ()),
    ],
)
def test_an_invalid_property_is_rejected(id_, sentence, cases):
    """The `prop` decorator registers a contract property. It raises `ValueError` if the id is
    malformed or already taken, if the docstring lacks a full stop, or if the list of cases is
    empty.
    """
    assert manifest()

    async def function(case, value=None):
        pass

    function.__doc__ = sentence
    with pytest.raises(ValueError, match=id_):
        prop(id_, decided="Names", cases=cases)(function)


def test_a_property_is_immutable():
    """Assigning to the `function` attribute of a registered contract property raises
    `FrozenInstanceError`.
    """
    with pytest.raises(attrs.exceptions.FrozenInstanceError):
        manifest()["names.empty"].function = emptied
