"""Read a store's configuration from the environment variable `ALIEN_<NAME>_BINDING`.

Each variable is parsed on demand, so a malformed one does not affect the others. Error messages
never quote its value, which may contain a credential.
"""

from __future__ import annotations

import json
import os
import re
from typing import TYPE_CHECKING, Any, Final, NamedTuple
from urllib.parse import urlsplit

from alkstore_core.support.urls import shown_url
from alkstore_localstores.errors import (
    BINDING_CONFIG_INVALID,
    BINDING_NOT_CONFIGURED,
    LocalStoreError,
)

if TYPE_CHECKING:
    from collections.abc import Mapping

KV_SERVICE: Final = "local-kv"
QUEUE_SERVICE: Final = "local-queue-http"
_LEGACY_QUEUE: Final = "local-queue"

# The characters allowed after `Bearer ` in an HTTP header.
_TOKEN = re.compile(r"[\x21-\x7e]+")


class QueueBinding(NamedTuple):
    """A queue's endpoint URL and token."""

    endpoint: str
    token: str

    def __repr__(self) -> str:
        return f"QueueBinding(endpoint={shown_url(self.endpoint)!r}, token=…)"


def variable(name: str) -> str:
    """Return the name of a binding's environment variable."""
    return f"ALIEN_{name.upper().replace('-', '_')}_BINDING"


def kv_binding(name: str, environ: Mapping[str, str] | None = None) -> str:
    """Return the data directory from a key-value store's binding.

    Raises:
        LocalStoreError: `BINDING_NOT_CONFIGURED` if the variable is not set;
            `BINDING_CONFIG_INVALID` if it does not describe a local key-value store.

    """
    where, fields = _read(name, environ, KV_SERVICE)
    return _text(where, fields, "dataDir")


def queue_binding(name: str, environ: Mapping[str, str] | None = None) -> QueueBinding:
    """Return the endpoint and token from a queue's binding.

    Raises:
        LocalStoreError: `BINDING_NOT_CONFIGURED` if the variable is not set;
            `BINDING_CONFIG_INVALID` if it does not describe a local HTTP queue or is from an older
            release.

    """
    where, fields = _read(name, environ, QUEUE_SERVICE)
    endpoint, token = _text(where, fields, "endpoint"), _text(where, fields, "token")
    return check_queue_binding(QueueBinding(endpoint, token), where)


def check_queue_binding(binding: QueueBinding, where: str) -> QueueBinding:
    """Validate a queue binding and return it.

    Raises:
        LocalStoreError: `BINDING_CONFIG_INVALID` if the endpoint or token is invalid.

    """
    try:
        parts = urlsplit(binding.endpoint)
        usable = parts.scheme in {"http", "https"} and bool(parts.hostname) and parts.port != 0
        # Reject credentials in the URL, which appears in logs and error messages.
        usable = usable and parts.username is None and parts.password is None
    except ValueError:
        usable = False
    if not usable or not binding.endpoint.isascii() or not binding.endpoint.isprintable():
        raise _invalid(where, "its endpoint is not an http or https URL")
    if not _TOKEN.fullmatch(binding.token):
        raise _invalid(
            where, "its token contains characters that are not allowed in an HTTP header"
        )
    return binding


def _read(name: str, environ: Mapping[str, str] | None, service: str) -> tuple[str, dict[str, Any]]:
    where = variable(name)
    text = (os.environ if environ is None else environ).get(where)
    if text is None:
        raise LocalStoreError(
            BINDING_NOT_CONFIGURED,
            f"there is no binding {name!r}",
            hint=f"set {where} to the binding's JSON",
        )
    problem = "it is not a JSON object"
    try:
        fields = json.loads(text.removeprefix("\ufeff"))
    except (ValueError, RecursionError) as error:
        # Raise the error after this block. Raising here would chain the JSON error, which holds the
        # variable's text and so may expose a token.
        fields, problem = None, f"it is not valid JSON: {error}"
    if not isinstance(fields, dict):
        raise _invalid(where, problem)
    found = fields.get("service")
    if found == _LEGACY_QUEUE and service == QUEUE_SERVICE:
        raise _invalid(
            where,
            f"its service is {_LEGACY_QUEUE!r}, which is no longer supported: applications now "
            "reach queues over HTTP",
            hint=(
                "replace the binding with the endpoint and token from alkstore-localstores "
                "create-queue"
            ),
        )
    if found != service:
        raise _invalid(where, f"its service is not {service!r}")
    return where, fields


def _text(where: str, fields: dict[str, Any], field: str) -> str:
    value = fields.get(field)
    if not isinstance(value, str) or not value:
        raise _invalid(where, f"its {field} is missing or is not a string")
    return value


def _invalid(where: str, reason: str, hint: str | None = None) -> LocalStoreError:
    return LocalStoreError(BINDING_CONFIG_INVALID, f"{where} cannot be used: {reason}", hint=hint)
