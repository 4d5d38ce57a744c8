"""Tell a job that its application has failed on purpose from one that has died of a fault."""

from __future__ import annotations

import weakref
from typing import Final

from alkstore_core._attempts.exceptions import Fail, TaskCancelled, Unhandled, error_type, type_name
from alkstore_core._attempts.groups import decisive

_imposed: Final = weakref.WeakSet[BaseException]()


def imposed_failure(reason: str) -> Fail:
    """Return a `Fail` with which alkstore itself ends a job.

    A subclass would change the stored error and `TaskFailed.error_type`, which programs compare.
    """
    _imposed.add(failure := Fail(reason))
    return failure


def is_deliberate(error: BaseException | None) -> bool:
    """Return whether the application raised `Fail`, also in a step or child, or cancelled one."""
    error = decisive(error)
    if error is None or not issubclass(type(error), Fail):
        return False
    if type(error) is Unhandled:
        if type(error.__cause__) is TaskCancelled:
            return True
        # Of an error in a child or in an earlier run, only the name of the class is stored.
        return error_type(error) in _names_of(Fail)
    return type(error) is not Fail or error not in _imposed


def _names_of(kind: type) -> set[str]:
    return {type_name(kind)}.union(*map(_names_of, kind.__subclasses__()))
