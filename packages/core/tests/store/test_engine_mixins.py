"""An engine can build its session from mixins that extend the parts of `Session`."""

from abc import ABC

import pytest

from alkstore_core import spi


@pytest.mark.parametrize("part", ["RecordSession", "SearchSession"])
def test_an_abstract_mixin_can_be_combined_with_session(part):
    """A database engine's author writes an abstract mixin class with a `get_records` method. The
    mixin derives from an optional engine interface, such as `spi.RecordSession`. A class can
    inherit from both that mixin and `spi.Session` without an error, and gets the mixin's method.
    """

    class Mixin(getattr(spi, part), ABC):
        async def get_records(self, keys): ...

    class Session(Mixin, spi.Session): ...

    assert Session.get_records is Mixin.get_records


def test_a_session_stores_records_if_it_has_its_own_get_records():
    """Otherwise core would drop its bookkeeping writes. A wrapper may set the method on itself."""

    class Own(spi.RecordSession):
        async def get_records(self, keys): ...

    wrapper = spi.RecordSession()
    assert (wrapper.stores_records, Own().stores_records) == (False, True)
    wrapper.get_records = Own().get_records
    assert wrapper.stores_records
