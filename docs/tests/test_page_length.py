"""A guide covers one need, so it stays short."""

from wheelhouse import ROOT

MAX_WORDS = 1800


def test_no_guide_is_too_long():
    """No guide exceeds the limit, counted as by `wc -w`. Split one that does."""
    guides = [*ROOT.glob("docs/guides/*.md"), *ROOT.glob("docs/frameworks/*.md")]
    words = {page.name: len(page.read_text(encoding="utf-8").split()) for page in guides}
    assert words
    assert {name: count for name, count in words.items() if count > MAX_WORDS} == {}
