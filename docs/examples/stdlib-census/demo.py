"""Run a census of the standard library, kill a worker halfway, and check the totals."""

import argparse
import asyncio
import os
import shlex
import sys
import sysconfig
import tempfile
from pathlib import Path

from sqlalchemy import make_url

ALKSTORE = Path(sysconfig.get_path("scripts"), "alkstore")
PAGE = "http://127.0.0.1:8484"  # where `alkstore web` listens by default


def main() -> int:
    """Choose the database and the input, run the scenario and return the exit status."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--url", help="a Postgres or SQLite URL (default: a new SQLite file)")
    parser.add_argument(
        "--source",
        type=Path,
        default=sysconfig.get_path("stdlib"),
        help="a directory of Python packages (default: the standard library)",
    )
    options = parser.parse_args()
    found = sorted(options.source.resolve().glob("*/__init__.py"))
    # Not every installation of Python includes its own test suite.
    directories = [path.parent for path in found if path.parent.name != "test"]
    if not directories:
        parser.error(f"{options.source} contains no Python package")
    if options.url and not options.url.startswith(("postgres", "sqlite")):
        parser.error("--url must start with postgresql:// or sqlite:///")

    output = Path(tempfile.mkdtemp(prefix="alkstore-demo-"))
    default = f"sqlite:///{output}/census.db?timeout=60"
    url = os.environ["ALKSTORE_URL"] = options.url or default
    from scenario import run  # noqa: PLC0415 - the application reads ALKSTORE_URL on import

    try:
        passed, refs = asyncio.run(run(ALKSTORE, directories, output))
    except KeyboardInterrupt:
        return 130
    if not url.startswith("sqlite"):  # Hide the passwords.
        url = str(make_url(url).difference_update_query(["password", "sslpassword", "listen_url"]))
    print(f"\nThe workers' log is {output}/worker.log. To see this run on the status page:\n")
    print(" ", shlex.join([str(ALKSTORE), "web", "--url", url]))
    print("\nOpen the link that it prints, which logs you in. Then see:\n")
    print(f"  {'Every job':<25}{PAGE}/jobs")
    for description, ref in refs.items():
        print(f"  {description:<25}{PAGE}/job?ref={ref}")
    return 0 if passed else 1


if __name__ == "__main__":
    sys.exit(main())
