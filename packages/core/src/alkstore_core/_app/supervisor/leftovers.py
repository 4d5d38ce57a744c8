"""Without a supervisor, end the subprocesses of unfinished jobs when this process exits."""

from __future__ import annotations

import atexit
import contextlib
import os
from typing import TYPE_CHECKING

from alkstore_core.support.platforms import is_detached

if TYPE_CHECKING:
    from collections.abc import Generator

    from alkstore_core._app.activity import Activity

_spared: dict[int, set[int]] = {}
"""If a process has left jobs unfinished, the subprocesses that it had before its worker started."""


@contextlib.contextmanager
def ending_subprocesses(activity: Activity) -> Generator[None]:
    """If the block leaves a job unfinished, kill at exit the subprocesses that it has started.

    They would otherwise run beside the job's next attempt.
    """
    import psutil  # noqa: PLC0415 - slow to import, and only a worker needs it.

    earlier: set[int] = set()
    with contextlib.suppress(psutil.Error, OSError):
        earlier = {each.pid for each in psutil.Process().children(recursive=True)}
    try:
        yield
    finally:
        if activity.has_unfinished():
            _spared.setdefault(os.getpid(), earlier)


# Registered on import, so that it runs after the application's exit handlers. A job's thread goes
# on when its subprocess dies, and must get no time to start another.
@atexit.register
def _kill_subprocesses() -> None:
    if (spared := _spared.get(os.getpid())) is None:
        return
    import psutil  # noqa: PLC0415 - as above.

    for each in psutil.Process().children(recursive=True):
        with contextlib.suppress(psutil.Error, OSError):
            if each.pid not in spared and not is_detached(each.pid):
                each.kill()
