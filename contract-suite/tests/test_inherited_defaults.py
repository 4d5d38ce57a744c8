"""An engine that only inherits the defaults of contracts 0.3 to 0.5 conforms to them."""

import functools
import inspect

import pytest
from patches import engine
from sabotage import SabotagedHarness, Saboteur

from alkstore_contract import manifest
from alkstore_contract._runner.execute import run
from alkstore_core.spi._monitoring import MonitoringSession

SINCE_0_2 = {
    *("get_records", "scan_records", "put_records", "add_records", "swap_record", "delete_record"),
    *("prune_records", "find_jobs", "snooze", "promote", "delete_unclaimed"),
}
DEFAULTS = {
    name: method
    for name, method in inspect.getmembers(MonitoringSession, inspect.isfunction)
    if name not in MonitoringSession.__abstractmethods__ | SINCE_0_2
}


def inherit(session):
    """Replace a session's own methods of contracts 0.3 to 0.5 with the defaults."""
    session.settles_atomically = False
    for name, method in DEFAULTS.items():
        setattr(session, name, functools.partial(method, session))
    return session


class Inheriting(SabotagedHarness):
    """The memory engine without its own methods. Unlike the example, it obeys `CLAIM_BYTES`."""

    def __init__(self):
        super().__init__(Saboteur(engine("open", self._open)))

    @staticmethod
    async def _open(real):
        async def begin():
            return inherit(await real.begin())

        await real.open()
        inherit(real.engine.auto)
        real.engine.stores_waits = real.engine.keeps_finished = False
        real.engine.begin = begin


@pytest.mark.slow
@pytest.mark.parametrize(
    "id_",
    [
        id_
        for id_, prop in manifest().items()
        if prop.since in {"0.3", "0.4", "0.5"} or id_.startswith("spi.many_queues.")
    ],
)
def test_inherited_defaults_pass_each_property(id_):
    """The memory engine's own versions of the methods added in contracts 0.3 to 0.5 are replaced
    with the base class's defaults. It still passes every property that those contracts added.
    """
    assert run(Inheriting(), manifest()[id_]).error is None
