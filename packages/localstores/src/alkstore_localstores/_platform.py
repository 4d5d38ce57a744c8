"""Reject Windows, which lacks the file locks and sockets that the stores rely on."""

from alkstore_core.support.platforms import WINDOWS
from alkstore_localstores.errors import OPERATION_NOT_SUPPORTED, LocalStoreError


def check_platform() -> None:
    """Raise `OPERATION_NOT_SUPPORTED` on Windows."""
    if WINDOWS:
        message = "the local stores do not run on Windows: use WSL or a Linux container"
        raise LocalStoreError(OPERATION_NOT_SUPPORTED, message)
