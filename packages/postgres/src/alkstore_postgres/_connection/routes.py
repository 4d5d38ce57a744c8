"""Prove that an application's connection reaches the database of a URL, without connecting."""

from __future__ import annotations

import contextlib
import getpass
import ipaddress
import os
import socket
from pathlib import Path
from typing import NamedTuple
from urllib.parse import unquote, urlsplit

from alkstore_core.support.urls import hiding_locals
from alkstore_postgres._connection.urls import Place, dsn, parameters_of, servers


class Login(NamedTuple):
    """A client's startup parameters. A pooler or proxy may choose a database by any of them."""

    database: str
    user: str
    options: str


class Route(NamedTuple):
    """The address and login with which an application's connection was opened."""

    place: Place
    login: Login
    peer: str
    """The server's IP address, or an empty string for a Unix socket."""
    is_encrypted: bool


def peer_of(descriptor: int) -> str:
    """Return the IP address that a socket is connected to, or an empty string if it has none."""
    with socket.socket(fileno=socket.dup(descriptor)) as copy:
        address = copy.getpeername()
    return str(address[0]) if isinstance(address, tuple) else ""


def hosts_for(route: Route, url: str) -> list[str]:
    """Return the URL's hosts for which the URL has the same port and login as `route`."""
    with hiding_locals():
        if _login(url) != route.login:
            return []
        return [host for host, port in servers(url) if port == route.place.port]


def is_same_name(route: Route, host: str) -> bool:
    """Return whether `host` is the route's host name, socket path or IP address, without DNS."""
    return _normalized(host) in {_normalized(route.place.host), route.peer or None}


def resolves_to_peer(route: Route, host: str) -> bool:
    """Return whether a host is another name for the route's server. This blocks for DNS."""
    # With TLS, a proxy sees the host name, and can serve several databases at one address.
    if not route.peer or (route.is_encrypted and _is_name(host) and _is_name(route.place.host)):
        return False
    with contextlib.suppress(OSError, UnicodeError):
        found = socket.getaddrinfo(host, route.place.port, type=socket.SOCK_STREAM)
        return any(address[0] == route.peer for *_, address in found)
    return False


def _login(url: str) -> Login | None:
    """Return the login that asyncpg sends for a URL, or `None` if that cannot be determined."""
    parts, given = urlsplit(dsn(url)), parameters_of(url)
    if "service" in given:
        return None
    user = unquote(parts.username or "") or given.get("user") or os.environ.get("PGUSER")
    try:
        user = user or getpass.getuser()
    except (KeyError, OSError):
        return None
    database = unquote(parts.path[1:]) or given.get("dbname") or given.get("database")
    return Login(database or os.environ.get("PGDATABASE") or user, user, given.get("options", ""))


def _normalized(host: str) -> str:
    return str(Path(host).resolve()) if host.startswith("/") else host.lower()


def _is_name(host: str) -> bool:
    try:
        ipaddress.ip_address(host)
    except ValueError:
        return True
    return False
