"""Helper threads that call a `SyncStore`, or interrupt the main thread during a call."""

import asyncio
import threading


def in_thread(function, *args):
    """Call a function in a new thread, and return the started thread."""
    thread = threading.Thread(target=function, args=args)
    thread.start()
    return thread


async def opened(gate):
    """Open a gate. Run this on the store's event loop."""
    gate.open()


def interrupt_at(blocking, gate, interrupt, *, opens=True):
    """Interrupt the main thread once an engine call reaches the gate, then open it if `opens`."""

    def wait():
        blocking.call(gate.reached.wait)
        interrupt()
        if opens:
            # Let the cancellation arrive before the result, or together with it.
            blocking.call(asyncio.sleep, 0.05)
            blocking.call(opened, gate)

    return in_thread(wait)


def interrupt_twice_at(blocking, gate, interrupt):
    """Interrupt the main thread at the gate, and again while it waits for the call to finish."""

    def wait():
        blocking.call(gate.reached.wait)
        interrupt()
        interrupt()

    return in_thread(wait)
