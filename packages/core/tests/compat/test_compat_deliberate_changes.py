"""The list of deliberate changes accepts exactly the differences that it names."""

import pytest
from connection_table import FORMS
from deliberate_changes import CHANGES, Change, check_differences
from releases import LATEST
from route_probes import PROBES

EXAMPLE = [Change("api", ("first: was removed", "second: was removed"), "A reason.")]
LISTED = ["first: was removed", "second: was removed"]


def test_every_change_names_a_comparison():
    """No test would notice an entry for a comparison that does not exist."""
    names = {"api", "calls", "django", "entry_points", *FORMS}
    names |= {*LATEST.interface("commands"), *(probe.__name__ for probe in PROBES)}
    assert {change.comparison for change in CHANGES} <= names


def test_listed_differences_pass():
    """A comparison passes with all its listed differences, and a sample of it with some."""
    check_differences("api", LISTED, changes=EXAMPLE)
    check_differences("api", LISTED[:1], is_complete=False, changes=EXAMPLE)


@pytest.mark.parametrize(
    ("comparison", "differences", "message"),
    [
        ("api", [*LISTED, "third: was removed"], "third: was removed"),
        ("calls", LISTED, "first: was removed"),
        ("api", LISTED[:1], "remove from deliberate_changes.py.*second"),
    ],
)
def test_other_differences_and_unused_entries_fail(comparison, differences, message):
    """A difference fails unless its own comparison lists it, and so does an unused pattern."""
    with pytest.raises(AssertionError, match=message):
        check_differences(comparison, differences, changes=EXAMPLE)
