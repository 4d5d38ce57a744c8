"""Tasks that share a rate limit and a global concurrency through `shared_limit`."""

import pytest
from task_probes import LONG_CLAIM, WithProbes
from task_rig import running
from waiting import until

from alkstore_core import App
from alkstore_core._execution.admission import task_limits
from alkstore_core._state import limits
from alkstore_core._store.records import Records, record
from alkstore_core.fleet._details.causes import Causes

TURN = "limit/crm/shared/next"


@pytest.fixture(autouse=True)
def _quick_checks(monkeypatch):
    for module in limits, task_limits:
        monkeypatch.setattr(module, "RECHECK_S", 0.02)


def sharing(app, gates, **options):
    """Define two tasks under one limit."""
    options |= {"shared_limit": "crm", **LONG_CLAIM}
    return [gates.task(app, name, **options) for name in ("push", "pull")]


async def end_in_turn(gates, is_enough):
    """Let each job end as soon as it has started, until a condition holds."""

    def check():
        if not (result := is_enough()):
            for label in gates.started:
                gates.end(label)
        return result

    await until(check)


class TestSharedLimits(WithProbes):
    """A second worker on the store stands for another process."""

    @pytest.mark.parametrize(
        ("option", "cause"),
        [
            ({"global_concurrency": 3}, "global concurrency limit of shared limit 'crm' (3)"),
            ({"rate_limit": "3/m"}, "rate limit of shared limit 'crm' (3/m)"),
        ],
    )
    async def test_it_holds_across_workers_and_is_named_as_the_cause(
        self, app, store, gates, probe, option, cause
    ):
        """One task uses the whole limit, so the other waits, although it has its own worker."""
        push, pull = sharing(app, gates, **option)
        await app.enqueue_many([push.bind()] * 5)
        async with running(app, queues=["push"]):
            await gates.have_started(3)
            await pull.enqueue()
            async with running(app, queues=["pull", "probe"]):
                await gates.have_started(3, probe)

                async def is_named():
                    causes = await Causes.read(Records(store), ["pull"])
                    return cause in causes.of("pull", is_task=True)[0].text

                await until(is_named)

    async def test_tasks_of_one_worker_alternate(self, app, gates):
        """A backlog of one task does not keep the other's jobs waiting."""
        tasks = sharing(app, gates, global_concurrency=1)
        await app.enqueue_many([t.bind(f"{t.name} {n}") for t in tasks for n in range(10)])
        async with running(app):
            await end_in_turn(gates, lambda: len(gates.started) >= 8)
        assert sum(label.startswith("pull") for label in gates.started[:8]) == 4

    async def test_a_worker_that_waits_gets_the_next_turn(self, app, store, gates, probe):
        """A worker would reuse its own slot for ever. It yields once another has taken the turn."""
        push, pull = sharing(app, gates, global_concurrency=1)
        await app.enqueue_many([push.bind(str(n)) for n in range(200)])
        async with running(app, queues=["push"]):
            await gates.have_started(1)
            await pull.enqueue("pull")
            async with running(app, queues=["pull", "probe"]):

                async def progress():
                    stored = await Records(store).get(TURN)
                    if stored is not None and gates.started[-1] != "pull":
                        gates.end(gates.started[-1])
                    return "pull" in gates.started

                await until(progress)
                # The number varies with the load. Without turns, the first worker starts all 200.
                assert len(gates.started) < 150
                count = len(gates.started)
                gates.end("pull")
                await gates.have_started(count + 1, probe)

    async def test_the_turn_of_a_dead_worker_expires(self, app, store, clock, gates, probe):
        """Other workers yield to it only for a few seconds."""
        push, _ = sharing(app, gates, global_concurrency=1)
        await app.enqueue_many([push.bind(str(n)) for n in range(1000)])
        session = await Records(store).writer()
        async with running(app, queues=["push", "probe"]):
            await gates.have_started(1)
            await session.put_records([record(TURN, ["pull"], task_limits.TURN_S)])

            async def has_stopped():
                count = len(gates.started)
                for label in gates.started:
                    gates.end(label)
                for _ in range(3):
                    await (await probe.enqueue()).result()
                return len(gates.started) == count

            await until(has_stopped)
            count = len(gates.started)
            await clock.advance(task_limits.TURN_S + 1)
            await until(lambda: len(gates.started) > count)


@pytest.mark.parametrize(
    ("options", "text"),
    [
        ({"rate_limit": "2/s"}, "shares the limit 'crm' with task 'a'"),
        ({"rate_limit": "1/s", "global_concurrency": 1}, "give both the same values"),
        ({}, "no effect without rate_limit or global_concurrency"),
        ({"rate_limit": "1/s", "shared_limit": ""}, "shared_limit follows the rules"),
    ],
)
def test_mistakes_are_refused_at_definition(options, text):
    """One name has one set of values."""
    app = App()
    app.task(lambda: None, name="a", shared_limit="crm", rate_limit="1/s")
    with pytest.raises(ValueError, match=text):
        app.task(lambda: None, name="b", **{"shared_limit": "crm", **options})
