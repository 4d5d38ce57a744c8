"""`SyncStore`, the blocking API, with threads, SQLAlchemy sessions and forks."""

import sys
import threading
from concurrent.futures import ThreadPoolExecutor

import pytest
from sqlalchemy import create_engine, text
from sqlalchemy.orm import Session

from alkstore_core import DatabaseError, QueueOpts
from alkstore_core.overview import overview
from alkstore_core.sync import SyncStore
from alkstore_core.sync._transactions import SyncTransaction
from alkstore_postgres import PostgresStore
from alkstore_sqlite import SqliteStore, prepare_engine


@pytest.mark.oldest
@pytest.mark.usefixtures("blocking_calls")
class TestOnSqlite:
    """A `SyncStore` on a SQLite file, which has one writer at a time."""

    @pytest.fixture
    def store(self, path):
        """An open store whose calls block."""
        with SyncStore(SqliteStore(path)) as store:
            yield store

    @pytest.fixture
    def engine(self, path, store):  # noqa: ARG002 - the store creates the file
        """A blocking SQLAlchemy engine on the store's file, with a table of its own."""
        engine = prepare_engine(create_engine(f"sqlite:///{path}"))
        with engine.begin() as connection:
            connection.execute(text("CREATE TABLE orders (item TEXT)"))
        yield engine
        engine.dispose()

    def test_enqueue_claim_and_acknowledge(self, store):
        """Synchronous code enqueues a job through a `SyncStore`, claims it and calls `ack`. The job
        is deleted, and a second `ack` returns false.
        """
        queue = store.queue("mails")
        queue.enqueue({"to": "ada"})
        handle = queue.claim_one("w")

        assert {"to": "ada"} == handle.job.payload_as(dict)
        assert handle.ack()
        assert not handle.ack()
        assert [] == queue.jobs()

    def test_threads_of_a_server_share_a_store(self, store):
        """When eight threads enqueue and open transactions on one store at once, every job is
        stored.
        """

        def request(n):
            if n % 2:
                store.queue("q").enqueue(n)
            else:
                with store.transaction() as tx:
                    tx.enqueue_tx("q", n)

        with ThreadPoolExecutor(8) as pool:
            list(pool.map(request, range(60)))

        assert list(range(60)) == sorted(j.payload_as(int) for j in store.queue("q").jobs())

    def test_rows_commit_with_the_sync_transaction(self, store, engine):
        """Inside `SyncStore.transaction`, a caller inserts an application row with `tx.call` and
        enqueues a job. Both are stored if the block ends normally, and neither is stored if the
        block raises.
        """
        insert = text("INSERT INTO orders VALUES (:item)")

        def place(item):
            with store.transaction() as tx:
                tx.call(lambda tx: tx.connection.execute(insert, {"item": item}))
                tx.enqueue_tx("mails", item)
                if item == "lost":
                    raise ValueError

        place("tea")
        with pytest.raises(ValueError):  # noqa: PT011 - our own
            place("lost")

        with engine.connect() as connection:
            assert ["tea"] == list(connection.execute(text("SELECT item FROM orders")).scalars())
        assert ["tea"] == [job.payload_as(str) for job in store.queue("mails").jobs()]

    def test_a_sqlalchemy_session_is_joined(self, store, engine):
        """A job is enqueued in a SQLAlchemy session's transaction, through
        `SyncStore.join(session)`. If the session commits, the job is stored and a listener on its
        queue is woken. If the session rolls back, no job is stored.
        """
        with store.queue("mails").wakes() as wakes:
            with Session(engine) as session, session.begin():
                session.execute(text("INSERT INTO orders VALUES ('tea')"))
                store.join(session).enqueue_tx("mails", {"item": "tea"})
            assert "mails" == wakes.recv(timeout=10).channel

        with Session(engine) as session:
            session.begin()
            store.join(session).enqueue_tx("mails", {"item": "lost"})
            session.rollback()
        assert 1 == store.queue("mails").stats().ready

    def test_a_write_outside_the_threads_own_transaction_fails_at_once(self, store):
        """A thread has a SQLite transaction open, and enqueues a job without using that
        transaction. The enqueue would wait for the thread's own write lock, so it raises
        `DatabaseError` at once.
        """
        with store.transaction(), pytest.raises(DatabaseError, match="this thread holds"):
            store.queue("q").enqueue(1)

    def test_an_interrupted_transaction_releases_the_file(self, path, store):
        """A `KeyboardInterrupt` arrives just as a `with store.transaction()` block on SQLite starts
        to exit. The transaction is rolled back and its write lock is freed, so this store and
        another one can both write to the file afterwards.
        """
        tx = None

        def trace(frame, event, _):
            if event == "call" and frame.f_code is SyncTransaction.__exit__.__code__:
                sys.settrace(before)
                raise KeyboardInterrupt

        before = sys.gettrace()
        try:
            with store.transaction() as tx:
                tx.enqueue_tx("q", 1)
                sys.settrace(trace)
        except KeyboardInterrupt:
            pass

        store.queue("q").enqueue(2)
        with SyncStore(SqliteStore(path)) as other:
            other.queue("q").enqueue(3)
        with pytest.raises(DatabaseError, match="this transaction was"):
            tx.commit()
        assert [2, 3] == [job.payload_as(int) for job in store.queue("q").jobs()]

    def test_call_runs_an_async_function_on_the_stores_loop(self, store):
        """`SyncStore.call` lets synchronous code run an async function, here one that lists the
        store's queues, and returns that function's result.
        """
        store.queue("q").enqueue(1)

        assert ["q"] == [queue.name for queue in store.call(overview, store.wrapped).queues]

    def test_an_event_from_another_store_wakes_a_subscription(self, path, store):
        """Two stores are open on one SQLite file. A stream subscriber on the first store blocks in
        `recv`, and the second store publishes an event to that stream. `recv` returns the event.
        """
        with SyncStore(SqliteStore(path)) as other, store.stream("s").subscribe("me") as events:
            threading.Timer(0.05, other.stream("s").publish, ("tea",)).start()
            assert "tea" == events.recv(timeout=10).payload_as(str)

    def test_a_close_leaves_no_thread(self, path):
        """After a `SyncStore` is closed, no thread of its event loop or engine is left."""
        before = set(threading.enumerate())
        with SyncStore(SqliteStore(path)) as store:
            store.with_tx(lambda tx: tx.enqueue_tx("q", 1))
            store.listen("c")

        left = set(threading.enumerate()) - before
        for thread in left:
            thread.join(5)
        assert [] == [thread.name for thread in left if thread.is_alive()]

    @pytest.mark.slow
    async def test_a_forked_child_is_refused_and_the_parent_works_on(
        self, path, spawn_script, integrity
    ):
        """A process opens a `SyncStore` and then forks. Using that store in the child raises an
        error which says that it was opened before the fork. The parent can go on using the store.
        """
        child = spawn_script("sync_forker.py", path)
        refusal = await child.expect("child")

        assert "before the process forked" in refusal
        assert "2" == await child.expect("parent")
        assert [] == await child.succeed()
        assert "ok" == integrity()

    @pytest.mark.slow
    async def test_a_store_opened_after_the_fork_works(self, path, spawn_script, integrity):
        """A process forks three children, and each opens its own `SyncStore` after the fork. The
        parent and all three children can write to the same SQLite file without corrupting it.
        """
        child = spawn_script("sync_forker.py", path, "late")

        assert {"opened"} == {await child.expect("child") for _ in range(3)}
        assert "4" == await child.expect("parent")
        assert [] == await child.succeed()
        assert "ok" == integrity()

    def test_enqueue_tx_accepts_a_queue_handle(self, store, engine):
        """In a transaction, `enqueue_tx` and `enqueue_many_tx` are given a synchronous or async
        queue object instead of a queue name. The new jobs get the visibility timeout that was set
        on that object.
        """
        queue = store.queue("q", QueueOpts(visibility_timeout_s=7))
        with Session(engine) as session:
            tx = store.join(session)
            ids = [tx.enqueue_tx(queue, 1), *tx.enqueue_many_tx(queue.wrapped, [2])]
            session.commit()

        assert [7, 7] == [queue.get_job(number).visibility_timeout_s for number in ids]


@pytest.mark.slow
class TestOnPostgres:
    """A `SyncStore` on Postgres."""

    @pytest.fixture
    def store(self, postgres_url):
        """An open store whose calls block."""
        with SyncStore(PostgresStore(postgres_url)) as store:
            yield store

    def test_enqueue_claim_and_acknowledge(self, store):
        """A thread waits for a wake on an empty queue of a `SyncStore` on Postgres. When another
        thread enqueues a job, the waiting thread claims and acknowledges it.
        """
        queue = store.queue("mails")
        done = []

        def work():
            with queue.wakes() as wakes:
                ready.set()
                while (handle := queue.claim_one("w")) is None:
                    wakes.recv(timeout=10)
                done.append((handle.job.payload_as(dict), handle.ack()))

        ready = threading.Event()
        thread = threading.Thread(target=work)
        thread.start()
        assert ready.wait(10)
        queue.enqueue({"to": "ada"})
        thread.join(10)

        assert [({"to": "ada"}, True)] == done
        assert [] == store.queues()

    def test_a_sqlalchemy_session_is_joined(self, postgres_url, store):
        """A job and a notification are sent in a SQLAlchemy session's Postgres transaction, through
        `SyncStore.join(session)`. After the session commits, the job is ready and a listener
        receives the notification.
        """
        engine = create_engine(postgres_url.replace("postgresql://", "postgresql+psycopg://", 1))
        with store.listen("c") as wakes:
            with Session(engine) as session, session.begin():
                store.join(session).enqueue_tx("mails", "tea")
                store.join(session).notify_tx("c")
            assert "c" == wakes.recv(timeout=10).channel
        engine.dispose()

        assert 1 == store.queue("mails").stats().ready

    def test_rows_commit_with_the_sync_transaction(self, store):
        """A `SyncStore.transaction` block on Postgres creates a table, enqueues a job and then
        raises. Both writes are rolled back, so a second transaction can create the same table, and
        only its job is stored.
        """
        create = text("CREATE TABLE orders (item TEXT)")

        def place(item):
            with store.transaction() as tx:
                tx.call(lambda tx: tx.connection.execute(create))
                tx.enqueue_tx("mails", item)
                return 1 / len(item)

        with pytest.raises(ZeroDivisionError):
            place("")
        place("tea")

        assert 1 == store.queue("mails").stats().ready

    def test_a_thread_can_write_outside_its_own_transaction(self, store):
        """Postgres allows concurrent writers, so an enqueue outside the thread's open transaction
        succeeds.
        """
        with store.transaction() as tx:
            tx.enqueue_tx("q", 1)
            store.queue("q").enqueue(2)

        assert 2 == store.queue("q").stats().ready
