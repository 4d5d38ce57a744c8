"""`LocalStoreError`: its codes, its JSON envelope and pickling."""

import pickle

import pytest

from alkstore_localstores import LocalStoreError, errors


@pytest.mark.parametrize(
    ("code", "status", "retryable"),
    [
        (errors.INVALID_INPUT, 400, False),
        (errors.BINDING_NOT_CONFIGURED, 400, False),
        (errors.BINDING_CONFIG_INVALID, 400, False),
        (errors.OPERATION_NOT_SUPPORTED, 501, False),
        (errors.LOCAL_FILESYSTEM_ERROR, 500, True),
        (errors.BINDING_SETUP_FAILED, 500, False),
        (errors.KV_OPERATION_FAILED, 502, True),
        (errors.QUEUE_OPERATION_FAILED, 502, True),
        (errors.LOCAL_QUEUE_UNAUTHORIZED, 401, False),
        (errors.LOCAL_QUEUE_OWNER_NOT_READY, 503, True),
    ],
)
def test_each_code_has_a_status_and_a_retryable_flag(code, status, retryable):
    """A `LocalStoreError` gets its HTTP status and its `retryable` flag from its error code. For
    example, INVALID_INPUT has the status 400 and is not retryable, while KV_OPERATION_FAILED has
    502 and is retryable.
    """
    error = LocalStoreError(code, "no")
    assert (status, retryable, False) == (
        error.http_status_code,
        error.retryable,
        error.internal,
    )


def test_the_envelope_round_trips():
    """`LocalStoreError.envelope()` converts an error, including the error that caused it, to a JSON
    object with camelCase keys. `from_envelope` rebuilds an error with the same fields.
    """
    source = LocalStoreError(errors.LOCAL_FILESYSTEM_ERROR, "disk", internal=True)
    error = LocalStoreError(
        errors.INVALID_INPUT, "bad key", context={"key": "/"}, hint="choose another", source=source
    )
    assert error.envelope() == {
        "code": "INVALID_INPUT",
        "message": "bad key",
        "context": {"key": "/"},
        "hint": "choose another",
        "retryable": False,
        "internal": False,
        "httpStatusCode": 400,
        "source": {
            "code": "LOCAL_FILESYSTEM_ERROR",
            "message": "disk",
            "retryable": True,
            "internal": True,
            "httpStatusCode": 500,
        },
    }
    assert LocalStoreError.from_envelope(error.envelope()).envelope() == error.envelope()


@pytest.mark.parametrize(
    "envelope",
    [
        {},
        {"code": "X"},
        {"code": 1, "message": "m"},
        {"code": "X", "message": "m", "retryable": "yes"},
        {"code": "X", "message": "m", "httpStatusCode": "400"},
        {"code": "X", "message": "m", "source": "s"},
    ],
)
def test_a_malformed_envelope_is_rejected(envelope):
    """`LocalStoreError.from_envelope` rebuilds an error from its JSON form. It raises `ValueError`
    if a required field is missing, or if a field has the wrong type.
    """
    with pytest.raises(ValueError, match="error envelope"):
        LocalStoreError.from_envelope(envelope)


def test_an_error_survives_pickling():
    """A `LocalStoreError` has the same fields and text after pickling."""
    error = LocalStoreError("A", "m", context={"n": 1}, hint="h", retryable=True, internal=True)
    again = pickle.loads(pickle.dumps(error))
    assert (error.envelope(), str(error)) == (again.envelope(), str(again))
