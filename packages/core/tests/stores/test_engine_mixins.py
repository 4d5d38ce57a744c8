"""An engine can build its session from mixins that extend the parts of `Session`."""

from abc import ABC

import pytest

from alkstore_core import spi


@pytest.mark.parametrize(
    "part", ["RecordSession", "SearchSession", "BatchSession", "PreviewSession"]
)
def test_abstract_mixin(part):
    """A mixin that is also an `ABC` combines with `Session`, and its methods take precedence."""

    class Mixin(getattr(spi, part), ABC):
        async def get_records(self, keys): ...

    class Session(Mixin, spi.Session): ...

    assert Session.get_records is Mixin.get_records
