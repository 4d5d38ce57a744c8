"""`doctor` reports a configuration that a store refuses, with the remedy."""

import json
import sys

import pytest
from click.testing import CliRunner

from alkstore_core import open_store
from alkstore_core.cli._root import root
from alkstore_core.sql.drivers import sqlite_mounts
from alkstore_core.sync import SyncStore


def refusal(url):
    """Return the message of the only finding, which must be a failure to open."""
    result = CliRunner().invoke(root, ["doctor", "--json", "--url", url])
    (finding,) = json.loads(result.stdout)["findings"]
    assert (3, "open", "error") == (result.exit_code, finding["code"], finding["severity"])
    return finding["message"]


@pytest.mark.skipif(sys.platform == "win32", reason="Windows has no table of mounts")
@pytest.mark.parametrize("has_tables", [True, False])
def test_a_file_that_is_mounted_alone(tmp_path, monkeypatch, has_tables):
    """The file may look empty, because its tables are in the log of another container."""
    (file := tmp_path.resolve() / "app.db").touch()
    if has_tables:
        with SyncStore(open_store(f"sqlite:///{file}")):
            pass
    monkeypatch.setattr(sqlite_mounts, "MOUNTS", table := tmp_path / "mountinfo")
    table.write_text(f"1 9 8:1 /a {file} rw\n")
    assert "mount the directory" in refusal(f"sqlite:///{file}")


def test_a_search_path_without_a_store_schema(postgres_url):
    """The message names the parameter to set."""
    assert "Set store_schema" in refusal(f"{postgres_url}?options=-csearch_path%3Dlive")


def test_a_security_setting_in_the_environment(postgres_url, monkeypatch):
    """The message names the variable."""
    with monkeypatch.context() as patch:
        patch.setenv("PGGSSENCMODE", "require")
        assert "PGGSSENCMODE" in refusal(postgres_url)
