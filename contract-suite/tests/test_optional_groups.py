"""The report names the optional groups that an engine implements."""

import inspect

import pytest

from alkstore_contract._runner.groups import find_groups
from alkstore_core.spi import OPTIONAL_GROUPS, Engine, Session
from alkstore_mem._engine import MemEngine, MemSession
from alkstore_mem.contract import MemHarness

PARTIAL = """
from alkstore_core.spi import Session
from alkstore_mem import MemStore
from alkstore_mem._engine import MemSession

MemSession.claim_ahead = Session.claim_ahead
Engine.store = lambda self, address, clock: MemStore()
"""


def test_every_optional_method_has_a_group():
    """Only `search_dead`, which core no longer calls, is neither required nor in a group."""
    methods = inspect.getmembers(Session, inspect.isfunction)
    optional = {name for name, _ in methods if name[0] != "_"} - Session.__abstractmethods__
    assert optional == {"search_dead"}.union(*OPTIONAL_GROUPS.values())


async def test_the_memory_engine_has_no_partial_group():
    """`find_groups` reports each optional group of the memory engine as complete, absent or not
    needed.
    """
    found = await find_groups(MemHarness())
    others = {
        "concurrent writers": "not needed",
        "failover": "no",
        "shortcuts": "no",
        "named fields": "yes",
    }
    expected = dict.fromkeys(OPTIONAL_GROUPS, "yes") | others
    assert expected == {name: group["implemented"] for name, group in found.items()}


@pytest.mark.parametrize("group", ["tasks", "batches", "finished jobs", "large stores"])
async def test_partial_group(monkeypatch, group):
    """A partial group lists the methods that the engine has left at their defaults."""
    missing = list(OPTIONAL_GROUPS[group][1:3])
    for name in missing:
        monkeypatch.setattr(MemSession, name, getattr(Session, name))
    found = await find_groups(MemHarness())
    assert {"implemented": "partial", "missing": missing} == found[group]


@pytest.mark.parametrize("method", ["settle", "insert_many"])
async def test_stored_waits_need_settle_and_insert_many(monkeypatch, method):
    """The "stored waits" group is partial without `settle` or `insert_many`, unless the engine
    predates `reads_named_fields`.
    """
    monkeypatch.setattr(MemSession, method, getattr(Session, method))
    found = await find_groups(MemHarness())
    assert {"implemented": "partial", "missing": [method]} == found["stored waits"]
    monkeypatch.delattr(MemEngine, "reads_named_fields")
    found = await find_groups(MemHarness())
    assert "yes" == found["stored waits"]["implemented"]


async def test_inherited_named_fields(monkeypatch):
    """An inherited `reads_named_fields` does not count, and the report names the class."""
    monkeypatch.delattr(MemEngine, "reads_named_fields")
    monkeypatch.setattr(Engine, "reads_named_fields", True)
    found = await find_groups(MemHarness())
    missing = ["MemEngine.reads_named_fields"]
    assert {"implemented": "no", "missing": missing} == found["named fields"]


async def test_a_store_that_cannot_open_has_no_groups(monkeypatch):
    """If the harness cannot make a store, `find_groups` returns no groups instead of raising."""
    monkeypatch.setattr(MemHarness, "store", None)
    assert {} == await find_groups(MemHarness())


@pytest.mark.slow
def test_reports_show_a_partial_group(place):
    """The terminal, JSON and Markdown reports show a partial group, and the engine
    still conforms.
    """
    place.engine(PARTIAL)
    _, output, report = place.run("--jobs", "1", "--markdown", "report.md", check=0)
    assert ["claim_ahead"] == report["run"]["groups"]["batches"]["missing"]
    assert "claim_ahead" in output
    assert "| batches | partial | claim_ahead |" in (place.work / "report.md").read_text()
