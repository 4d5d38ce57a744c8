"""Opening and closing a `SyncStore`, including garbage collection, interpreter exit and forks."""

import asyncio
import gc
import subprocess
import sys
import textwrap
import threading
import time
import weakref
from pathlib import Path

import pytest
from dict_engine import DictEngine

from alkstore_core import Closed, DatabaseError, ManualClock, Store
from alkstore_core._blocking.calls import Call
from alkstore_core._blocking.portal import Portal
from alkstore_core.sync import SyncStore

HERE = Path(__file__).parents[1]


def threads():
    """Return the number of event loop threads that `SyncStore`s are running."""
    return sum(thread.name == "alkstore-sync" for thread in threading.enumerate())


def program(text, *, status=0, within=20):
    """Run a program in a subprocess, check its exit status and return its output lines
    and stderr.
    """
    head = f"""
    import os, signal, sys, threading, time
    sys.path.insert(0, {str(HERE)!r})
    from dict_engine import DictEngine
    from alkstore_core import ManualClock, Store
    from alkstore_core.sync import SyncStore

    class Engine(DictEngine):
        async def close(self):
            print("closed", flush=True)

    def make():
        return SyncStore(Store(Engine(ManualClock())))
    """
    done = subprocess.run(
        [sys.executable, "-c", textwrap.dedent(head) + textwrap.dedent(text)],
        check=False,
        capture_output=True,
        text=True,
        timeout=within,
    )
    assert status == done.returncode, done.stderr
    return done.stdout.split("\n")[:-1], done.stderr


def test_sync_store_rejects_a_url():
    """`SyncStore` wraps a store object. Passing a URL instead raises a `TypeError` that suggests
    `open_store(url)`.
    """
    with pytest.raises(TypeError, match=r"such as the result of open_store\(url\), not a str"):
        SyncStore("sqlite:///app.db")


def test_the_loop_lives_as_long_as_a_store_is_open(engine):
    """Open `SyncStore`s share one event loop thread, which ends when the last of them closes."""
    before = threads()
    other = SyncStore(Store(DictEngine(ManualClock())))
    with SyncStore(Store(engine)):
        other.open()
        assert before + 1 == threads()
    assert before + 1 == threads()
    other.close()
    assert before == threads()


def test_before_open_and_after_close_calls_are_refused(engine):
    """Calls on a `SyncStore` raise `Closed` before it is opened and after it is closed, and it
    cannot be reopened.
    """
    store = SyncStore(Store(engine))
    queue = store.queue("q")
    with pytest.raises(Closed, match="use `with store` or call open"):
        queue.enqueue(1)
    assert not store.is_open
    with store:
        assert store.is_open
        queue.enqueue(1)
    with pytest.raises(Closed, match="is closed"):
        queue.enqueue(1)
    with pytest.raises(Closed):
        store.open()
    assert not store.is_open


def test_open_and_close_are_idempotent(engine):
    """A `SyncStore` is opened twice and then closed twice. Its database engine is opened only once
    and closed only once.
    """
    store = SyncStore(Store(engine))
    store.open()
    store.open()
    store.close()
    store.close()

    assert ["open", "close"] == engine.calls


def test_a_store_closed_before_opening_cannot_be_opened(engine):
    """After `close` on a `SyncStore` that was never opened, `open` raises `Closed`."""
    store = SyncStore(Store(engine))
    store.close()

    with pytest.raises(Closed):
        store.open()


def test_a_failed_open_can_be_repeated(engine):
    """A database error makes `SyncStore.open` fail. No background thread is left running, and
    opening the same store again succeeds.
    """
    before = threads()
    engine.faults["open"].append(DatabaseError("away"))
    store = SyncStore(Store(engine))
    with pytest.raises(DatabaseError, match="away"):
        store.open()
    assert before == threads()

    with store:
        store.queue("q").enqueue(1)


def test_several_threads_may_open_and_close_one_store(engine):
    """Five threads open one `SyncStore` at the same time, and then five threads close it. Its
    database engine is opened once and closed once, and its background thread ends.
    """
    before = threads()
    store = SyncStore(Store(engine))
    for call in (store.open, store.close):
        together = [threading.Thread(target=call) for _ in range(5)]
        for thread in together:
            thread.start()
        for thread in together:
            thread.join(10)

    assert ["open", "close"] == engine.calls
    assert before == threads()


@pytest.mark.slow
def test_closing_ends_calls_of_other_threads(engine):
    """Closing a `SyncStore` makes a call that is in progress in another thread raise `Closed`."""
    store = SyncStore(Store(engine))
    store.open()
    gate = engine.hold("before", "list_schedules")
    errors = []

    def ask():
        try:
            store.schedules()
        except Closed as error:
            errors.append(str(error))

    thread = threading.Thread(target=ask)
    thread.start()
    store.call(gate.reached.wait)
    store.close()
    thread.join(10)

    assert ["this call was cancelled because the store was closed"] == errors


def test_a_garbage_collected_store_is_closed_with_a_warning(engine):
    """A `SyncStore` is garbage-collected while it is still open. A `ResourceWarning` is emitted,
    the store's database engine is closed, and its background thread ends.
    """
    before = threads()
    store = SyncStore(Store(engine))
    store.open()
    with pytest.warns(ResourceWarning, match="a Store was garbage collected while open"):
        del store

    deadline = time.monotonic() + 10
    while threads() > before and time.monotonic() < deadline:
        time.sleep(0.001)
    assert before == threads()
    assert "close" == engine.calls[-1]


def test_a_spawned_task_survives_garbage_collection():
    """`Portal` runs coroutines on a background event loop for synchronous code. An asyncio task
    started with `Portal.spawn` runs to its end, even if a garbage collection happens while the
    caller holds no reference to the task.
    """
    portal = Portal()
    waited, ended = [], threading.Event()

    async def close():
        answer = asyncio.get_running_loop().create_future()
        waited.append(weakref.ref(answer))
        await answer
        ended.set()

    async def collect():
        gc.collect()
        waited[0]().set_result(None)

    portal.spawn(close)
    portal.make(Call(collect))
    portal.end()
    assert ended.is_set()


def test_a_queue_keeps_its_sync_store_alive(engine):
    """A `SyncQueue` keeps working after a garbage collection, although nothing else references its
    `SyncStore`.
    """
    queue = SyncStore(Store(engine)).queue("q")
    queue._bridge.open()
    gc.collect()

    assert 1 == queue.enqueue("tea")
    queue._bridge.close()


@pytest.mark.slow
def test_a_store_left_open_is_closed_at_interpreter_exit():
    """A program calls `sys.exit(7)` while a `SyncStore` is open and in use. The store is closed
    automatically, and the program exits with status 7 without printing an error.
    """
    lines, stderr = program(
        """
        store = make()
        store.open()
        tx = store.begin_tx()
        wakes = store.listen("c")
        threading.Thread(target=wakes.recv, daemon=True).start()
        sys.exit(7)
        """,
        status=7,
    )
    assert ["closed"] == lines
    assert "" == stderr


@pytest.mark.slow
def test_an_uncaught_exception_still_closes_the_store():
    """A program opens a `SyncStore` and then raises an exception that nothing catches. The store is
    closed automatically. The program prints that exception and exits with status 1.
    """
    lines, stderr = program(
        """
        store = make()
        store.open()
        with store.transaction() as tx:
            raise ZeroDivisionError("the program's own")
        """,
        status=1,
    )
    assert ["closed"] == lines
    assert "ZeroDivisionError: the program's own" in stderr


@pytest.mark.slow
def test_sigint_closes_the_store_and_ends_the_program():
    """A program waits for a notification inside a `with` block on a `SyncStore`. On SIGINT, the
    store is closed and the program ends with the usual `KeyboardInterrupt`.
    """
    lines, stderr = program(
        """
        signal.signal(signal.SIGINT, signal.default_int_handler)
        with make() as store, store.listen("c") as wakes:
            threading.Timer(0.1, os.kill, (os.getpid(), signal.SIGINT)).start()
            wakes.recv()
        """,
        status=-2,
    )
    assert ["closed"] == lines
    assert "KeyboardInterrupt" in stderr


@pytest.mark.slow
def test_calls_from_a_forked_child_are_rejected():
    """In a forked child, every call on the parent's open `SyncStore` raises `DatabaseError`, and
    the parent keeps working.
    """
    lines, _ = program(
        """
        store = make()
        store.open()
        queue = store.queue("q")
        wakes = store.listen("c")
        child = os.fork()
        if not child:
            signal.alarm(10)
            for call in (
                lambda: queue.enqueue(1),
                store.open,
                store.close,
                store.begin_tx,
                lambda: wakes.recv(timeout=1),
            ):
                try:
                    call()
                except Exception as error:
                    print(type(error).__name__, "before the process forked" in str(error))
            sys.stdout.flush()
            sys.exit(0)
        _, status = os.waitpid(child, 0)
        print("child", status)
        print("parent", queue.enqueue(1), flush=True)
        store.close()
        """
    )
    assert ["DatabaseError True"] * 5 + ["child 0", "parent 1", "closed"] == lines


@pytest.mark.slow
def test_a_store_that_is_opened_after_the_fork_works():
    """A `SyncStore` that was constructed but not opened before a fork can be opened and used in the
    child.
    """
    lines, _ = program(
        """
        early, late = make(), make()
        early.open()
        child = os.fork()
        if not child:
            signal.alarm(10)
            with late:
                print("child", late.queue("q").enqueue(1), flush=True)
            sys.exit(0)
        _, status = os.waitpid(child, 0)
        print("status", status, "parent", early.queue("q").enqueue(1), flush=True)
        early.close()
        """
    )
    assert ["child 1", "closed", "status 0 parent 1", "closed"] == lines
