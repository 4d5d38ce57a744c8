"""The check that ends a `--burst` worker."""

from alkstore_core._app.activity import Activity
from alkstore_core.errors import Closed


async def test_a_store_that_closes_during_the_check_is_not_an_error(monkeypatch):
    """If the backlog check of a burst worker raises `Closed`, as a shard's does under `--max-jobs`,
    `until_idle` returns without an error.
    """
    errors = [Closed("the store is closed")]

    async def backlog(_):
        if errors:
            raise errors.pop()
        return False

    monkeypatch.setattr(Activity, "_backlog", backlog)
    await Activity([], None).until_idle()
    assert not errors
