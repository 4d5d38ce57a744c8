"""What `Fleet`, the status page and the tracing middleware report about workflows and groups."""

import html
import re

import httpx
import pytest
from flow_rig import settle, stored_job
from opentelemetry.sdk.trace import TracerProvider
from opentelemetry.sdk.trace.export import SimpleSpanProcessor
from opentelemetry.sdk.trace.export.in_memory_span_exporter import InMemorySpanExporter
from opentelemetry.trace import StatusCode
from prometheus_client import CollectorRegistry
from task_rig import OnEveryEngine, reaches, running

from alkstore_core import InvalidArgument, open_store, otel
from alkstore_core.fleet import Fleet
from alkstore_core.fleet._details import workflows as workflow_details
from alkstore_core.prometheus import WorkerMetrics, metrics_text
from alkstore_core.web import status_app
from alkstore_core.worker import App, Fail, Retry, current_job
from alkstore_mem.testing import drain

TOKEN = "a-token-of-sixteen-characters"


def fan_out(app):
    """Declare a parent whose children succeed, die or are delayed as its argument says."""

    @app.task(name="child")
    async def child(kind: str) -> None:
        if kind == "bad":
            raise Fail("<b>broken")

    @app.task(name="parent", keep_result=600)
    async def parent(kinds: list[str]) -> None:
        calls = [child.using(delay=60 * (kind == "late")).bind(kind) for kind in kinds]
        await current_job().gather("<b>all", calls, return_exceptions=True)

    return parent


class TestWorkflowDetails(OnEveryEngine):
    """`Fleet.workflow` and the job's page, on every engine."""

    async def test_fleet_workflow_shows_the_state_of_steps_and_waits(self, app, store, clock):
        """A workflow retries a step, sleeps, and then waits for several signals. At each stage,
        `Fleet.workflow` says what the job is waiting for and until when. It also shows the state of
        each checkpoint that the job has passed.
        """
        errors, fleet = [Retry("busy", 5)], Fleet(store)

        async def charge() -> str:
            if errors:
                raise errors.pop()
            return "é" * 100_000

        @app.task(name="order")
        async def order() -> None:
            job = current_job()
            await job.step("charge", charge)
            await job.sleep("nap", 10)
            with pytest.raises(TimeoutError):
                await job.wait_for("soon", int, timeout=20)
            await job.wait_for("go", int)
            await job.wait_for("end", int)

        ref, seen = await order.enqueue(), []
        for seconds in (5, 10, 20, 0):
            await drain(app, collect_errors=True)
            flow, now = await fleet.workflow(ref.id), await store.now()
            seen += [(s.name, s.until and s.until - now, flow.blocked) for s in flow.waiting_for]
            await clock.advance(seconds)
        assert seen == [
            ("charge", 5, False),
            ("nap", 10, True),
            ("soon", 20, True),
            ("go", None, True),
        ]
        sent = [await fleet.signal(ref.id, name, 7) for name in ("go", "go", "soon")]
        assert sent == [True, False, False]
        await drain(app)
        steps = (await fleet.workflow(ref.id)).steps
        assert {s.name: s.state for s in steps} == {
            "charge": "done",
            "nap": "done",
            "soon": "timed out",
            "go": "received",
            "end": "waiting",
        }
        assert (steps[0].attempts, steps[0].error, len(steps[0].preview)) == (2, "busy", 201)
        assert await fleet.workflow("nonsense") is None
        with pytest.raises(InvalidArgument, match="offset=-1"):
            await fleet.workflow(ref.id, offset=-1)

    async def test_states_of_children_are_listed_and_counted(self, app, store, monkeypatch):
        """A workflow has four child jobs: one succeeded, one is dead and two are delayed.
        `Fleet.workflow` lists these children, and reports how many are in each state.
        """
        fleet = Fleet(store)
        ref = await fan_out(app).enqueue(["ok", "bad", "late", "late"])
        await drain(app, collect_errors=True)
        flow = await fleet.workflow(ref.id)
        assert flow.child_states == {"succeeded": 1, "dead": 1, "delayed": 2}
        assert [(c.task, c.error) for c in flow.children[:2]] == [
            ("child", None),
            ("child", "<b>broken"),
        ]
        assert (await fleet.workflow(flow.children[1].ref)).parent == ref.id
        await app.ref(flow.children[3].ref).cancel()
        await settle(app)
        flow = await fleet.workflow(ref.id, offset=1)
        assert [child.state for child in flow.children] == ["dead", "succeeded", "cancelled"]
        monkeypatch.setattr(workflow_details, "COUNTED", 2)
        flow = await fleet.workflow(ref.id)
        assert (flow.child_count, flow.child_states) == (4, {"succeeded": 2})

    async def test_pages_show_what_a_job_waits_for(self, app, store, clock):
        """A workflow waits for its child jobs, and a second job of the same group waits behind it.
        The status page gives the reason for each wait. It shows no due date and no Run now button
        for either job.
        """
        parent = fan_out(app).using(group="<b>g")
        first = await parent.enqueue(["bad", "late"])
        second = await parent.using(expires=30).enqueue([])
        await drain(app, collect_errors=True)
        transport = httpx.ASGITransport(status_app(store, token=TOKEN, actions=True))
        headers = {"Authorization": f"Bearer {TOKEN}"}
        async with httpx.AsyncClient(
            transport=transport, base_url="http://page.test", headers=headers
        ) as client:

            async def text(address):
                page = (await client.get(address)).raise_for_status().text
                assert not re.search(r"<b>|in [\d,]{6,} d|Run now", page)
                return " ".join(html.unescape(re.sub("<[^>]+>", " ", page)).split())

            shown = await text(f"/job?ref={first.id}")
            assert "waiting for the children of '<b>all'" in shown
            assert "Group <b>g" in shown
            assert "1 dead , 1 pending" in shown
            assert "its turn in group '<b>g'" in await text(f"/job?ref={second.id}")
            shown = await text("/queue?queue=parent")
            assert "waiting for its turn in group" in shown
            assert "waiting for the children of" in shown
            assert "parent" in await text("/")
            number = (await stored_job(store, second)).id
            refused = await client.post(f"/run-now?queue=parent&id={number}", data={"x": ""})
            assert (refused.status_code, "waiting for its turn" in refused.text) == (409, True)
            assert 'queue="parent",state="delayed"} 2.0' in await metrics_text(store)
            await clock.advance(31)
            assert "State dead (expired)" in await text(f"/job?ref={second.id}")


@pytest.mark.parametrize("traced_sender", [True, False])
@pytest.mark.parametrize("task", ["async", "plain"])
async def test_workflow_runs_are_linked_and_a_wait_is_no_error(task, traced_sender):
    """With OpenTelemetry on, a workflow waits for a child job and then resumes. The span of the
    resumed run links to the span that enqueued the workflow, or to the span of the first run if the
    enqueue was not traced. Neither spans nor metrics count the wait as an error.
    """
    exporter, provider, registry = InMemorySpanExporter(), TracerProvider(), CollectorRegistry()
    provider.add_span_processor(SimpleSpanProcessor(exporter))
    middlewares = [otel.trace_jobs(tracer_provider=provider), WorkerMetrics(registry=registry).jobs]
    async with open_store("mem:") as store:
        app = App(store, middlewares=middlewares)
        child = app.task(lambda: None, name="child")

        async def parent() -> None:
            await current_job().call("one", child.bind())

        def plain() -> None:
            current_job().call_sync("one", child.bind())

        work = app.task(parent if task == "async" else plain, name="parent", keep_result=60)
        ref = None if traced_sender else await work.enqueue()
        otel.instrument(store, tracer_provider=provider)
        ref = ref or await work.enqueue()
        async with running(app):
            assert (await reaches(ref, state="succeeded")).errors == ()
        history = await Fleet(store).history()
    spans = exporter.get_finished_spans()
    first, last = [span for span in spans if span.name == "process parent"]
    named = {span.name: span for span in spans}
    assert named["enqueue child"].parent.span_id == first.context.span_id
    assert named["process child"].parent.span_id == named["enqueue child"].context.span_id
    origin = named["enqueue parent"] if traced_sender else first
    assert [link.context.span_id for link in last.links] == [origin.context.span_id]
    assert (last.context.trace_id == first.context.trace_id) is traced_sender
    assert {span.status.status_code for span in spans} == {StatusCode.UNSET}
    assert ("error.type" in first.attributes, first.events) == (False, ())
    counted = {
        sample.labels["outcome"]
        for family in registry.collect()
        for sample in family.samples
        if sample.name == "alkstore_jobs_handled_total" and sample.value
    }
    assert counted == {"acked", "released"}
    assert (sum(p.succeeded for p in history), sum(p.failed for p in history)) == (2, 0)
