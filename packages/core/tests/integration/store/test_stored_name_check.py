"""The simulator's check of stored names notices a name that the catalogue does not list."""

import pytest
from simulator.check_stored_names import check_write

from alkstore_core import EnqueueOpts, QueueOpts
from alkstore_core._store.records import record
from alkstore_core.spi import FollowUp, Settlement
from alkstore_core.support.policy.options import OptionResolver

REF = "a" * 32


def violations(**writes):
    """Check a call that saves a job's outcome together with these writes."""
    settlement = Settlement("queue", (1, 1, "worker"), "ack", **writes)
    return [text for _, text in check_write("settle", ([settlement],), {})]


@pytest.mark.parametrize(
    ("listed", "unlisted"),
    [
        ("chore/locks", "chore/new"),
        (f"job/{REF}/outcome", f"job/{REF}/new"),
        (f"step/{REF}/wait", f"step/{REF}/waits"),
        (f"step/{REF}/{REF}.value", f"step/{REF}/{REF}.new"),
        (f"lock/{REF}", f"lock/{REF}/new"),
        ("runtimes/300/600", "runtimes/new"),
    ],
)
def test_a_new_kind_of_record_under_a_known_prefix_is_reported(listed, unlisted):
    """The simulation tests check that the key of each record that alkstore stores matches a list of
    known patterns. That check is given two keys with the same prefix, of which only one matches a
    pattern. It reports only the key that matches none.
    """
    (text,) = violations(records=[record(listed, None), record(unlisted, None)])
    assert f" {unlisted} " in text


def test_a_new_header_is_reported():
    """The simulation tests check that each of alkstore's own job headers is listed in
    `stored_names.py`. A job has the listed header `alkstore-ref` and the unlisted header
    `alkstore-new`. The check reports only `alkstore-new`.
    """
    options = EnqueueOpts(headers={"alkstore-ref": REF, "alkstore-new": "1"})
    job = FollowUp("queue", b"{}", OptionResolver(QueueOpts()).resolve(options))
    assert violations(jobs=[job]) == ["the header alkstore-new is not in stored_names.py"]
