"""An App whose jobs misbehave on request. Files in the working directory record and steer them."""

import asyncio
import contextlib
import os
import signal
import subprocess
import time
from pathlib import Path

from alkstore_core import Store
from alkstore_core.worker import App

VERSION = "v1"


def note(name, pid=None):
    """Append a process id to a file."""
    with Path(f"{name}.seen").open("a") as file:
        file.write(f"{pid or os.getpid()}\n")


@contextlib.asynccontextmanager
async def lifespan(_):
    """Record the start and the orderly end of each process."""
    if "BROKEN" in os.environ:
        raise RuntimeError("no credentials")
    note(VERSION)
    yield
    note("closed")


def act(what: str) -> None:
    """Record the call, and then crash, hang, sleep or wait as `what` says."""
    note(what)
    if what == "crash":
        os.kill(os.getpid(), signal.SIGKILL)
    if what == "hang":
        sleeper = subprocess.Popen(["/bin/sleep", "600"])
        note("sleeper", sleeper.pid)
        sleeper.wait()
    if what == "short":
        time.sleep(0.1)
    while what == "wait" and not Path("go").exists():
        time.sleep(0.01)
    note(f"{what}-done")


signal.signal(signal.SIGUSR1, lambda *_: note("usr1"))
app = App(os.environ["APP_URL"], lifespan=lifespan, grace=float(os.environ.get("GRACE", "60")))
app.handler("plain")(act)
app.handler("timed", timeout=0.3)(act)
app.outbox("hooks")(act)
app.task(act, name="task")
app.task(act, name="timed-task", timeout=0.3)


@app.handler("async")
async def forever() -> None:
    """Run until cancelled."""
    note("forever")
    await asyncio.Event().wait()


@app.task(name="threaded")
async def threaded(what: str) -> None:
    """Act in a thread for which Python waits at exit."""
    await asyncio.to_thread(act, what)


@app.task(name="block", visibility_timeout=3, timeout=2)
async def block(what: str) -> None:
    """Block the event loop."""
    act(what)


@app.consumer("events", "relay")
async def relay(what: str, store: Store) -> None:
    """Turn an event into a job."""
    await store.queue("plain").enqueue(what)
