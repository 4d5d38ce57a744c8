"""The deliberate differences between the latest release and the current code.

Add an entry only for a change that has an upgrade step in the changelog. Recording a release
empties the list.
"""

import re
from typing import NamedTuple


class Change(NamedTuple):
    """Differences that one comparison accepts."""

    comparison: str
    """The name that a failure of the comparison prints, such as `api` or a command line."""
    patterns: tuple[str, ...]
    """Regular expressions. Each must match the start of at least one difference."""
    reason: str


CHANGES = [
    Change(
        "django",
        (r"loggers: lost alkstore_core\.schemas",),
        "Its only warning, about a deployment's own `search_path`, has become an error.",
    ),
    Change(
        "api",
        (r"alkstore_core\S+App.workflow: .*check_arguments",),
        "Arguments are compared by default, because a saved value could belong to other work.",
    ),
    Change(
        "api",
        (
            r"alkstore_core.spi:(CLAIM_BYTES|WaitDelay|KeepingClaim): was removed",
            r"alkstore_core\S+Engine: lost the members \['reads_named_fields'\]",
        ),
        "They existed only for engines written before 1.0. Engines are ported once for 2.0.",
    ),
    Change(
        "api",
        (r"alkstore_core.spi:(Settlement|FollowUp|Claimed): fields changed from \[(.*)] to \[\2,",),
        "They are plain named tuples now, so their later attributes have become fields.",
    ),
    Change(
        "calls",
        (r"(step|unannotated step|child|enqueue|retry|send|replay|result): datetime in zone\n",),
        "Arguments, results and the values of steps keep their time zones.",
    ),
    Change(
        "django",
        (r"loggers: lost \S+\._", r"loggers: lost alkstore_core\.sql\."),
        "Loggers are named after areas, and no longer after internal modules.",
    ),
]


def check_differences(comparison, differences, *, is_complete=True, changes=CHANGES):
    """Fail for a difference that is not listed, and for a listed one that does not occur.

    Args:
        comparison: The name under which `changes` lists the accepted differences.
        differences: A line of text for each difference that was found.
        is_complete: False if only a sample was compared, which may lack a listed difference.
        changes: The deliberate changes.

    """
    patterns = [p for each in changes if each.comparison == comparison for p in each.patterns]
    unlisted = [text for text in differences if not any(re.match(p, text) for p in patterns)]
    assert not unlisted, "\n".join([f"{comparison!r} differs from the latest release:", *unlisted])
    unused = [p for p in patterns if not any(re.match(p, text) for text in differences)]
    assert not (is_complete and unused), f"remove from deliberate_changes.py: {unused}"


def lost_facts(recorded, found):
    """Return a difference for each recorded fact that is gone. Both are lists of facts by name."""
    return [
        f"{name}: lost {fact}"
        for name, facts in recorded.items()
        for fact in facts
        if fact not in found.get(name, ())
    ]
