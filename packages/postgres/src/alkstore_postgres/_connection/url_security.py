"""Handle a URL's security parameters. Each is applied, rejected or warned about, never ignored."""

from __future__ import annotations

import configparser
import contextlib
import logging
import os
import ssl
from pathlib import Path
from typing import TYPE_CHECKING, Any, Final, NamedTuple

from alkstore_core.errors import InvalidArgument
from alkstore_postgres._connection.default_certificates import has_root_certificate

if TYPE_CHECKING:
    from collections.abc import Mapping

_log = logging.getLogger("alkstore_postgres")

_MODES: Final = ("disable", "allow", "prefer", "require", "verify-ca", "verify-full")
"""Values of `sslmode`, weakest first."""

_MODE_ALIASES: Final = {
    "sslmode": {"no-verify": "require"},
    "ssl": {"true": "require", "1": "require", "false": "disable", "0": "disable"},
    "requiressl": {"1": "require", "0": "prefer"},
}

FILES: Final = ("sslrootcert", "sslcert", "sslkey", "sslcrl")
_VERSIONS: Final = ("ssl_min_protocol_version", "ssl_max_protocol_version")
_SUPPORTED: Final = (*FILES, *_VERSIONS, "sslmode", "sslpassword", "sslnegotiation", "gsslib")

# Unknown parameters with these prefixes are rejected rather than sent to the server, because a
# pooler may silently discard a startup parameter that it does not know.
_SECURITY_PREFIXES: Final = ("ssl", "tls", "gss", "require", "channel", "oauth", "scram_")
_SERVER_SETTINGS: Final = ("ssl_renegotiation_limit", "scram_iterations")

# Do not advise sslrootcert=system. It fails in psycopg's binary wheels, which may share the URL.
GIVE_ROOT_CERTIFICATE: Final = (
    "set sslrootcert to the path of your CA certificate or of a bundle of public ones"
)
_VERIFY: Final = f"authenticate the server: use sslmode=verify-full, and {GIVE_ROOT_CERTIFICATE}"
INSTEAD_OF_BINDING: Final = (
    "asyncpg lacks channel binding, so for channel_binding=require the store verifies the "
    "server's certificate and host name instead"
)


class _Unsupported(NamedTuple):
    """A feature that asyncpg lacks. `harmless` lists parameter values that do not need it."""

    feature: str
    remedy: str
    harmless: tuple[str, ...] = ()


_UNSUPPORTED: Final = {
    "channel_binding": _Unsupported("channel binding", _VERIFY, ("disable", "prefer")),
    "gssencmode": _Unsupported("GSSAPI encryption", _VERIFY, ("disable", "prefer")),
    "gssdelegation": _Unsupported("credential delegation", "use a user mapping", ("0",)),
    "require_auth": _Unsupported("restricting the authentication method", _VERIFY),
    "requirepeer": _Unsupported(
        "checking the server's user", "let only that user write to the socket directory"
    ),
    "sslaccept": _Unsupported("this Prisma option", _VERIFY, ("accept_invalid_certs",)),
    "sslcertmode": _Unsupported(
        "requiring or withholding a client certificate", "set clientcert in pg_hba.conf", ("allow",)
    ),
    "sslcompression": _Unsupported("TLS compression", "connect without it", ("0", "1")),
    "sslcrldir": _Unsupported("a directory of revocation lists", "give one file as sslcrl"),
    "sslsni": _Unsupported("turning off SNI", "connect by IP address to hide the name", ("1",)),
}


def requires_channel_binding(parameters: Mapping[str, str]) -> bool:
    """Return whether the URL itself requires channel binding.

    The environment and the service file do not count. They may be meant for other programs, which
    need no verifiable certificate for channel binding.
    """
    return parameters.get("channel_binding") == "require"


def translate_security(parameters: dict[str, str]) -> dict[str, Any]:
    """Rewrite `parameters` in place for asyncpg and return extra `connect` arguments.

    Raises:
        InvalidArgument: A parameter asks for protection that asyncpg cannot give.

    """
    _merge_modes(parameters)
    if requires_channel_binding(parameters):
        _replace_channel_binding(parameters)
    for name, value in list(parameters.items()):
        if name in _UNSUPPORTED:
            if problem := _problem(name, value):
                raise InvalidArgument(f"cannot apply {name} in the Postgres URL: {problem}")
            del parameters[name]
        elif name not in (*_SUPPORTED, *_SERVER_SETTINGS) and looks_like_security(name):
            raise InvalidArgument(
                f"cannot apply {name} in the Postgres URL: asyncpg does not support it; "
                f"remove it or use one of {', '.join(_SUPPORTED)}"
            )
    effective = inherited_settings(parameters) | parameters
    arguments = {}
    if effective.get("sslrootcert") == "system":
        if effective.setdefault("sslmode", "verify-full") != "verify-full":
            raise InvalidArgument(
                "sslrootcert=system requires sslmode=verify-full, because anyone can get a "
                "certificate from a public CA"
            )
        arguments = _trust_system(parameters, effective)
    if "hostaddr" in parameters and effective.get("sslmode") == "verify-full":
        raise InvalidArgument(
            "cannot apply sslmode=verify-full with hostaddr in the Postgres URL, nor "
            "channel_binding=require: asyncpg verifies the address it connects to; remove hostaddr "
            "and connect by host name"
        )
    return arguments


def warn_if_ineffective(parameters: Mapping[str, str]) -> None:
    """Log the security settings that have no effect but do not prevent a connection.

    Unsupported settings in the environment or the service file cause only a warning, because they
    may be meant for other programs.
    """
    if os.environ.get("PGSERVICE") and "service" not in parameters:
        _log.warning("PGSERVICE has no effect, nor have its TLS settings: add service= to the URL")
    inherited = inherited_settings(parameters)
    for name, value in inherited.items():
        if name not in parameters and (problem := _problem(name, value)):
            _log.warning(
                "%s (from %s or the service file) has no effect: %s", name, _variable(name), problem
            )
    translated = dict(parameters)
    translate_security(translated)
    effective = inherited | translated
    mode = effective.get("sslmode", "prefer")
    for name in ("sslrootcert", "sslcrl"):
        if name in effective and mode in ("allow", "prefer"):
            _log.warning("%s has no effect with sslmode=%s: set sslmode=verify-full", name, mode)


def looks_like_security(name: str) -> bool:
    """Return whether a parameter's name suggests that it is about security."""
    # A name with a dot is an application's own server setting.
    return "." not in name and name.lower().startswith(_SECURITY_PREFIXES)


def _problem(name: str, value: str) -> str | None:
    known = _UNSUPPORTED.get(name)
    if known is None or value in known.harmless:
        return None
    return f"asyncpg does not support {known.feature}; remove the setting and {known.remedy}"


def _merge_modes(parameters: dict[str, str]) -> None:
    """Merge `sslmode`, `ssl` and `requiressl` into one `sslmode`, keeping the strictest value."""
    modes = []
    for name, aliases in _MODE_ALIASES.items():
        if name in parameters:
            value = parameters.pop(name).lower().replace("_", "-")
            modes.append(aliases.get(value, value))
            if modes[-1] not in _MODES:
                raise InvalidArgument(
                    f"{name} in the Postgres URL must be one of {', '.join(_MODES)}"
                )
    if modes:
        parameters["sslmode"] = max(modes, key=_MODES.index)


def _replace_channel_binding(parameters: dict[str, str]) -> None:
    """Replace channel binding with `sslmode=verify-full`, using the user's or the system's CAs."""
    effective = inherited_settings(parameters) | parameters
    if effective.get("sslmode") == "disable":
        raise InvalidArgument(
            "cannot apply channel_binding=require with sslmode=disable, because channel binding "
            "needs TLS; remove one of them"
        )
    del parameters["channel_binding"]
    parameters["sslmode"] = "verify-full"
    if "sslrootcert" not in effective and not has_root_certificate():
        parameters["sslrootcert"] = "system"


def _trust_system(parameters: dict[str, str], effective: Mapping[str, str]) -> dict[str, Any]:
    parameters["sslmode"] = "verify-full"
    if bundle := ssl.get_default_verify_paths().cafile:
        parameters["sslrootcert"] = bundle
        return {}
    # With ssl=True asyncpg uses the system's store, but skips the other TLS parameters.
    for name in ("sslcert", "sslcrl", *_VERSIONS):
        if name in effective:
            raise InvalidArgument(
                f"cannot combine {name} with the system's certificates, because this system has "
                f"no CA bundle file; {GIVE_ROOT_CERTIFICATE}"
            )
    parameters.pop("sslrootcert", None)
    return {"ssl": True}


def inherited_settings(parameters: Mapping[str, str]) -> dict[str, str]:
    """Return the defaults from the environment and from the URL's connection service."""
    found = {
        name: value
        for name in (*_SUPPORTED, *_UNSUPPORTED)
        if (value := os.environ.get(_variable(name)))
    }
    return found | _service(parameters)


def lacks_service(parameters: Mapping[str, str]) -> bool:
    """Return whether the URL names a connection service whose settings cannot be read."""
    return "service" in parameters and not _service(parameters)


def _service(parameters: Mapping[str, str]) -> dict[str, str]:
    if "service" in parameters:
        services = configparser.ConfigParser(interpolation=None)
        with contextlib.suppress(configparser.Error, KeyError, RuntimeError):
            services.read(os.environ.get("PGSERVICEFILE") or Path.home() / ".pg_service.conf")
            return dict(services[parameters["service"]])
    return {}


def _variable(name: str) -> str:
    return "PG" + name.replace("_", "").upper()
