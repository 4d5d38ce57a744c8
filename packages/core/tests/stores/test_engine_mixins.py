"""An engine can build its session from mixins that extend the parts of `Session`."""

from abc import ABC

import pytest

from alkstore_core import spi


@pytest.mark.parametrize(
    "part", ["RecordSession", "SearchSession", "BatchSession", "PreviewSession"]
)
def test_an_abstract_mixin_can_be_combined_with_session(part):
    """A mixin that extends one part of `Session` and `ABC` can be combined with `Session`, and its
    methods take precedence.
    """

    class Mixin(getattr(spi, part), ABC):
        async def get_records(self, keys): ...

    class Session(Mixin, spi.Session): ...

    assert Session.get_records is Mixin.get_records
