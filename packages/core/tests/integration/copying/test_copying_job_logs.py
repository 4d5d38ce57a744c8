"""The logs of jobs survive `alkstore copy`."""

import asyncio
import logging

import pytest
from click.testing import CliRunner

from alkstore_core import App, Fail, current_job, open_store
from alkstore_core.cli._root import root
from alkstore_core.fleet import Fleet

log = logging.getLogger("shop")


@pytest.mark.slow
async def test_logs_are_copied_and_continue(path, postgres_url, caplog):
    """A finished, a dead and a waiting job are copied from SQLite to Postgres. Their logs are the
    same there, and the waiting job adds its new line without repeating the old one.
    """
    caplog.set_level(logging.INFO, "shop")
    app, source = App(keep_logs=True, keep_finished="1h"), f"sqlite:///{path}"

    @app.workflow
    async def order(then: str) -> None:
        log.info("about to %s", then)
        if then == "fail":
            raise Fail("no stock")
        if then == "wait":
            await current_job().wait_for("paid", int)
            log.info("paid")

    async with open_store(source) as store:
        with app.use_store(store):
            refs = [(await order.enqueue(then)).id for then in ("return", "fail", "wait")]
            await app.run(burst=True, signals=False)
        before = [await Fleet(store).logs(ref) for ref in refs]
    assert all(before)

    copied = await asyncio.to_thread(CliRunner().invoke, root, ["copy", source, postgres_url])
    assert copied.exit_code == 0, copied.output

    async with open_store(postgres_url) as store:
        fleet = Fleet(store)
        assert [await fleet.logs(ref) for ref in refs] == before
        await fleet.signal(refs[-1], "paid", 1)
        await app.run(store, burst=True, signals=False)
        runs = await fleet.logs(refs[-1])
    assert [[line.message for line in run.lines] for run in runs] == [["about to wait"], ["paid"]]
