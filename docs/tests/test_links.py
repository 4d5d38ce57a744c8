"""Relative links lead to a file, and to a heading in it."""

import re

import pytest
from test_examples import PAGES

from wheelhouse import ROOT

CHANGELOGS = sorted([*ROOT.glob("*/CHANGELOG.md"), *ROOT.glob("packages/*/CHANGELOG.md")])
LINK = re.compile(r"\]\((?!https?:|mailto:)([^)\s]+)\)")
FENCED = re.compile(r"^```.*?^```", flags=re.MULTILINE | re.DOTALL)
HEADING = re.compile(r"^#+ (.+)$", flags=re.MULTILINE)


def anchors(page):
    """Return a page's anchors, as GitHub and MyST make them of its headings."""
    plain = FENCED.sub("", page.read_text(encoding="utf-8"))
    return {
        re.sub(r"[^\w\- ]", "", heading.lower()).replace(" ", "-")
        for heading in HEADING.findall(plain)
    }


def resolves(page, target):
    """Return whether a link's file is in the repository and has the link's heading."""
    path, _, anchor = target.partition("#")
    found = (page.parent / path).resolve() if path else page
    if not (found.exists() and found.is_relative_to(ROOT)):
        return False
    return not anchor or anchor in anchors(found)


@pytest.mark.parametrize(
    "page",
    [ROOT / "CONTRIBUTING.md", ROOT / ".github/SECURITY.md", *CHANGELOGS, *PAGES],
    ids=lambda page: page.relative_to(ROOT).as_posix(),
)
def test_relative_links_resolve(page):
    """In each page of the documentation, every relative link leads to a file that exists. If the
    link names a heading, that heading exists too.
    """
    targets = LINK.findall(FENCED.sub("", page.read_text(encoding="utf-8")))
    broken = [target for target in targets if not resolves(page, target)]
    assert not broken, " ".join(broken)
