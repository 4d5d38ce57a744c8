"""A failed attempt ends the asyncio subprocesses that it was waiting for, and no others."""

import asyncio
import contextlib
from asyncio.subprocess import PIPE

import psutil
import pytest
from flow_rig import OnMemory
from task_rig import reaches, running
from waiting import until

from alkstore_core import current_job


class Command:
    """A shell with two children. Its first run never ends, and its second reports the first's."""

    def __init__(self, wait):
        self._wait, self.process, self.tree = wait, None, []

    async def run(self) -> int:
        if self.process is not None:
            return len(self.alive())
        self.process = await asyncio.create_subprocess_shell(
            "sleep 60 | sleep 60", stdin=PIPE, stdout=PIPE
        )
        shell = psutil.Process(self.process.pid)
        await until(lambda: len(shell.children()) == 2)
        self.tree = [shell, *shell.children()]
        await self._wait(self.process)
        raise ConnectionError

    def alive(self):
        found = []
        for each in self.tree:
            with contextlib.suppress(psutil.NoSuchProcess):
                found += [each] * (each.status() != psutil.STATUS_ZOMBIE)
        return found


@pytest.fixture
async def command():
    """A function that creates a `Command`, whose processes end with the test."""
    made = []
    yield lambda wait: made.append(Command(wait)) or made[-1]
    for each in made:
        for process in each.alive():
            process.kill()
        await each.process.communicate()


async def feed(process):
    """Write more than the pipe holds."""
    process.stdin.write(bytes(2**20))
    await process.stdin.drain()


async def wait_beside_a_reader(process):
    """Wait for a process, whose output another task begins to read as the job unwinds."""
    try:
        await process.wait()
    finally:
        process.reader = asyncio.create_task(process.stdout.read())
        await asyncio.sleep(0)


WAITS = {
    "drain": feed,
    "reader": wait_beside_a_reader,
    "wait": lambda process: process.wait(),
    "communicate": lambda process: process.communicate(),
    "readline": lambda process: process.stdout.readline(),
    "readexactly": lambda process: process.stdout.readexactly(1),
}


def briefly(process):
    """Wait for a process under the job's own time limit."""
    return asyncio.wait_for(process.wait(), 0.01)


class TestSubprocesses(OnMemory):
    """Each test runs one `Command`."""

    @pytest.mark.parametrize("wait", WAITS.values(), ids=WAITS)
    async def test_a_timeout_kills_the_whole_command(self, app, clock, command, wait):
        """The retry starts only after the shell and its children have ended."""
        work = command(wait)
        ref = await app.task(name="a", timeout=5, backoff=0, keep_result=60)(work.run).enqueue()
        async with running(app):
            await until(lambda: work.tree)
            await clock.advance(5)
            assert await ref.result() == 0

    async def test_a_failure_after_the_jobs_own_time_limit(self, app, command):
        """The worker has not interrupted the job, but its retry would overlap the command too."""
        task = app.task(name="a", backoff=0, keep_result=60)(command(briefly).run)
        async with running(app):
            assert await (await task.enqueue()).result() == 0

    async def test_a_step_that_fails(self, app, command):
        """What follows the step does not overlap its command."""
        work = command(briefly)

        @app.workflow(name="a", keep_result=60)
        async def flow() -> int:
            with contextlib.suppress(Exception):
                await current_job().using(max_attempts=1).step("convert", work.run)
            return await current_job().step("clean up", work.run)

        async with running(app):
            assert await (await flow.enqueue()).result() == 0

    async def test_a_consumer_that_fails(self, app, store, clock, command):
        """The event's retry does not overlap its command."""
        work, found = command(briefly), []

        @app.consumer("orders", "audit")
        async def audit(_: int) -> None:
            found.append(await work.run())

        await store.stream("orders").publish(1)
        async with running(app):
            while not found:
                await asyncio.sleep(0.02)
                await clock.advance(1)
        assert found == [0]

    @pytest.mark.parametrize("is_read", [False, True])
    async def test_a_shared_process_survives(self, app, command, is_read):
        """The job has started it, but is not waiting for it, or has left that to another task."""
        readers = []

        async def share(process):
            if is_read:
                with contextlib.suppress(TimeoutError):
                    await briefly(process)
                readers.append(asyncio.create_task(process.wait()))
                await asyncio.sleep(0)

        task = app.task(name="a", backoff=0, keep_result=60)(command(share).run)
        async with running(app):
            assert await (await task.enqueue()).result() == 3

    async def test_a_successful_job_may_leave_a_process(self, app, command):
        """It has only checked that the process does not exit at once."""
        work = command(briefly)

        @app.task(name="a", keep_result=60)
        async def start() -> None:
            with contextlib.suppress(TimeoutError):
                await work.run()

        async with running(app):
            await (await start.enqueue()).result()
        assert len(work.alive()) == 3

    async def test_a_job_does_not_kill_the_process_of_another(self, app, command):
        """It fails while it waits for a process that an earlier job has started."""
        work = command(lambda _: asyncio.sleep(0))

        @app.task(name="a", max_attempts=1, keep_result=60)
        async def use() -> None:
            await (work.run() if work.process is None else briefly(work.process))

        async with running(app):
            for _ in range(2):
                await reaches(await use.enqueue(), state="failed")
        assert len(work.alive()) == 3

    async def test_a_successful_step_may_leave_a_process(self, app, command):
        """A later failure of the workflow does not kill it."""

        async def check(process):
            with contextlib.suppress(TimeoutError):
                await briefly(process)

        work = command(check)

        async def start() -> None:
            with contextlib.suppress(ConnectionError):
                await work.run()

        @app.task(name="a", backoff=0, keep_result=60)
        async def flow() -> int:
            await current_job().step("start", start)
            if current_job().attempt == 1:
                raise ConnectionError
            return len(work.alive())

        async with running(app):
            assert await (await flow.enqueue()).result() == 3
