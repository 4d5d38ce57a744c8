"""Measure an engine. Compare figures only within one run."""

import argparse
import asyncio
import importlib
import json
import pkgutil
import sys
import traceback
from pathlib import Path
from typing import Any

from benchmarks import options, report, workloads
from benchmarks.databases import databases, machine
from benchmarks.harness import WORKLOADS, Bench, Sample, Workload
from benchmarks.processes import CONTEXT


async def _measure(workload: Workload, bench: Bench, rounds: int) -> list[dict[str, Any]]:
    samples: dict[str, list[Sample]] = {}
    for _ in range(rounds if workload.repeat else 1):
        async for sample in workload.run(bench):
            samples.setdefault(sample.name, []).append(sample)
    return [report.summarize(group) for group in samples.values()]


def main() -> int:
    """Run the selected workloads. Return 1 if one failed or, with `--check`, missed a target."""
    parser = argparse.ArgumentParser(prog="python -m benchmarks", description=__doc__)
    add = parser.add_argument
    add("engine", choices=("sqlite", "postgres", "localstores"))
    add("--all", action="store_true", help="include the long workloads")
    add("--duration", type=float, help="seconds of steady load (default 600 times the scale)")
    add("--json", type=Path, metavar="FILE", help="also write the results to this file")
    add("--check", action="store_true", help="exit with status 1 if a target is missed")
    args = options.parse(parser)
    if args.duration is not None and not args.duration > 0:
        parser.error("--duration must be positive")
    for module in pkgutil.iter_modules(workloads.__path__, f"{workloads.__name__}."):
        importlib.import_module(module.name)
    available = {name: each for name, each in WORKLOADS.items() if args.engine in each.engines}
    if args.list:
        for name, each in available.items():
            summary = (each.run.__doc__ or "").partition("\n")[0]
            print(f"{name:18} {summary}{'' if each.default else ' (long)'}")
        return 0
    names = args.only or [name for name, each in available.items() if each.default or args.all]
    if unknown := [name for name in names if name not in available]:
        parser.error(f"unknown workload {unknown[0]!r}; choose from {', '.join(available)}")

    CONTEXT.set_forkserver_preload([f"alkstore_{args.engine}"])
    rows, failed, environment = [], [], machine()
    with databases(args.engine) as (database, settings):
        environment |= settings
        bench = Bench(args.engine, database, args.scale, args.duration or 600 * args.scale)
        for position, name in enumerate(names, 1):
            print(f"[{position}/{len(names)}] {name}", file=sys.stderr)
            try:
                measured = asyncio.run(_measure(available[name], bench, args.rounds))
                rows += [{"workload": name, **row} for row in measured]
            except Exception:  # noqa: BLE001 - Reported below; the other workloads still run.
                traceback.print_exc()
                failed.append(name)
    print(report.results(rows), end="\n\n")
    print(", ".join(f"{key} {value}" for key, value in environment.items()))
    if failed:
        print(f"Failed: {', '.join(failed)}")
    if args.json:
        document = {"environment": environment, "scale": args.scale, "rows": rows, "failed": failed}
        args.json.write_text(json.dumps(document, indent=2))
    return int(bool(failed) or (args.check and any(row["missed"] for row in rows)))


if __name__ == "__main__":
    sys.exit(main())
