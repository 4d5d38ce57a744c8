"""Mark a dead job as succeeded, so that its parent goes on without starting it again."""

import json
from dataclasses import dataclass
from types import SimpleNamespace

import httpx
import pytest
from click.testing import CliRunner

from alkstore_core import InvalidArgument, open_store
from alkstore_core._store.records import Records
from alkstore_core._tasks.enqueuing.sending import publish_options
from alkstore_core.cli._root import root
from alkstore_core.errors import CodecError
from alkstore_core.fleet._actions.result_rules import ResultRules
from alkstore_core.sync import SyncFleet, SyncStore
from alkstore_core.web import status_app
from alkstore_core.worker import App, Fail, current_job
from alkstore_mem.testing import drain

TOKEN = "token-of-the-status-page"


@dataclass
class Receipt:
    """What a payment returns."""

    number: int


def shop_on(store):
    """Return a workflow whose `at_most_once` child pays, and then fails."""
    shop = SimpleNamespace(app=App(store, keep_finished=600), starts=0)

    @shop.app.task(name="pay", at_most_once=True, keep_result=7200)
    async def pay() -> Receipt:
        shop.starts += 1
        raise ConnectionError("the bank did not answer")

    @shop.app.workflow(name="refund", keep_result=60)
    async def refund() -> int:
        return (await current_job().call("pay", pay.bind())).number

    shop.pay, shop.refund = pay, refund
    return shop


async def dead_id(store, queue):
    """Return the id of a queue's only dead job."""
    (job,) = await store.queue(queue).dead_jobs()
    return job.id


async def redrive_parent(store, shop):
    """Redrive the workflow, and run it."""
    await store.queue("refund").redrive(await dead_id(store, "refund"))
    await drain(shop.app, collect_errors=True)


@pytest.mark.parametrize("is_deleted", [False, True])
async def test_a_parents_redrive_does_not_start_the_child_again(store, fleet, is_deleted):
    """The parent dies again, and names the remedy while the child exists."""
    ref = await (shop := shop_on(store)).refund.enqueue()
    await drain(shop.app, collect_errors=True)
    if is_deleted:
        await fleet.delete_dead("pay", await dead_id(store, "pay"))
    await redrive_parent(store, shop)
    status = await ref.status()
    assert (shop.starts, status.state) == (1, "failed")
    assert ("dead mark-succeeded" in status.last_error) != is_deleted


async def test_a_child_is_not_started_again_after_a_deploy_has_dropped_the_option(store):
    """The marker of its start decides, and not only the parent's present code."""
    await (shop := shop_on(store)).refund.enqueue()
    await drain(shop.app, collect_errors=True)
    shop.pay._task.at_most_once = False
    await redrive_parent(store, shop)
    assert shop.starts == 1


async def test_a_redriven_parent_gets_the_result(store, fleet):
    """A result of the wrong type is refused first, and the child is kept as succeeded."""
    ref = await (shop := shop_on(store)).refund.enqueue()
    await drain(shop.app, collect_errors=True)
    child = await dead_id(store, "pay")
    for wrong in (None, {"number": "many"}, object()):
        with pytest.raises(InvalidArgument, match="a result that task 'pay' could return"):
            await fleet.mark_succeeded("pay", child, wrong)
    assert [await fleet.mark_succeeded("pay", child, Receipt(7)) for _ in "12"] == [True, False]
    await redrive_parent(store, shop)
    assert (await ref.result(0), shop.starts) == (7, 1)
    assert [job.state for job in await fleet.search(task="pay")] == ["succeeded"]


async def test_a_waiting_parent_goes_on(store, fleet):
    """Its other child is still delayed when the dead one is marked."""
    shop = shop_on(store)
    later = shop.app.task(lambda: None, name="later")

    @shop.app.workflow(keep_result=60)
    async def both() -> int:
        calls = [shop.pay.bind(), later.using(delay=60).bind()]
        return (await current_job().gather("both", calls))[0].number

    ref = await both.enqueue()
    await drain(shop.app, collect_errors=True)
    assert await fleet.mark_succeeded("pay", await dead_id(store, "pay"), {"number": 7})
    await drain(shop.app, advance=70)
    assert await ref.result(0) == 7


async def test_the_result_lasts_for_keep_result(store, fleet, clock):
    """That is longer than a status is kept otherwise."""
    ref = await (shop := shop_on(store)).pay.enqueue()
    await drain(shop.app, collect_errors=True)
    assert await fleet.mark_succeeded("pay", await dead_id(store, "pay"), Receipt(7))
    await clock.advance(7000)
    await Records(store).prune()
    assert await ref.result(0) == Receipt(7)


async def test_nothing_is_cancelled_or_cleaned_up(store, fleet, clock):
    """A workflow has expired while it waited for a child, which goes on."""
    app, ran = App(store), []
    note = app.task(lambda text: ran.append(text), name="note")  # noqa: PLW0108

    @app.workflow(name="trip")
    async def trip() -> None:
        current_job().on_cancel(note.bind("clean-up"))
        await current_job().call("child", note.using(delay=60).bind("child"))

    ref = await trip.using(expires=10).enqueue()
    await drain(app)
    await clock.advance(20)
    await store.queue("trip").sweep_expired()
    assert await fleet.mark_succeeded("trip", await dead_id(store, "trip"))
    await drain(app, advance=70)
    assert (ran, (await ref.status()).state) == (["child"], "succeeded")


async def test_a_schedules_run_counts_as_a_success(store, fleet):
    """The job takes no result, because nothing would read it."""

    @(app := App(store)).task(name="t")
    async def fails() -> None:
        raise Fail("no")

    await fails.bind().schedule("s", every=3600)
    await fleet.run_task_schedule("s")
    await drain(app, collect_errors=True)
    job_id = await dead_id(store, "t")
    with pytest.raises(InvalidArgument, match="nothing would read the result"):
        await fleet.mark_succeeded("t", job_id, 1)
    assert await fleet.mark_succeeded("t", job_id)
    assert (await app.schedules())[0].last_run.state == "succeeded"


async def test_a_plain_job_is_refused(store, fleet):
    """It has no outcome to store."""
    job_id = await store.queue("q").enqueue(1)
    await (await store.queue("q").claim_one("w")).fail("boom")
    with pytest.raises(InvalidArgument, match="redrive or delete it"):
        await fleet.mark_succeeded("q", job_id)


@pytest.mark.parametrize(
    ("annotation", "value", "is_checked"),
    [
        ("int | None", None, True),
        ("float", 1, True),
        ("dict[str, list[int] | None]", {}, False),
        ("Receipt", {}, False),
        ("Optional[Receipt]", None, False),
        ("Receipt", None, None),
        ("int", True, None),
        ("list[int | str]", "a", None),
    ],
)
def test_a_published_annotation_is_checked_in_outline(annotation, value, is_checked):
    """A process without the task refuses what is certainly wrong."""
    rules = ResultRules("t", annotation=annotation)
    if is_checked is None:
        with pytest.raises(CodecError):
            rules.check(value)
    else:
        assert rules.check(value) is is_checked


async def test_the_status_page_marks_the_job_that_it_has_shown(store):
    """A refused value stays in the form, and a form of another death changes nothing."""
    await (shop := shop_on(store)).refund.enqueue()
    await drain(shop.app, collect_errors=True)
    (job,) = await store.queue("pay").dead_jobs()
    ref = job.headers["alkstore-ref"]
    async with httpx.AsyncClient(
        transport=httpx.ASGITransport(status_app(store, token=TOKEN, actions=True)),
        base_url="http://page.test",
        headers={"authorization": f"Bearer {TOKEN}"},
        follow_redirects=True,
    ) as client:
        page = (await client.get(f"job?ref={ref}")).text
        assert "Mark as succeeded" in page

        async def send(value, job_id=job.id):
            form = {"id": job_id, "value": value}
            return await client.post(f"mark-succeeded?ref={ref}", data=form)

        refused = await send('"seven"')
        assert (refused.status_code, "The job was not marked" in refused.text) == (400, True)
        assert (await send('{"number": 7}', job.id + 9)).status_code == 409
        assert "goes on after a redrive" in (await send('{"number": 7}')).text


@pytest.mark.usefixtures("blocking_calls")
def test_the_command_asks_first_and_names_the_dead_parent(path):
    """It knows only what a worker has published. `SyncFleet` finds the job gone afterwards."""
    url = f"sqlite:///{path}"

    def cli(line, answer="y"):
        return CliRunner().invoke(root, line, input=answer, env={"ALKSTORE_URL": url})

    with SyncStore(open_store(url)) as store:
        shop = shop_on(store.wrapped)
        store.call(shop.refund.enqueue)
        store.call(drain, shop.app, collect_errors=True)
        store.call(publish_options, Records(store.wrapped), shop.app._tasks.values())
        marking = """dead mark-succeeded pay 2 --result '{"number": 7}'"""
        assert "Receipt, not None" in cli("dead mark-succeeded pay 2").output
        assert "could not be checked in full" in cli(marking, "n").output
        done = cli(f"{marking} --yes --json")
        assert json.loads(done.stdout) == {"id": 2}
        assert "alkstore dead redrive refund 1" in done.stderr
        assert "has no dead job 2" in cli(marking).output
        assert not SyncFleet(store).mark_succeeded("pay", 2)
