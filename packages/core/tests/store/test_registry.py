"""Opening a store by URL."""

from importlib.metadata import EntryPoint, EntryPoints

import pytest
from dict_engine import DictEngine

from alkstore_core import DatabaseError, Store, open_store
from alkstore_core._store import registry

SECRET = "hunter2"


def factory(url, *, clock=None):
    """An engine's entry point."""
    store = Store(DictEngine(clock))
    store.url = url
    return store


def not_a_store(url, *, clock=None):
    """An entry point that returns something other than a store."""
    return url


@pytest.fixture
def installed(monkeypatch):
    """Pretend that some engines are installed."""

    def install(*pairs):
        entries = [EntryPoint(name, value, "alkstore.engines") for name, value in pairs]
        monkeypatch.setattr(registry, "entry_points", EntryPoints(entries).select)
        registry._entry.cache_clear()

    install()
    yield install
    registry._entry.cache_clear()


@pytest.mark.parametrize(
    ("scheme", "url"),
    [
        ("sqlite", "sqlite:///a b?mode=ro#c"),
        ("mem", "mem:"),
        ("postgresql", "postgresql+asyncpg://u:p@h/db"),
        ("postgresql+asyncpg", "postgresql+asyncpg://u:p@h/db"),
        ("mine", "MINE://x"),
    ],
)
def test_scheme_chooses_the_engine(installed, clock, scheme, url):
    """`open_store(url, clock=clock)` picks the engine that is registered for the URL's scheme. The
    engine receives the unchanged URL and that clock. No database connection is opened yet.
    """
    installed((scheme, "test_registry:factory"))

    store = open_store(url, clock=clock)

    assert url == store.url
    assert clock is store._runtime.engine.clock
    assert [] == store._runtime.engine.calls


@pytest.mark.parametrize(
    ("url", "advice"),
    [
        ("sqlite:///app.db", "install alkstore-sqlite"),
        (f"postgresql://u:{SECRET}@h/db", "install alkstore-postgres"),
        (f"postgresql+psycopg://u:{SECRET}@h/db", "install alkstore-postgres"),
        ("mem:", "install alkstore-mem"),
        (f"mysql://u:{SECRET}@h/db", "no engine supports this URL's scheme; installed: none"),
        (f"postgres://u:{SECRET}@h/db", "install alkstore-postgres"),
        (f"{SECRET}:x@h", "no engine supports"),
        (f"u{SECRET}@h/db", "must start with a scheme"),
        ("", "must start with a scheme"),
    ],
)
def test_a_missing_engines_error_names_the_package_to_install(installed, url, advice):
    """`open_store` is given a Postgres URL, but the Postgres engine is not installed. The error
    says "install alkstore-postgres" and does not reveal the URL's password. Other cases check
    the advice for other schemes and for malformed URLs.
    """
    with pytest.raises(DatabaseError) as caught:
        open_store(url)

    assert advice in str(caught.value)
    assert SECRET not in str(caught.value)


def test_a_broken_engine_entry_point_raises_database_error(installed):
    """Engines are registered for URL schemes through package entry points. `open_store` raises
    `DatabaseError` if the entry point for its URL cannot be imported, or returns something other
    than a `Store`. It also raises if two entry points claim that scheme.
    """
    installed(("a", "no_such_module:f"), ("b", "test_registry:missing"))
    for url in ("a:", "b:"):
        with pytest.raises(DatabaseError, match="cannot be imported"):
            open_store(url)
    installed(("c", "test_registry:factory"), ("c", "test_registry:not_a_store"))
    with pytest.raises(DatabaseError, match="several engines are registered for the scheme 'c'"):
        open_store("c:")
    installed(("d", "test_registry:not_a_store"))
    with pytest.raises(DatabaseError, match="returned str, not a Store"):
        open_store("d:")
