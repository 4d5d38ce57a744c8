"""The module that an alkstore worker loads.

All processes start together, because their imports are slow. Each then waits here for its turn.
Only the lifespan waits for that, so that a supervisor has started its child by then.
"""

import asyncio
import contextlib
import os
from concurrent.futures import ThreadPoolExecutor

from guarantees.project import backend_tasks, messaging, tasks  # noqa: F401 - declares the probes
from guarantees.project.runs import journal

HOST = os.environ["HOST_NAME"]
journal.wait_for_signal("enqueued")


@contextlib.asynccontextmanager
async def lifespan(store):
    """Wait for the host's turn, report that it is ready, and let the scene block the loop."""
    await signal_of("start")
    # On a small machine, the probes that hold in threads would fill asyncio's default pool.
    asyncio.get_running_loop().set_default_executor(ThreadPoolExecutor(32))
    blocker = asyncio.create_task(block_on_request())
    journal.write("ready", f"{HOST}-alkstore")
    yield
    blocker.cancel()


async def block_on_request():
    """Block the event loop between two signals, as a careless async task would."""
    await signal_of("block")
    journal.write("blocked", HOST)
    journal.wait_for_signal(f"unblock-{HOST}")


async def signal_of(action):
    """Wait until the scene gives this host a signal."""
    while not journal.has_signal(f"{action}-{HOST}"):  # noqa: ASYNC110 - the signal is a file
        await asyncio.sleep(0.1)
