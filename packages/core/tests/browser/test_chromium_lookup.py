"""How the browser tests find Chromium."""

from __future__ import annotations

import chromium
import pytest
from chromium import GIVEN


def test_missing_browser_is_no_silent_skip(monkeypatch):
    """Where Chromium is not installed, and nobody said to do without, these tests fail."""
    monkeypatch.setenv(GIVEN, "")
    monkeypatch.setattr("chromium.shutil.which", lambda *_, **__: None)
    with pytest.raises(LookupError, match=f"{GIVEN}=off"):
        chromium.program()
