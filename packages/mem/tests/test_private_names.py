"""The private names of other libraries that the test helpers use."""

from sqlalchemy import util


async def test_pytest_asyncio_still_has_its_scoped_runner_fixture(request):
    """The `alk_store` fixture relies on a private fixture of pytest-asyncio, whose name ends in
    `_scoped_runner`. An async test still has a fixture with such a name.
    """
    assert any(name.endswith("_scoped_runner") for name in request.fixturenames)


def test_sqlalchemy_still_has_its_await_helper():
    """SQLAlchemy's `util` module still has `await_` or `await_only`. `eager` needs one of them to
    run jobs during an async session's commit.
    """
    assert vars(util).keys() & {"await_", "await_only"}
