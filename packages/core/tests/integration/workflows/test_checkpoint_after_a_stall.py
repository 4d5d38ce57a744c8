"""A workflow goes on after a stall, if a supervisor has kept its claim."""

from task_rig import running

from alkstore_core import App, current_job
from alkstore_core._tasks.running.context import running_job


async def test_a_workflow_is_not_held_for_confirming_its_claim(store):
    """A checkpoint renews a claim that looks expired. That `await` is not the workflow's own."""
    app = App(store)

    @app.workflow(name="report", keep_result=60)
    async def report() -> int:
        running_job.get().run._until = store.mark()  # As if the process had stalled until now.
        return await current_job().step("count", int, "7")

    async with running(app):
        assert await (await report.enqueue()).result(timeout=5) == 7
