"""`judge` derives a run's verdict from the expected properties and the recorded outcomes."""

import pytest

from alkstore_contract import manifest
from alkstore_contract._report.verdict import Expected, Standing, expectations, gist, judge
from alkstore_contract._runner.execute import Outcome

EXPECTED = {"a.one": Expected(digest="d1", cases=1), "a.two": Expected(digest="d2", cases=3)}


def outcome(id_="a.one", digest="d1", cases=1, error=None):
    """Return the record of a property that held, unless told otherwise."""
    return Outcome(id=id_, digest=digest, cases=cases, seconds=0.0, error=error)


BOTH = [outcome(), outcome("a.two", "d2", 3)]


def test_all_properties_passing_conforms():
    """`judge` is given a passing result for every contract property. It rates the run
    "conforms".
    """
    verdict = judge(EXPECTED, BOTH)
    assert "conforms" == verdict.status
    assert ["a.one", "a.two"] == list(verdict.in_state("held"))


def test_duplicate_outcomes_still_conform():
    """`judge` is given two identical passing results for every contract property. It still
    rates the run "conforms".
    """
    assert "conforms" == judge(EXPECTED, BOTH + BOTH).status


@pytest.mark.parametrize(
    ("second", "why"),
    [
        ([], "did not run"),
        ([outcome("a.two", "other", 3)], "source differs"),
        ([outcome("a.two", "d2", 2)], "2 of its 3 cases"),
        ([outcome("a.two", "d2", 3), outcome("a.two", "other", 3)], "source differs"),
    ],
    ids=["not run", "another source", "not all cases", "once another source"],
)
def test_a_missing_or_mismatched_outcome_is_incomplete(second, why):
    """`judge` rates a run of the contract suite from its results. One property did not run, ran
    with altered source code, or ran on only some of its inputs. `judge` rates the run "incomplete",
    and gives that reason.
    """
    verdict = judge(EXPECTED, [outcome(), *second])
    assert "incomplete" == verdict.status
    (missing,) = verdict.in_state("missing").values()
    assert why in missing.why


def test_a_failure_outweighs_other_results_for_the_same_property():
    """`judge` is given three conflicting results for the same contract property: passed, failed and
    skipped. It counts the property as failed, and rates the run "does-not-conform".
    """
    verdict = judge(EXPECTED, [outcome(), outcome(error="wrong")], lost={"a.one": "skipped"})
    assert "does-not-conform" == verdict.status
    assert Standing(state="failed", cases=1, why="wrong") == verdict.standings["a.one"]


def test_a_property_whose_process_died_makes_the_run_incomplete():
    """A contract property has a passing result, but `judge` is also told that the process which
    checked it ended unexpectedly. `judge` rates the run "incomplete".
    """
    verdict = judge(EXPECTED, BOTH, lost={"a.two": "its process ended"})
    assert "incomplete" == verdict.status
    assert "its process ended" == verdict.standings["a.two"].why


def test_a_problem_with_the_whole_run_makes_it_incomplete():
    """`judge` is given a passing result for every contract property. It is also told of a problem
    with the run as a whole: the user asked for only a selection of the properties. It rates the run
    "incomplete".
    """
    assert "incomplete" == judge(EXPECTED, BOTH, reasons=["selected"]).status


@pytest.mark.parametrize(
    ("without", "results", "state", "status"),
    [
        (["tasks"], [], "inapplicable", "conforms"),
        ([], [], "missing", "incomplete"),
        (["tasks"], [outcome("a.tasks", error="wrong")], "failed", "does-not-conform"),
    ],
)
def test_only_a_missing_group_excuses_a_property(without, results, state, status):
    """A property that needs tasks may go untested on an engine without them, but may not fail."""
    expected = EXPECTED | {"a.tasks": Expected(digest="d1", cases=1, needs="tasks")}
    verdict = judge(expected, BOTH + results, without=without)
    assert (state, status) == (verdict.standings["a.tasks"].state, verdict.status)


def test_an_unknown_property_is_incomplete():
    """Every contract property has passed, but `judge` is also given a result for a property
    that the suite does not have. It rates the run "incomplete", and names the unknown property.
    """
    verdict = judge(EXPECTED, [*BOTH, outcome("b.three")])
    assert "incomplete" == verdict.status
    assert ("b.three is not a property of this suite",) == verdict.reasons


def test_an_empty_run_is_incomplete():
    """`judge` is given no results at all. It rates the run "incomplete", and counts no contract
    property as passed.
    """
    verdict = judge(EXPECTED, [])
    assert "incomplete" == verdict.status
    assert {} == verdict.in_state("held")


def test_gist_returns_the_exception_message():
    """Given the text of a traceback, `gist` returns only the exception's message from the last
    line.
    """
    told = (
        "Traceback (most recent call last):\n  File …\nalkstore_contract.expect.UnmetError: gone\n"
    )
    assert "gone" == gist(told)
    assert not gist("")


def test_expectations_have_digest_and_case_count():
    """`expectations` describes what a complete run must cover. For each contract property, it
    returns a hash of the property's code and the number of inputs to check.
    """
    prop = manifest()["names.empty"]
    assert Expected(digest=prop.digest, cases=3) == expectations({"x": prop})["x"]
