"""Find the system's Chromium.

`ALKSTORE_TEST_CHROMIUM` names another program, or is `off` to skip the tests that need one.
"""

from __future__ import annotations

import os
import shutil

import pytest

GIVEN = "ALKSTORE_TEST_CHROMIUM"
TOKEN = "a-token-of-sixteen-characters"
REFRESH_S = 0.1

FLAGS = (
    "--headless",
    "--no-sandbox",
    "--disable-gpu",
    "--disable-dev-shm-usage",
    # Back loads a page again, as it does in any browser once the page has left that cache.
    "--disable-features=BackForwardCache",
    # Make no requests to the internet.
    "--disable-background-networking",
    "--disable-component-update",
    "--disable-quic",
    "--disable-sync",
    "--no-first-run",
    "--window-size=1280,900",
)


def program():
    """Return the path of Chromium.

    Raises:
        LookupError: it is not installed, and the variable is not `off`.

    """
    given = os.environ.get(GIVEN, "")
    if given == "off":
        pytest.skip(
            f"browser: to include it, install chromium and chromium-driver and leave {GIVEN} unset"
        )
    found = given or shutil.which("chromium") or shutil.which("google-chrome")
    if not found or shutil.which("chromedriver") is None:
        message = (
            "these tests need Chromium and its driver: install the system's packages chromium and "
            f"chromium-driver, name the program in {GIVEN}, or set {GIVEN}=off to do without"
        )
        raise LookupError(message)
    return found
