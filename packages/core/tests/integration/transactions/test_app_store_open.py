"""`app.async_store.open()` gives async code a whole `Store` on its own event loop."""

import contextlib

import pytest
from opentelemetry.sdk.trace import TracerProvider
from opentelemetry.sdk.trace.export import SimpleSpanProcessor
from opentelemetry.sdk.trace.export.in_memory_span_exporter import InMemorySpanExporter
from sqlalchemy import create_engine
from task_rig import running

from alkstore_core import App, NotSupported, open_store
from alkstore_core._store.joined import JoinedStore
from alkstore_core.fleet import Fleet
from alkstore_core.otel import instrument
from alkstore_core.sync import SyncStore
from alkstore_mem import MemStore


async def test_the_store_has_transactions_wakes_and_fleet(url):
    """A job and a plain message commit together, and the block leaves the App open."""
    app = App(url)
    mail = app.task(lambda: None, name="mail")
    async with app.async_store.open() as store:
        for commits in False, True:
            with contextlib.suppress(ZeroDivisionError):
                async with store.transaction() as tx:
                    await tx.enqueue_tx("plain", 1)
                    await mail.using(tx=tx).enqueue()
                    _ = 1 / commits
        assert [1, 1] == [(await Fleet(store).stats(name)).ready for name in ("plain", "mail")]
    assert (url == "mem:") == store.is_open, "only a store that the block has opened is closed"
    await mail.enqueue()
    await app.close()


async def test_a_job_gets_its_workers_store(url):
    """An async task opens no further connections."""
    app = App(url)

    @app.task(name="same", keep_result=60)
    async def same() -> bool:
        async with app.async_store.open() as store:
            return store is app._source._served[-1]

    async with running(app):
        assert await (await same.enqueue()).result()
    await app.close()


async def test_the_store_is_that_of_the_current_shard(tmp_path):
    """Inside `use_shard`, the block opens the shard's database."""
    app = App(f"sqlite:///{tmp_path}/main.db", shards={"eu": f"sqlite:///{tmp_path}/eu.db"})
    with app.use_shard("eu"):
        async with app.async_store.open() as store:
            await store.queue("q").enqueue(1)
    await app.close()
    async with open_store(f"sqlite:///{tmp_path}/eu.db") as shard:
        assert 1 == (await shard.queue("q").stats()).ready


async def test_an_instrumented_app_traces_the_store(path):
    """`instrument(app)` covers the store that the block opens."""
    provider, spans = TracerProvider(), InMemorySpanExporter()
    provider.add_span_processor(SimpleSpanProcessor(spans))
    instrument(app := App(f"sqlite:///{path}"), tracer_provider=provider)
    async with app.async_store.open() as store:
        await store.queue("q").enqueue(1)
    await app.close()
    assert 1 == len(spans.get_finished_spans())


async def test_a_store_on_another_loop_needs_a_url():
    """A `SyncStore` in memory cannot be opened again."""
    with SyncStore(MemStore()) as store, pytest.raises(NotSupported, match="has no URL"):
        async with App(store).async_store.open():
            pass


async def test_a_joined_connection_is_not_bypassed(path, sqlite_store):
    """Inside `use_store` with a test's connection, a second store would escape its rollback."""
    app, engine = App(f"sqlite:///{path}"), create_engine(f"sqlite:///{path}")
    with (
        engine.connect() as connection,
        app.use_store(sqlite_store.join(connection)),
        pytest.raises(NotSupported, match="joined connection"),
    ):
        async with app.async_store.open():
            pass
    engine.dispose()


async def test_a_joined_view_listens_on_its_stores_loop(path, sqlite_store):
    """The view that `call` passes in a Django worker gets the wakes of other commits."""
    engine = create_engine(f"sqlite:///{path}")
    with engine.connect() as connection:
        async with JoinedStore(sqlite_store.join(connection)).listen("news") as wakes:
            await sqlite_store.notify("news")
            assert "news" == (await wakes.recv()).channel
    engine.dispose()


async def test_a_relative_path_does_not_create_a_second_database(tmp_path, monkeypatch):
    """After a change of directory, the App's URL names another file."""
    monkeypatch.chdir(tmp_path)
    await (app := App("sqlite:///app.db")).open()
    (tmp_path / "other").mkdir()
    monkeypatch.chdir(tmp_path / "other")
    with pytest.raises(NotSupported, match="absolute path"):
        async with app.async_store.open():
            pass
    await app.close()


def test_mistakes_name_the_method():
    """A missing `Store` method and `Fleet(app.async_store)` both say what to call."""
    store = App("mem:").async_store
    with pytest.raises(AttributeError, match=r"'queue'; get a Store from app.async_store.open\(\)"):
        store.queue("q")
    with pytest.raises(AttributeError, match=r"'nothing'$"):
        store.nothing()
    with pytest.raises(TypeError, match=r"app.async_store.open\(\)"):
        Fleet(store)
