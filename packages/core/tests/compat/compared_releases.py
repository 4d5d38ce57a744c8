"""Choose the releases on which the tables of calls and connections run.

CI compares a sample of each table with the last two releases. `ALKSTORE_TEST_FULL=1` compares the
whole tables with every release that has tasks. `ALKSTORE_TEST_CANDIDATE=0.6` tests that release,
instead of the current code, against those before it.
"""

import os

from releases import WITH_TASKS

FULL = bool(os.environ.get("ALKSTORE_TEST_FULL"))
CANDIDATE = os.environ.get("ALKSTORE_TEST_CANDIDATE") or "current"
EARLIER = WITH_TASKS if CANDIDATE == "current" else WITH_TASKS[: WITH_TASKS.index(CANDIDATE)]
BASELINES = EARLIER if FULL else EARLIER[-2:]
