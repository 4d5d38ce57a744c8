"""The module that an alkstore worker loads.

All processes start together, because their imports are slow. Each then waits here for its turn.
"""

import asyncio
import contextlib
import os
from concurrent.futures import ThreadPoolExecutor

from guarantees.project import backend_tasks, messaging, tasks  # noqa: F401 - declares the probes
from guarantees.project.runs import journal

HOST = os.environ["HOST_NAME"]
journal.wait_for_signal(f"start-{HOST}")


@contextlib.asynccontextmanager
async def lifespan(store):
    """Tell the scene that the worker is ready, and let the scene block its event loop."""
    # On a small machine, the probes that hold in threads would fill asyncio's default pool.
    asyncio.get_running_loop().set_default_executor(ThreadPoolExecutor(32))
    blocker = asyncio.create_task(block_on_request())
    journal.write("ready", f"{HOST}-alkstore")
    yield
    blocker.cancel()


async def block_on_request():
    """Block the event loop between two signals, as a careless async task would."""
    while not journal.has_signal(f"block-{HOST}"):  # noqa: ASYNC110 - the signal is a file
        await asyncio.sleep(0.2)
    journal.wait_for_signal(f"unblock-{HOST}")
