"""Which traces `PollingFilter` drops. The `agents` suite tests it with the real ddtrace."""

import contextlib
import sys
from types import SimpleNamespace

import pytest

from alkstore_core.datadog import PollingFilter
from alkstore_core.support.untraced import untraced

QUERY = SimpleNamespace(span_type="sql", parent_id=None)
CHILD = SimpleNamespace(span_type="sql", parent_id=1)
REQUEST = SimpleNamespace(span_type="web", parent_id=None)


@pytest.mark.parametrize(
    ("trace", "is_own", "is_kept"),
    [
        pytest.param([QUERY], True, False, id="a poll"),
        pytest.param([QUERY, CHILD], True, False, id="a poll with a nested span"),
        pytest.param([QUERY], False, True, id="the application's query"),
        pytest.param([REQUEST, CHILD], True, True, id="a request that the store's query outlasts"),
        pytest.param([CHILD, CHILD], True, True, id="a part of a long trace"),
    ],
)
def test_only_a_whole_trace_of_the_store_is_dropped(monkeypatch, trace, is_own, is_kept):
    """A trace is dropped if it ends in the store's code, has its root, and has only SQL spans."""
    monkeypatch.setitem(sys.modules, "ddtrace", SimpleNamespace())
    with untraced() if is_own else contextlib.nullcontext():
        assert PollingFilter().process_trace(trace) is (trace if is_kept else None)
