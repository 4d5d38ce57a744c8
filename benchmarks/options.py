"""Command-line options shared by both benchmark commands."""

import argparse
import tempfile
from pathlib import Path

from benchmarks.databases import DIRECTORY


def parse(parser: argparse.ArgumentParser) -> argparse.Namespace:
    """Add the shared options, parse the command line and apply `--dir`."""
    add = parser.add_argument
    add("--only", action="append", metavar="NAME", help="run this workload; can be repeated")
    add("--list", action="store_true", help="list the workloads and exit")
    add("--quick", action="store_true", help="same as --scale 0.2")
    add("--scale", type=float, help="multiply durations and job counts (default 1)")
    add("--rounds", type=int, default=3, help="rounds per workload (default 3)")
    add("--dir", type=Path, default=DIRECTORY, help="directory for databases (default %(default)s)")
    args = parser.parse_args()
    if args.scale is None:
        args.scale = 0.2 if args.quick else 1.0
    if args.rounds < 1 or not args.scale > 0:
        parser.error("--rounds and --scale must be positive")
    if not args.dir.is_dir():
        parser.error(f"--dir: {args.dir} is not a directory")
    tempfile.tempdir = str(args.dir.resolve())
    return args
