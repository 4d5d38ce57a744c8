"""The messages of the errors that the SQL drivers raise."""

from alkstore_core.sql.drivers.faults import commit_failed


def test_a_cause_without_a_message_is_named_by_its_class():
    """A signal handler that ends a request often raises such an exception."""

    class DeadlineError(Exception):
        pass

    assert "failed: DeadlineError. Whether" in str(commit_failed("shop", DeadlineError()))
