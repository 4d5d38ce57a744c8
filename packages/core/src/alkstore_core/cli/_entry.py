"""The script's entry point. It must be importable without the `cli` extra."""

from __future__ import annotations

import atexit
import gc
import importlib
import sys

NEEDS = ("click", "rich")


def main() -> None:
    """Run the `alkstore` command, and exit with one of the documented statuses."""
    if "worker" not in sys.argv:
        # Garbage collection during imports and at exit takes a quarter of a short command's time,
        # so avoid most of it. Workers run application code, so they keep Python's defaults.
        gc.set_threshold(100_000)
        atexit.register(gc.freeze)
    for name in NEEDS:
        try:
            importlib.import_module(name)
        except ImportError:
            sys.stderr.write(
                "alkstore needs the extra `cli`: install alkstore-core[cli] "
                "from the same source as alkstore-core\n"
            )
            sys.exit(2)
    try:
        from alkstore_core.cli._root import root  # noqa: PLC0415 - it imports what may be missing.

        root(prog_name="alkstore")
    except KeyboardInterrupt:
        # Ctrl-C during the slow imports, before click can handle it.
        sys.exit(130)
