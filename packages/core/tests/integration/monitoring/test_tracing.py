"""An OpenTelemetry trace leads from the code that enqueues or publishes to the handler."""

import asyncio

import pytest
from opentelemetry import trace
from opentelemetry.sdk.trace import TracerProvider
from opentelemetry.sdk.trace.export import SimpleSpanProcessor
from opentelemetry.sdk.trace.export.in_memory_span_exporter import InMemorySpanExporter
from sqlalchemy import create_engine, text
from sqlalchemy.ext.asyncio import create_async_engine
from sqlalchemy.orm import Session

from alkstore_core import StopToken, TxHandle, otel
from alkstore_core.worker import App, Consumer, Retry, Worker
from alkstore_sqlite import SqliteStore, prepare_engine


@pytest.fixture
def exporter():
    """An exporter that collects the finished spans."""
    return InMemorySpanExporter()


@pytest.fixture
def provider(exporter):
    """A tracer provider that exports each span as it ends."""
    provider = TracerProvider()
    provider.add_span_processor(SimpleSpanProcessor(exporter))
    return provider


def named(exporter, name):
    """Return the spans with a name, in the order in which they ended."""
    return [span for span in exporter.get_finished_spans() if span.name == name]


async def by_its_own_transaction(store, path):
    """Enqueue in a transaction of the store."""
    async with store.transaction() as tx:
        await tx.connection.execute(text("CREATE TABLE orders (id INTEGER)"))
        await tx.enqueue_tx("work", 1)


async def by_a_joined_connection(store, path):
    """Enqueue in the transaction of an `AsyncConnection`."""
    engine = prepare_engine(create_async_engine(f"sqlite+aiosqlite:///{path}"))
    async with engine.begin() as connection:
        await store.join(connection).enqueue_tx("work", 1)
    await engine.dispose()


async def by_a_blocking_session_in_a_thread(store, path):
    """Enqueue in the transaction of a blocking `Session`, in another thread."""
    engine = prepare_engine(create_engine(f"sqlite:///{path}"))

    def enqueue():
        with Session(engine) as session, session.begin():
            store.join(session).enqueue_tx("work", 1)

    await asyncio.to_thread(enqueue)
    engine.dispose()


@pytest.mark.oldest
@pytest.mark.usefixtures("blocking_calls")
class TestOnSqlite:
    """Tracing on a SQLite file, where concurrent calls share a commit."""

    @pytest.fixture
    async def traced(self, path, provider):
        """An open, instrumented store that uses the system's clock."""
        async with SqliteStore(path) as store:
            otel.instrument(store, tracer_provider=provider)
            yield store

    @pytest.mark.parametrize(
        "enqueue",
        [by_its_own_transaction, by_a_joined_connection, by_a_blocking_session_in_a_thread],
    )
    async def test_each_attempt_is_in_the_trace_of_the_enqueuing_request(
        self, traced, path, provider, exporter, enqueue
    ):
        """A traced request enqueues a job, in alkstore's own transaction or in one of the
        application's. The job is retried once. The spans of both attempts are children of the
        enqueue span, which is a child of the request's span.
        """
        with provider.get_tracer("tests").start_as_current_span("request") as request:
            await enqueue(traced, path)
        stop, current = StopToken(), []
        loop = asyncio.get_running_loop()

        def handler(_):
            current.append(trace.get_current_span().get_span_context().span_id)
            if len(current) == 1:
                raise Retry("not yet", delay=0)
            loop.call_soon_threadsafe(stop.stop)

        around = [otel.trace_jobs(tracer_provider=provider)]
        await Worker(traced, "work", handler, middlewares=around).run(stop)

        (sent,), handled = named(exporter, "enqueue work"), named(exporter, "process work")
        assert request.get_span_context().span_id == sent.parent.span_id
        assert [sent.context.span_id] * 2 == [span.parent.span_id for span in handled]
        assert [span.context.span_id for span in handled] == current
        outcomes = [span.attributes["messaging.alkstore.outcome"] for span in handled]
        assert ["retried", "acked"] == outcomes

    async def test_a_trace_continues_through_a_stream_consumer(self, traced, provider, exporter):
        """An event is published to a stream, and a consumer enqueues a job while it handles the
        event. The consumer's span is a child of the publish span, and the enqueue span is a child
        of the consumer's span.
        """
        await traced.stream("orders").publish(1)
        stop = StopToken()

        async def bill(_, tx: TxHandle):
            await tx.enqueue_tx("invoices", 1)
            stop.stop()

        around = [otel.trace_events(tracer_provider=provider)]
        await Consumer(traced, "orders", "billing", bill, middlewares=around).run(stop)

        (sent,), (handled,) = named(exporter, "publish orders"), named(exporter, "process orders")
        (enqueued,) = named(exporter, "enqueue invoices")
        assert sent.context.span_id == handled.parent.span_id
        assert handled.context.span_id == enqueued.parent.span_id

    async def test_a_rolled_back_enqueue_has_a_span_but_no_job(self, traced, exporter):
        """With OpenTelemetry tracing on, a job is enqueued in a transaction that ends without a
        commit. No job is stored, but the span for the enqueue is still exported.
        """
        async with traced.begin_tx() as tx:
            await tx.enqueue_tx("work", 1)

        assert 1 == len(named(exporter, "enqueue work"))
        assert [] == await traced.queue("work").jobs()

    async def test_a_traced_transaction_still_has_its_connection(self, traced):
        """When a store is instrumented for OpenTelemetry, an application can still run its own SQL
        on `tx.connection` inside `store.transaction()`.
        """
        async with traced.transaction() as tx:
            assert 1 == (await tx.connection.execute(text("SELECT 1"))).scalar()

    async def test_concurrent_calls_keep_their_own_trace(self, traced, provider):
        """Twenty callers, each in its own trace, enqueue a job at the same time. The store may
        combine their writes into one commit. Each job's `traceparent` header still names the trace
        of the caller that enqueued it.
        """
        tracer = provider.get_tracer("tests")

        async def request(number):
            with tracer.start_as_current_span(f"request {number}") as span:
                job = await traced.queue("work").enqueue(number)
                return job, span.get_span_context().trace_id

        made = dict(await asyncio.gather(*(request(number) for number in range(20))))

        for job in await traced.queue("work").jobs():
            assert f"{made[job.id]:032x}" == job.headers["traceparent"].split("-")[1]

    async def test_a_batch_of_calls_has_one_span_for_each_queue(self, traced, exporter):
        """`enqueue_many` with calls of two tasks exports one span for each task's queue. Each job's
        `traceparent` header names the span of that job's queue, and the job keeps its own ref id.
        """
        app = App(traced)
        one, other = (app.task(name=name)(lambda: None) for name in ("one", "other"))
        refs = await app.enqueue_many([one.bind(), other.bind(), one.bind()])
        (span,), (_,) = named(exporter, "enqueue one"), named(exporter, "enqueue other")
        headers = [job.headers for job in await traced.queue("one").jobs()]
        assert [each["alkstore-ref"] for each in headers] == [refs[0].id, refs[2].id]
        assert all(f"{span.context.span_id:016x}" in each["traceparent"] for each in headers)


@pytest.mark.slow
class TestOnPostgres:
    """Tracing on Postgres, where concurrent calls share a statement."""

    @pytest.fixture
    def provider(self, provider, postgres_store):
        """The module's provider, which here traces the open Postgres store."""
        otel.instrument(postgres_store, tracer_provider=provider)
        return provider

    async def test_concurrent_calls_keep_their_own_trace(self, postgres_store, provider):
        """Fifty callers, each in its own trace, enqueue a job and publish an event at the same
        time. The Postgres store may combine their writes into one statement. Each job and event
        still carries the trace of its own caller.
        """
        tracer = provider.get_tracer("tests")
        queue, stream = postgres_store.queue("work"), postgres_store.stream("facts")

        async def request(number):
            with tracer.start_as_current_span(f"request {number}") as span:
                trace = f"{span.get_span_context().trace_id:032x}"
                return await queue.enqueue(number), await stream.publish(number), trace

        made = await asyncio.gather(*(request(number) for number in range(50)))
        stored = {job.id: job.headers["traceparent"].split("-")[1] for job in await queue.jobs()}
        events = await stream.read_since(0, 100)
        published = {event.offset: event.headers["traceparent"].split("-")[1] for event in events}

        assert {job: trace for job, _, trace in made} == stored
        assert {offset: trace for _, offset, trace in made} == published

    async def test_jobs_from_transactions_are_handled_in_the_requests_trace(
        self, postgres_store, provider, exporter, postgres_url
    ):
        """A traced request enqueues one job in `store.transaction()` and one in a SQLAlchemy
        transaction through `store.join`. A worker processes both jobs within the request's trace.
        """
        with provider.get_tracer("tests").start_as_current_span("request") as request:
            async with postgres_store.transaction() as tx:
                await tx.connection.execute(text("SELECT 1"))
                await tx.enqueue_tx("work", 1)
            url = postgres_url.replace("postgresql://", "postgresql+asyncpg://")
            engine = create_async_engine(url)
            async with engine.begin() as connection:
                await postgres_store.join(connection).enqueue_tx("work", 2)
            await engine.dispose()
        stop, seen = StopToken(), []

        async def handler(number):
            seen.append(number)
            if len(seen) == 2:
                stop.stop()

        around = [otel.trace_jobs(tracer_provider=provider)]
        await Worker(postgres_store, "work", handler, middlewares=around).run(stop)
        handled = [s for s in exporter.get_finished_spans() if s.name == "process work"]

        assert [request.get_span_context().trace_id] * 2 == [s.context.trace_id for s in handled]
