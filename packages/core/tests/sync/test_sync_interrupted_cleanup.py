"""A `SyncStore` ends a transaction, lock or receiver even if Ctrl-C interrupts the call that ends
it.
"""

import subprocess
import sys
import threading
from pathlib import Path

import pytest
from interrupting import in_thread, interrupt_twice_at, opened

from alkstore_core import DatabaseError
from alkstore_core.sync import SyncLock, SyncTxHandle
from alkstore_core.sync._receivers import SyncReceiver
from alkstore_core.sync._transactions import SyncTransaction


@pytest.fixture
def busy(blocking, interrupt):
    """Return a function that blocks the store's loop, and sends Ctrl-C once `ends` is called."""
    threads = []

    def begin(ends):
        taken, asked = threading.Event(), threading.Event()

        async def block():
            taken.set()
            asked.wait(10)
            interrupt()

        def trace(frame, event, _):
            # The main thread has entered the call that ends the transaction, lock or receiver.
            if event == "call" and frame.f_code is ends.__code__:
                sys.setprofile(None)
                asked.set()

        threads.append(in_thread(blocking.call, block))
        assert taken.wait(10)
        sys.setprofile(trace)

    yield begin
    sys.setprofile(None)
    for thread in threads:
        thread.join(10)


def at_entry(function):
    """Interrupt the next call of a function before it has done anything."""

    def trace(frame, event, _):
        if event == "call" and frame.f_code is function.__code__:
            sys.settrace(None)
            raise KeyboardInterrupt

    sys.settrace(trace)


@pytest.fixture(autouse=True)
def untraced():
    """Restore the previous trace function, such as coverage's, after each test."""
    before = sys.gettrace()
    yield
    sys.settrace(before)


def assert_over(engine, blocking, tx):
    """Assert that `tx` stored nothing, cannot be committed and does not block other writes."""
    assert {} == engine.data.jobs
    blocking.queue("next").enqueue(1)
    with pytest.raises(DatabaseError, match="this transaction was"):
        tx.commit()
    assert 1 == len(engine.data.jobs)
    assert set() == engine.open_transactions


@pytest.mark.parametrize("begin", ["transaction", "begin_tx"])
def test_ctrl_c_while_a_transaction_block_is_ending_rolls_it_back(engine, blocking, busy, begin):
    """A `with` block on a `SyncStore` transaction ends without an error. Ending the transaction has
    to wait, because the store's background event loop is busy. Ctrl-C arrives during that wait, so
    `KeyboardInterrupt` is raised and the transaction is rolled back.
    """
    with pytest.raises(KeyboardInterrupt), getattr(blocking, begin)() as tx:  # noqa: PT012
        tx.enqueue_tx("q", 1)
        busy((SyncTransaction if begin == "transaction" else SyncTxHandle).__exit__)

    assert_over(engine, blocking, tx)


@pytest.mark.parametrize("end", ["commit", "rollback"])
def test_a_commit_or_rollback_interrupted_while_waiting_for_the_loop_rolls_back(
    engine, blocking, busy, end
):
    """`commit` or `rollback` on a `SyncStore` transaction is waiting because the store's event loop
    is busy. If Ctrl-C arrives during that wait, the transaction is rolled back.
    """
    tx = blocking.begin_tx()
    tx.enqueue_tx("q", 1)
    busy(getattr(SyncTxHandle, end))
    with pytest.raises(KeyboardInterrupt):
        getattr(tx, end)()

    assert_over(engine, blocking, tx)


def test_a_receiver_is_closed_even_if_close_is_interrupted(blocking, busy):
    """Closing a receiver from `SyncStore.listen` has to wait because the store's event loop is
    busy. If Ctrl-C arrives during that wait, the receiver is still closed, and `recv` returns
    `None`.
    """
    with pytest.raises(KeyboardInterrupt), blocking.listen("c") as wakes:
        busy(SyncReceiver.close)

    assert wakes.recv(timeout=1) is None


def test_a_lock_is_released_even_if_its_exit_is_interrupted(blocking, busy):
    """A `with` block on a `SyncStore` lock is ending, and waits because the store's event loop is
    busy. If Ctrl-C arrives during that wait, the lock is still released.
    """
    with pytest.raises(KeyboardInterrupt), blocking.try_lock("l", "me", 60):
        busy(SyncLock.__exit__)

    assert blocking.try_lock("l", "somebody else", 60)


@pytest.mark.parametrize("begin", ["transaction", "begin_tx"])
def test_ctrl_c_at_the_start_of_exit_rolls_the_transaction_back(engine, blocking, begin):
    """A `with` block on a `SyncStore` transaction ends without an error. Ctrl-C arrives before the
    first line of the transaction's `__exit__` has run. Once the caller has caught the
    `KeyboardInterrupt`, the transaction is rolled back instead of being left open.
    """
    tx = None
    try:
        with getattr(blocking, begin)() as tx:
            tx.enqueue_tx("q", 1)
            at_entry((SyncTransaction if begin == "transaction" else SyncTxHandle).__exit__)
    except KeyboardInterrupt:
        pass
    else:
        pytest.fail("not interrupted")

    assert_over(engine, blocking, tx)


@pytest.mark.parametrize("end", ["commit", "rollback"])
def test_a_commit_or_rollback_interrupted_before_submission_rolls_back(
    engine, blocking, monkeypatch, end
):
    """Ctrl-C interrupts a synchronous `commit` or `rollback` before it has handed its work to the
    store's event loop thread. The transaction is still rolled back.
    """
    reach, first = blocking._bridge._reach, []

    def interrupted_once():
        if not first:
            first.append(True)
            raise KeyboardInterrupt
        return reach()

    tx = blocking.begin_tx()
    tx.enqueue_tx("q", 1)
    monkeypatch.setattr(blocking._bridge, "_reach", interrupted_once)
    with pytest.raises(KeyboardInterrupt):
        getattr(tx, end)()

    assert_over(engine, blocking, tx)


def test_a_write_after_an_abandoned_commit_waits_for_it(engine, blocking, interrupt):
    """Ctrl-C is pressed twice during a slow commit, so the calling thread stops waiting and the
    commit continues in the background. That thread then enqueues another job. The enqueue waits for
    the commit instead of raising an error, and both jobs are stored.
    """
    gate = engine.hold("before", "commit")
    thread = interrupt_twice_at(blocking, gate, interrupt)
    with pytest.raises(KeyboardInterrupt), blocking.transaction() as tx:
        tx.enqueue_tx("q", "first")
    thread.join(10)

    engine.gates.clear()
    opener = threading.Timer(0.05, blocking.call, (opened, gate))
    opener.start()
    blocking.queue("q").enqueue("second")
    opener.join(10)
    assert ["first", "second"] == [j.payload_as(str) for j in blocking.queue("q").jobs()]


STORM = """
import random, signal, sys, threading, time
from dict_engine import DictEngine
from alkstore_core import DatabaseError, ManualClock, Store
from alkstore_core.sync import SyncStore

main, armed, over = threading.main_thread().ident, False, False

def report(unraisable):
    # Python discards an interrupt that arrives in a weak reference's callback, and prints it.
    if unraisable.exc_type is not KeyboardInterrupt:
        sys.__unraisablehook__(unraisable)

sys.unraisablehook = report

def handle(_, frame):
    if armed and frame.f_code is not report.__code__:
        raise KeyboardInterrupt

signal.signal(signal.SIGINT, handle)

def shoot():
    while not over:
        time.sleep(random.random() * 0.002)
        if armed:
            signal.pthread_kill(main, signal.SIGINT)

store = SyncStore(Store(DictEngine(ManualClock())))
store.open()
threading.Thread(target=shoot, daemon=True).start()
interrupted = 0
for n in range(600):
    tx, committed = None, False
    try:
        armed = True
        if n % 2:
            with store.transaction() as tx:
                tx.enqueue_many_tx("q", [n, n])
                if n % 3 == 0:
                    raise ValueError
        else:
            with store.begin_tx() as tx:
                tx.enqueue_many_tx("q", [n, n])
                if n % 3:
                    tx.commit()
        armed = False
    except KeyboardInterrupt:
        armed = False
        interrupted += 1
    except ValueError:
        armed = False
    store.queue("next").enqueue(n)
    if tx is not None:
        before = store.queue("q").stats().ready
        try:
            tx.commit()
        except DatabaseError:
            pass
        else:
            raise SystemExit(f"{n}: a late commit")
        assert before == store.queue("q").stats().ready, n
over = True
found = [job.payload_as(int) for job in store.queue("q").jobs(limit=5000)]
assert all(found.count(n) == 2 and n % 3 for n in found), found
assert len(store.queue("next").jobs(limit=5000)) == 600
store.close()
print("interrupted", interrupted > 20)
"""


@pytest.mark.slow
def test_transactions_stay_atomic_under_random_interrupts():
    """A program runs 600 transactions on a `SyncStore` while Ctrl-C arrives at random moments. Each
    transaction commits either all of its writes or none of them.
    """
    run = subprocess.run(
        [sys.executable, "-c", STORM],
        capture_output=True,
        text=True,
        timeout=60,
        check=False,
        env={"PYTHONPATH": str(Path(__file__).parents[1])},
    )
    assert ("interrupted True\n", "", 0) == (run.stdout, run.stderr, run.returncode)
