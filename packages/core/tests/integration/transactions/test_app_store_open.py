"""`app.async_store.open()` gives async code a whole `Store` on its own event loop."""

import contextlib

import pytest
from opentelemetry.sdk.trace import TracerProvider
from opentelemetry.sdk.trace.export import SimpleSpanProcessor
from opentelemetry.sdk.trace.export.in_memory_span_exporter import InMemorySpanExporter
from sqlalchemy import create_engine
from task_rig import running

from alkstore_core import App, NotSupported, open_store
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


@pytest.mark.parametrize("url", ["sqlite", "postgres"], indirect=True)
async def test_a_tests_joined_connection_is_not_bypassed(url, store):
    """Inside `use_store` with a test's connection, the writes roll back with the test."""
    app, engine = App(url), create_engine(url.replace("postgresql:", "postgresql+psycopg:"))
    with engine.connect() as connection, app.use_store(store.join(connection)):
        async with app.async_store.open() as view:
            await view.queue("q").enqueue(1)
            async with view.transaction() as tx:
                await tx.enqueue_tx("q", 2)
            assert 2 == (await Fleet(view).stats("q")).ready
            for waiting in (
                view.listen("c"),
                view.queue("q").wakes(),
                view.stream("s").subscribe("c"),
            ):
                with pytest.raises(NotSupported, match="on a joined connection"):
                    await waiting
    engine.dispose()
    assert 0 == (await store.queue("q").stats()).ready


def test_mistakes_name_the_method():
    """A missing `Store` method and `Fleet(app.async_store)` both say what to call."""
    store = App("mem:").async_store
    with pytest.raises(AttributeError, match=r"'queue'; get a Store from app.async_store.open\(\)"):
        store.queue("q")
    with pytest.raises(AttributeError, match=r"'nothing'$"):
        store.nothing()
    with pytest.raises(TypeError, match=r"app.async_store.open\(\)"):
        Fleet(store)
