"""The private names of other libraries that the test helpers use."""

from sqlalchemy import util


async def test_pytest_asyncio_still_has_its_scoped_runner_fixture(request):
    """The `alk_store` fixture relies on a private fixture of pytest-asyncio, whose name ends in
    `_scoped_runner`. The installed pytest-asyncio still gives async tests a fixture with such a
    name.
    """
    assert any(name.endswith("_scoped_runner") for name in request.fixturenames)


def test_sqlalchemy_still_has_its_await_helper():
    """The test helper `eager` runs jobs as soon as they are committed. To do so inside an async
    SQLAlchemy session's commit, it needs `await_` or `await_only` from `sqlalchemy.util`. The
    installed SQLAlchemy has at least one of the two.
    """
    assert vars(util).keys() & {"await_", "await_only"}
