"""The page on options lists the same options as the code."""

import re

import pytest

from alkstore_core import CallOptions, TaskOptions
from wheelhouse import ROOT

PAGE = (ROOT / "docs/reference/task-options.md").read_text(encoding="utf-8")


@pytest.mark.parametrize(
    ("heading", "options"), [("Task options", TaskOptions), ("Call options", CallOptions)]
)
def test_the_options_tables_list_every_option(heading, options):
    """The reference page on task options has one table for `TaskOptions` and one for `CallOptions`.
    Each table has a row for every key of its class, and no other rows.
    """
    section = PAGE.split(f"\n## {heading}\n")[1].split("\n## ")[0]
    assert sorted(options.__optional_keys__) == sorted(re.findall(r"(?m)^\| \[?`(\w+)`", section))
