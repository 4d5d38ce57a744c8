"""A job that raises `Retry` because of an error is retrying, and has that error."""

import pytest

from alkstore_core import App, Fail, Retry
from alkstore_core.fleet import Fleet

CAUSE = "ConnectionError: 502 Bad Gateway"


@pytest.mark.parametrize(
    ("reason", "how", "stored"),
    [
        (None, "from error", CAUSE),
        (None, "in except", CAUSE),
        (None, "from None", None),
        ("bank is down", "from error", f"bank is down: {CAUSE}"),
        ("bank is down", "in except", "bank is down"),
        ("got 502 Bad Gateway", "from error", "got 502 Bad Gateway"),
    ],
)
@pytest.mark.parametrize("url", ["sqlite"], indirect=True)
async def test_the_cause_is_the_last_error(store, reason, how, stored):
    """The last error has the reason and the cause, each once, and searches find the job by it."""
    app = App(store)

    @app.task(name="charge")
    async def charge() -> None:
        try:
            raise ConnectionError("502 Bad Gateway")  # noqa: TRY301
        except ConnectionError as error:
            if how == "in except":
                raise Retry(reason, delay=3600)  # noqa: B904
            raise Retry(reason, delay=3600) from (None if how == "from None" else error)

    await charge.enqueue()
    await app.run(burst=True)
    assert (await store.queue("charge").get_job(1)).last_error == stored
    found = await Fleet(store).search(state="retrying", text="502 Bad")
    assert len(found) == ("502" in (stored or ""))


@pytest.mark.parametrize("url", ["mem"], indirect=True)
async def test_fail_stores_only_its_reason(store):
    """The reason of a `Fail` is what a waiting caller or workflow gets, so nothing is added."""
    app = App(store)

    @app.task(name="charge")
    async def charge() -> None:
        raise Fail("declined") from ConnectionError("502")

    await charge.enqueue()
    await app.run(burst=True)
    assert (await store.queue("charge").get_job(1)).last_error == "declined"
