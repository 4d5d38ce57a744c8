"""Parts of error messages that warn how a suggested code change would affect existing jobs."""

from __future__ import annotations

from typing import Final

MOVED_STEPS: Final = (
    "steps that move to another branch run again in unfinished and redriven jobs, so make such a "
    "change in a new task, or after those jobs have ended"
)
OTHER_ITEMS: Final = (
    "other jobs that have started it keep their saved items, so if there are any, make that "
    "change in a new task"
)
EARLIER_SUCCESSOR: Final = (
    "a started job must first pass all its saved checkpoints, or its successor repeats them"
)


def other_kind(saved_kind: str) -> str:
    """Return the error text for a value that was saved by another kind of checkpoint."""
    return (
        f"its value was saved by a {saved_kind}; give it another name only if it is other work, "
        "because unfinished jobs then run it too, and otherwise undo the change"
    )
