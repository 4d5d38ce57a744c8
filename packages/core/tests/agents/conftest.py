"""Fixtures that confine Datadog's and Sentry's agents to mocks.

Only the tox environment `agents` has ddtrace. Never import it here or in a test: it would patch
this process, and report to its default address.
"""

import http.server
import os
import socket
import subprocess
import sys
import threading
from pathlib import Path

import msgspec
import pytest

sys.path.append(str(Path(__file__).parents[3] / "postgres/tests"))

from postgres_fixtures import *  # noqa: F403

PROGRAMS = Path(__file__).with_name("programs")
OFF = ("INSTRUMENTATION_TELEMETRY", "REMOTE_CONFIGURATION", "CRASHTRACKING")


class _Requests(http.server.BaseHTTPRequestHandler):
    def do_PUT(self):
        body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
        if self.path == "/v0.4/traces":
            self.server.traces += msgspec.msgpack.decode(body)
        self.send_response(200)
        self.send_header("Content-Length", "2")
        self.end_headers()
        self.wfile.write(b"{}")

    do_POST = do_GET = do_PUT  # noqa: N815 - the base class chooses these names.

    def log_message(self, *_):
        pass


class Datadog(http.server.ThreadingHTTPServer):
    """A mock of Datadog's agent on loopback."""

    def __init__(self, statsd, home):
        super().__init__(("127.0.0.1", 0), _Requests)
        self.traces = []
        self._home = home
        self._environment = {
            **{k: v for k, v in os.environ.items() if not k.startswith(("DD_", "_DD_", "OTEL_"))},
            **{f"DD_{name}_ENABLED": "false" for name in (*OFF, "SYMBOL_DATABASE_UPLOAD")},
            "DD_TRACE_AGENT_URL": f"http://127.0.0.1:{self.server_port}",
            "DD_DOGSTATSD_URL": f"udp://127.0.0.1:{statsd.getsockname()[1]}",
            "DD_TRACE_API_VERSION": "v0.4",
            # gevent is installed here, so this needs the setting that the guide recommends.
            "DD_UNLOAD_MODULES_FROM_SITECUSTOMIZE": "false",
        }

    def run(self, program, *arguments):
        """Run one of `programs` under `ddtrace-run`, which sends the last traces as it exits."""
        tracer = Path(sys.executable).with_name("ddtrace-run")
        command = [tracer, sys.executable, PROGRAMS / program, *arguments]
        return subprocess.check_output(
            command, cwd=self._home, env=self._environment, text=True, timeout=100
        ).splitlines()

    @property
    def resources(self):
        """The statement or other resource of each span that has arrived."""
        return {span["resource"] for trace in self.traces for span in trace}


@pytest.fixture
def datadog(tmp_path):
    """Runs programs under ddtrace, and receives their traces."""
    with socket.socket(type=socket.SOCK_DGRAM) as statsd:
        statsd.bind(("127.0.0.1", 0))
        with Datadog(statsd, tmp_path) as agent:
            thread = threading.Thread(target=agent.serve_forever, args=(0.05,))
            thread.start()
            yield agent
            agent.shutdown()
            thread.join()
