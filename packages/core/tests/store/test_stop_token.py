"""`StopToken` wakes all of its waiters, on any thread or event loop."""

import asyncio
import gc
import signal
import threading

import pytest

from alkstore_core.stop import StopToken


async def settle():
    """Let every task run up to its next await."""
    for _ in range(3):
        await asyncio.sleep(0)


def test_a_fresh_token_is_not_stopped():
    """A new `StopToken` has `stopped` set to `False`."""
    assert StopToken().stopped is False


async def test_stop_wakes_every_waiting_task():
    """Twenty asyncio tasks wait on one `StopToken`. Calling its `stop` wakes all of them, and a
    later `wait` returns at once.
    """
    token = StopToken()
    tasks = [asyncio.create_task(token.wait()) for _ in range(20)]
    await settle()
    assert not any(task.done() for task in tasks)
    token.stop()
    await asyncio.gather(*tasks)
    await token.wait()
    assert token.stopped is True


async def test_stop_is_idempotent():
    """An asyncio task waits on a `StopToken`, and `stop` is called several times. No call raises,
    the task wakes, and the token stays stopped.
    """
    token = StopToken()
    task = asyncio.create_task(token.wait())
    await settle()
    token.stop()
    token.stop()
    await task
    token.stop()
    assert token.stopped is True


async def test_a_cancelled_wait_leaves_nothing_behind():
    """Ten thousand asyncio tasks are cancelled while they wait on one `StopToken`. Afterwards, the
    token keeps no record of any of them.
    """
    token = StopToken()
    for _ in range(100):
        tasks = [asyncio.create_task(token.wait()) for _ in range(100)]
        await asyncio.sleep(0)
        for task in tasks:
            task.cancel()
        await asyncio.gather(*tasks, return_exceptions=True)
    assert len(token._waiters) == 0


async def test_a_finished_wait_leaves_nothing_behind():
    """An asyncio task waits on a `StopToken` and is woken by `stop`. Afterwards, the token keeps no
    record of that wait.
    """
    token = StopToken()
    task = asyncio.create_task(token.wait())
    await settle()
    token.stop()
    await task
    assert len(token._waiters) == 0


async def test_a_wait_cancelled_while_it_is_woken_ends_cancelled():
    """An asyncio task that waits on a `StopToken` is cancelled right after `stop`, before it can
    resume. The task ends as cancelled, and a later `wait` still returns.
    """
    token = StopToken()
    task = asyncio.create_task(token.wait())
    await settle()
    token.stop()
    task.cancel()
    with pytest.raises(asyncio.CancelledError):
        await task
    await token.wait()


def test_one_token_serves_several_loops():
    """Four threads, each with its own event loop, wait on the same `StopToken`. One `stop` call
    from the main thread wakes all four.
    """
    token = StopToken()
    ready = threading.Barrier(5)

    async def main():
        task = asyncio.create_task(token.wait())
        await asyncio.sleep(0)
        await asyncio.to_thread(ready.wait)
        await task

    threads = [threading.Thread(target=asyncio.run, args=[main()]) for _ in range(4)]
    for thread in threads:
        thread.start()
    ready.wait()
    token.stop()
    for thread in threads:
        thread.join(10)
    assert not any(thread.is_alive() for thread in threads)


def test_stop_ignores_a_waiter_whose_loop_is_closed():
    """A coroutine waits on a `StopToken`, and its event loop is then closed. Calling `stop` still
    marks the token as stopped, and raises no error.
    """
    token = StopToken()
    loop = asyncio.new_event_loop()
    waiting = token.wait()
    loop.call_soon(waiting.send, None)
    loop.call_soon(loop.stop)
    loop.run_forever()
    loop.close()
    assert len(token._waiters) == 1
    token.stop()
    assert token.stopped is True
    waiting.close()
    assert len(token._waiters) == 0
    gc.collect()


async def test_stop_may_run_in_a_signal_handler():
    """An asyncio task waits on a `StopToken`. A handler installed with `signal.signal` calls the
    token's `stop`, and the task wakes.
    """
    token = StopToken()
    before = signal.signal(signal.SIGUSR1, lambda *_: token.stop())
    try:
        task = asyncio.create_task(token.wait())
        await settle()
        signal.raise_signal(signal.SIGUSR1)
        await task
    finally:
        signal.signal(signal.SIGUSR1, before)
    assert token.stopped is True
