"""Compute the verdict by comparing a run's outcomes with the contract's properties."""

from __future__ import annotations

from typing import TYPE_CHECKING, Literal

from attrs import frozen

if TYPE_CHECKING:
    from collections.abc import Iterable, Mapping, Sequence

    from alkstore_contract._runner.execute import Outcome
    from alkstore_contract.properties import Property

State = Literal["held", "failed", "missing", "inapplicable"]
Status = Literal["conforms", "does-not-conform", "incomplete"]

UNSELECTED = "it was not selected"
INTERRUPTED = "the run was interrupted before it ended"


@frozen(kw_only=True)
class Expected:
    """What a property's outcome must report to count as passed.

    `digest` is the hash of the test's source code, and `cases` is the number of its test cases.
    """

    digest: str
    cases: int
    needs: str | None = None
    """The optional group without which the property does not apply."""


@frozen(kw_only=True)
class Standing:
    """The status of one property after a run."""

    state: State
    cases: int
    why: str | None = None
    """The property's error, or why it has no valid result. `None` otherwise."""


@frozen(kw_only=True)
class Verdict:
    """The overall result, and the status of every property."""

    status: Status
    standings: Mapping[str, Standing]
    """The status of each expected property, by id."""

    reasons: tuple[str, ...]
    """The reasons why the run is incomplete, other than missing properties."""

    without: tuple[str, ...]
    """The optional groups that the engine lacks, and whose properties are `inapplicable`."""

    def in_state(self, state: State) -> dict[str, Standing]:
        """Return the properties that have the given state, by id."""
        return {id_: s for id_, s in self.standings.items() if s.state == state}


def expectations(manifest: Mapping[str, Property]) -> dict[str, Expected]:
    """Return each property's source digest and number of cases.

    Call this only in a process that has run no engine code, which could have patched the suite.
    """
    return {i: Expected(digest=p.digest, cases=p.runs, needs=p.needs) for i, p in manifest.items()}


def judge(
    expected: Mapping[str, Expected],
    outcomes: Iterable[Outcome],
    *,
    lost: Mapping[str, str] | None = None,
    reasons: Sequence[str] = (),
    without: Sequence[str] = (),
) -> Verdict:
    """Compute the verdict of a run from its outcomes.

    `lost` maps each property that was skipped or crashed to the reason. Any other property passes
    ("held") if it has at least one outcome, and each outcome reports all cases, the expected source
    digest and no error. A property without outcomes that needs a group in `without` does not apply.

    Any error makes the verdict `does-not-conform`. Otherwise a missing property or any entry in
    `reasons` makes the verdict `incomplete`.
    """
    records: dict[str, list[Outcome]] = {}
    for outcome in outcomes:
        records.setdefault(outcome.id, []).append(outcome)
    unknown = sorted(records.keys() - expected.keys())
    reasons = [*reasons, *(f"{id_} is not a property of this suite" for id_ in unknown)]
    lost = lost or {}
    standings = {
        id_: Standing(state="inapplicable", cases=0)
        if wanted.needs in without and id_ not in records
        else _standing(wanted, records.get(id_, []), lost.get(id_))
        for id_, wanted in sorted(expected.items())
    }
    states = {standing.state for standing in standings.values()}
    status: Status = "conforms"
    if "failed" in states:
        status = "does-not-conform"
    elif states - {"inapplicable"} != {"held"} or reasons:
        status = "incomplete"
    return Verdict(status=status, standings=standings, reasons=tuple(reasons), without=(*without,))


def _standing(expected: Expected, records: list[Outcome], lost: str | None) -> Standing:
    cases = min((record.cases for record in records), default=0)
    for record in records:
        if record.error is not None:
            return Standing(state="failed", cases=record.cases, why=record.error)
    why = lost
    if why is None and not records:
        why = "it did not run"
    if why is None and any(record.digest != expected.digest for record in records):
        why = "the test is not the suite's own property: its source differs"
    if why is None and any(record.cases != expected.cases for record in records):
        why = f"{cases} of its {expected.cases} cases ran"
    return Standing(state="held" if why is None else "missing", cases=cases, why=why)


def limitation(without: Sequence[str], count: int) -> str:
    """Say which groups an engine lacks, and that `count` properties therefore did not apply."""
    return f"the engine has no {' and no '.join(without)}, so {count} properties did not apply"


def gist(why: str) -> str:
    """Return the last line of a traceback, without the `UnmetError` prefix."""
    lines = [line for line in why.strip().splitlines() if line[:1].strip()]
    return lines[-1].removeprefix("alkstore_contract.expect.UnmetError: ") if lines else ""
