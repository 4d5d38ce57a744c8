"""A pytest plugin that keeps imported modules and collected tests out of garbage collection.

They live as long as the process, and each full collection would traverse them again.

`gc.get_objects` and `gc.get_referrers` skip frozen objects, which would mislead leak tests and
Hypothesis. So the first call of either one unfreezes the heap for the rest of the run.
"""

import gc
from collections.abc import Callable, Generator
from functools import partial

import pytest

import lazy_gc


def _unfrozen(search: Callable[..., list[object]], *args: object, **kwargs: object) -> list[object]:
    if gc.get_freeze_count():
        gc.unfreeze()
        gc.collect()  # The caller's own collection has missed frozen garbage.
    return search(*args, **kwargs)


def pytest_configure() -> None:
    """Make the functions that search the heap see all of it."""
    for name in ("get_objects", "get_referrers"):
        setattr(gc, name, partial(_unfrozen, getattr(gc, name)))


@pytest.hookimpl(wrapper=True)
def pytest_collection() -> Generator[None, object, object]:
    """Pause the collector while pytest creates the objects that will be frozen."""
    gc.disable()
    try:
        return (yield)
    finally:
        gc.enable()


def pytest_collection_finish() -> None:
    """Freeze the objects that exist before the first test."""
    gc.collect()
    gc.freeze()
    lazy_gc.undo()
