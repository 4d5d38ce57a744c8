"""When the active process of a stream consumer is killed, a standby process takes over."""

import asyncio
import random
import signal

import pytest

from alkstore_sqlite import SqliteStore

pytestmark = [pytest.mark.oldest, pytest.mark.usefixtures("blocking_calls"), pytest.mark.preloaded]

# Allow for the lease, the standby's next poll, whole-second timestamps and a busy machine.
TAKEOVER_S = 3 + 1 + 1 + 15


class Crew:
    """Starts consumer processes, and tracks the last event that each has begun."""

    def __init__(self, spawn, path):
        self._spawn, self._path = spawn, path
        self.began = {}
        self.hearing = []
        self.heard = asyncio.Event()

    async def join(self):
        """Start a consumer process."""
        child = self._spawn("consuming.py", self._path)
        await child.expect("ready")
        self.hearing.append(asyncio.create_task(self._hear(child)))

    async def _hear(self, child):
        while (line := await child.line(within=100)) is not None:
            word, *numbers = line.split()
            if word == "began":
                self.began[child] = int(numbers[0])
                self.heard.set()

    async def live(self, after):
        """Wait for a running process that has begun an event later than `after`, and return it."""
        async with asyncio.timeout(TAKEOVER_S):
            while True:
                for child, number in self.began.items():
                    if number > after and child.process.poll() is None:
                        return child
                self.heard.clear()
                await self.heard.wait()


@pytest.mark.slow
@pytest.mark.timeout(400)
async def test_each_event_is_written_once_when_consumers_are_killed(
    path, spawn_script, sqlite_sql, scaled
):
    """Several processes run the same stream consumer, one at a time, and write a row for each
    event. The active process is repeatedly killed or terminated, and another takes over. In the end
    there is exactly one row for each event, in stream order.
    """
    kills, each = scaled(3, 20), 300
    dice = random.Random(3)
    sqlite_sql("CREATE TABLE effects (n INTEGER)")
    async with SqliteStore(path) as store:
        news = store.stream("news")
        crew = Crew(spawn_script, path)
        for _ in range(2):
            await crew.join()
        made = 0
        for number in range(kills):
            await news.publish_many(range(made, made + each))
            live = await crew.live(after=made - 1)
            made += each
            await asyncio.sleep(dice.uniform(0, 0.3))
            live.process.send_signal(signal.SIGTERM if number == 1 else signal.SIGKILL)
            await crew.join()
        async with asyncio.timeout(2 * TAKEOVER_S):
            while await news.get_offset("notes") < made:  # noqa: ASYNC110 - polls the offset
                await asyncio.sleep(0.02)
    for task in crew.hearing:
        task.cancel()
    await asyncio.gather(*crew.hearing, return_exceptions=True)

    assert [(n,) for n in range(made)] == sqlite_sql("SELECT n FROM effects ORDER BY rowid")
