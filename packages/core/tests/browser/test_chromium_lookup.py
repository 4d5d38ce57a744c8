"""How the browser tests find Chromium."""

from __future__ import annotations

import chromium
import pytest
from chromium import GIVEN


def test_missing_browser_is_no_silent_skip(monkeypatch):
    """The browser tests locate Chromium with `chromium.program()`. If Chromium is not installed,
    that call raises `LookupError`, so the tests fail instead of being skipped silently. The error
    says how to turn them off explicitly.
    """
    monkeypatch.setenv(GIVEN, "")
    monkeypatch.setattr("chromium.shutil.which", lambda *_, **__: None)
    with pytest.raises(LookupError, match=f"{GIVEN}=off"):
        chromium.program()
