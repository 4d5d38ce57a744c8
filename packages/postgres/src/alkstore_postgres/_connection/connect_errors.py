"""Add the cause and the remedy to the errors of `asyncpg.connect`."""

from __future__ import annotations

import configparser
import contextlib
import os
import ssl
from typing import TYPE_CHECKING, Final

import asyncpg

from alkstore_core.errors import InvalidArgument
from alkstore_core.sql.drivers.faults import reason
from alkstore_postgres._connection.url_security import (
    FILES,
    GIVE_ROOT_CERTIFICATE,
    INSTEAD_OF_BINDING,
    inherited_settings,
)
from alkstore_postgres._connection.urls import SHAPE

if TYPE_CHECKING:
    from collections.abc import Generator, Mapping

    from alkstore_postgres._connection.url_parameters import Parameters

_TLS_MESSAGES: Final = ("`ssl", "direct TLS", "No such TLS", "Unsupported TLS")


@contextlib.contextmanager
def explaining_errors(parameters: Parameters) -> Generator[None]:
    """Replace the errors that do not say what to change, or that may quote the password."""
    try:
        yield
    except configparser.Error:  # Its message quotes the file.
        raise InvalidArgument(
            "asyncpg cannot parse the service file; move a password that contains % to ~/.pgpass, "
            "or unset PGSERVICE if the service is meant for another program"
        ) from None
    except (FileNotFoundError, PermissionError) as error:
        if problem := _file_problem(error, parameters.query):
            raise PermissionError(problem) from None
        raise
    except ssl.SSLCertVerificationError as error:  # Also a ValueError, but not about the URL.
        if parameters.replaces_channel_binding:
            raise ConnectionError(
                f"{error}; {INSTEAD_OF_BINDING}: connect by the name in the certificate, and "
                f"{GIVE_ROOT_CERTIFICATE}"
            ) from error
        raise
    except (ssl.SSLError, ConnectionResetError, asyncpg.PostgresConnectionError) as error:
        # Before 0.32, asyncpg omits ALPN, which Postgres requires for direct TLS. A TLS proxy may
        # not require it, so the version is reported only after the connection has failed.
        settings = inherited_settings(parameters.query) | parameters.query
        is_old = asyncpg.__version__.startswith(("0.30.", "0.31."))
        if is_old and settings.get("sslnegotiation") == "direct":
            raise ConnectionError(
                f"{reason(error)}; sslnegotiation=direct needs asyncpg 0.32 "
                f"or newer, not {asyncpg.__version__}: upgrade asyncpg or remove the setting"
            ) from error
        raise
    except (asyncpg.InterfaceError, ValueError) as error:
        if str(error).startswith("root certificate file"):
            raise InvalidArgument(
                "cannot verify the server: ~/.postgresql/root.crt does not exist or cannot be "
                f"reached; {GIVE_ROOT_CERTIFICATE}"
            ) from None
        # Show only asyncpg's messages about TLS. Its other messages may quote the password.
        detail = error if str(error).startswith(_TLS_MESSAGES) else SHAPE
        raise InvalidArgument(f"the URL cannot be used; {detail}") from None


def _file_problem(error: OSError, query: Mapping[str, str]) -> str | None:
    """Name the file that could not be read, which the ssl module does not do."""
    for name, path in (inherited_settings(query) | dict(query)).items():
        if name in FILES and path != "system" and not os.access(path, os.R_OK):
            return f"cannot read the {name} file {path!r}"
    if not isinstance(error, PermissionError):
        return None
    return (
        f"{error}; check this user's access to the server's socket and to the files in "
        "~/.postgresql, or set HOME to the user's own directory"
    )
