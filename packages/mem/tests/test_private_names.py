"""The private names of other libraries that the pytest plugin uses."""


async def test_private_names_exist(request):
    """`alk_store` can find the fixture of pytest-asyncio's event loop by its name."""
    assert any(name.endswith("_scoped_runner") for name in request.fixturenames)
