"""`doctor --ignore`, which keeps expected findings from affecting the exit status."""

from __future__ import annotations

import difflib
from typing import TYPE_CHECKING, Final

import click
from attrs import frozen

from alkstore_core.fleet._findings import FINDING_LABELS

if TYPE_CHECKING:
    from collections.abc import Sequence

    from alkstore_core.cli._commands.doctor_checks import Result

_OWN_CODES: Final = ("latency", "clock", "notify", "shard.unreachable", "celery.uncounted")
_CODES: Final = (*FINDING_LABELS, *_OWN_CODES)


@frozen
class Exclusion:
    """One `--ignore`. With an empty `subject`, it covers every finding with its code."""

    code: str
    subject: str

    @classmethod
    def parse(cls, text: str) -> Exclusion:
        """Split `CODE[:SUBJECT]` at the first colon, since only a subject can have one."""
        code, colon, subject = text.partition(":")
        # An unset variable in `CODE:$TASK` must not silence every task.
        if not code or (colon and not subject):
            raise click.BadParameter(f"expected CODE or CODE:SUBJECT; got {text!r}")
        if code == "open":
            raise click.BadParameter("'open' cannot be ignored, because every check depends on it")
        return cls(code, subject)

    def covers(self, result: Result) -> bool:
        """Return whether a result is a finding that this option ignores."""
        if result.severity == "ok" or result.code != self.code:
            return False
        return not self.subject or self.subject in _names(result)

    def doubt(self, results: Sequence[Result]) -> str | None:
        """Return a message if the option may be mistyped.

        An unknown code is not an error, because each engine has codes of its own.
        """
        if any(map(self.covers, results)):
            return None
        if others := [each for each in results if each.code == self.code and each.severity != "ok"]:
            names = sorted({name for each in others for name in _names(each)})
            hint = f"; the subjects now are {', '.join(map(repr, names))}" if names else ""
            return f"--ignore: no {self.code} finding is only about {self.subject!r}{hint}"
        if self.code in _CODES:
            return None
        close = difflib.get_close_matches(self.code, _CODES, n=1)
        hint = f"; did you mean {close[0]!r}?" if close else ""
        return f"--ignore: {self.code!r} is not a built-in code, and no finding has it{hint}"


def _names(result: Result) -> set[str]:
    """Return the subjects by which a result can be ignored."""
    if (found := result.finding) is None:
        return set()
    subject = found.subject
    if subject.kind == "schedule" and found.count > 1:
        return set()  # It names one of several schedules, and the others may not be expected.
    consumer = subject.consumer and f"{subject.name}:{subject.consumer}"
    return {name for name in (subject.name, subject.task, subject.named_queue, consumer) if name}
