"""Ways to coordinate branches with asyncio. Each part is a function that returns a list."""

import asyncio
import itertools
import math

_POLL_S = 0.13


def _joined(lists):
    return list(itertools.chain.from_iterable(lists))


async def semaphore(_probe, parts):
    """Run all parts but one at a time."""
    limit = asyncio.Semaphore(max(len(parts) - 1, 1))

    async def run(part):
        async with limit:
            return await part()

    return _joined(await asyncio.gather(*map(run, parts)))


async def queue(_probe, parts):
    """Hand the parts to two consumers."""
    line, results = asyncio.Queue(1), [[] for _ in parts]

    async def produce():
        for index in [*range(len(parts)), None, None]:
            await line.put(index)

    async def consume():
        while (index := await line.get()) is not None:
            results[index] = await parts[index]()

    await asyncio.gather(produce(), consume(), consume())
    return _joined(results)


async def pipeline(_probe, parts):
    """Run each part in a task that waits for the values of the one before."""
    lines = [asyncio.Queue() for _ in range(len(parts) + 1)]
    lines[0].put_nowait([])

    async def stage(index):
        lines[index + 1].put_nowait(await lines[index].get() + await parts[index]())

    await asyncio.gather(*map(stage, range(len(parts))))
    return lines[-1].get_nowait()


async def as_completed(probe, parts):
    """Add the parts to the shared list in the order in which they end."""

    async def run(index):
        return index, await parts[index]()

    results = [[] for _ in parts]
    for each in asyncio.as_completed([asyncio.create_task(run(n)) for n in range(len(parts))]):
        index, results[index] = await each
        probe.finished.append(index)
    return _joined(results)


async def wait_timeout(probe, name, part, seconds):
    """Return the part's values, or cancel it after `seconds` and return `None`."""
    task = asyncio.create_task(part())
    await asyncio.wait([task], timeout=seconds)
    return _unless_cancelled(probe, name, task)


async def timeout(probe, name, part, seconds):
    """Do the same as `wait_timeout`, without another task."""
    try:
        async with asyncio.timeout(seconds) as limit:
            values = await part()
    except Exception:
        if limit.expired():
            return None
        probe.got(name, 0)
        raise
    probe.got(name, 0)
    return values


async def poll(probe, name, part, seconds):
    """Do the same as `wait_timeout`, with a polling loop."""
    task = asyncio.create_task(part())
    await _count_polls(task, seconds)
    return _unless_cancelled(probe, name, task)


async def poll_to_end(probe, name, part, seconds):
    """Poll until the part ends. Return its values, or `None` if it took too many polls."""
    task = asyncio.create_task(part())
    if await _count_polls(task, math.inf) * _POLL_S < seconds or task.exception():
        return _unless_cancelled(probe, name, task)
    return None


async def against_io(probe, name, part, seconds):
    """Race the part against a future that the event loop resolves."""
    loop = asyncio.get_running_loop()
    answer = loop.create_future()
    loop.call_later(probe.latency(name, seconds), lambda: answer.done() or answer.set_result(None))
    return await _against(probe, name, part, answer)


async def against_sleep(probe, name, part, seconds):
    """Race the part against a task that sleeps."""
    return await _against(probe, name, part, asyncio.create_task(asyncio.sleep(seconds)))


async def _against(probe, name, part, rival):
    task = asyncio.create_task(part())
    try:
        await asyncio.wait([task, rival], return_when=asyncio.FIRST_COMPLETED)
    finally:
        rival.cancel()
    return _unless_cancelled(probe, name, task)


async def _count_polls(task, seconds):
    polls = 0
    while not task.done() and polls * _POLL_S < seconds:
        await asyncio.sleep(_POLL_S)
        polls += 1
    return polls


def _unless_cancelled(probe, name, task):
    if task.cancel():
        return None
    probe.won(name, 0, task)
    return task.result()
