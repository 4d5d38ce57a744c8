"""What the source of an unusual wrapper is taken to show."""

from alkstore_core._tasks.definition.forwarding import read


def test_a_tuple_that_is_not_passed_on_prepends_nothing():
    """A cache key that starts with the wrapper's own value does not shift the arguments."""
    inner, cache = max, {}

    def wrapper(*args):
        return cache.setdefault(("key", *args), inner(*args))

    assert not read(wrapper, inner).prepends


def test_neither_of_two_called_functions_is_taken_for_the_wrapped_one():
    """Without `functools.wraps`, a guess could give the task another function's parameters."""
    first, second = min, max

    def wrapper(*args):
        return first(*args) or second(*args)

    assert read(wrapper, None).inner is None
