"""What a worker process tells its supervisor before it ends."""

import asyncio
from types import SimpleNamespace
from unittest.mock import Mock

import pytest

from alkstore_core import StopToken
from alkstore_core._app.supervisor.child import Child

STUCK = [("hang", 1, 0.2, 60)]


class Activity:
    """One job, which counts as stuck from a given reading of the clock until the worker aborts."""

    consumers = ()

    def __init__(self, abort, readings):
        self.budget = SimpleNamespace(left=9)
        self._abort, self._readings = abort, readings

    def stuck(self):
        self.budget.left = min(self.budget.left, 8)
        self._readings -= 1
        return STUCK if self._readings < 0 and not self._abort.stopped else []

    def is_finished(self):
        return bool(self.stuck())

    def is_blocked(self):
        return False

    def started(self):
        return 1


@pytest.mark.parametrize("readings", range(4))
async def test_a_stuck_job_is_reported_before_the_process_aborts(readings):
    """The job may become stuck at any point of a check. Without the report, the supervisor would
    store a shutdown as the cause of its failure, instead of its timeout.
    """
    child = Child.__new__(Child)
    child.stop, child.abort, child.report = StopToken(), StopToken(), Mock()
    child._is_replaced = False
    child.settings, child._socket = SimpleNamespace(max_memory=None), Mock()
    monitor = asyncio.create_task(child.monitor(Activity(child.abort, readings)))
    await asyncio.wait_for(child.abort.wait(), 30)
    monitor.cancel()
    await asyncio.wait([monitor])
    child.report.assert_any_call(stuck=STUCK)
