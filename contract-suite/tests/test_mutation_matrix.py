"""The mutation matrix, run on a fake suite whose mutant table has every kind of mistake."""

from __future__ import annotations

import asyncio
import functools
import traceback

import pytest
from matrix import Matrix, Seen
from matrix import main as run_matrix
from matrix_worker import is_mistaken
from workers import Task, run_tasks

from alkstore_core import DatabaseError

pytestmark = pytest.mark.slow


CUT = {"quick": 0.5, "process": 15.0, "model": 5.0, "again": 1.0}


@functools.cache
def seen_in_full():
    """One run of the fake subject's whole matrix, and the faults it found."""
    matrix = Matrix("fake_subject", cut=CUT)
    return matrix.run(matrix.chosen([]), full=True)


@pytest.mark.parametrize(
    "fault",
    [
        "streams.order: its property still holds",
        "streams.claims: lists streams.order, which holds",
        "claims.order: also fails streams.claims, which is not listed",
        "streams.broken: its property was not run",
    ],
)
def test_each_mistake_of_a_table_is_reported(fault):
    """`Matrix` runs mutants (deliberate engine faults) against a fake contract suite. Each
    mutant declares the properties that it breaks, and four of these declarations are wrong on
    purpose. `Matrix` reports each of the four.
    """
    _, faults = seen_in_full()
    assert fault in faults


def test_only_mutants_with_planted_mistakes_are_reported():
    """`Matrix` runs mutants (deliberate engine faults) against a fake contract suite, and checks
    that each breaks the properties that it declares. Four of the mutants are set up to fail that
    check. `Matrix` complains about those four, and about no others.
    """
    _, faults = seen_in_full()
    others = {fault.partition(":")[0] for fault in faults}
    assert others == {"streams.order", "streams.claims", "claims.order", "streams.broken"}
    broken = {
        fault.removesuffix(": it is broken")
        for fault in faults
        if fault.startswith("streams.broken:")
    }
    assert broken == {
        "streams.broken: its property was not run",
        "streams.broken: fails on the unsabotaged mem: alkstore_contract.expect.UnmetError",
        "streams.broken: fails on the unsabotaged sqlite: alkstore_contract.expect.UnmetError",
    }


@pytest.mark.parametrize(
    ("id_", "error"),
    [
        ("locks.taken", "did not end within 0.5 s"),
        ("locks.fenced", "did not end within 0.5 s"),
        ("locks.renewed", "its process ended (3)"),
    ],
)
def test_a_hang_or_crash_counts_as_a_failure(id_, error):
    """A mutant (a deliberate engine fault) makes a contract property's check hang, or ends the
    process that runs the check. The mutant runner `Matrix` records that property as failed,
    with the cause.
    """
    seen, _ = seen_in_full()
    assert error in seen[id_].failed[id_]


def test_a_mutant_applies_in_child_processes():
    """A contract property's check starts a child process that uses the store. A mutant (a
    deliberate engine fault) takes effect in that child too, so the property fails.
    """
    seen, _ = seen_in_full()
    assert "expected 1, got 0" in seen["places.committed"].failed["places.committed"]


def test_only_properties_with_the_same_prefix_run_unless_full():
    """`Matrix` runs mutants (deliberate engine faults) against contract properties. One mutant
    breaks both `claims.order`, its target, and `streams.claims`. With `full=False`, only the
    properties named `claims.*` are run, so only `claims.order` is seen to fail.
    """
    matrix = Matrix("fake_subject", cut=CUT)
    seen, faults = matrix.run(["claims.order"], full=False)
    assert (list(seen["claims.order"].failed), faults) == (["claims.order"], [])


def test_properties_that_never_call_the_mutated_method_are_skipped():
    """A mutant (a deliberate engine fault) changes only the engine's `claim` method. `Matrix`
    counts the contract properties that never call `claim` as passed, without running them.
    """
    seen, _ = seen_in_full()
    ran = {id_ for id_, seconds in seen["claims.count"].held.items() if seconds}
    assert ran == {"claims.count", "claims.order", "streams.claims"} - set(
        seen["claims.count"].failed
    )
    assert seen["claims.count"].held["locks.taken"] == 0.0


def test_the_command_says_whether_a_mutant_breaks_its_property(capsys):
    """`matrix.py --id` runs one mutant (an engine fault that is meant to break one contract
    property). If the property fails as intended, the command says so and exits with 0. If the
    property still holds, it says so and exits with 1.
    """
    assert run_matrix(["--subject", "fake_subject", "--id", "claims.order"]) == 0
    assert "claims.order  fails  (TxSession.claim of" in capsys.readouterr().out
    assert run_matrix(["--subject", "fake_subject", "--id", "streams.order"]) == 1
    assert "streams.order: its property still holds" in capsys.readouterr().out


def test_the_command_lists_properties_without_a_mutant(capsys):
    """`matrix.py --missing` prints the contract properties that have no mutant (a deliberate
    engine fault that breaks them), and exits with 1.
    """
    assert run_matrix(["--subject", "fake_subject", "--missing"]) == 1
    assert capsys.readouterr().out.splitlines()[1] == "locks.forgotten"


def test_run_model_names_the_mutants_it_misses():
    """`Matrix.run_model` runs a fake suite's model-based tests against seven deliberate engine
    faults. The tests catch only two, and the returned complaint names the other five.
    """
    matrix = Matrix("fake_subject", cut=CUT)
    found = ["claims.count", "claims.order"]
    missed = ["locks.fenced", "locks.renewed", "locks.taken", "places.committed", "places.reached"]
    assert matrix.stateful() == sorted([*found, *missed])
    assert matrix.stateful(every=3) == ["claims.count", "locks.renewed", "places.reached"]
    seen, faults = matrix.run_model(matrix.stateful())
    assert sorted(id_ for id_, mine in seen.items() if mine.failed) == found
    assert faults == [f"the model misses 5 of 7: {', '.join(missed)}"]
    assert matrix.run_model(found)[1] == []


def test_a_process_that_cannot_start_is_an_error_at_once():
    """`run_tasks` checks contract properties in child processes. If it is given a suite module
    that does not exist, it raises an error that says a process cannot start.
    """
    with pytest.raises(ExceptionGroup) as raised:
        asyncio.run(run_tasks("no_such_subject", [Task("mem", None, {"a.b": 1.0})], print, jobs=1))
    assert "cannot start" in str(raised.value.exceptions[0])


@pytest.mark.parametrize(
    ("where", "line", "mistaken"),
    [
        ("saboteurs/queues.py", "None.nothing", True),
        ("saboteurs/queues.py", "{}[1]", True),
        ("saboteurs/queues.py", "raise DatabaseError('refused')", False),
        ("suite/queues.py", "None.nothing", False),
    ],
)
@pytest.mark.parametrize(
    "around",
    [
        "{}",
        "try:\n  {}\nexcept Exception: raise OSError",
        "try:\n  {}\nexcept Exception as e: raise ExceptionGroup('several', [e, OSError()])",
    ],
)
def test_a_bug_in_a_mutant_is_recognized(where, line, mistaken, around):
    """A mutant (a deliberate engine fault) has an accidental bug, and raises `KeyError` in its own
    file. Given the traceback, `is_mistaken` returns True. It returns False for a `DatabaseError`
    that a mutant raises on purpose, and for an error in the contract suite's own code.
    """
    code = compile(around.format(line), f"/somewhere/{where}", "exec")
    try:
        exec(code, {"DatabaseError": DatabaseError})
    except Exception:  # noqa: BLE001 - whichever it is
        text = traceback.format_exc()
    assert mistaken == is_mistaken(text)


def test_a_crashed_process_is_a_failure_not_a_mutant_bug():
    """`Seen` collects the results of checking contract properties against a mutant (a deliberate
    engine fault). It is given an error that is not flagged as a bug in the mutant's own code, as
    happens when the checking process crashes. It records an ordinary failure of the property.
    """
    seen = Seen()
    seen.note(Task("mem", "a.b", {"a.b": 1.0}), {"property": "a.b", "error": "x", "seconds": 0.1})
    assert ({}, {"a.b": "x"}) == (seen.mistaken, seen.failed)


def test_a_later_result_replaces_an_earlier_error():
    """`Seen` collects the results of checking contract properties against a deliberately broken
    engine. It is given an error for one property, and then a pass for the same property. The pass
    replaces the error, so no error remains recorded.
    """
    seen, task = Seen(), Task("mem", "a.b", {"a.b": 1.0})
    answer = {"property": "a.b", "seconds": 0.1, "mistaken": True}
    seen.note(task, {**answer, "error": "KeyError: 1"})
    assert {"a.b": "KeyError: 1"} == seen.mistaken
    seen.note(task, {**answer, "error": None, "mistaken": False})
    assert ({}, {}) == (seen.mistaken, seen.failed)
