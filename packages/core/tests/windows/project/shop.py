"""Tasks that report what they do on standard output.

Each prints one string, because other output can come between the arguments of an unbuffered print.
"""

# ruff: noqa: ASYNC110, ASYNC240, D103, PLC0415, T201
import asyncio
import os
import signal
import subprocess
import sys
from pathlib import Path

from alkstore_core import App

URL = os.environ["ALKSTORE_URL"]
app = App(URL)


@app.task(name="say")
def say(text: str) -> None:
    print(f"said {text}.")


@app.task(name="hold")
async def hold() -> None:
    print("holding")
    while not Path("release").exists():
        await asyncio.sleep(0.05)
    print("released")


@app.task(name="ctrl_break")
def ctrl_break() -> None:
    # Wine cannot send this console event, so raise the signal that it becomes.
    signal.raise_signal(signal.SIGBREAK)


@app.task(name="use_psycopg")
async def use_psycopg() -> None:
    import psycopg

    async with await psycopg.AsyncConnection.connect(URL) as tx:
        await say.using(tx=tx).enqueue("psycopg")


async def run_program() -> None:
    await (await asyncio.create_subprocess_exec(sys.executable, "-Sc", "print('ran')")).wait()


app.task(name="program")(run_program)


@app.task(name="program_in_thread")
def program_in_thread() -> None:
    asyncio.run(run_program())


@app.task(name="crash_once")
def crash_once() -> None:
    subprocess.Popen([sys.executable, "-Sc", "import time; time.sleep(600)"], stdout=sys.stdout)
    if not Path("crashed").exists():
        Path("crashed").touch()
        os._exit(7)
    print(f"recovered under {os.getppid()} in {sys.prefix!a}")
