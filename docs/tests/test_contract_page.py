"""The contract's pages agree with the properties of the conformance suite."""

import re

import pytest
from contract_tables import with_tables
from verification_backlog import BACKLOG, Item, ids_of

from alkstore_contract import manifest
from wheelhouse import ROOT

PAGE = ROOT / "docs/reference/properties.md"


def headings():
    """Return the addresses of the page's sections: `Queues`, `Queues/Claim`."""
    found, top = set(), ""
    contract = PAGE.with_name("core-contract.md").read_text(encoding="utf-8")
    for level, title in re.findall(r"^(##|###) (.+)$", contract, flags=re.MULTILINE):
        if level == "##":
            top = title
            found.add(title)
        else:
            found.add(f"{top}/{title}")
    return found


def test_the_page_lists_every_property_and_requirement():
    """The reference page of contract properties is built with its generated tables. It lists
    every property of the conformance suite, and every requirement that the specification makes
    of engines.
    """
    text = with_tables(PAGE.read_text(encoding="utf-8"))
    assert [] == [id_ for id_ in manifest() if f"`{id_}`" not in text]
    assert [] == [item.wanted for item in BACKLOG if item.wanted not in text]


def test_every_property_cites_an_existing_source():
    """Each property of the conformance suite has a `decided` field, which cites the document that
    requires the tested behaviour. Every citation names an existing section of the engine contract,
    or an existing design decision in the docs.
    """
    decisions = {
        f"decision {path.name[:3]}"
        for path in (ROOT / "docs/internals/decisions").glob("[0-9]*.md")
    }
    known = headings() | decisions
    assert {} == {p.id: p.decided for p in manifest().values() if p.decided not in known}


@pytest.mark.parametrize("item", BACKLOG, ids=range(1, len(BACKLOG) + 1))
def test_each_engine_requirement_is_covered_by_a_property(item):
    """`BACKLOG` lists the specification's requirements for engines. Each of them refers to at least
    one existing property of the conformance suite.
    """
    assert ids_of(item, list(manifest()))


def test_all_23_engine_requirements_are_listed():
    """The specification makes 23 requirements of engines. `BACKLOG`, the table that maps each
    requirement to the contract properties that test it, lists 23 distinct requirements.
    """
    assert 23 == len({item.wanted for item in BACKLOG})


def test_a_requirement_that_names_an_unknown_property_is_an_error():
    """`ids_of` looks up the contract properties that cover one of the specification's
    requirements. It raises `LookupError` if the requirement names a property that does not
    exist.
    """
    with pytest.raises(LookupError, match=r"no property 'queues\.gone'"):
        ids_of(Item(wanted="It is gone", shown_by=("queues.gone",)), list(manifest()))
