"""Generate the Markdown table and the SVG chart from a results document."""

from html import escape
from statistics import median
from typing import Any

from benchmarks.peers.catalog import DATABASES, OURS, TASK_PEERS
from benchmarks.report import number, spread, table


def _medians(row: dict[str, Any]) -> dict[str, float]:
    """Return each library's median, best first."""
    medians = [(name, median(values)) for name, values in row["rounds"].items()]
    return dict(sorted(medians, key=lambda item: item[1], reverse=not row["lower_is_better"]))


def _with_durability(row: dict[str, Any], name: str, text: str) -> str:
    durability = row["synchronous"][name]
    return f"{text}, {durability}" if durability else text


def _figure(row: dict[str, Any], name: str) -> str:
    if name not in row["rounds"]:
        return "not measured"
    return _with_durability(row, name, spread(row["rounds"][name]))


def _ratio(row: dict[str, Any], other: str | None) -> str:
    rounds = row["rounds"]
    if not {"alkstore", other} <= rounds.keys():
        return ""
    if min(*rounds["alkstore"], *rounds[other]) <= 0:  # A count or a difference can be zero.
        return ""
    ratios = [
        theirs / ours if row["lower_is_better"] else ours / theirs
        for ours, theirs in zip(rounds["alkstore"], rounds[other], strict=True)
    ]
    return spread(ratios, "{:.2f}".format)


def _task_table(document: dict[str, Any]) -> str:
    """Return every library's figures in the task rows, or nothing if they were not measured."""
    columns = {
        "hosted-sleep": "Hosted, 0 to 20 ms",
        "hosted-empty": "Hosted, empty",
        "task-sleep": "Local, 0 to 20 ms",
        "task-empty": "Local, empty",
        "task-enqueue": "Local enqueue",
    }
    cells: dict[tuple[str, str], dict[str, str]] = {}
    for row in document["rows"]:
        engine, _, measure = row["name"].partition("-")
        for name in row["rounds"] if measure in columns else ():
            cells.setdefault((name, TASK_PEERS.get(name, engine)), {})[measure] = _figure(row, name)
    lines = [
        [f"{name} on {DATABASES[database]}", *(cells[name, database].get(c, "") for c in columns)]
        for name, database in sorted(cells)
    ]
    return table(["Jobs per second", *columns.values()], lines) + "\n\n" if lines else ""


def _web_table(document: dict[str, Any]) -> str:
    """Return every library's figures in the web rows, or nothing if they were not measured."""
    rows = [row for row in document["rows"] if row["name"].startswith("postgres-web-")]
    names = sorted({name for row in rows for name in row["rounds"]})
    lines = [[row["title"], row["unit"], *(_figure(row, name) for name in names)] for row in rows]
    return table(["Web process", "Unit", *names], lines) + "\n\n" if lines else ""


def _enqueue_targets(document: dict[str, Any]) -> list[str]:
    """Return the ratios of the enqueue rows to the peers that their targets name."""
    peers = {
        "sqlite-task-enqueue": "huey",
        "postgres-task-enqueue": "celery",
        "postgres-web-later-enqueue": "procrastinate",
    }
    return [
        f"{row['title']}, against {peers[row['name']]}: {ratio}."
        for row in document["rows"]
        if (ratio := _ratio(row, peers.get(row["name"])))
    ]


def _row_ratios(document: dict[str, Any]) -> list[str]:
    """Return the ratio of each row that is measured against another."""
    ours = {row["name"]: row["rounds"].get("alkstore") for row in document["rows"]}
    notes = []
    for row in document["rows"]:
        if ours[row["name"]] and (other := ours.get(row.get("against"))):
            ratio = _ratio(row | {"rounds": row["rounds"] | {"other": other}}, "other")
            notes.append(f"{row['title']}, against `{row['against']}`: {ratio}.")
    return notes


def markdown(document: dict[str, Any]) -> str:
    """Return the table, followed by the method, versions, machine and missing libraries."""
    baseline = "baseline" in document["versions"]
    header = ["Workload", "Unit", "alkstore", "Best peer", "Ratio"]
    header += ["Baseline", "Ratio to baseline"] if baseline else []
    lines = []
    for row in document["rows"]:
        best = next((name for name in _medians(row) if name not in OURS), None)
        peer = f"{best} {_figure(row, best)}" if best else "none measured"
        line = [row["title"], row["unit"], _figure(row, "alkstore"), peer, _ratio(row, best)]
        line += [_figure(row, "baseline"), _ratio(row, "baseline")] if baseline else []
        lines.append(line)
    notes = [
        *_enqueue_targets(document),
        *_row_ratios(document),
        "A ratio above 1 favors alkstore. FULL and NORMAL are SQLite's `synchronous` setting.",
        (
            f"Medians and ranges of {document['rounds']} alternating rounds "
            f"at scale {document['scale']:g}, "
            "with 1 KB payloads except in the release rows for tasks."
        ),
    ]
    for key in ("versions", "environment"):
        facts = ", ".join(f"{name} {value}" for name, value in document[key].items())
        notes.append(f"{key.capitalize()}: {facts}.")
    notes += [f"{name} cannot run here: {why}" for name, why in document["unavailable"].items()]
    notes += [f"{name} failed: {why}" for name, why in document["failed"].items()]
    tables = f"{table(header, lines)}\n\n{_task_table(document)}{_web_table(document)}"
    return tables + "".join(f"* {note}\n" for note in notes)


def svg(document: dict[str, Any]) -> str:
    """Return one bar chart per row that has a comparison, in two columns. Bars start at zero."""
    parts, heights = [], [8, 8]
    for row in document["rows"]:
        if len(medians := _medians(row)) <= 1:
            continue
        column = heights.index(min(heights))
        x, y = 16 + 440 * column, heights[column] + 20
        direction = "lower" if row["lower_is_better"] else "higher"
        parts.append(f'<text x="{x}" y="{y}" font-weight="bold">{escape(row["title"])}</text>')
        y += 16
        parts.append(f'<text x="{x}" y="{y}">{escape(row["unit"])}, {direction} is better</text>')
        for name, value in medians.items():
            y += 20
            width = round(220 * value / max(medians.values())) if value > 0 else 0
            color = {"alkstore": "#1f6fb2", "baseline": "#9cc3e4"}.get(name, "#999")
            label = _with_durability(row, name, number(value))
            parts += [
                f'<text x="{x}" y="{y}">{escape(name)}</text>',
                f'<rect x="{x + 90}" y="{y - 12}" width="{width}" height="15" fill="{color}"/>',
                f'<text x="{x + 96 + width}" y="{y}">{escape(label)}</text>',
            ]
        heights[column] = y + 14
    return (
        f'<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 890 {max(heights)}" role="img" '
        'font-family="sans-serif" font-size="13">\n<title>alkstore and other job queues</title>\n'
        '<rect width="100%" height="100%" fill="white"/>\n' + "\n".join(parts) + "\n</svg>\n"
    )
