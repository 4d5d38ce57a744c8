"""Add up the Prometheus metrics of the worker processes.

Each child has a socket for this alone. It answers any byte with a line of JSON that has all its
samples, and sends a last such line when it exits. The multiprocess mode of Prometheus' client would
instead slow down every update, drop custom collectors, and keep files for every replaced process.
"""

# ruff: noqa: PLC0415 - Prometheus' client is optional, and is imported only for a scrape.
from __future__ import annotations

import asyncio
import contextlib
import json
import logging
import socket
import sys
import threading
from http import HTTPStatus
from typing import TYPE_CHECKING, Any, Final

from alkstore_core._app.supervisor.channels import open_channel, start_listener
from alkstore_core._metrics_page import MetricsPage

if TYPE_CHECKING:
    from collections.abc import Collection

    from alkstore_core.prometheus._processes import Series
    from alkstore_core.prometheus._scrape import Openers

ANSWER_S: Final = 1.0
"""How long a scrape waits for a child before it uses the child's previous values."""

_log = logging.getLogger("alkstore_core.worker.supervisor")


class Exporter:
    """Sends this process's metrics to its supervisor, even while the event loop is blocked."""

    def __init__(self, descriptor: int) -> None:
        self._socket = open_channel(descriptor)
        self._sending = threading.Lock()
        start_listener(self._listen)

    def send(self) -> None:
        """Send the current values."""
        with self._sending:
            families: object = []
            try:
                if sys.modules.get("prometheus_client"):
                    from alkstore_core.prometheus._processes import snapshot

                    families = snapshot()
                line = json.dumps(families, default=str)
            except Exception as error:  # noqa: BLE001 - an application's collector may raise.
                _log.warning("metrics: cannot collect the metrics of this process: %r", error)
                line = "[]"
            with contextlib.suppress(OSError):
                self._socket.sendall(line.encode() + b"\n")

    def _listen(self) -> None:
        with contextlib.suppress(OSError):
            while self._socket.recv(4096):
                self.send()


class Source:
    """Receives one child's metrics, and adds each increase of a counter to `totals`.

    The totals therefore never fall when a child is replaced, which Prometheus would take for a
    restart. Gauges cannot be added up, so they get the number of the child's slot as a label.
    """

    def __init__(self, slot: int, totals: dict[Series, float]) -> None:
        self._socket, self.theirs = socket.socketpair()
        self._socket.settimeout(0)
        self.gauges: dict[Series, float] = {}
        self._label = ("worker_process", str(slot))
        self._totals = totals
        self._counted: dict[Series, float] = {}
        self._answered = asyncio.Event()

    async def receive(self) -> None:
        """Read the child's lines until it has exited and `theirs` is closed."""
        buffer = b""
        with self._socket, contextlib.suppress(ConnectionError):
            while data := await asyncio.get_running_loop().sock_recv(self._socket, 2**20):
                *lines, buffer = (buffer + data).split(b"\n")
                if lines:
                    self._update(json.loads(lines[-1]))
                    self._answered.set()

    async def refresh(self) -> None:
        """Ask for new values, and wait briefly for them."""
        self._answered.clear()
        with contextlib.suppress(OSError, TimeoutError):
            self._socket.send(b"\n")
            await asyncio.wait_for(self._answered.wait(), ANSWER_S)

    def _update(self, families: list[Any]) -> None:
        self.gauges = {}
        for (metric, description, kind), samples in families:
            family = (metric, description, kind)
            for name, labels, value in samples:
                pairs = tuple(sorted(labels.items()))
                if kind not in {"counter", "histogram", "summary"} or "quantile" in labels:
                    self.gauges[family, name, (*pairs, self._label)] = value
                elif name != f"{metric}_created":
                    before = self._counted.get(series := (family, name, pairs), 0)
                    # A count falls only if it was reset, but a sum may have negative terms.
                    was_reset = value < before and name != f"{metric}_sum"
                    increase = value if was_reset else value - before
                    self._totals[series] = self._totals.get(series, 0) + increase
                    self._counted[series] = value


class Metrics:
    """The supervisor's `/metrics` page: the stores' gauges, followed by the children's metrics."""

    def __init__(self, openers: Openers) -> None:
        self.totals: dict[Series, float] = {}
        self._page = MetricsPage(openers)

    async def answer(self, sources: Collection[Source]) -> tuple[int, str, str]:
        """Return the HTTP status, the content type and the text."""
        refreshing = asyncio.gather(*(source.refresh() for source in sources))
        (status, content_type, text), _ = await asyncio.gather(self._page.answer(), refreshing)
        if status == HTTPStatus.OK:
            from alkstore_core.prometheus._processes import text_of

            gauges = [item for source in sources for item in source.gauges.items()]
            text += await asyncio.to_thread(text_of, [*self.totals.items(), *gauges])
        return status, content_type, text
