"""How the browser tests find Chromium."""

from __future__ import annotations

import chromium
import pytest
from chromium import GIVEN


def test_a_missing_browser_raises_instead_of_skipping(monkeypatch):
    """The browser tests locate Chromium with `chromium.program()`. If Chromium is not installed,
    that call raises `LookupError`, so the tests fail instead of being skipped. The error names the
    environment variable that turns the browser tests off.
    """
    monkeypatch.setenv(GIVEN, "")
    monkeypatch.setattr("chromium.shutil.which", lambda *_, **__: None)
    with pytest.raises(LookupError, match=f"{GIVEN}=off"):
        chromium.program()
