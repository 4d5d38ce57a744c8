"""The private or undocumented names of other libraries that the local stores use."""

import asyncio
import inspect
from operator import attrgetter

import pytest
import turso
import uvicorn
from turso._turso import PyTursoStatusCode
from uvicorn.protocols.http.httptools_impl import HttpToolsProtocol, RequestResponseCycle

pytestmark = pytest.mark.oldest


def require(owner, names):
    """Fail unless an object has all of these attributes."""
    attrgetter(*names.split())(owner)


async def test_private_names_exist():
    """The Turso driver and the queue server use private attributes of pyturso and uvicorn. Each of
    those attributes exists in the installed versions.
    """
    connection = turso.connect(":memory:")._conn
    require(connection, "close get_auto_commit")
    statement = connection.prepare_single("SELECT 1")
    require(statement, "bind columns execute reset row run_io step")
    statement.finalize()
    connection.close()
    require(PyTursoStatusCode, "Done Io Row")

    server = uvicorn.Server(uvicorn.Config(asyncio.sleep, interface="asgi3", log_config=None))
    require(server, "capture_signals server_state.connections should_exit")
    protocol = HttpToolsProtocol(server.config, server.server_state, {})
    require(protocol, "_unsupported_upgrade_warning cycle flow loop pipeline send_400_response")
    require(protocol, "on_body on_header on_headers_complete on_message_begin on_message_complete")
    cycle = RequestResponseCycle(
        **dict.fromkeys(inspect.signature(RequestResponseCycle).parameters)
    )
    require(cycle, "keep_alive more_body response_complete response_started")
