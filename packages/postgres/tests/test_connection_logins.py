"""A framework supplies the address and login of each new connection."""

import asyncio
import threading
import traceback

import pytest

from alkstore_core import DatabaseError, InvalidArgument
from alkstore_core.support.logins import LOGINS, login_key
from alkstore_core.support.urls import SecretUrl
from alkstore_postgres import PostgresStore
from alkstore_postgres._connection.logins import LoginError, current_url
from alkstore_postgres._connection.poolers import Connector

OWN, OTHER = "postgresql:///d?user=own", "postgresql:///d?user=other"


@pytest.fixture
def supply(monkeypatch):
    """Register the function that supplies the logins for a URL."""
    return lambda url, source: monkeypatch.setitem(LOGINS, login_key(url), source)


async def test_a_source_that_hangs_gets_one_request(supply):
    """Each attempt fails and says why, without a further thread. Later ones succeed."""
    released, calls = threading.Event(), []

    def source(url):
        calls.append(url)
        released.wait(60)
        return OTHER

    supply(OWN, source)
    try:
        for _ in range(3):
            with pytest.raises(LoginError, match=r"no login in 0\.01 s, which is half of connect_"):
                await current_url(OWN, 0.02)
        assert len(calls) <= 1
    finally:
        released.set()
    assert OTHER == await current_url(OWN, 60)


async def test_a_process_without_a_free_thread_gets_a_connection_error(supply, monkeypatch):
    """The pool treats it like any other failure to connect."""

    def fail(_):
        raise RuntimeError("can't start new thread")

    supply(OWN, lambda _: OTHER)
    monkeypatch.setattr(threading.Thread, "start", fail)
    with pytest.raises(LoginError, match="can't start new thread"):
        await current_url(OWN, 60)


async def test_a_rejected_login_is_not_replaced_by_the_urls(roles, supply):
    """The URL's own role would be accepted, but it may have other privileges."""
    url = roles.url(user=roles.first, password="one")
    supply(url, lambda _: roles.url(user=roles.second, password="wrong"))
    with pytest.raises(DatabaseError, match=f"authentication failed.*{roles.second}"):
        await PostgresStore(url).open()


@pytest.mark.parametrize("left", ["live", "dead", "nothing"])
async def test_a_store_moves_only_if_it_leaves_no_jobs(store, postgres_url, roles, supply, left):
    """The source names another server. If the URL's has jobs, the error names both."""
    if left != "nothing":
        await store.queue("q").enqueue(1)
    if left == "dead":
        await (await store.queue("q").claim_one("w")).fail("broken")
    supply(url := postgres_url, lambda _: roles.url(user=roles.first, password="one"))
    if left == "nothing":
        async with PostgresStore(url) as moved:
            await moved.queue("q").enqueue(1)
        assert [(1,)] == roles.run("SELECT count(*) FROM alkstore.__alkstore_jobs")
    else:
        with pytest.raises(InvalidArgument, match=f"{roles.database} .* name the .*which has jobs"):
            await PostgresStore(url).open()


async def test_another_name_for_the_same_database_is_no_move(store, postgres_url, supply):
    """A backend often replaces an alias with the server's real name."""
    await store.queue("q").enqueue(1)
    supply(postgres_url, lambda url: url.replace("127.0.0.1", "localhost"))
    async with PostgresStore(postgres_url) as again:
        assert await again.queue("q").claim_one("w")


async def test_the_urls_own_address_may_be_a_placeholder(postgres_url, supply, tmp_path):
    """No server listens at any of its sockets, and the store uses the source's."""
    supply(url := f"postgresql:///d?host={tmp_path}/a,{tmp_path}/b", lambda _: postgres_url)
    async with PostgresStore(url) as store:
        assert await store.queue("q").enqueue(1)


@pytest.mark.parametrize("settings", [{}, None], ids=["direct", "pooled"])
async def test_each_connection_asks_once_for_the_current_password(roles, supply, settings):
    """After a rotation, the next connection has the new password, whatever the URL's own is."""
    passwords = iter(["one", "two /?&=+%"])
    supply(
        roles.url(user=roles.first, password="of another process"),
        lambda _: roles.url(user=roles.first, password=next(passwords)),
    )
    connector = Connector(roles.url(user=roles.first, password="stale"), 60, None, settings)
    for _ in range(2):
        connection = await connector.connect()
        assert roles.first == await connection.fetchval("SELECT current_user")
        await connection.close()
        await asyncio.to_thread(roles.rotate, roles.first, "two /?&=+%")


@pytest.mark.parametrize("raises", [True, False])
async def test_an_error_report_has_no_token(roles, supply, raises):
    """Neither the source's error nor a rejected token is in a message or a frame's variables."""

    def source(_):
        token = "hunter" + "2"
        if raises:
            raise KeyError(token)
        return SecretUrl(roles.url(user=roles.first, password=token))

    supply(url := roles.url(user=roles.first), source)
    told = r"get_connection_params\(\) raised KeyError" if raises else "authentication failed"
    with pytest.raises(DatabaseError, match=told) as caught:
        await PostgresStore(url).open()
    report = traceback.TracebackException.from_exception(caught.value, capture_locals=True)
    assert "hunter2" not in "".join(report.format())
