"""An engine can build its session from mixins that extend the parts of `Session`."""

from abc import ABC

import pytest

from alkstore_core import spi


@pytest.mark.parametrize(
    "part", ["RecordSession", "SearchSession", "BatchSession", "PreviewSession"]
)
def test_an_abstract_mixin_can_be_combined_with_session(part):
    """An engine's author can derive an abstract mixin from a base class of `spi.Session`, such as
    `RecordSession`. A class that inherits from the mixin and from `Session` gets the mixin's
    method.
    """

    class Mixin(getattr(spi, part), ABC):
        async def get_records(self, keys): ...

    class Session(Mixin, spi.Session): ...

    assert Session.get_records is Mixin.get_records
