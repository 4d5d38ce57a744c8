"""The private names of other libraries that the test helpers use."""

from sqlalchemy import util


async def test_private_names_exist(request):
    """`alk_store` can find the fixture of pytest-asyncio's event loop by its name."""
    assert any(name.endswith("_scoped_runner") for name in request.fixturenames)


def test_sqlalchemy_can_await():
    """`eager` can await its jobs inside the commit of an async session."""
    assert vars(util).keys() & {"await_", "await_only"}
