"""The checks in `faults.py`, which find mistakes in a table of mutants."""

from __future__ import annotations

import pytest
from faults import faults_of_model, faults_of_saboteur, faults_of_tables
from sabotage import Saboteur, nothing

PROPERTIES = ("a.a", "a.b", "a.c", "a.d", "a.e", "a.f", "a.g")


def saboteur(*also, stateful=True):
    """Return a mutant that lists `also` as other properties that it fails."""
    return Saboteur(nothing("trim", 0), also=dict.fromkeys(also, "because"), stateful=stateful)


def whole(**changes):
    """Return a valid table for all properties, with some entries replaced."""
    return {id_: saboteur() for id_ in PROPERTIES} | changes.pop("entries", {})


def test_a_valid_table_has_no_faults():
    """`faults_of_tables` looks for mistakes in a table that maps contract properties to mutants
    (deliberate engine faults), such as a property without a mutant. Given a correct table, it
    returns an empty list.
    """
    table = whole(entries={"a.a": saboteur("a.b", stateful=False), "a.b": saboteur("a.c")})
    assert faults_of_tables(table, PROPERTIES) == []


@pytest.mark.parametrize(
    ("entries", "fault"),
    [
        ({"a.x": saboteur()}, "a.x: there is no such property"),
        ({"a.a": saboteur("a.x")}, "a.a: also a.x, which is no property"),
        ({"a.a": saboteur("a.a")}, "a.a: lists itself"),
        ({"a.a": saboteur(*PROPERTIES[1:])}, "a.a: fails 6 others, at most 5 are allowed"),
        (
            {"a.a": saboteur("a.b"), "a.b": saboteur("a.a")},
            "a.b: fails exactly what the saboteur of a.a fails",
        ),
        (
            {"a.a": Saboteur(nothing("trim", 0), also={"a.b": " "}, stateful=True)},
            "a.a: also a.b, without a reason",
        ),
        (
            {id_: saboteur(stateful=False) for id_ in PROPERTIES[:4]},
            "3 of 7 saboteurs are stateful, at least half have to be",
        ),
    ],
)
def test_each_mistake_in_a_table_is_reported(entries, fault):
    """A table of mutants (deliberate engine faults) has one mistake, such as an entry for a
    contract property that does not exist. `faults_of_tables` returns one message, which describes
    that mistake.
    """
    assert faults_of_tables(whole(entries=entries), PROPERTIES) == [fault]


def test_a_property_without_a_mutant_is_reported():
    """A table should give each contract property a mutant (a deliberate engine fault). When one
    property's entry is deleted, `faults_of_tables` returns a complaint that names that
    property.
    """
    table = whole()
    del table["a.c"]
    assert faults_of_tables(table, PROPERTIES) == ["a.c: no saboteur"]


@pytest.mark.parametrize(
    ("held", "failed", "faults"),
    [
        (["a.c"], ["a.a", "a.b"], []),
        (["a.a"], ["a.b"], ["a.a: its property still holds"]),
        ([], ["a.b"], ["a.a: its property was not run"]),
        ([], ["a.a", "a.b", "a.c"], ["a.a: also fails a.c, which is not listed"]),
        (["a.b"], ["a.a"], ["a.a: lists a.b, which holds"]),
    ],
)
def test_a_mutant_must_fail_exactly_what_it_lists(held, failed, faults):
    """A mutant (a deliberate engine fault) declares which contract properties it breaks. The
    checker `faults_of_saboteur` is told which properties really failed with that mutant. It reports
    a declared property that did not fail, and a failed property that was not declared.
    """
    assert faults_of_saboteur("a.a", saboteur("a.b"), held, failed) == faults


def test_model_based_tests_may_miss_one_mutant_in_ten():
    """`faults_of_model` checks that the model-based tests catch enough mutants (deliberate engine
    faults). It has no complaint if they caught nine of ten. If they caught only eight, it names the
    two that they missed.
    """
    stateful = [f"a.{number}" for number in range(10)]
    assert faults_of_model(stateful, stateful[1:]) == []
    assert faults_of_model(stateful, stateful[2:]) == ["the model misses 2 of 10: a.0, a.1"]
