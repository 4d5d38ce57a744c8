"""A task gets what it got in earlier releases, whatever its signature, decorators and types."""

import functools
import json
import os
import re
import subprocess
import sys
from pathlib import Path
from typing import NamedTuple

import pytest
from compared_releases import BASELINES, CANDIDATE, FULL
from releases import RELEASES

SAMPLE = ("bare", "looking", "without wraps")
"""The decorators that CI tries. It tries every signature and type."""
BEFORE_0_6 = ("0.2", "0.3", "0.4", "0.5")
ERROR = "rejected|failed|missing"

pytestmark = [pytest.mark.slow, pytest.mark.timeout(600)]


class Correction(NamedTuple):
    """Rows that some releases got wrong, and how to leave that fault out of an outcome."""

    fault: str
    releases: tuple
    rows: str
    rewrites: tuple = ((f"^(?!{ERROR}).*", ""),)
    """Patterns and their replacements. By default, any outcome but an error is accepted."""


AS_BUILT_IN = ("StableSet|ReplayedSet", "set"), ("StableFrozenset", "frozenset")
CORRECTIONS = [
    Correction(
        "A wrong call was checked against the signature inside its decorator.",
        ("0.2",),
        "enqueue: (prepending|supplying) ",
        (("^rejected.*", "failed"),),
    ),
    Correction("A plain wrapper's coroutine was not awaited.", ("0.2",), ".*own keyword coroutine"),
    Correction(
        "A decorator got the defaults of arguments that the caller had left out.",
        BEFORE_0_6,
        r"\w+: (looking|prepending|supplying) (positional_only|\w*star|every_kind|unann|coro)",
    ),
    Correction(
        "Every field of a model counted as set.",
        BEFORE_0_6,
        ".*partial model",
        ((r"set=\[.*?\]", ""),),
    ),
    Correction(
        "In a job with checkpoints, a set had another order in each process.",
        BEFORE_0_6,
        "(step|unannotated step|child|signal|replay):",
        AS_BUILT_IN,
    ),
    Correction(
        "Sets were a subclass even without checkpoints, and lost their other references.",
        ("0.6",),
        "",
        (*AS_BUILT_IN, (r"(Post\(.*?), False", r"\1, True")),
    ),
    Correction("An empty list for `*args` arrived as a keyword.", ("0.6",), r'.*"rest": \[\]'),
    Correction(
        "A step without an annotation turned a `StrEnum` or `IntEnum` into its value.",
        (*BEFORE_0_6, "0.6"),
        "unannotated step: (str enum|int enum|dict by enum)",
    ),
]


def is_explained(version, row, old, new):
    """Return whether an outcome is the same apart from corrections, or was an error and is not."""
    for correction in CORRECTIONS:
        if version in correction.releases and re.match(correction.rows, row):
            for pattern, replacement in correction.rewrites:
                old, new = re.sub(pattern, replacement, old), re.sub(pattern, replacement, new)
    return old == new or (is_error(old) and not is_error(new))


def is_error(outcome):
    """Return whether the call was rejected, its job failed or its task could not be defined."""
    return bool(re.match(ERROR, outcome))


@pytest.fixture(scope="module")
def table_of(environment_of, tmp_path_factory):
    """Return a function that runs the table on a release, or on the current code."""

    @functools.cache
    def run(version):
        env = os.environ if version == "current" else environment_of(RELEASES[version])
        database = tmp_path_factory.mktemp("calls") / "store.sqlite"
        command = [sys.executable, Path(__file__).with_name("call_probe.py"), database]
        return json.loads(subprocess.check_output([*command, *(() if FULL else SAMPLE)], env=env))

    return run


def test_calls_arrive_as_in_earlier_releases(table_of):
    """The same calls are made through `enqueue`, `App.send`, SQL, signals, steps and child jobs on
    each release. What arrives has the same classes and contents, apart from the corrections, and
    what was rejected raises the same classes of error or works.
    """
    table = table_of(CANDIDATE)
    differences = [
        f"{row}\n    {version}: {old}\n    {CANDIDATE}: {new}"
        for version in BASELINES
        for row, old in table_of(version).items()
        if not is_explained(version, row, old, new := table.get(row, "missing"))
    ]
    assert not differences, f"{len(differences)} differences:\n" + "\n".join(differences)
    # The releases would also agree if a mistake in the probe made every call fail.
    assert sum(map(is_error, table.values())) < len(table) / 5
