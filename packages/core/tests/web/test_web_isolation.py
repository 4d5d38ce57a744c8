"""Stored text cannot reorder the status page, and serving it leaves the process's signals alone."""

import asyncio
import html
import re
import signal

import httpx
import pytest

from alkstore_core.web import serve


@pytest.mark.parametrize("code", [0x061C, 0x200F, 0x202E, 0x2067])
async def test_bidirectional_controls_are_shown_as_escapes(store, look, dies, code):
    """Names, errors and payloads show the escape, while forms still submit the real name."""
    name = f'"><i>{chr(code)}pay'
    (job_id,) = await dies(name, error=name)
    await store.stream(name).publish_with_key(name, name)
    forms = [await look("/queue", queue=name), await look("/stream", stream=name)]

    for page in [await look("/"), await look("/job", queue=name, id=job_id), *forms]:
        assert chr(code) not in page.text
        assert "<i>" not in page.text
        assert f"\\u{code:04x}pay" in page.text
    for page in forms:
        value = re.search(r'name="(?:queue|stream)" value="([^"]*)"', page.text)[1]
        assert html.unescape(value) == name


async def test_serving_keeps_the_signal_handlers(store):
    """This fails if uvicorn stops calling the method that we override."""
    before = signal.getsignal(signal.SIGTERM)
    address = asyncio.get_running_loop().create_future()
    task = asyncio.create_task(serve(store, "127.0.0.1", 0, token=None, started=address.set_result))
    try:
        async with httpx.AsyncClient(timeout=60, trust_env=False) as client:
            assert (await client.get(await address)).status_code == 200
        assert signal.getsignal(signal.SIGTERM) is before
    finally:
        task.cancel()
        await asyncio.wait((task,))
