"""`LocalStoreError` and its error codes."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any, NamedTuple

from alkstore_core.errors import AlkstoreError

if TYPE_CHECKING:
    from collections.abc import Mapping

INVALID_INPUT = "INVALID_INPUT"
BINDING_NOT_CONFIGURED = "BINDING_NOT_CONFIGURED"
BINDING_CONFIG_INVALID = "BINDING_CONFIG_INVALID"
OPERATION_NOT_SUPPORTED = "OPERATION_NOT_SUPPORTED"
LOCAL_FILESYSTEM_ERROR = "LOCAL_FILESYSTEM_ERROR"
BINDING_SETUP_FAILED = "BINDING_SETUP_FAILED"
KV_OPERATION_FAILED = "KV_OPERATION_FAILED"
QUEUE_OPERATION_FAILED = "QUEUE_OPERATION_FAILED"
LOCAL_QUEUE_UNAUTHORIZED = "LOCAL_QUEUE_UNAUTHORIZED"
LOCAL_QUEUE_OWNER_NOT_READY = "LOCAL_QUEUE_OWNER_NOT_READY"

QUEUE_MESSAGE_SIZE_INVALID = "QUEUE_MESSAGE_SIZE_INVALID"
"""This code appears only in the outcome of a batch item, and is never raised to the caller."""

QUEUE_BATCH_RESPONSE_INVALID = "QUEUE_BATCH_RESPONSE_INVALID"
"""This code appears only in the outcome of a batch item, and is never raised to the caller."""


class _Meaning(NamedTuple):
    http_status_code: int
    retryable: bool


MEANINGS = {
    INVALID_INPUT: _Meaning(400, retryable=False),
    BINDING_NOT_CONFIGURED: _Meaning(400, retryable=False),
    BINDING_CONFIG_INVALID: _Meaning(400, retryable=False),
    OPERATION_NOT_SUPPORTED: _Meaning(501, retryable=False),
    LOCAL_FILESYSTEM_ERROR: _Meaning(500, retryable=True),
    BINDING_SETUP_FAILED: _Meaning(500, retryable=False),
    KV_OPERATION_FAILED: _Meaning(502, retryable=True),
    QUEUE_OPERATION_FAILED: _Meaning(502, retryable=True),
    LOCAL_QUEUE_UNAUTHORIZED: _Meaning(401, retryable=False),
    LOCAL_QUEUE_OWNER_NOT_READY: _Meaning(503, retryable=True),
}
"""The default HTTP status and `retryable` flag of each code, except the batch-only codes."""

# Maps the keys of the JSON error object to attribute names.
_ENVELOPE = {
    "code": "code",
    "message": "message",
    "context": "context",
    "hint": "hint",
    "retryable": "retryable",
    "internal": "internal",
    "httpStatusCode": "http_status_code",
}
_ALWAYS = ("code", "message", "retryable", "internal")


def shown(value: object) -> str:
    """Return `repr(value)` for an error message, or a description if that fails."""
    try:
        return repr(value)
    except Exception:  # noqa: BLE001 - repr fails on integers with thousands of digits
        return f"of type {type(value).__name__}, too large to be shown"


class LocalStoreError(AlkstoreError):
    """A local store operation failed. `code` identifies the error and `message` describes it.

    `hint` suggests a fix and `context` contains the relevant values. `retryable` means that the
    call may succeed later, not that it had no effect: the message says if the outcome is unknown.
    Do not show `internal` errors to remote callers. `source` is the underlying `LocalStoreError`,
    and `__cause__` is the driver's exception.
    """

    def __init__(
        self,
        code: str,
        message: str,
        *,
        context: Mapping[str, Any] | None = None,
        hint: str | None = None,
        retryable: bool | None = None,
        internal: bool = False,
        http_status_code: int | None = None,
        source: LocalStoreError | None = None,
    ) -> None:
        """Create an error. The defaults of `retryable` and `http_status_code` depend on `code`."""
        super().__init__(code, message)
        meaning = MEANINGS.get(code)
        self.code = code
        self.message = message
        self.context = None if context is None else dict(context)
        self.hint = hint
        self.retryable = bool(meaning and meaning.retryable) if retryable is None else retryable
        self.internal = internal
        if http_status_code is None and meaning is not None:
            http_status_code = meaning.http_status_code
        self.http_status_code = http_status_code
        self.source = source

    def __str__(self) -> str:
        hint = "" if self.hint is None else f"; {self.hint}"
        return f"{self.code}: {self.message}{hint}"

    def __reduce__(self) -> tuple[Any, ...]:
        return _unpickle, (self.__dict__,)

    def envelope(self) -> dict[str, Any]:
        """Return the error as a JSON object, omitting fields that have no value."""
        found = {name: getattr(self, field) for name, field in _ENVELOPE.items()}
        envelope = {n: v for n, v in found.items() if n in _ALWAYS or v is not None}
        if self.source is not None:
            envelope["source"] = self.source.envelope()
        return envelope

    @classmethod
    def from_envelope(cls, envelope: Mapping[str, Any]) -> LocalStoreError:
        """Build an error from the JSON object that `envelope` returns.

        Raises:
            ValueError: the code or message is missing, or a field has the wrong type.

        """
        given: dict[str, Any] = {field: envelope.get(name) for name, field in _ENVELOPE.items()}
        source = envelope.get("source")
        _check("code", given["code"], str)
        _check("message", given["message"], str)
        _check("context", given["context"], dict, type(None))
        _check("hint", given["hint"], str, type(None))
        _check("retryable", given["retryable"], bool, type(None))
        _check("internal", given["internal"], bool, type(None))
        _check("httpStatusCode", given["http_status_code"], int, type(None))
        _check("source", source, dict, type(None))
        given["internal"] = bool(given["internal"])
        return cls(**given, source=None if source is None else cls.from_envelope(source))


def _check(name: str, value: object, *types: type) -> None:
    if not isinstance(value, types):
        message = f"the error envelope's {name} is of type {type(value).__name__}"
        raise ValueError(message)  # noqa: TRY004 - the envelope is malformed data


def _unpickle(fields: dict[str, Any]) -> LocalStoreError:
    return LocalStoreError(**fields)
