"""Run or add schedules on the test's commands, after printing "ready".

"run" starts the scheduler and prints "running"; "stop" ends it and prints "stopped".
"schedule NAME N QUEUE" adds a schedule for every N seconds and prints "scheduled".
The clock argument is a fixed time, or the file of a shared clock.
"""

import asyncio
import sys

from wire import Lines, SharedClock, say

from alkstore_core import LeadershipLost, ManualClock, StopToken
from alkstore_sqlite import SqliteStore


async def run(store, stop) -> None:
    """Run the scheduler, and restart it if it loses the leadership."""
    while not stop.stopped:
        try:
            await store.run_schedules(stop)
        except LeadershipLost:
            continue


async def main(path, time) -> None:
    """Follow the test's commands until stdin closes."""
    lines = Lines(0)
    clock = ManualClock(start=int(time)) if time.isdigit() else SharedClock(time)
    stop = StopToken()
    running = None
    async with SqliteStore(path, clock=clock) as store:
        say("ready")
        while (line := await lines.next()) is not None:
            match line.split():
                case ["run"]:
                    running = asyncio.create_task(run(store, stop))
                    say("running")
                case ["schedule", name, seconds, queue]:
                    await store.schedule(name, f"@every {seconds}s", queue, name)
                    say("scheduled")
                case ["stop"]:
                    stop.stop()
                    await running
                    say("stopped")


asyncio.run(main(*sys.argv[1:]))
