"""Time limits, the order of properties, and the summaries of failures."""

import asyncio

import pytest
from attrs import evolve
from sabotage import SabotagedHarness, Saboteur, primitive

from alkstore_contract import UnmetError, manifest
from alkstore_contract._report.verdict import gist
from alkstore_contract._runner.execute import run
from alkstore_contract._time_limits import VARIABLE, within
from alkstore_contract.cli import main
from alkstore_contract.harness import load_harness
from alkstore_contract.properties import quickest_first


def summary(function, seconds=30):
    """Run a function as a property, and return the summary of its failure."""
    prop = evolve(manifest()["tasks.typed"], function=function, sentence="X.", seconds=seconds)
    return gist(run(load_harness("mem"), prop).error or "")


def test_the_scale_extends_time_limits(monkeypatch):
    """A property exceeds its own time limit and that of one step. Once scaled, it passes."""

    async def slow(case):
        async with within(0.01, "an answer"):
            await asyncio.sleep(0.05)

    monkeypatch.delenv(VARIABLE, raising=False)
    assert "expected an answer within 0.01 s" == summary(slow)
    assert "it did not end within 0.005 s; expected: X." == summary(slow, 0.005)
    monkeypatch.setenv(VARIABLE, "5000")
    assert not summary(slow, 0.005)


@pytest.mark.parametrize("text", ["fast", "0.5", "nan", "inf"])
def test_an_invalid_scale_is_a_usage_error(text, monkeypatch, capsys):
    """With a scale that is not a finite number of at least 1, `run` names it and exits with 2."""
    monkeypatch.setenv(VARIABLE, text)
    assert 2 == main(["run", "mem"])
    assert f"{VARIABLE} must be a number of at least 1, not {text!r}" in capsys.readouterr().err


@pytest.mark.parametrize(
    ("error", "got"),
    [
        (TimeoutError(), "TimeoutError"),
        (OSError("deadlock\n(see the manual)"), "OSError: deadlock"),
        (ExceptionGroup("tasks", [KeyError(1)]), "KeyError: 1"),
        (UnmetError("these calls:\n  claim()\n    no job"), "no job"),
    ],
)
def test_a_summary_says_what_was_expected(error, got):
    """Whatever error ends a property, its summary gives both the error and the guarantee."""

    async def failing(case):
        raise error

    assert f"{got}; expected: X." == summary(failing)


@pytest.mark.slow
def test_a_stuck_worker_fails_its_property():
    """An engine cannot save outcomes. The property fails at its time limit instead of hanging."""
    harness = SabotagedHarness(Saboteur(primitive("settle", lambda *_, **__: 1 / 0)))
    assert "did not end" in run(harness, evolve(manifest()["tasks.typed"], seconds=1)).error


def test_quick_properties_run_first():
    """Small properties come before large ones, those with processes, and the model's."""
    order = quickest_first(manifest().values())
    assert ["quick", "process", "model"] == list(dict.fromkeys(prop.group for prop in order))
    assert order.index(manifest()["widths.ids"]) < order.index(manifest()["sizes.jobs"])
