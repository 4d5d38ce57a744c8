"""The check that ends a `--burst` worker."""

from alkstore_core._app.activity import Activity
from alkstore_core.errors import Closed


async def test_a_store_that_closes_during_the_check_is_not_an_error(monkeypatch):
    """A `--burst` worker repeatedly checks whether any jobs remain, and exits when none do. One
    check raises `Closed` because a store has just closed. The worker's wait still ends normally,
    without raising that error.
    """
    errors = [Closed("the store is closed")]

    async def backlog(_):
        if errors:
            raise errors.pop()
        return False

    monkeypatch.setattr(Activity, "_backlog", backlog)
    await Activity([], None).until_idle()
    assert not errors
