"""The runner retries only tests that depend on real time, and never for a release."""

import sys
from pathlib import Path

import pytest

sys.path.insert(0, str(Path(__file__).parents[1]))

import run_tests
import total

pytestmark = pytest.mark.slow

WORKFLOWS = run_tests.ROOT / ".github/workflows"
CASE = """
@pytest.mark.{mark}
def test_{number}():
    with open("runs", "a+") as runs:
        runs.write("{number}")
        runs.seek(0)
        assert runs.read().count("{number}") > {failures}
"""


@pytest.fixture
def run(tmp_path, monkeypatch):
    """Run tests given as (marker, number of failures); return the status and each one's runs."""
    monkeypatch.chdir(tmp_path)
    monkeypatch.delenv("ALKSTORE_TEST_RETRY", raising=False)
    monkeypatch.setenv("PYTEST_DISABLE_PLUGIN_AUTOLOAD", "1")
    for module in (run_tests, total):
        monkeypatch.setattr(module, "RESULTS", tmp_path)

    def run(*tests):
        cases = [CASE.format(number=n, mark=m, failures=f) for n, (m, f) in enumerate(tests)]
        Path("test_cases.py").write_text("import pytest\n" + "".join(cases))
        Path("pytest.ini").write_text("[pytest]\nmarkers =\n realtime\n other\n")
        command = [sys.executable, "-m", "pytest", "-p", "xdist", "-m", "not slow"]
        status = run_tests.run(command, "cases")
        assert status == total.main()
        return status, [Path("runs").read_text().count(str(n)) for n in range(len(tests))]

    return run


def test_an_unmarked_failure_is_final(run):
    """When a test without the `realtime` marker fails, the CI script does not retry it, and the run
    fails.
    """
    assert (1, [1, 1]) == run(("other", 1), ("realtime", 0))


def test_a_realtime_failure_is_retried_and_reported(run, capsys):
    """When a test marked `realtime` fails once, the CI script reruns only that test. The run then
    passes, and its output reports the test as flaky.
    """
    assert (0, [2, 1, 1]) == run(("realtime", 1), ("realtime", 0), ("other", 0))
    assert "FLAKY, passed only on retry: cases test_0\n" in capsys.readouterr().out


def test_a_retry_does_not_hide_another_failure(run):
    """A test marked `realtime` fails and then passes on its retry, and an unmarked test fails too.
    The CI run still fails.
    """
    assert (1, [2, 1]) == run(("realtime", 1), ("other", 1))


def test_a_realtime_failure_is_retried_only_once(run):
    """A test marked `realtime` that keeps failing is retried only once, and the CI run fails."""
    assert (1, [2]) == run(("realtime", 2))


def test_many_failures_are_not_retried(run):
    """The CI script retries failed tests that are marked `realtime`, but only if at most three have
    failed. When four such tests fail in one run, it retries none of them, and the run fails.
    """
    assert (1, [1] * 4) == run(*[("realtime", 1)] * 4)


def test_retries_can_be_turned_off(run, monkeypatch):
    """With `ALKSTORE_TEST_RETRY=off`, a failing test marked `realtime` is not retried, and the CI
    run fails.
    """
    monkeypatch.setenv("ALKSTORE_TEST_RETRY", "off")
    assert (1, [1]) == run(("realtime", 1))


def test_the_release_turns_retries_off():
    """For a release, the GitHub workflows `tests.yml` and `wheels.yml` both run with
    `ALKSTORE_TEST_RETRY` set to `off`, so no failed test is retried.
    """
    assert 'tests.yml\n    with:\n      retry: "off"\n' in (WORKFLOWS / "release.yml").read_text()
    for name, value in {"tests.yml": "${{ inputs.retry }}", "wheels.yml": '"off"'}.items():
        assert f"\nenv:\n  ALKSTORE_TEST_RETRY: {value}\n" in (WORKFLOWS / name).read_text()


def test_a_marker_in_a_helper_module_selects_the_whole_folder(tmp_path):
    """The CI script picks the test files that contain a marker, such as `mark.slow`. If a helper
    module in the folder contains that marker too, the script picks the whole folder, since any test
    might use the helper.
    """
    (tmp_path / "test_marked.py").write_text("@pytest.mark.slow")
    (tmp_path / "test_plain.py").touch()
    assert [tmp_path / "test_marked.py"] == run_tests.select(tmp_path, "mark.slow")
    (tmp_path / "rig.py").write_text("pytest.param(1, marks=pytest.mark.slow)")
    assert [tmp_path] == run_tests.select(tmp_path, "mark.slow")
