"""Run what ends at a key press: a blocking call, `alkstore web` and `alkstore top`."""

# ruff: noqa: D103, T201
import msvcrt
import sys

from rich.live import Live

from alkstore_core.cli import main
from shop import app


@app.task(name="茶", keep_result=60)
def never() -> None: ...


ref = never.enqueue_sync()
try:
    print("waiting")
    ref.result_sync()
except KeyboardInterrupt:
    print("interrupted")

sys.argv[1:] = ["web", "--port", "0", "--insecure"]
try:
    main()
except SystemExit as ended:
    print("web ended with", ended.code)

# Type q once the screen is drawn on the console itself, whose code page is not UTF-8.
update = Live.update
Live.update = lambda *args, **options: (update(*args, **options), msvcrt.ungetch(b"q"))
sys.stdin, sys.stdout = open("CONIN$"), open("CONOUT$", "w")  # noqa: PTH123, SIM115
sys.argv[1:] = ["top", "--interval", "3600"]
main()
