"""An application row, job, event, notification and offset commit or roll back together."""

import asyncio
import gc
import json

import pytest
import pytest_asyncio
from sqlalchemy import text

from alkstore_core import DatabaseError
from alkstore_sqlite import SqliteStore

pytestmark = pytest.mark.preloaded

HANDLES = ["begin_tx", "begin_tx_block"]
BLOCKS = ["with_tx", "transaction"]
JOINED = ["AsyncSession", "AsyncConnection", "Session", "Connection"]

NOTHING = {"orders": 0, "jobs": 0, "events": [], "offset": 0, "wakes": []}
ALL = {"orders": 1, "jobs": 1, "events": ["tea"], "offset": 7, "wakes": [1]}


class Witness:
    """The test's interface to another process that observes the store."""

    def __init__(self, child, store) -> None:
        self._child = child
        self._store = store

    async def glance(self) -> list[int]:
        """Return the process's wakes so far, after time for 30 polls."""
        self._child.tell("glance")
        return json.loads(await self._child.expect("glanced"))

    async def woken(self) -> None:
        """Wait until the process has been woken, without sending another notification."""
        self._child.tell("await")
        await self._child.expect("woken")

    async def traces(self) -> dict:
        """Return what the process sees of the five writes, after a later notification
        has arrived.
        """
        self._child.tell("look")
        await self._store.notify("fence", None)
        traces = json.loads(await self._child.expect("looked"))
        # A wake is a hint: it may come twice.
        return {**traces, "wakes": sorted(set(traces["wakes"]))}


@pytest.fixture(scope="module")
def witness_processes(spawn_for_module):
    """One observer process for all tests, which is restarted if it has exited."""
    processes = []

    async def take():
        if not processes or processes[-1].process.poll() is not None:
            processes.append(spawn_for_module("witness.py"))
            await processes[-1].expect("ready")
        return processes[-1]

    return take


@pytest_asyncio.fixture
async def store(path, sql):
    """A store beside a business table in one file."""
    sql("CREATE TABLE orders (item TEXT NOT NULL)")
    async with SqliteStore(path) as store:
        yield store


@pytest_asyncio.fixture
async def witness(witness_processes, store, path):
    """Another process that has this test's file open and listens."""
    process = await witness_processes()
    process.tell("watch", path)
    await process.expect("watching")
    yield Witness(process, store)
    process.tell("leave")
    await process.expect("left", within=10)


async def ended(coroutine, reached=None) -> str:
    """Run a task, cancel it once `reached` is set, and return the name of its exception."""
    task = asyncio.create_task(coroutine)
    if reached is not None:
        async with asyncio.timeout(10):
            await reached.wait()
        task.cancel()
    [error] = await asyncio.gather(task, return_exceptions=True)
    return type(error).__name__


@pytest.mark.parametrize("way", HANDLES + BLOCKS + JOINED)
async def test_a_commit_shows_every_write_to_another_process(way, ways, store, path, witness):
    """One process writes a job, an event and other data in a transaction, and sends a notification
    in it. A second process that is listening is not woken before the commit. After the commit, it
    is woken and sees every write.
    """

    async def inside(_owner) -> bool:
        assert [] == await witness.glance()
        return True

    await ways.WAYS[way](store, path, inside)
    await witness.woken()

    assert ALL == await witness.traces()


@pytest.mark.parametrize("way", HANDLES + JOINED)
async def test_a_rollback_discards_every_write(way, ways, store, path, witness):
    """A transaction writes an application's row, a job, an event, a notification and a consumer's
    offset, and then rolls back. Another process sees none of these five writes.
    """

    async def inside(owner) -> bool:
        await ways.settled(owner.rollback())
        return False

    await ways.WAYS[way](store, path, inside)

    assert NOTHING == await witness.traces()


@pytest.mark.parametrize("way", HANDLES + BLOCKS + JOINED)
async def test_an_exception_discards_every_write(way, ways, store, path, witness):
    """An exception raised inside a transaction propagates unchanged, and another process sees none
    of the transaction's writes.
    """

    async def inside(_owner) -> bool:
        raise ZeroDivisionError("the caller's")

    how = await ended(ways.WAYS[way](store, path, inside))
    gc.collect()  # the error, its traceback and the frames in it refer to each other

    assert "ZeroDivisionError" == how
    assert NOTHING == await witness.traces()


@pytest.mark.parametrize("way", ["begin_tx", *JOINED])
async def test_a_dropped_transaction_discards_every_write(way, ways, store, path, witness):
    """When a transaction is abandoned without a commit, another process sees none of its writes."""

    async def inside(_owner) -> bool:
        return False

    await ways.WAYS[way](store, path, inside)
    gc.collect()

    assert NOTHING == await witness.traces()


@pytest.mark.parametrize("way", HANDLES + BLOCKS + JOINED)
async def test_cancelling_the_task_discards_every_write(way, ways, store, path, witness):
    """An asyncio task makes several writes in a transaction, and is cancelled before it commits.
    Another process sees none of those writes.
    """
    reached = asyncio.Event()

    async def inside(_owner) -> bool:
        reached.set()
        return await asyncio.Event().wait()

    how = await ended(ways.WAYS[way](store, path, inside), reached)
    gc.collect()

    assert "CancelledError" == how
    assert NOTHING == await witness.traces()


@pytest.mark.parametrize("way", HANDLES + BLOCKS + JOINED)
@pytest.mark.slow
@pytest.mark.repeat_on("with_tx|begin_tx_block|Session")
async def test_a_kill_before_the_commit_discards_every_write(way, store, path, witness, spawn):
    """A process makes several writes in a transaction, such as a job and an event, and is killed
    before it commits. Another process sees none of those writes.
    """
    child = spawn("five.py", path, way)
    await child.expect("written")
    child.kill()

    assert NOTHING == await witness.traces()


async def test_with_tx_returns_what_its_function_returns(store):
    """`with_tx` runs a function that enqueues a job and returns the job's id. `with_tx` returns
    that id, and the job can then be read outside the transaction.
    """
    job_id = await store.with_tx(lambda tx: tx.enqueue_tx("mail", "tea"))

    assert b'"tea"' == (await store.queue("mail").get_job(job_id)).payload


@pytest.mark.parametrize("kind", JOINED)
async def test_a_released_savepoint_goes_with_the_outer_rollback(kind, ways, store, path, witness):
    """An application opens a savepoint in its own transaction, and writes inside it through
    `store.join`. It releases the savepoint and then rolls back the whole transaction. None of the
    writes are stored.
    """
    async with ways.owner_of(kind, path) as owner:
        await ways.settled(owner.begin())
        tx = store.join(owner)
        savepoint = await ways.settled(owner.begin_nested())
        await ways.write_five(tx, owner.execute)
        await ways.settled(savepoint.commit())
        await ways.settled(owner.rollback())

    assert NOTHING == await witness.traces()


@pytest.mark.parametrize("kind", JOINED)
async def test_a_rolled_back_savepoint_takes_only_its_own_writes(kind, ways, store, path, witness):
    """An application writes a job and an event in its own transaction, through `store.join`. It
    writes more inside a savepoint, rolls the savepoint back and commits. Only the writes made
    before the savepoint are stored.
    """
    async with ways.owner_of(kind, path) as owner:
        await ways.settled(owner.begin())
        tx = store.join(owner)
        await ways.write_five(tx, owner.execute)
        savepoint = await ways.settled(owner.begin_nested())
        await ways.settled(tx.enqueue_tx("mail", "inner"))
        await ways.settled(tx.publish_with_key_tx("sales", "inner", "inner"))
        await ways.settled(tx.save_offset_tx("sales", "audit", 9))
        await ways.settled(savepoint.rollback())
        await ways.settled(owner.commit())
    await witness.woken()

    assert ALL == await witness.traces()


@pytest.mark.parametrize("kind", JOINED)
async def test_join_accepts_a_transaction_that_sqlalchemy_began_implicitly(
    kind, ways, store, path, witness
):
    """An application runs a SELECT without calling `begin`, so SQLAlchemy starts a transaction
    implicitly. The application then writes through `store.join` and commits. Another process sees
    those writes.
    """
    async with ways.owner_of(kind, path) as owner:
        await ways.settled(owner.execute(text("SELECT count(*) FROM orders")))
        await ways.write_five(store.join(owner), owner.execute)
        await ways.settled(owner.commit())
    await witness.woken()

    assert ALL == await witness.traces()


@pytest.mark.parametrize("kind", JOINED)
async def test_a_joined_transaction_reads_its_own_writes(kind, ways, store, path):
    """An application writes a job, an event and a consumer's offset in its own transaction, through
    `store.join`. Before the commit, reads in that transaction see all three. A read outside the
    transaction does not find the job.
    """
    async with ways.owner_of(kind, path) as owner:
        await ways.settled(owner.begin())
        tx = store.join(owner)
        job_id = await ways.settled(tx.enqueue_tx("mail", "tea"))
        await ways.settled(tx.publish_with_key_tx("sales", "tea", 1))
        await ways.settled(tx.save_offset_tx("sales", "audit", 7))

        job = await ways.settled(tx.get_job_tx("mail", job_id))
        events = await ways.settled(tx.read_since_tx("sales", 0, 10))
        offset = await ways.settled(tx.get_offset_tx("sales", "audit"))
        unread = await ways.settled(tx.read_from_consumer_tx("sales", "audit", 10))
        outside = await store.queue("mail").get_job(job_id)
        await ways.settled(owner.rollback())

    assert b'"tea"' == job.payload
    assert [("tea", b"1")] == [(event.key, event.payload) for event in events]
    assert 7 == offset
    assert [] == unread
    assert outside is None


@pytest.mark.parametrize("kind", JOINED)
async def test_a_joined_object_has_no_commit(kind, ways, store, path):
    """The object that `store.join` returns has no `commit` or `rollback`, because the application
    ends its own transaction.
    """
    async with ways.owner_of(kind, path) as owner:
        await ways.settled(owner.begin())
        tx = store.join(owner)
        await ways.settled(owner.rollback())

    assert not hasattr(tx, "commit")
    assert not hasattr(tx, "rollback")


@pytest.mark.parametrize("kind", JOINED)
async def test_a_transaction_on_another_file_is_refused(kind, ways, store, path, tmp_path):
    """An application passes `store.join` a transaction on a different SQLite file from the store's.
    Enqueueing in it raises an error that names the wrong file, even though that file also has
    alkstore's tables.
    """
    other = tmp_path / "other.db"
    async with SqliteStore(other):
        pass

    async def join_and_write(owner) -> None:
        await ways.settled(store.join(owner).enqueue_tx("mail", "tea"))

    async with ways.owner_of(kind, other) as owner:
        await ways.settled(owner.begin())
        with pytest.raises(DatabaseError, match=r"other\.db"):
            await join_and_write(owner)
        await ways.settled(owner.commit())

    async with SqliteStore(other) as elsewhere:
        assert [] == await elsewhere.queue("mail").jobs()


@pytest.mark.parametrize("ending", ["commit", "rollback"])
@pytest.mark.parametrize("kind", JOINED)
async def test_a_joined_object_raises_after_its_transaction_ends(
    kind, ending, ways, store, path, witness
):
    """After the application commits or rolls back, an enqueue on the object that `store.join`
    returned for that transaction raises. It still raises once a new transaction has begun on the
    same connection.
    """
    async with ways.owner_of(kind, path) as owner:
        await ways.settled(owner.begin())
        tx = store.join(owner)
        await ways.settled(tx.get_offset_tx("sales", "audit"))
        await ways.settled(getattr(owner, ending)())
        with pytest.raises(DatabaseError):
            await ways.settled(tx.enqueue_tx("mail", "tea"))

        await ways.settled(owner.begin())
        with pytest.raises(DatabaseError):
            await ways.settled(tx.enqueue_tx("mail", "tea"))
        await ways.settled(owner.commit())

    assert NOTHING == await witness.traces()


async def test_join_accepts_a_relative_path_or_symlink_to_the_file(ways, store, path, monkeypatch):
    """An application connects to the store's database file by a relative path or through a symbolic
    link. `store.join` accepts the connection, and a job enqueued on it is stored.
    """
    monkeypatch.chdir(path.parent)
    (path.parent / "link.db").symlink_to(path)

    for name in ("app.db", "link.db"):
        async with ways.owner_of("AsyncConnection", name) as owner:
            await store.join(owner).enqueue_tx("mail", name)
            await owner.commit()

    assert [
        b'"app.db"',
        b'"link.db"',
    ] == [job.payload for job in await store.queue("mail").jobs()]
