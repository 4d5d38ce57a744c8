"""A checkpoint that is used wrongly fails or holds its job, with a reason that names it."""

import asyncio
import contextlib
import functools
import itertools
import sqlite3

import pytest
from deployment_rig import assert_held
from flow_rig import OnMemory, error_of, start

from alkstore_core.worker import App


def plain(_tx):
    """Do nothing in a transaction."""


async def awaited(_tx):
    """Do nothing in an async transaction."""


@contextlib.asynccontextmanager
async def async_number():
    """Provide a number, where a connection is expected."""
    yield 7


@contextlib.contextmanager
def number():
    """Like `async_number`, for a blocking transaction."""
    yield 7


MISTAKES = {
    "or atomic, not 7": lambda job, _: job.transaction("a", 7, plain),
    "its factory returned 0, which": lambda job, _: job.transaction("a", int, plain),
    "cannot join this int": lambda job, _: job.transaction("a", number, plain),
    "store cannot join this int": lambda job, _: job.transaction("a", async_number, awaited),
    "or a blocking transaction": lambda job, _: job.using(timeout=5).transaction(
        "a", number, plain
    ),
    "cannot interrupt": lambda job, _: job.using(timeout=5).transaction(
        "a", job.store.transaction, plain
    ),
    "use call() for one": lambda job, child: job.gather("a", child.bind(1)),
    "task.bind(...), not 7": lambda job, child: job.gather("a", [child.bind(1), 7]),
    "characters, not ''": lambda job, _: job.wait_for("a", signal=""),
    "characters, not 7": lambda job, _: job.wait_for("a", signal=7),
    "characters, not 'xxx": lambda job, _: job.wait_for("a", signal="x" * 999),
}
CHECKPOINTS = {
    "step": lambda job, _: job.step("a", int),
    "gather": lambda job, site: job.gather("a", [site.child.bind("x")]),
    "map": lambda job, _: job.map("a", functools.partial(job.step, "b", int), [1]),
    "race": lambda job, _: job.race("a", only=functools.partial(job.step, "b", int)),
}


class TestMistakes(OnMemory):
    """Mistakes that no retry can correct."""

    @pytest.mark.parametrize("message", MISTAKES)
    async def test_invalid_argument_fails_the_job(self, app, store, child, message):
        """A checkpoint gets an argument that it cannot use. The job dies, and its error says so."""
        ref = await start(app, lambda job: MISTAKES[message](job, child))
        assert message in await error_of(store, ref)

    async def test_endless_items_fail_the_job(self, site):
        """`job.map` gets an iterator that never ends. The job dies instead of reading for ever."""

        async def body(job):
            await job.map("all", awaited, itertools.count())

        assert "its items exceed the limit" in (await site.start(body, "task")).last_error

    async def test_error_in_the_items_cannot_be_caught(self, site):
        """The iterator of `job.map` raises. The attempt fails although the workflow would catch
        the error, because a replay might not repeat it.
        """

        async def body(job):
            with contextlib.suppress(ZeroDivisionError):
                await job.map("all", awaited, (1 / n for n in [0]))

        assert "ZeroDivisionError" in (await site.start(body, max_attempts=1)).last_error

    async def test_branch_that_returns_a_coroutine_holds_the_job(self, site):
        """A branch returns a coroutine instead of awaiting it. The job is held."""

        async def body(job):
            async def branch():
                return site.do_async("pay")

            await job.parallel("all", branch)

        assert_held(await site.start(body), "returned a coroutine; await it in the branch")

    @pytest.mark.parametrize(("old", "new"), list(itertools.permutations(CHECKPOINTS, 2)))
    async def test_name_of_another_kind_of_checkpoint_holds_the_job(self, site, old, new):
        """A deploy gives a saved checkpoint's name to one of another kind. The job is held, and
        the reason names the checkpoint.
        """

        def using(kind):
            async def body(job):
                await CHECKPOINTS[kind](job, site)
                await job.wait_for("go")

            return body

        await site.start(using(old))
        site.deploy(using(new))
        assert_held(await site.go(), "'a'", old)


@pytest.mark.parametrize(
    ("function", "message"),
    [
        (sqlite3.Connection.rollback, "rolled the transaction back"),
        (lambda _: asyncio.sleep(0), "an async function needs the async method"),
    ],
)
async def test_function_that_misuses_a_blocking_transaction_fails_the_job(
    sqlite_store, path, function, message
):
    """The function of a blocking transaction rolls it back, or returns a coroutine. The job dies,
    instead of saving a value for work that was not done.
    """

    @contextlib.contextmanager
    def begin():
        with contextlib.closing(sqlite3.connect(path)) as connection, connection:
            yield connection

    ref = await start(App(sqlite_store), lambda job: job.transaction("a", begin, function))
    assert message in await error_of(sqlite_store, ref)
