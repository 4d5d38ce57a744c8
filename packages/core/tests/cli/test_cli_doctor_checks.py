"""`alkstore doctor` reports a check that hits a database error under the check's
documented code.
"""

import pytest

from alkstore_core import DatabaseError
from alkstore_core.cli._commands.doctor_checks import examine


async def found(store):
    """Run the doctor's checks and return the severity of each result by its code."""
    return {result.code: result.severity async for result in examine(store, max_age=1, max_lag=1)}


async def refuse(*_, **__):
    """Stand in for an engine call that fails."""
    raise DatabaseError("the server is gone")


@pytest.mark.parametrize(
    ("call", "code"), [("now", "clock"), ("diagnose", "diagnose"), ("signal", "notify")]
)
async def test_a_check_that_hits_a_database_error_reports_its_own_code(
    store, engine, monkeypatch, call, code
):
    """Each check of `alkstore doctor` reports its findings under a code, such as `clock` or
    `notify`. If a database call fails during a check, the failure is reported as an error under
    that check's code.
    """
    monkeypatch.setattr(engine.auto if call == "signal" else engine, call, refuse)

    assert "error" == (await found(store))[code]


async def test_failing_reads_fail_the_latency_and_overview_checks(store, engine, monkeypatch):
    """Two checks of `alkstore doctor`, named `latency` and `overview`, read the list of locks from
    the database. When that read raises, each of the two checks reports an error.
    """
    monkeypatch.setattr(engine.auto, "list_locks", refuse)

    codes = await found(store)

    assert ("error", "error") == (codes["latency"], codes["overview"])
