"""Work is split into batches of a bounded number of bytes."""

import pytest

from alkstore_core.support.sizes import in_batches


@pytest.mark.parametrize(
    "batches", [[], [[4, 3, 3]], [[4, 6], [1, 9], [1]], [[11], [0], [12]], [[5], [6, 4], [10, 0]]]
)
def test_each_batch_is_filled_up_to_the_limit(batches):
    """Items share a batch while they fit in the limit. An item over the limit is alone."""
    sized = [(size, size) for batch in batches for size in batch]
    assert batches == list(in_batches(sized, 10))
