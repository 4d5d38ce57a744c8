"""Apply or reject the security parameters in a URL, in the environment and in a service file."""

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
    """Return whether the URL, the environment or the service file requires channel binding."""
    return {**inherited_settings(parameters), **parameters}.get("channel_binding") == "require"


def translate_security(parameters: dict[str, str]) -> dict[str, Any]:
    """Rewrite `parameters` in place for asyncpg and return extra `connect` arguments.

    Raises:
        InvalidArgument: A parameter asks for protection that asyncpg cannot give.

    """
    _merge_modes(parameters)
    inherited = inherited_settings(parameters)
    if inherited.get("requiressl") == "1" and "sslmode" not in inherited:
        parameters.setdefault("sslmode", "require")  # asyncpg does not read this older spelling.
    for name, value in (inherited | parameters).items():
        if problem := _problem(name, value):
            raise InvalidArgument(f"cannot apply {name} {_source(name, parameters)}: {problem}")
    if requires_channel_binding(parameters):
        _replace_channel_binding(parameters)
    for name in _UNSUPPORTED:
        parameters.pop(name, None)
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
    """Log the certificate files that the chosen `sslmode` does not use."""
    translated = dict(parameters)
    translate_security(translated)
    effective = inherited_settings(parameters) | translated
    mode = effective.get("sslmode", "prefer")
    for name in ("sslrootcert", "sslcrl"):
        if name in effective and mode in ("allow", "prefer"):
            _log.warning("%s has no effect with sslmode=%s: set sslmode=verify-full", name, mode)


def looks_like_security(name: str) -> bool:
    """Return whether a parameter's name suggests that it is about security."""
    # A name with a dot is an application's own server setting.
    return "." not in name and name.lower().startswith(_SECURITY_PREFIXES)


def _problem(name: str, value: str) -> str | None:
    if (known := _UNSUPPORTED.get(name)) is not None:
        if value in known.harmless or (name, value) == ("channel_binding", "require"):
            return None
        return f"asyncpg does not support {known.feature}; remove the setting and {known.remedy}"
    if name not in (*_SUPPORTED, *_MODE_ALIASES, *_SERVER_SETTINGS) and looks_like_security(name):
        return f"asyncpg does not support it; remove it or use one of {', '.join(_SUPPORTED)}"
    return None


def _source(name: str, parameters: Mapping[str, str]) -> str:
    if name in parameters:
        return "in the Postgres URL"
    if name in _service(parameters):
        return f"in the service {parameters['service']!r}"
    return f"from the environment variable {_variable(name)}"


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
        for name in (*_SUPPORTED, *_UNSUPPORTED, "requiressl")
        if (value := os.environ.get(_variable(name)))
    }
    return found | _service(parameters)


def _service(parameters: Mapping[str, str]) -> dict[str, str]:
    if (name := parameters.get("service")) is None:
        return {}
    services = configparser.ConfigParser(interpolation=None)
    with contextlib.suppress(configparser.Error, KeyError, RuntimeError):
        services.read(os.environ.get("PGSERVICEFILE") or Path.home() / ".pg_service.conf")
        return dict(services[name])
    # asyncpg would connect without the service's settings, although they may demand TLS.
    raise InvalidArgument(
        f"cannot read the service {name!r}, which the Postgres URL or PGSERVICE names: set "
        "PGSERVICEFILE to a file that defines it, and that this user can read"
    )


def _variable(name: str) -> str:
    return "PG" + name.replace("_", "").upper()
