"""The check that ends a `--burst` worker."""

from alkstore_core._app.activity import Activity
from alkstore_core.errors import Closed


async def test_a_store_that_closes_during_the_check_is_not_an_error(monkeypatch):
    """That happens to a shard when `--max-jobs` replaces the process."""
    errors = [Closed("the store is closed")]

    async def backlog(_):
        if errors:
            raise errors.pop()
        return False

    monkeypatch.setattr(Activity, "_backlog", backlog)
    await Activity([], None).until_idle()
    assert not errors
