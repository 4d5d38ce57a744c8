"""Answer container probes and scrapes over HTTP."""

from __future__ import annotations

import contextlib
import socket
import socketserver
import threading
from http import HTTPStatus
from http.server import BaseHTTPRequestHandler
from typing import TYPE_CHECKING

import click

from alkstore_core._metrics_page import PLAIN
from alkstore_core.support.platforms import REUSE_ADDRESS

if TYPE_CHECKING:
    from collections.abc import Callable, Generator, Mapping


@contextlib.contextmanager
def serve_probes(
    host: str,
    port: int,
    checks: Mapping[str, Callable[[], str | None]],
    scrape: Callable[[], tuple[int, str, str]],
) -> Generator[int]:
    """Serve `checks` by URL path and `scrape` at /metrics during the block. Yield the bound port.

    A check returns a description of its problem, or `None` if all is well. `scrape` returns the
    status, content type and text. Each request has its own thread.
    """

    class Handler(BaseHTTPRequestHandler):
        timeout = 5

        def do_GET(self) -> None:
            path, content_type = self.path.partition("?")[0], PLAIN
            if path == "/metrics":
                status, content_type, text = scrape()
            elif (check := checks.get(path)) is None:
                status, text = HTTPStatus.NOT_FOUND, f"use {', '.join(checks)} or /metrics\n"
            elif problem := check():
                status, text = HTTPStatus.SERVICE_UNAVAILABLE, f"{problem}\n"
            else:
                status, text = HTTPStatus.OK, "ok\n"
            body = text.encode()
            self.send_response_only(status)
            self.send_header("Content-Type", content_type)
            self.send_header("Content-Length", str(len(body)))
            self.end_headers()
            if self.command == "GET":
                self.wfile.write(body)

        def do_HEAD(self) -> None:
            self.do_GET()

        def handle(self) -> None:
            with contextlib.suppress(ConnectionError):
                super().handle()

    class Server(socketserver.ThreadingTCPServer):
        address_family = socket.AF_INET6 if ":" in host else socket.AF_INET
        allow_reuse_address, daemon_threads = REUSE_ADDRESS, True

    try:
        server = Server((host, port), Handler)
    except OSError as error:
        raise click.ClickException(f"cannot serve probes on {host}:{port}: {error}") from None
    with server:
        threading.Thread(target=server.serve_forever, args=(0.2,), daemon=True).start()
        try:
            yield server.server_address[1]
        finally:
            server.shutdown()
