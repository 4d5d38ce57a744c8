"""Format properties and reports for the terminal and as Markdown."""

from __future__ import annotations

from collections import Counter
from typing import TYPE_CHECKING

from rich.table import Table

from alkstore_contract._report.verdict import INTERRUPTED, UNSELECTED, gist, limitation

if TYPE_CHECKING:
    from collections.abc import Iterable, Mapping

    from alkstore_contract._report.schema import Report
    from alkstore_contract.properties import Property

_COLUMNS = ("held", "failed", "missing", "inapplicable")
_STATUS_TEXTS = {
    "conforms": "conforms: every property held",
    "does-not-conform": "does not conform",
    "incomplete": "incomplete: this run cannot certify the engine",
}


def properties_table(properties: Iterable[Property]) -> Table:
    """Format the list of properties for a terminal."""
    table = Table("property", "promise", "decided", "since", "needs")
    table.columns[0].no_wrap = True
    for prop in properties:
        table.add_row(prop.id, prop.sentence, prop.decided, prop.since, prop.needs)
    return table


def properties_markdown(properties: Iterable[Property]) -> str:
    """Format the list of properties for the documentation."""
    rows = [
        f"| `{p.id}` | {_cell(p.sentence)} | {_cell(p.decided)} | {p.since} | {p.needs or ''} |"
        for p in properties
    ]
    head = ["| Property | Promise | Decided | Since | Needs |", "|---|---|---|---|---|"]
    return "\n".join([*head, *rows]) + "\n"


def heading(report: Report) -> str:
    """Return the engine's name, version and contract, and the groups that it lacks, as one line."""
    engine = report.canonical["engine"]
    named = f"{engine['name']} {engine['version']}" if engine else "no engine"
    without = "".join(f", without {group}" for group in report.canonical["without"])
    return f"{named}, contract {report.canonical['contract']}{without}"


def status(report: Report) -> str:
    """Return the verdict as one line."""
    if report.verdict == "conforms" and (without := report.canonical["without"]):
        return f"conforms: {limitation(without, len(report.in_state('inapplicable')))}"
    return _STATUS_TEXTS[report.verdict]


def inapplicable(report: Report) -> list[str]:
    """Return a line that names the properties which did not apply, if there are any."""
    ids = report.in_state("inapplicable")
    return [f"{limitation(report.canonical['without'], len(ids))}: {', '.join(ids)}"] if ids else []


def summary_table(report: Report) -> Table:
    """Return a table that counts the properties in each state, per selected mechanism."""
    outcomes, whys = report.canonical["outcomes"], report.run["whys"]
    shown = {"all"} | {id_.partition(".")[0] for id_ in outcomes if whys.get(id_) != UNSELECTED}
    table = Table("mechanism", title=heading(report), title_justify="left")
    for column in _columns(report):
        table.add_column(column, justify="right")
    for mechanism, counts in _counts(report).items():
        if mechanism in shown:
            table.add_row(mechanism, *(str(count or "") for count in counts))
    return table


def groups_table(report: Report) -> Table:
    """Return a table of the engine's optional groups."""
    table = Table("optional group", "implemented", "missing")
    for row in _groups(report):
        table.add_row(*row)
    return table


def wanting_table(report: Report, manifest: Mapping[str, Property]) -> Table:
    """Return a table of the failed and missing properties."""
    table = Table("property", "promise", "what happened", show_lines=True)
    table.columns[0].no_wrap = True
    for id_, state, why in wanting(report):
        table.add_row(id_, manifest[id_].sentence, f"{state}: {why}")
    return table


def wanting(report: Report) -> list[tuple[str, str, str]]:
    """Return the id, state and reason of each failed or missing property, failures first."""
    whys = report.run["whys"]
    found = [
        (id_, outcome["state"], gist(whys.get(id_, "")))
        for id_, outcome in report.canonical["outcomes"].items()
        if outcome["state"] in ("failed", "missing")
        and whys.get(id_) not in (UNSELECTED, INTERRUPTED)
    ]
    return sorted(found, key=lambda row: (row[1], row[0]))


def report_markdown(report: Report, manifest: Mapping[str, Property]) -> str:
    """Format a report as a Markdown page."""
    canonical = report.canonical
    facts = [f"| {name} | {value} |" for name, value in (canonical["facts"] or {}).items()]
    counts = [f"| {name} | {' | '.join(map(str, row))} |" for name, row in _counts(report).items()]
    notes = [*canonical["reasons"], *inapplicable(report)]
    groups = [f"| {' | '.join(row)} |" for row in _groups(report)]
    wrong = [
        f"| `{id_}` | {_cell(manifest[id_].sentence)} | {state}: {_cell(why)} |"
        for id_, state, why in wanting(report)
    ]
    lines = [
        f"# {heading(report)}",
        "",
        f"**{status(report)}.**",
        "",
        *(f"* {_cell(reason)}" for reason in notes),
        *([""] if notes else []),
        *_block("| Fact | Value |", facts),
        *_block(f"| Mechanism | {' | '.join(_columns(report)).title()} |", counts),
        *_block("| Optional group | Implemented | Missing |", groups),
        *_block("| Property | Promise | What happened |", wrong),
    ]
    return "\n".join(lines).rstrip() + "\n"


def _block(head: str, rows: list[str]) -> list[str]:
    rule = "|---" * (head.count("|") - 1) + "|"
    return [head, rule, *rows, ""] if rows else []


def _columns(report: Report) -> tuple[str, ...]:
    return _COLUMNS if report.canonical["without"] else _COLUMNS[:-1]


def _counts(report: Report) -> dict[str, list[int]]:
    counts: dict[str, Counter[str]] = {}
    for id_, outcome in report.canonical["outcomes"].items():
        counts.setdefault(id_.partition(".")[0], Counter())[outcome["state"]] += 1
    counts["all"] = sum(counts.values(), Counter())
    return {name: [c[state] for state in _columns(report)] for name, c in counts.items()}


def _groups(report: Report) -> list[tuple[str, str, str]]:
    groups = report.run["groups"]
    return [
        (name, each["implemented"], ", ".join(each["missing"])) for name, each in groups.items()
    ]


def _cell(text: str) -> str:
    return " ".join(text.replace("|", "\\|").split())
