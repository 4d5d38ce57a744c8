"""`make test-release` leaves out what has passed on the same source, and hides no failure."""

import os
import re
import subprocess
import sys
from pathlib import Path

import pytest

SCRIPTS = Path(__file__).parents[1]
sys.path.insert(0, str(SCRIPTS))

import release_tests  # noqa: E402 - found through the line above
import total  # noqa: E402

pytestmark = pytest.mark.slow

CASES = """
import gc, os, pathlib, signal, pytest

gc.disable()

@pytest.fixture
def faults(request):
    with open("runs", "a") as runs:
        runs.write(request.node.name[-2])
    named = os.environ["FAULTS"].split(",")
    faults = [each[:-2] for each in named if each[-1:] == request.node.name[-2]]
    yield faults
    assert "teardown" not in faults

@pytest.mark.parametrize("name", "abc")
def test_case(name, faults):
    assert "fail" not in faults
    assert "ALKSTORE_TEST_RECORDS" not in os.environ
    if "skip" in faults:
        pytest.skip("no program")
    if "kill" in faults:
        os.kill(os.getpid(), signal.SIGKILL)
    if "leak" in faults:
        cycle = [open("runs")]
        cycle.append(cycle)
    if "edit" in faults:
        pathlib.Path("src/code.py").write_text("edited")
"""
# Writes the result file as tox does. The part `suite` runs pytest, and any other a command.
TOX = """
import json, os, pathlib, sys, run_tests

report, is_skipped = {}, "no python" in os.environ["FAULTS"]
for name in sys.argv[-1].split(","):
    command = {"run_id": "commands[0]", "elapsed": 30, "output": "", "err": "", "retcode": 0}
    if name == "suite":
        os.environ["TOX_ENV_NAME"], run_tests.RESULTS = name, pathlib.Path("results").absolute()
        options = ["-p", "xdist", "-p", "resume", "-W", "error", sys.argv[1]]
        status = run_tests.run([sys.executable, "-m", "pytest", *options], name)
        command |= {"command": ["python", "run_tests.py"], "retcode": status}
        if status < 0:
            sys.exit(1)
    else:
        with open("runs", "a") as runs:
            runs.write("!")
        command |= {"command": ["python", "matrix.py"], "output": "first\\n7 mutants\\n"}
    report[name] = {"test": [command]}
    if "interrupt" not in os.environ["FAULTS"]:
        report[name]["result"] = {"success": not command["retcode"], "skipped": is_skipped}
with open("results/tox.json", "w") as file:
    json.dump({"testenvs": report}, file)
sys.exit(any(each["test"][0]["retcode"] for each in report.values()))
"""


@pytest.fixture
def run(tmp_path, monkeypatch, capsys):
    """Return a function that runs parts, and returns the status, what ran and the table's rows."""
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("PYTHONPATH", str(SCRIPTS))
    monkeypatch.setenv("ALKSTORE_TEST_RETRY", "off")
    monkeypatch.setenv("PYTEST_DISABLE_PLUGIN_AUTOLOAD", "1")
    monkeypatch.setattr(release_tests, "ROOT", tmp_path)
    monkeypatch.setattr(release_tests, "RECORDS", tmp_path / "records")
    monkeypatch.setattr(total, "RESULTS", tmp_path / "results")
    for folder in ("src", "results"):
        Path(folder).mkdir()
    files = {"test_cases.py": CASES, "pytest.ini": "", "src/code.py": ""}
    for name, text in (files | {".gitignore": "records\nresults\n__pycache__\n"}).items():
        Path(name).write_text(text)
    subprocess.run("git init -q && git add .", shell=True, check=True)

    def run(parts="suite,other", faults="", processes="-n0"):
        monkeypatch.setenv("FAULTS", faults)
        Path("runs").write_text("")
        for stale in Path("results").iterdir():
            if stale.is_file():
                stale.unlink()
        options = ["--parts", "suite,other", "--run", parts]
        status = release_tests.main([*options, "--", sys.executable, "-c", TOX, processes])
        run.output = capsys.readouterr().out
        rows = dict(re.findall(r"^(suite|other|All) +(.*?) +[\d.]+$", run.output, re.MULTILINE))
        run.rows = {name: " ".join(row.split()) for name, row in rows.items()}
        return status, "".join(sorted(Path("runs").read_text()))

    return run


def test_parts_add_up_over_several_runs(run):
    """Each run shows all parts with their counts. A part that has passed does not run again."""
    assert (0, "abc") == run("suite")
    assert {"suite": "passed 3 0 0 1", "other": "not run 0", "All": "1 of 2 3 0 0"} == run.rows
    assert (0, "!") == run()
    assert (0, "") == run()
    assert {"suite": "passed 3 0 0 1", "other": "passed 1", "All": "2 of 2 3 0 0"} == run.rows
    assert "\n    7 mutants\nAll " in run.output


@pytest.mark.parametrize("faults", ["teardown a,fail b", "leak a"])
def test_a_failure_outside_a_test_repeats_all_tests(run, faults):
    """A fixture's teardown, or the final check for leaks, may fail because of any test."""
    assert (1, "abc") == run("suite", faults)
    assert (1, "abc") == run("suite", faults)


def test_a_suite_that_has_lost_its_tests_fails(run):
    """Having no test to run is a success only if some have passed before."""
    Path("test_cases.py").write_text("")
    assert (1, "") == run("suite")


def test_a_part_without_its_interpreter_has_not_passed(run):
    """A skipped environment is no failure, but the table does not count it."""
    run("other", "no python")
    assert ("left out 1", "0 of 2 0 0 0") == (run.rows["other"], run.rows["All"])
    assert (0, "!") == run("other")


@pytest.mark.parametrize("processes", ["-n0", "-n2"])
def test_only_failed_and_skipped_tests_run_again(run, processes):
    """A test that has failed runs again. If it then passes, it is named."""
    assert (1, "abc") == run("suite", "fail a,skip b", processes)
    assert "FAILED 1 1 1 1" == run.rows["suite"]
    assert "FLAKY" not in run.output
    assert (0, "ab") == run("suite", "", processes)
    assert "passed 3 0 0 2" == run.rows["suite"]
    assert "FLAKY, has also failed on this source: suite test_cases.py::test_case[a]" in run.output


def test_a_killed_run_continues_with_the_test_in_progress(run):
    """A kill leaves no result file, but the tests that have passed are recorded."""
    assert (1, "ab") == run(faults="kill b")
    assert "unfinished 1 0 0 0" == run.rows["suite"]
    assert (0, "!bc") == run()


@pytest.mark.parametrize("processes", ["-n0", "-n2"])
def test_an_interrupted_part_passes_when_no_test_is_left(run, processes):
    """A part that tox has not finished has not passed, even if all of its tests have."""
    assert (1, "!abc") == run(faults="interrupt", processes=processes)
    assert "unfinished 3 0 0 1" == run.rows["suite"]
    assert (0, "!") == run(processes=processes)


def test_what_was_left_out_stays_in_the_summary(run):
    """A later run still says which tests a passed part has skipped, and why."""
    run("suite", "skip a")
    assert (0, "!") == run()
    assert "Left out: no program (1 tests)" in run.output


def test_a_change_to_the_source_starts_afresh(run):
    """After an edit, every part runs again."""
    run()
    Path("src/code.py").write_text("changed")
    assert (0, "!abc") == run()


def test_an_edit_during_a_run_discards_its_results(run):
    """Some tests may have run on the edited source, so none counts after the edit is undone."""
    assert (1, "!abc") == run(faults="edit b")
    Path("src/code.py").write_text("")
    assert (0, "!abc") == run()


@pytest.mark.parametrize(
    ("change", "is_source"),
    [
        ("echo 1 > src/new.py", True),
        ("rm src/code.py", True),
        ("git mv src/code.py src/moved.py", True),
        ("echo 1 >> pytest.ini", True),
        ("echo 1 > release.log", False),
        ("echo 1 > results/ignored", False),
        ("git -c user.name=a -c user.email=a commit -qm a --no-gpg-sign", False),
    ],
)
def test_what_counts_as_source(run, change, is_source):
    """Tracked files and new files in folders count. Ignored files and a log at the top do not."""
    before = release_tests.fingerprint()
    subprocess.run(change, shell=True, check=True)
    assert (before != release_tests.fingerprint()) == is_source


def test_other_settings_start_afresh(run, monkeypatch):
    """A result on one server says nothing about another."""
    before = release_tests.fingerprint()
    monkeypatch.setenv("ALKSTORE_TEST_POSTGRES", os.environ.get("ALKSTORE_TEST_POSTGRES", "") + "x")
    assert before != release_tests.fingerprint()
