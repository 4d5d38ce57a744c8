"""The guide's wrapper keeps the status page behind the application's own login."""

import httpx
from fastapi import Request
from test_examples import fences

from wheelhouse import ROOT

PAGE = ROOT / "docs/operations/status-page.md"


async def test_only_staff_reach_the_page(tmp_path, monkeypatch):
    """Visitors and ordinary users are sent to the login, also when they post. Staff see the page,
    whose forms still need their CSRF token.
    """
    monkeypatch.chdir(tmp_path)
    (code,) = [body for *_, body in fences(PAGE, "python") if "staff_only" in body]
    exec(code, names := {})

    @names["app"].post("/login")
    async def log_in(request: Request, is_staff: bool) -> None:
        request.session["is_staff"] = is_staff

    transport = httpx.ASGITransport(names["app"])
    async with httpx.AsyncClient(transport=transport, base_url="http://example.org") as client:

        async def answers():
            pages = [await client.get(f"/alkstore/{path}") for path in ("", "jobs", "metrics")]
            action = await client.post("/alkstore/redrive?queue=mail", data={"one": 1})
            return [(each.status_code, each.headers.get("location")) for each in (*pages, action)]

        assert await answers() == [(303, "/login")] * 4
        await client.post("/login?is_staff=false")
        assert await answers() == [(303, "/login")] * 4
        await client.post("/login?is_staff=true")
        assert await answers() == [(200, None)] * 3 + [(403, None)]
    await names["tasks"].close()
