"""Keep the qualified names of classes whose modules have moved since a release.

Those names are stored data. Tracebacks, traces and `django.tasks` results contain the names of
exceptions, and pickles in an application's cache contain those of values such as `TaskStatus`.
"""

import sys


def released_in(former: str, current: str) -> str:
    """Make `alkstore_core.worker.FORMER` an alias of the module `current`, and return its name.

    Assign the result to a class's `__module__`. Importing the alias imports `alkstore_core.worker`
    first, which must therefore import `current`.
    """
    name = f"alkstore_core.worker.{former}"
    sys.modules[name] = sys.modules[current]
    return name
