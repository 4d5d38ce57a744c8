"""An engine with tasks conforms if it inherits the defaults of the other optional methods."""

import functools
import inspect

import pytest
from patches import engine
from sabotage import SabotagedHarness, Saboteur

from alkstore_contract import manifest
from alkstore_contract._runner.execute import run
from alkstore_core.spi import OPTIONAL_GROUPS
from alkstore_core.spi._monitoring import MonitoringSession

DEFAULTS = {
    name: method
    for name, method in inspect.getmembers(MonitoringSession, inspect.isfunction)
    if name not in MonitoringSession.__abstractmethods__ | {*OPTIONAL_GROUPS["tasks"]}
}


def inherit(session):
    """Replace a session's own optional methods, except those of tasks, with the defaults."""
    session.settles_atomically = False
    for name, method in DEFAULTS.items():
        setattr(session, name, functools.partial(method, session))
    return session


class Inheriting(SabotagedHarness):
    """The memory engine without its own methods."""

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
    "id_", [id_ for id_ in manifest() if id_.startswith(("spi.", "sizes.queues."))]
)
def test_inherited_defaults_pass_each_property(id_):
    """The memory engine's own optional methods are replaced with the base class's defaults. It
    still passes the properties that call the engine interface directly.
    """
    assert run(Inheriting(), manifest()[id_]).error is None
