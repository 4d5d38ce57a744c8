"""Compare alkstore with other job queues, and write the results as JSON, Markdown and SVG."""

import argparse
import json
import os
import sys
import time
from contextlib import ExitStack, nullcontext
from pathlib import Path
from typing import Any

from benchmarks import options
from benchmarks.databases import Factory, databases
from benchmarks.peers import render
from benchmarks.peers.catalog import LOWER_IS_BETTER, OURS, REQUIREMENTS, ROWS, Row
from benchmarks.peers.environments import (
    ROOT,
    CommandError,
    Library,
    default_python,
    installed,
    run,
)
from benchmarks.peers.redis_server import redis_databases
from benchmarks.proxy import hosted

DESCRIBE = "import json, benchmarks.databases as d; print(json.dumps(d.machine()))"


def _measure(
    rows: list[Row],
    libraries: dict[str, Library],
    factories: dict[str, Factory],
    document: dict[str, Any],
) -> None:
    """Add the rows that are measured together. Each round starts with a different entrant."""

    def entrants(row: Row) -> list[tuple[str, str, str | None, str]]:
        names = [name for name in (*OURS, *row.peers) if name in libraries]
        measure = row.part_of or row.measure
        return [(name, row.database(name), row.durability(name), measure) for name in names]

    results: dict[Any, list[Any]] = {entrant: [] for row in rows for entrant in entrants(row)}
    for number in range(document["rounds"]):
        order = list(results)
        first = number % max(1, len(order))
        for entrant in order[first:] + order[:first]:
            name, database, durability, measure = entrant
            start, label = time.perf_counter(), f"{name} on {database}"
            reach = hosted if "hosted" in rows[0].groups else nullcontext
            # Django needs Postgres even if the jobs are stored elsewhere.
            separate = "web" in rows[0].groups and database != "postgres"
            site = factories["postgres"] if separate else nullcontext
            with factories[database]() as direct, reach(direct) as url, site() as site_url:
                try:
                    request = (measure, url, durability, document["scale"], site_url)
                    results[entrant].append(libraries[name].measure(*request))
                except CommandError as error:
                    document["failed"][f"{label} in {measure}"] = str(error)
                    del results[entrant]
            seconds = time.perf_counter() - start
            print(f"{measure}, round {number + 1}: {label} ({seconds:.1f} s)", file=sys.stderr)
    for row in rows:
        rounds = {
            entrant[0]: [each[row.measure] if isinstance(each, dict) else each for each in figures]
            for entrant in entrants(row)
            if (figures := results.get(entrant))
        }
        document["rows"].append(
            {
                "name": row.name,
                "title": row.title,
                "unit": row.unit,
                "lower_is_better": row.unit in LOWER_IS_BETTER,
                "synchronous": {name: row.durability(name) for name in rounds},
                "rounds": rounds,
                "against": row.against and f"{row.engine}-{row.against}",
            }
        )


def _compare(rows: list[Row], args: argparse.Namespace) -> dict[str, Any]:
    os.environ.pop("PYTHONDONTWRITEBYTECODE", None)  # Otherwise every process compiles again.
    python = args.python or default_python()
    peers = {name for row in rows for name in row.peers if not args.peer or name in args.peer}
    document: dict[str, Any] = {"rounds": args.rounds, "scale": args.scale, "rows": []}
    document |= {"unavailable": {}, "failed": {}}
    with ExitStack() as stack:
        libraries = {}
        for name in (*(OURS if args.baseline else ["alkstore"]), *sorted(peers)):
            print(f"Installing {name}", file=sys.stderr)
            site = any("web" in row.groups and name in (*OURS, *row.peers) for row in rows)
            try:
                library = installed(name, python, args.baseline, site=site)
                libraries[name] = stack.enter_context(library)
            except CommandError as error:
                if name in OURS:
                    sys.exit(f"cannot install {name}: {error}")
                document["unavailable"][name] = str(error)
        document["versions"] = {name: library.version for name, library in libraries.items()}
        document["environment"] = json.loads(run(libraries["alkstore"].python, "-c", DESCRIBE))
        factories = {}
        users = {(row.database(name), name) for row in rows for name in (*OURS, *row.peers)}
        for kind in sorted({kind for kind, name in users if name in libraries}):
            try:
                server = redis_databases() if kind == "redis" else databases(kind)
                factories[kind], settings = stack.enter_context(server)
            except CommandError as error:
                for name in {name for used, name in users if used == kind} & libraries.keys():
                    document["unavailable"][name] = str(error)
                    del libraries[name]
            else:
                document["environment"] |= settings
        measurements: dict[str, list[Row]] = {}
        for row in rows:
            measurements.setdefault(row.part_of or row.against or row.measure, []).append(row)
        for group in measurements.values():
            _measure(group, libraries, factories, document)
    order = [row.name for row in rows]
    document["rows"].sort(key=lambda row: order.index(row["name"]))
    return document


def main() -> int:
    """Run the comparison. Return 1 if a measurement of an installed library failed."""
    parser = argparse.ArgumentParser(prog="python -m benchmarks.peers", description=__doc__)
    add = parser.add_argument
    add("--baseline", metavar="COMMIT", help="also measure alkstore at this commit")
    add("--peer", action="append", choices=[*REQUIREMENTS, "none"], help="can be repeated")
    add("--python", help="the interpreter for all libraries (default: 3.12 or newer if found)")
    add("--out", type=Path, default=ROOT / ".tox/bench", help="output directory (%(default)s)")
    add("--render", type=Path, metavar="JSON", help="use saved results instead of measuring")
    args = options.parse(parser)
    if args.list:
        print("\n".join(f"{row.name:25} {', '.join(row.groups):16} {row.title}" for row in ROWS))
        return 0
    keys = [{row.name, row.engine, *row.groups} for row in ROWS]
    if unknown := set(args.only or ()).difference(*keys):
        parser.error(f"unknown workload {min(unknown)!r}; see --list")
    rows = [r for r, k in zip(ROWS, keys, strict=True) if not args.only or k & set(args.only)]
    args.out.mkdir(parents=True, exist_ok=True)
    document = json.loads(args.render.read_text()) if args.render else _compare(rows, args)
    (args.out / "peers.json").write_text(json.dumps(document, indent=2) + "\n")
    (args.out / "peers.md").write_text(render.markdown(document), encoding="utf-8")
    (args.out / "peers.svg").write_text(render.svg(document), encoding="utf-8")
    print(render.markdown(document))
    print(f"Wrote peers.json, peers.md and peers.svg to {args.out}")
    return int(bool(document["failed"]))


if __name__ == "__main__":
    sys.exit(main())
