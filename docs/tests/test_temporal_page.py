"""The recipes of the Temporal page, in a real worker, and its rows on how often work runs."""

import asyncio
import contextlib
import uuid
from types import SimpleNamespace

import pytest
from test_examples import fences

from alkstore_core import App, Fail, ResultUnavailable, Snooze, TaskFailed, current_job, open_store
from alkstore_core.fleet import Fleet
from alkstore_mem.testing import drain
from wheelhouse import ROOT

PAGE = ROOT / "docs/start/migrating/temporal.md"
SOURCE = "\n".join(body for _, _, body in fences(PAGE, "python"))


@pytest.fixture(params=["sqlite", "postgres"])
def url(request, tmp_path):
    """An empty database."""
    if request.param == "postgres":
        return request.getfixturevalue("postgres_url")
    return f"sqlite:///{tmp_path}/shop.db"


@pytest.fixture
async def page(url):
    """The page's names and their `store`. What its code prints is in `printed`."""
    page = SimpleNamespace(__name__="page", printed=[])
    page.print = lambda *words: page.printed.append(words)
    exec(SOURCE, vars(page))
    async with open_store(url) as page.store:
        with page.app.use_store(page.store):
            yield page


@pytest.fixture
def app(alk_store):
    """An App without tasks, on a virtual clock."""
    app = App()
    with app.use_store(alk_store):
        yield app


@contextlib.asynccontextmanager
async def worker(app, store):
    """Run a worker beside the test."""
    running = asyncio.create_task(app.run(store))
    try:
        yield
    finally:
        running.cancel()
        with contextlib.suppress(asyncio.CancelledError):
            await running


async def until(condition):
    """Wait until an async function returns true."""
    async with asyncio.timeout(30):
        while not await condition():  # noqa: ASYNC110 - The condition is in the database.
            await asyncio.sleep(0.02)


async def paid_checkout(page):
    """Start the checkout of an order, pay it, and wait for its end."""

    async def ended():
        return await page.checkout.find("order-1") is None

    async with worker(page.app, page.store):
        await page.start("order-1")
        assert "accepted" == await page.pay("order-1", 500)
        await until(ended)
    assert [("charging", 500, "for", "order-1")] == page.printed


async def test_a_late_webhook_and_a_late_update_charge_nothing(page):
    """After the checkout has ended, starting it again does nothing, and an update is rejected."""
    await paid_checkout(page)
    await page.start("order-1")
    with pytest.raises(LookupError):
        await page.pay("order-1", 500)
    await page.app.run(page.store, burst=True)
    assert 1 == len(page.printed)


async def test_the_id_outlasts_a_checkout_of_a_month(page, alk_store, alk_clock):
    """The default `idempotency_ttl` would have ended before the job."""
    with page.app.use_store(alk_store):
        await page.start("order-1")
        await alk_clock.advance(30 * 86_400)
        await (await page.checkout.find("order-1")).send("pay", ("request", 500))
        await drain(page.app)
        await page.start("order-1")
        assert (1, None) == (len(page.printed), await page.checkout.find("order-1"))


async def test_a_unique_key_alone_lets_a_late_webhook_start_again(page):
    """This is why the page asks for both keys."""
    await paid_checkout(page)
    assert not (await page.checkout.using(unique_key="order-1").enqueue("order-1")).duplicate


async def test_a_late_ask_charges_again(page):
    """This is why the page does not translate an update to `ask`."""

    async def charged_twice():
        return len(page.printed) == 2

    await paid_checkout(page)
    call = page.checkout.using(unique_key="order-1").bind("order-1")
    async with worker(page.app, page.store):
        assert "accepted" == await call.ask("pay", 500, str, timeout=30)
        await until(charged_twice)


async def test_of_two_simultaneous_updates_one_is_accepted(page):
    """The other gets an error at the job's end at the latest, and is not charged."""
    await page.start("order-1")
    async with worker(page.app, page.store):
        payments = [page.pay("order-1", cents) for cents in (1, 2)]
        replies = await asyncio.gather(*payments, return_exceptions=True)
    accepted = replies.index("accepted")
    assert isinstance(replies[1 - accepted], LookupError | ResultUnavailable)
    assert [("charging", accepted + 1, "for", "order-1")] == page.printed


@pytest.mark.slow
async def test_two_workflows_share_one_job(page):
    """Two releases of one machine wait for the same deploy, which runs once."""
    refs = [await page.release.enqueue("web-1") for _ in range(2)]
    await page.app.run(page.store, burst=True, queues=[page.release.name])
    assert 1 == (await Fleet(page.store).stats(page.deploy.name)).ready
    async with worker(page.app, page.store):
        assert ["web-1 is up to date"] * 2 == [await ref.result(timeout=30) for ref in refs]
    # A step that had enqueued a second deploy would have given this key to it.
    first, second = [
        await page.deploy.using(idempotency_key=f"{ref.id}/web-1").enqueue("web-1") for ref in refs
    ]
    assert (True, True, first.id) == (first.duplicate, second.duplicate, second.id)


async def test_cancelling_the_workflow_leaves_the_shared_job(page):
    """The job that a step has enqueued is no child."""
    ref = await page.release.enqueue("web-1")
    await page.app.run(page.store, burst=True, queues=[page.release.name])
    shared = await page.deploy.find("web-1")
    assert await ref.cancel()
    await page.app.run(page.store, burst=True)
    assert "web-1 is up to date" == await shared.result(timeout=0)


async def test_a_step_waits_for_a_task_that_only_its_host_declares(app, alk_store):
    """The recipe works with `app.send`, and starts one job however often the step snoozes."""
    host, calls = App(), []

    @host.task(name="power.web-1", keep_result="7d")
    async def power(on: bool) -> bool:
        calls.append(on)
        return on

    async def powered(request):
        ref = await app.send(
            "power.web-1", {"on": True}, unique_key=request, idempotency_key=request
        )
        try:
            return await ref.result(timeout=0)
        except TimeoutError:
            raise Snooze(2) from None

    @app.workflow(keep_result="1h")
    async def boot() -> bool:
        return await current_job().step("power", powered, current_job().id)

    ref = await boot.enqueue()
    assert 11 == len(await drain(app, advance=20))
    with host.use_store(alk_store):
        await drain(host)
    await drain(app, advance=True)
    assert (True, [True]) == (await ref.result(), calls)


async def test_a_step_has_three_attempts_and_fail_ends_them(app):
    """A subclass of `Fail` is not retried, and the workflow sees the name of its class."""
    attempts = []

    class Declined(Fail):
        pass

    async def raises(name):
        attempts.append(name)
        raise {"down": ConnectionError, "declined": Declined}[name](name)

    @app.workflow(keep_result="1h")
    async def pay() -> list[str]:
        seen = []
        for name in ("down", "declined"):
            try:
                await current_job().step(name, raises, name)
            except TaskFailed as error:
                seen.append(error.error_type)
        return seen

    ref = await pay.enqueue()
    await drain(app, advance=True, collect_errors=True)
    assert ["down", "down", "down", "declined"] == attempts
    assert ["ConnectionError", f"{__name__}.{Declined.__qualname__}"] == await ref.result()


async def test_the_time_and_a_random_id_are_saved_by_steps(app, alk_clock):
    """A replay after a sleep gets the values of the first run."""
    runs, start = [], alk_clock.now()

    @app.workflow
    async def stamp() -> None:
        job = current_job()
        runs.append((await job.step("now", job.store.now), await job.step("id", uuid.uuid4)))
        await job.sleep("pause", 60)

    await stamp.enqueue()
    await drain(app, advance=True)
    assert len(runs) > 1
    assert {(start, runs[0][1])} == set(runs)


async def test_the_next_attempt_reads_the_progress_message(app):
    """Progress stands in for the details of a heartbeat."""
    seen = []

    async def copy():
        job = current_job()
        seen.append((await app.ref(job.id).status()).message)
        await job.progress(0.5, "row 500")
        if len(seen) == 1:
            raise ConnectionError

    @app.workflow
    async def migrate() -> None:
        await current_job().step("copy", copy)

    await migrate.enqueue()
    await drain(app, advance=True, collect_errors=True)
    assert [None, "row 500"] == seen


async def test_a_repeat_with_both_keys_returns_the_dead_job(app):
    """`find` no longer returns a dead job, and a repeat does not start it again."""

    @app.workflow
    async def checkout() -> None:
        raise Fail("declined")

    keyed = checkout.using(unique_key="order-1", idempotency_key="order-1")
    first = await keyed.enqueue()
    await drain(app, collect_errors=True)
    again = await keyed.enqueue()
    assert (None, first.id) == (await checkout.find("order-1"), again.id)
    assert "failed" == (await again.status()).state


@pytest.mark.parametrize(("max_attempts", "state"), [(3, "failed"), (20, "pending")])
async def test_crashes_add_up_over_a_workflows_life(app, alk_store, alk_clock, max_attempts, state):
    """Three lost claims kill a workflow, although it has made progress between them."""

    @app.workflow(max_attempts=max_attempts)
    async def subscription() -> None:
        for month in range(12):
            await current_job().sleep(f"month-{month}", "30d")

    ref = await subscription.enqueue()
    for _ in range(3):
        await drain(app)
        await alk_clock.advance(30 * 86_400)
        assert await alk_store.queue(subscription.name).claim_one("crashes") is not None
        await alk_clock.advance(120)
    await drain(app, collect_errors=True)
    assert state == (await ref.status()).state
