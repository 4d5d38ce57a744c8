"""Six real processes work on one database under faults, and their history keeps the contract."""

import pytest

from .planted import BUGS, planted
from .run import Settings, run

# The limit allows for every wait of a failing run to run out, so that it still prints its report.
pytestmark = [pytest.mark.preloaded, pytest.mark.timeout(900)]


@pytest.fixture
def run_seed(request):
    """Return a function that runs its `Settings`, and initializes Postgres only if needed."""

    def run_seed(settings):
        is_postgres = settings.engine == "postgres"
        return run(settings, request.getfixturevalue("cluster") if is_postgres else None)

    return run_seed


@pytest.mark.slow
@pytest.mark.parametrize(
    "settings",
    [
        pytest.param(Settings("sqlite", seed=1, seconds=20), id="sqlite"),
        pytest.param(Settings("postgres", seed=2, seconds=20), id="postgres"),
        pytest.param(
            Settings("sqlite", seed=3, seconds=60), id="sqlite-long", marks=pytest.mark.repeat
        ),
        pytest.param(
            Settings("postgres", seed=4, seconds=120, crashes=True),
            id="postgres-crashes",
            marks=pytest.mark.repeat,
        ),
    ],
)
def test_history_keeps_the_contract(settings, run_seed):
    """Processes publish, read, trim, claim, lock and schedule while they are killed and frozen.
    Every kind of work and of fault happens, and nothing that they see breaks the contract.
    """
    report = run_seed(settings)
    if not report.has_passed:
        pytest.fail(str(report), pytrace=False)
    report.discard()
    print(report)  # noqa: T201 - `pytest -rP` shows the counts.


@pytest.mark.repeat
@pytest.mark.parametrize("bug", BUGS)
def test_planted_bug_is_caught(bug, run_seed):
    """The processes run without one safeguard, and the checks report the violation that it
    prevents. That takes a race, so further seeds run if the first does not meet it.
    """
    engine, violation, *_ = BUGS[bug]
    for seed in range(10):
        report = run_seed(Settings(engine, seed, seconds=4, bug=bug))
        report.discard()
        print(report)  # noqa: T201 - pytest shows it after a failure.
        if violation in report.violations:
            return
    pytest.fail(f"no seed shows {violation!r}")


@pytest.mark.slow  # As a quick test, it would seem to catch every mutant of those lines.
@pytest.mark.parametrize("bug", BUGS)
def test_planted_bug_fits_the_source(bug):
    """Each planted bug replaces text that its function still has, and the result compiles."""
    original = BUGS[bug].function.__code__
    with planted(bug):
        assert BUGS[bug].function.__code__ is not original
