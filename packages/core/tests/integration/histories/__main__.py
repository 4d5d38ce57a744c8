"""Run one seed, check its history, and print the report."""

# ruff: noqa: T201 - this is a command.
import argparse
import contextlib
import importlib
import random
import sys
from pathlib import Path

from .planted import BUGS
from .run import Settings, run


def parse():
    """Return the settings on the command line."""
    parser = argparse.ArgumentParser(prog="python -m histories", description=__doc__)
    add = parser.add_argument
    add("--engine", choices=["sqlite", "postgres"], default="sqlite")
    add("--seed", type=int, default=random.randrange(10**6), help="default: a random one")
    add("--seconds", type=int, default=20, help="how long the faults go on (default: 20)")
    add("--crashes", action="store_true", help="also crash the Postgres server")
    add("--bug", choices=BUGS, help="plant this bug")
    settings = Settings(**vars(parser.parse_args()))
    if settings.crashes and settings.engine != "postgres":
        parser.error("--crashes needs --engine postgres")
    if settings.bug and settings.engine != BUGS[settings.bug].engine:
        parser.error(f"--bug {settings.bug} needs --engine {BUGS[settings.bug].engine}")
    return settings


def main():
    """Print the report, and return the exit status."""
    settings, cluster = parse(), None
    with contextlib.ExitStack() as stack:
        if settings.engine == "postgres":
            sys.path.append(str(Path(__file__).parents[4] / "postgres/tests"))
            cluster = importlib.import_module("server").Cluster()
            stack.callback(cluster.close)
        report = run(settings, cluster)
    if report.has_passed:
        report.discard()
    print(report)
    return 0 if report.has_passed else 1


if __name__ == "__main__":
    sys.exit(main())
