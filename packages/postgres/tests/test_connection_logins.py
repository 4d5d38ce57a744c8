"""A framework supplies logins, and the store chooses between those and the one in its URL."""

import asyncio
import ssl
import threading
import traceback

import asyncpg
import pytest

from alkstore_core import DatabaseError, InvalidArgument
from alkstore_core.support.logins import LOGINS, Login, login_key
from alkstore_core.support.urls import SecretUrl
from alkstore_postgres import PostgresStore
from alkstore_postgres._connection import logins
from alkstore_postgres._connection.poolers import Connector

OWN, OTHER = "postgresql:///d?user=own", "postgresql:///d?user=other"


@pytest.fixture
def supply(monkeypatch):
    """Register the function that supplies the logins for a URL."""
    return lambda url, source: monkeypatch.setitem(LOGINS, login_key(url), source)


def several(error):
    """Return the error that a URL with several servers gets if the last one raises `error`."""
    outer = ConnectionError("a: down; b: refused")
    outer.__cause__ = error
    return outer


async def attempts(chooser, errors):
    """Connect to a mock that raises `errors[url]`. Return the URLs tried, and then any error."""
    tried = []

    async def attempt(url):
        tried.append(url)
        if url in errors:
            raise errors[url]

    try:
        await chooser.connect(attempt)
    except Exception as error:  # noqa: BLE001 - the test compares it.
        tried.append(error)
    return tried


REJECTIONS = [
    asyncpg.InvalidPasswordError("password authentication failed"),
    asyncpg.InsufficientPrivilegeError("permission denied for database"),
    several(asyncpg.ProtocolViolationError("SASL authentication failed")),
    InvalidArgument("cannot apply channel_binding"),
    PermissionError("cannot read the sslcert file"),
]
OTHER_FAILURES = [
    ConnectionRefusedError(),
    TimeoutError(),
    asyncpg.ConnectionDoesNotExistError("connection was closed in the middle of operation"),
    several(ConnectionRefusedError()),
    asyncpg.CannotConnectNowError("the database system is starting up"),
    asyncpg.TooManyConnectionsError("too many connections for role"),
    asyncpg.ProtocolViolationError("no more connections allowed (max_client_conn)"),
    ssl.SSLCertVerificationError("certificate verify failed"),
]


@pytest.mark.parametrize("error", REJECTIONS, ids=repr)
@pytest.mark.parametrize("is_preferred", [True, False])
async def test_a_rejected_login_is_followed_by_the_other(supply, is_preferred, error, caplog):
    """If the first login is rejected, the second is tried, with one warning."""
    supply(OWN, lambda _: Login(OTHER, is_preferred))
    order = [OTHER, OWN] if is_preferred else [OWN, OTHER]
    chooser = logins.Logins(OWN, 60)
    assert order == await attempts(chooser, {order[0]: error})
    await attempts(chooser, {order[0]: error})
    assert ["alkstore.login.replaced"] == [record.event_name for record in caplog.records]


@pytest.mark.parametrize("error", OTHER_FAILURES, ids=repr)
@pytest.mark.parametrize("is_preferred", [True, False])
async def test_an_unavailable_or_unverified_server_gets_no_second_login(
    supply, is_preferred, error
):
    """A restart or a full server does not change the role, nor a bad certificate the TLS mode."""
    supply(OWN, lambda _: Login(OTHER, is_preferred))
    first = OTHER if is_preferred else OWN
    assert [first, error] == await attempts(logins.Logins(OWN, 60), {first: error})


@pytest.mark.parametrize("is_preferred", [True, False])
async def test_if_both_are_rejected_the_error_is_about_the_supplied_login(supply, is_preferred):
    """The URL's own login is often a placeholder, so its error would mislead."""
    supply(OWN, lambda _: Login(OTHER, is_preferred))
    errors = {OWN: REJECTIONS[0], OTHER: REJECTIONS[1]}
    assert errors[OTHER] is (await attempts(logins.Logins(OWN, 60), errors))[-1]


async def test_a_replaced_login_is_not_tried_first_again(supply):
    """The URL's login stays first until the server has rejected it and accepted the other."""
    supply(OWN, lambda _: Login(OTHER, is_preferred=False))
    chooser, rejected = logins.Logins(OWN, 60), REJECTIONS[0]
    await attempts(chooser, {OWN: rejected, OTHER: rejected})
    assert [OWN] == await attempts(chooser, {})
    await attempts(chooser, {OWN: rejected})
    assert [OTHER] == await attempts(chooser, {OWN: rejected})


async def test_an_unchanged_login_is_tried_once(supply):
    """If the framework has no other login, a rejection is not repeated."""
    supply(OWN, lambda url: Login(url, is_preferred=False))
    error = REJECTIONS[0]
    assert [OWN, error] == await attempts(logins.Logins(OWN, 60), {OWN: error})


async def test_a_slow_source_neither_blocks_the_loop_nor_keeps_the_url_from_working(supply):
    """While the source hangs, the URL's login is used. If that fails, the error says why."""
    released = threading.Event()
    supply(OWN, lambda _: released.wait(60))
    try:
        assert [OWN] == await attempts(logins.Logins(OWN, 0.02), {})
        *_, error = await attempts(logins.Logins(OWN, 0.02), {OWN: REJECTIONS[0]})
    finally:
        released.set()
    assert "gave no login in 0.01 s, which is half of connect_timeout" in str(error)


async def test_without_a_free_thread_the_urls_login_is_used(supply, monkeypatch):
    """A process that cannot start a thread still connects."""

    def fail(_):
        raise RuntimeError("can't start new thread")

    supply(OWN, lambda _: Login(OTHER, is_preferred=True))
    monkeypatch.setattr(threading.Thread, "start", fail)
    assert [OWN] == await attempts(logins.Logins(OWN, 60), {})


@pytest.mark.parametrize("settings", [{}, None], ids=["direct", "pooled"])
async def test_each_connection_asks_once_for_the_current_password(roles, supply, settings):
    """After a rotation, the next connection has the new password, whatever the URL's own is."""
    passwords = iter(["one", "two /?&=+%"])
    supply(
        roles.url(user=roles.first, password="of another process"),
        lambda _: Login(roles.url(user=roles.first, password=next(passwords)), is_preferred=True),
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
        return Login(SecretUrl(roles.url(user=roles.first, password=token)), is_preferred=True)

    supply(url := roles.url(user=roles.first), source)
    told = r"get_connection_params\(\) raised KeyError" if raises else "authentication failed"
    with pytest.raises(DatabaseError, match=told) as caught:
        await PostgresStore(url).open()
    report = traceback.TracebackException.from_exception(caught.value, capture_locals=True)
    assert "hunter2" not in "".join(report.format())
