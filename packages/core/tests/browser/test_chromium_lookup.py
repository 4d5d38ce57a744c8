"""How the browser tests find Chromium."""

from __future__ import annotations

import chromium
import pytest
from chromium import GIVEN


def test_missing_browser_is_no_silent_skip(monkeypatch):
    """If Chromium is not installed and `ALKSTORE_TEST_CHROMIUM` is not `off`, `chromium.program`
    raises `LookupError`, so the browser tests cannot be skipped unnoticed.
    """
    monkeypatch.setenv(GIVEN, "")
    monkeypatch.setattr("chromium.shutil.which", lambda *_, **__: None)
    with pytest.raises(LookupError, match=f"{GIVEN}=off"):
        chromium.program()
