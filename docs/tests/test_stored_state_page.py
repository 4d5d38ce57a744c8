"""The page on stored state lists the same names as the two `stored_names` modules."""

import re
from typing import get_args

import pytest

from alkstore_celery import _stored_names as celery_names
from alkstore_core.copying._keyed_records import TRANSIENT
from alkstore_core.support import stored_names
from wheelhouse import ROOT

PAGE = (ROOT / "docs/internals/stored-state.md").read_text(encoding="utf-8")


def listed(heading):
    """Return the names in the first column of a section's tables."""
    section = PAGE.split(f"\n## {heading}\n")[1].split("\n## ")[0]
    cells = re.findall(r"(?m)^\| (`.*?) \|", section)
    return {name for cell in cells for name in re.findall("`(.*?)`", cell)}


def defined(module, *endings):
    """Return the values of the constants whose names have one of these endings."""
    return {value for name, value in vars(module).items() if name.endswith(endings)}


def start_of(pattern):
    """Return the text before a pattern's first placeholder."""
    return re.split("[A-Z]", pattern)[0]


def test_the_page_lists_every_header():
    """The reference page on stored state has a list of the headers that alkstore stores with jobs.
    That list matches the header constants in alkstore-core, and includes every header that
    alkstore-celery defines.
    """
    assert listed("Headers") == defined(stored_names, "_HEADER")
    assert defined(celery_names, "_HEADER") <= listed("Headers")


@pytest.mark.parametrize(
    ("heading", "module"), [("Records", stored_names), ("Celery", celery_names)]
)
def test_the_page_lists_every_record_key(heading, module):
    """Core and the Celery package define the keys and key prefixes under which they store
    records. The stored-state reference page lists all of them, and lists no key that the code
    does not define.
    """
    starts = {start_of(each) for each in listed(heading)}
    whole = defined(module, "_KEY", "_FIELD")
    prefixes = defined(module, "_PREFIX") - {stored_names.HEADER_PREFIX}
    assert starts - whole - prefixes == set()
    assert whole - starts == set()
    assert {each for each in prefixes if not any(s.startswith(each) for s in starts)} == set()


def test_the_page_lists_every_key_suffix():
    """The keys of some stored records end in a fixed suffix that says what the record holds. The
    reference page on stored state lists exactly the suffixes that alkstore-core defines in
    `stored_names`.
    """
    found = (re.fullmatch("(?:job|step)/REF/([a-z].*)", each) for each in listed("Records"))
    assert {start_of(each[1]) for each in found if each} == defined(stored_names, "_PART")
    assert listed("Parts of a checkpoint") == set(get_args(stored_names.CheckpointPart))


def test_celery_key_prefixes_match_core_and_the_reference_page():
    """alkstore-celery stores records under two key prefixes. The prefix for the parameter names of
    tasks is the one that alkstore-core reads. The prefix for all other records is the one that the
    reference page on stored state gives.
    """
    prefix = stored_names.EXTENSION_PREFIX
    assert f"{prefix}{celery_names.PARAMETERS_NAMESPACE}/" == stored_names.PARAMETERS_PREFIX
    assert f"These keys follow `{prefix}{celery_names.NAMESPACE}/`." in PAGE


def test_the_page_lists_the_records_that_a_copy_leaves_out():
    """When a store is copied, records whose keys start with a prefix in `TRANSIENT` are left
    out. The stored-state reference page lists exactly those prefixes.
    """
    sentence = re.search(r"A copy of a store leaves out (.*?)\. ", PAGE)[1]
    assert set(re.findall("`(.*?)`", sentence)) == set(TRANSIENT)
