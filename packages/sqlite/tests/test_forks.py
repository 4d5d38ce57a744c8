"""Using a store, or opening its file, in a forked child process."""

import pytest

from alkstore_sqlite import SqliteStore

REFUSAL = "was open when this process was forked"
WAYS = ("store", "symbolic link", "hard link", "engine", "sync engine")


@pytest.mark.slow
@pytest.mark.interpreter
async def test_a_child_cannot_open_a_file_that_was_open_at_the_fork(path, spawn, integrity):
    """A process forks while it has a store open on a SQLite file. The child's attempts to open that
    file raise an error, whether it uses a new store, a SQLAlchemy engine set up with
    `prepare_engine`, or a link to the file. The parent's store keeps working.
    """
    process = spawn("fork_opener.py", path, "store", *WAYS)

    for way in WAYS:
        assert REFUSAL in await process.expect("refused"), way
    assert '"before" 1 "after"' == await process.expect("parent")
    assert [] == await process.succeed()
    assert "ok" == integrity()


@pytest.mark.slow
@pytest.mark.interpreter
@pytest.mark.parametrize("who", ["engine", "sync engine"])
async def test_a_file_that_an_engine_had_open_is_refused(path, spawn, who):
    """A process forks while a SQLAlchemy engine set up with `prepare_engine` has a pooled
    connection to a SQLite file. When the child opens that file with a new store or a new engine, it
    gets an error.
    """
    process = spawn("fork_opener.py", path, who, "store", "engine")

    assert REFUSAL in await process.expect("refused")
    assert REFUSAL in await process.expect("refused")
    assert '"before"' == await process.expect("parent")


@pytest.mark.slow
@pytest.mark.interpreter
async def test_a_child_can_open_another_file(path, spawn):
    """A forked child can open a store on a different file than the one that the parent has open."""
    process = spawn("fork_opener.py", path, "store", "other file")

    assert "" == await process.expect("opened")
    assert '"before" 1 "after"' == await process.expect("parent")


@pytest.mark.slow
@pytest.mark.interpreter
@pytest.mark.parametrize(
    ("who", "jobs"),
    [("nobody", '"before" 1'), ("closed store", '"before" 1 1'), ("disposed engine", '"before" 1')],
)
async def test_a_child_can_open_a_file_that_was_closed_before_the_fork(path, spawn, who, jobs):
    """A process uses a SQLite file through a store or a SQLAlchemy engine, closes all its
    connections and then forks. The child can open a new store on that file and enqueue a job.
    """
    process = spawn("fork_opener.py", path, who, "store")

    assert "" == await process.expect("opened")
    assert jobs == await process.expect("parent")


@pytest.mark.slow
@pytest.mark.parametrize("how", ["keeps", "drops"])
async def test_an_inherited_store_raises_in_a_forked_child(path, spawn, integrity, how):
    """In a forked child, every call on the parent's store raises an error that mentions the fork,
    and the parent's store keeps working.
    """
    child = spawn("forker.py", path, how)
    refusals = [await child.expect("child") for _ in range(5)]

    for refusal in refusals:
        assert refusal.startswith("refused")
        assert "fork" in refusal
    assert "53" == await child.expect("parent")
    assert [] == await child.succeed()
    assert "ok" == integrity()
    async with SqliteStore(path) as store:
        assert 53 == len(await store.queue("x").jobs())
