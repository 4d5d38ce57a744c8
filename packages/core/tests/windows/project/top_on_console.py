"""Run `alkstore top` on the console, and type q after it has drawn the screen."""

import msvcrt
import sys

from rich.live import Live

from alkstore_core.cli import main

update = Live.update
Live.update = lambda *args, **options: (update(*args, **options), msvcrt.ungetch(b"q"))
sys.stdin, sys.stdout = open("CONIN$"), open("CONOUT$", "w")  # noqa: PTH123, SIM115
sys.argv[1:] = ["top", "--interval", "3600"]
main()
