"""The check that ends a `--burst` worker."""

from alkstore_core._app.activity import Activity
from alkstore_core.errors import Closed


async def test_a_store_closing_during_a_burst_workers_check_for_jobs_is_not_an_error(monkeypatch):
    """A worker in burst mode exits once no job is due, so it keeps checking for remaining jobs. One
    check raises `Closed`, as if a store had just been closed. The worker checks again, finds no job
    and stops waiting, without raising that error.
    """
    errors = [Closed("the store is closed")]

    async def backlog(_):
        if errors:
            raise errors.pop()
        return False

    monkeypatch.setattr(Activity, "_backlog", backlog)
    await Activity([], None).until_idle()
    assert not errors
