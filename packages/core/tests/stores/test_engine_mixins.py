"""An engine can build its session from mixins that extend the parts of `Session`."""

from abc import ABC

import pytest

from alkstore_core import spi


@pytest.mark.parametrize(
    "part", ["RecordSession", "SearchSession", "BatchSession", "PreviewSession"]
)
def test_an_abstract_mixin_can_be_combined_with_session(part):
    """The author of a database engine defines `get_records` in an abstract mixin that derives from
    `spi.RecordSession`. A class can inherit from both that mixin and `spi.Session`, and gets the
    mixin's method. The cases vary the mixin's base class.
    """

    class Mixin(getattr(spi, part), ABC):
        async def get_records(self, keys): ...

    class Session(Mixin, spi.Session): ...

    assert Session.get_records is Mixin.get_records
