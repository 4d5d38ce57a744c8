"""Compare alkstore with other job queues, and write the results as JSON, Markdown and SVG."""

import argparse
import json
import os
import sys
import time
from contextlib import ExitStack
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

DESCRIBE = "import json, benchmarks.databases as d; print(json.dumps(d.machine()))"


def _measure(
    row: Row, libraries: dict[str, Library], database: Factory, document: dict[str, Any]
) -> None:
    """Add a row to the document. Each round starts with a different library."""
    rounds: dict[str, list[float]] = {name: [] for name in (*OURS, *row.peers) if name in libraries}
    for number in range(document["rounds"]):
        names = list(rounds)
        first = number % max(1, len(names))
        for name in names[first:] + names[:first]:
            start = time.perf_counter()
            with database() as url:
                try:
                    request = (row.measure, url, row.durability(name), document["scale"])
                    rounds[name].append(libraries[name].measure(*request))
                except CommandError as error:
                    document["failed"][f"{name} in {row.name}"] = str(error)
                    del rounds[name]
            seconds = time.perf_counter() - start
            print(f"{row.name}, round {number + 1}: {name} ({seconds:.1f} s)", file=sys.stderr)
    document["rows"].append(
        {
            "name": row.name,
            "title": row.title,
            "unit": row.unit,
            "lower_is_better": row.unit in LOWER_IS_BETTER,
            "synchronous": {name: row.durability(name) for name in rounds},
            "rounds": rounds,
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
            try:
                libraries[name] = stack.enter_context(installed(name, python, args.baseline))
            except CommandError as error:
                if name in OURS:
                    sys.exit(f"cannot install {name}: {error}")
                document["unavailable"][name] = str(error)
        document["versions"] = {name: library.version for name, library in libraries.items()}
        document["environment"] = json.loads(run(libraries["alkstore"].python, "-c", DESCRIBE))
        for engine in sorted({row.engine for row in rows}):
            with databases(engine) as (database, settings):
                document["environment"] |= settings
                for row in rows:
                    if row.engine == engine:
                        _measure(row, libraries, database, document)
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
        print("\n".join(f"{row.name:24} {row.title}" for row in ROWS))
        return 0
    if unknown := set(args.only or ()) - {key for row in ROWS for key in (row.name, row.engine)}:
        parser.error(f"unknown workload {min(unknown)!r}; see --list")
    rows = [row for row in ROWS if not args.only or {row.name, row.engine} & set(args.only)]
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
