"""Commands find the file of an App's `Store` object, if it has one."""

from alkstore_core import Store
from alkstore_core.cli._open_store import AppStore, file_of
from alkstore_core.spi import Engine


class ServerEngine(Engine):
    """An engine that is never opened, and whose database is not a file."""

    busy_timeout = 1
    open = close = begin = now = None


def test_a_store_without_a_file_has_no_path():
    """For a store whose database is not a file, `file_of` returns `None`, and not the working
    directory.
    """
    assert file_of(AppStore(Store(ServerEngine()))) is None


def test_a_relative_path_is_made_absolute(tmp_path, monkeypatch):
    """For a store whose database file has a relative path, `file_of` returns the absolute path
    under the working directory.
    """
    monkeypatch.chdir(tmp_path)
    engine = ServerEngine()
    engine.path = "app.db"
    assert file_of(AppStore(Store(engine))) == tmp_path / "app.db"
