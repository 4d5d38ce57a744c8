"""Errors that `job.transaction` gets after its transaction has committed."""

import contextlib

import pytest
from flow_rig import settle
from sqlalchemy import create_engine, event
from sqlalchemy.ext.asyncio import AsyncSession, create_async_engine
from sqlalchemy.orm import sessionmaker
from task_rig import url_for

from alkstore_core import Fail
from alkstore_core.worker import App, current_job

pytestmark = pytest.mark.drivers

KEPT = "transaction 'book': raised after its commit: ConnectionError: no mail"


@pytest.fixture
def url(request):
    """An empty SQLite database."""
    return url_for("sqlite", request)


def _send_mail(_session):
    raise ConnectionError("no mail")


def _book(session, calls) -> None:
    calls.append(session)
    event.listen(getattr(session, "sync_session", session), "after_commit", _send_mail)


@pytest.mark.parametrize("kind", ["task", "workflow"])
@pytest.mark.parametrize("then", ["returns", "waits", "retries", "dies"])
async def test_error_of_a_commit_hook_is_logged_and_kept(store, url, caplog, kind, then):
    """An `after_commit` hook raises. Whatever the job does next, the error is logged once and is
    among the job's errors, and the transaction does not repeat.
    """
    app, engine, calls = App(store), create_engine(url), []
    begin = sessionmaker(engine).begin

    @getattr(app, kind)(keep_result=600)
    def order() -> None:
        job = current_job()
        job.transaction_sync("book", begin, lambda tx: _book(tx, calls))
        if then == "waits":
            job.sleep_sync("pause", 5)
        elif then == "dies":
            raise Fail
        elif then == "retries" and job.attempt == 1:
            raise OSError

    ref = await order.enqueue()
    await settle(app)
    engine.dispose()
    status = await ref.status()
    assert (status.state, len(calls)) == ("failed" if then == "dies" else "succeeded", 1)
    (kept,) = (each for each in status.errors if each.error == KEPT)
    assert "_send_mail" in kept.traceback
    (logged,) = (each for each in caplog.records if "no mail" in each.getMessage())
    assert (logged.event_name, logged.step) == ("alkstore.transaction.raised_late", "book")


@pytest.mark.parametrize("kind", ["task", "workflow"])
async def test_each_branch_keeps_its_error(store, url, kind):
    """The hooks of async sessions raise in several branches, before and after a wait. No error
    replaces another.
    """
    app, calls = App(store), []
    engine = create_async_engine(url.replace("sqlite:", "sqlite+aiosqlite:"))

    @contextlib.asynccontextmanager
    async def begin():
        # `async_sessionmaker.begin` does not close its session if the commit raises.
        async with AsyncSession(engine) as session, session.begin():
            yield session

    async def item(_: int) -> None:
        await current_job().transaction("book", begin, lambda tx: _book(tx, calls))
        await current_job().sleep("pause", 5)
        await current_job().transaction("close", begin, lambda tx: _book(tx, calls))

    @getattr(app, kind)(keep_result=600)
    async def order() -> None:
        await current_job().map("items", item, [1, 2])

    ref = await order.enqueue()
    await settle(app)
    await engine.dispose()
    status = await ref.status()
    assert (status.state, len(calls), len({e.error for e in status.errors})) == ("succeeded", 4, 4)


async def test_error_is_stored_before_the_job_goes_on(store):
    """A factory raises after its commit. The error is stored at once, so it survives a crash."""
    app = App(store)

    @contextlib.asynccontextmanager
    async def begin():
        async with store.transaction() as tx:
            yield tx
        _send_mail(tx)

    @app.task(keep_result=600)
    async def order() -> list[str]:
        await current_job().transaction("book", begin, lambda _: None)
        return [each.error for each in (await ref.status()).errors]

    ref = await order.enqueue()
    await settle(app)
    assert await ref.result() == [KEPT]
