"""Reject Windows, which lacks the process groups that the runner relies on."""

import os

from alkstore_contract._console import UsageError


def check_platform() -> None:
    """Raise `UsageError` on Windows."""
    if os.name == "nt":
        raise UsageError("this command does not run on Windows: use WSL or a Linux container")
