"""The progress output of a conformance run."""

import io

import pytest
from rich.console import Console

from alkstore_contract._runner.execute import Outcome
from alkstore_contract._runner.progress import Progress


def held(id_):
    """Return the outcome of a property that held."""
    return Outcome(id=id_, digest="d", cases=1, seconds=0.0, error=None)


def shown(*told, terminal=False, total=20):
    """Return what is shown after some properties have ended."""
    file = io.StringIO()
    console = Console(file=file, force_terminal=terminal, width=100)
    with Progress(console, total) as progress:
        for id_, what in told:
            progress.tell(id_, what)
    return file.getvalue()


def test_without_a_terminal_progress_is_printed_in_tenths():
    """Twenty contract properties are checked while the output is not a terminal. A progress
    line is printed after every second property, which makes ten lines.
    """
    said = shown(*((f"a.p{n}", held(f"a.p{n}")) for n in range(20)))
    # Older releases of rich end with an empty line.
    lines = said.rstrip("\n").split("\n")
    assert [f"{n} of 20 run, 0 did not hold" for n in range(2, 22, 2)] == lines


def test_a_terminal_gets_a_progress_bar():
    """While contract properties are checked on a terminal, a progress bar shows how many are
    done and the id of the latest one. The bar is erased at the end.
    """
    said = shown(("a.one", held("a.one")), terminal=True, total=2)
    assert "a.one" in said
    assert "1/2" in said
    assert "did not hold" not in said
    assert said.endswith("\x1b[2K")


def test_a_long_reason_is_not_wrapped():
    """A contract property could not be run, and the reason is wider than the console. The progress
    output still prints the reason on one line.
    """
    why = " ".join(["because of this"] * 20)
    assert f"missing: a.one: {why}\n" in shown(("a.one", why))


@pytest.mark.parametrize("terminal", [True, False])
def test_failed_and_missing_properties_are_printed(terminal):
    """One contract property fails, and another has no result because its process ended. The
    progress output names the first as "failed" and the second as "missing", each with its
    reason.
    """
    wrong = Outcome(id="a.one", digest="d", cases=0, seconds=0.0, error="T\nValueError: no\n")
    said = shown(("a.one", wrong), ("a.two", "its process ended: status 0"), terminal=terminal)
    assert "failed: a.one: ValueError: no" in said
    assert "missing: a.two: its process ended: status 0" in said
