"""`alkstore-contract run`: the verdict for failing, crashing and misconfigured engines."""

import io
import json
import os
import signal
import subprocess
import sys
import time
from pathlib import Path
from types import SimpleNamespace

import psutil
import pytest
from fake_kit import BREAKING, CONTRACT, ENGINE, IDS, NEXT, install_kit
from rich.console import Console

from alkstore_contract._report import render as show
from alkstore_contract._report.schema import read

NAMED = """
class Engine(Engine):
    async def act(self, id, number=0):
        if (id, number) == ("fake.second", 2):
            {then}
"""

pytestmark = pytest.mark.slow


def states(report):
    """Return the state of each property."""
    return {id_: o["state"] for id_, o in report["canonical"]["outcomes"].items()}


def alive(pid):
    """Return whether a process is running. A zombie does not count."""
    try:
        return psutil.Process(int(pid)).status() != psutil.STATUS_ZOMBIE
    except psutil.NoSuchProcess:
        return False


def heed_interrupts():
    """Restore SIGINT's default handler, which background jobs and CI start without."""
    signal.signal(signal.SIGINT, signal.SIG_DFL)


ALL_HELD = dict.fromkeys(IDS, "held")
SECOND_LOST = ALL_HELD | {"fake.second": "missing"}


def test_a_correct_engine_conforms(place):
    """`alkstore-contract run` tests an engine that satisfies every contract property. It exits
    with 0, and writes a report that says "conforms" and identifies the engine and the suite.
    """
    _, said, report = place.run(check=0)
    assert "conforms: every property held" in said
    assert ALL_HELD == states(report)
    canonical = report["canonical"]
    assert "conforms" == canonical["verdict"]
    assert canonical["contract"] == CONTRACT
    assert 64 == len(canonical["suite"]["digest"])
    assert ("fake-engine", "1.0") == (canonical["engine"]["name"], canonical["engine"]["version"])
    assert 64 == len(canonical["engine"]["digest"])
    assert "volatile" == canonical["facts"]["durability"]
    assert [] == canonical["reasons"]
    assert 3 == canonical["outcomes"]["fake.second"]["cases"]


def test_reports_are_reproducible(place):
    """`alkstore-contract run` tests the same engine twice, first in one process and then in
    three. The two JSON reports have the same results and the same checksum.
    """
    first = place.run("--jobs", "1", check=0)[2]
    second = place.run("--jobs", "3", check=0)[2]
    assert first["canonical"] == second["canonical"]
    assert first["seal"] == second["seal"]


def test_a_failing_property_is_reported(place):
    """An engine raises an exception while a contract property is checked.
    `alkstore-contract run` exits with 1, and prints the error and that property's description.
    """
    place.engine(NAMED.format(then="raise ValueError('two is odd')"))
    _, said, report = place.run(check=1)
    assert "does-not-conform" == report["canonical"]["verdict"]
    assert ALL_HELD | {"fake.second": "failed"} == states(report)
    assert 1 == report["canonical"]["outcomes"]["fake.second"]["cases"]
    assert "case 2: " in report["run"]["whys"]["fake.second"]
    assert "two is odd" in said
    assert "The second holds three times." in said


@pytest.mark.parametrize("error", ["SystemExit(0)", "asyncio.CancelledError"])
def test_a_base_exception_fails_the_property(place, error):
    """An engine raises `SystemExit` or `CancelledError` while one contract property is checked.
    `alkstore-contract run` reports that property as failed, and the others as passed.
    """
    place.engine("import asyncio\n" + NAMED.format(then=f"raise {error}"))
    _, _, report = place.run(check=1)
    assert ALL_HELD | {"fake.second": "failed"} == states(report)


def test_a_case_that_times_out_fails(place):
    """An engine hangs on one of the inputs that a contract property is checked with.
    `alkstore-contract run` reports that property as failed, with a message that gives the time
    limit.
    """
    place.engine("import asyncio\n" + NAMED.format(then="await asyncio.Event().wait()"))
    _, said, report = place.run(check=1)
    assert "failed: fake.second" in said
    assert "it did not end within 2 s" in said
    assert ALL_HELD | {"fake.second": "failed"} == states(report)


@pytest.mark.parametrize(
    ("then", "why"),
    [
        ("os._exit(0)", "status 0"),
        ("os._exit(7)", "status 7"),
        ("os.kill(os.getpid(), signal.SIGKILL)", "killed by SIGKILL"),
        ("print('last words', file=sys.stderr, flush=True); os._exit(3)", "last words"),
    ],
    ids=["exit 0", "exit 7", "kill", "last words"],
)
@pytest.mark.parametrize("jobs", ["1", "2"])
@pytest.mark.repeat_on("^2-(exit|last)")
def test_a_crash_loses_only_the_current_property(place, then, why, jobs):
    """A child process of `alkstore-contract run` exits or is killed while it checks a contract
    property. The command reports that property as missing, still checks the others, and exits with
    3 (incomplete).
    """
    place.engine("import os, signal, sys\n" + NAMED.format(then=then))
    _, said, report = place.run("--jobs", jobs, check=3)
    assert "incomplete" == report["canonical"]["verdict"]
    assert SECOND_LOST == states(report)
    assert why in report["run"]["whys"]["fake.second"]
    assert "missing: fake.second" in said


def test_a_blocked_process_is_killed_with_its_children(place, tmp_path):
    """A process that is checking a contract property starts a subprocess, and blocks while
    waiting for it. `alkstore-contract run` kills both processes, and reports that the property
    has no result.
    """
    kit = install_kit(tmp_path / "impatient")
    parent = kit / "alkstore_contract/_runner/supervisor.py"
    source = parent.read_text()
    assert "GRACE_SECONDS = 30.0" in source
    parent.write_text(source.replace("GRACE_SECONDS = 30.0", "GRACE_SECONDS = 0.5"))
    place.kit = kit
    started = place.work / "started"
    then = (
        f"p = Popen(['sleep', '600']); print(p.pid, file=open({str(started)!r}, 'w', 1)); p.wait()"
    )
    place.engine("from subprocess import Popen\n" + NAMED.format(then=then))
    _, _, report = place.run(check=3)
    assert SECOND_LOST == states(report)
    assert "was unresponsive for 2.5 s and was killed" in report["run"]["whys"]["fake.second"]
    assert not alive(int(started.read_text()))


def test_a_bad_exit_after_the_last_property_is_incomplete(place):
    """A child process of `alkstore-contract run` passes every contract property, but then exits
    with status 5. The command exits with 3, which means that the run is incomplete.
    """
    place.engine("import atexit, os\natexit.register(os._exit, 5)")
    _, _, report = place.run("--jobs", "1", check=3)
    assert ["after its last property, its process ended: status 5"] == report["canonical"][
        "reasons"
    ]
    assert ALL_HELD == states(report)


def test_a_narrow_table_keeps_property_ids_intact(place):
    """The table of failed contract properties is printed on a console that is 40 columns wide.
    A failed property's id still appears in full.
    """
    place.engine(NAMED.format(then="raise ValueError('two is odd')"))
    place.run(check=1)
    sentences = {"fake.second": SimpleNamespace(sentence="The second holds three times.")}
    console = Console(width=40, file=io.StringIO())
    console.print(show.wanting_table(read(place.work / "report.json"), sentences))
    assert "fake.second" in console.file.getvalue()


def test_a_long_reason_is_not_wrapped(place):
    """Importing an engine raises an error with a very long message. `alkstore-contract run`
    prints that message without inserting line breaks.
    """
    place.engine("raise ValueError('no import' * 30)")
    assert "no import" * 30 in place.run(check=3)[1]


@pytest.mark.parametrize("code", ["import os; os._exit(0)", "raise ValueError('no import')"])
def test_an_engine_that_fails_to_load_is_incomplete(place, code):
    """An engine's module raises an error or ends the process when it is imported.
    `alkstore-contract run` lists every contract property as missing, and exits with 3
    (incomplete).
    """
    place.engine(code)
    _, _, report = place.run(check=3)
    assert {"missing"} == set(states(report).values())
    assert report["canonical"]["engine"] is None
    assert "no harness reported its facts" in report["canonical"]["reasons"]


@pytest.mark.parametrize(
    ("old", "new", "why"),
    [
        ('        reach="process",\n', "", "'reach'"),
        ('reach="process"', 'reach="galaxy"', "galaxy"),
        ("    facts = Facts(", "    nothing = Facts(", "no `facts`"),
    ],
    ids=["missing", "unknown value", "none"],
)
def test_missing_or_invalid_facts_are_incomplete(place, old, new, why):
    """An engine's test harness must declare the engine's capabilities in `facts`. If that
    declaration is absent or invalid, `alkstore-contract run` names the problem and exits with 3
    (incomplete).
    """
    package = place.engine_home / "fake_engine/__init__.py"
    assert old in ENGINE
    package.write_text(ENGINE.replace(old, new))
    place.papers()
    _, said, report = place.run(check=3)
    assert "incomplete" == report["canonical"]["verdict"]
    assert why in said


def test_a_selection_never_conforms(place):
    """`alkstore-contract run` checks only some contract properties, chosen with `--select`.
    Even if they all pass, it exits with 3 (incomplete). If one of them fails, it exits with 1.
    """
    _, said, report = place.run("--select", "fake", check=3)
    assert ALL_HELD | {"other.last": "missing"} == states(report)
    assert "only these were selected: fake" in said
    assert " other " not in said
    place.engine(NAMED.format(then="raise ValueError"))
    place.run("--select", "fake.second", check=1)


def test_select_does_not_consume_the_harness_argument(place):
    """`alkstore-contract run` is given `-s PREFIX` twice, directly followed by the name of an
    engine's test harness. That name is not read as a third prefix, and the selected contract
    properties are checked.
    """
    options = ("-s", "fake.second", "-s", "other", "fake_engine:Engine", "--report", "report.json")
    place.cli("run", *options, check=3)
    outcomes = states(json.loads((place.work / "report.json").read_text()))
    assert {"fake.second", "other.last"} == {i for i, o in outcomes.items() if o == "held"}


def test_a_selection_that_matches_nothing_exits_with_2(place):
    """`alkstore-contract run` is given a `--select` prefix that matches no contract property.
    It lists the valid prefixes, writes no report and exits with 2.
    """
    _, said, report = place.run("--select", "fak", check=2)
    assert "the mechanisms are fake, other" in said
    assert report is None


def test_an_unimportable_harness_exits_with_2(place):
    """`alkstore-contract run` is given an engine's test harness that cannot be imported. It exits
    with 2, and deletes the file that an earlier run left at the `--report` path.
    """
    (place.work / "report.json").write_text("old")
    _, said = place.cli("run", "fake_engine:Nobody", "--report", "report.json", check=2)
    assert "cannot be imported" in said
    assert not (place.work / "report.json").exists()


def test_an_unregistered_engine_name_exits_with_2(place):
    """`alkstore-contract run` is given an engine name that no installed package registers. It
    says so, and exits with 2.
    """
    _, said = place.cli("run", "nobody", check=2)
    assert "no installed engine registers a harness 'nobody'" in said


def test_the_old_report_is_deleted_before_a_run(place):
    """A report from an earlier `alkstore-contract run` exists at the `--report` path. A new run
    deletes that file before it imports the engine to be tested.
    """
    place.run(check=0)
    place.engine("import pathlib\nassert not pathlib.Path('report.json').exists()")
    place.run(check=0)


def test_python_without_assertions_is_refused(place):
    """`alkstore-contract run` is started under `python -O`, which removes assertions. It says
    that it cannot run that way, writes no report and exits with 2.
    """
    _, said, report = place.run(options=("-O",), check=2)
    assert "cannot run under `python -O`" in said
    assert report is None


@pytest.mark.parametrize(
    "core",
    [
        "alkstore-core",
        f"alkstore-core>={CONTRACT}.0",
        f"alkstore-core>={CONTRACT},<={BREAKING}",
        f"alkstore-core<{NEXT}",
        f"alkstore-core~={NEXT}.0",
        f"alkstore-core>={CONTRACT},<9,!={BREAKING}.*",
        None,
    ],
)
@pytest.mark.repeat_on("core<|~=")
def test_an_unpinned_core_makes_the_run_incomplete(place, core):
    """An engine's dependency on alkstore-core does not identify a contract version, for example
    because it has no version range. `alkstore-contract run` exits with 3 (incomplete), and gives
    that dependency as the reason.
    """
    place.engine(core=core)
    _, _, report = place.run(check=3)
    (reason,) = report["canonical"]["reasons"]
    assert "alkstore-core" in reason


@pytest.mark.parametrize(
    "core", [f"alkstore-core[sql]>={CONTRACT}.0,<{NEXT}", f"Alkstore_Core=={CONTRACT}.*"]
)
def test_a_core_pin_may_be_spelled_in_several_ways(place, core):
    """`alkstore-contract run` accepts an extra, a wildcard and another spelling of the name."""
    place.engine(core=core)
    place.run(check=0)


def test_an_editable_engine_has_no_digest(place):
    """An engine is installed in editable mode. `alkstore-contract run` succeeds, but its report has
    no digest (hash) of the engine's files, and the output says why.
    """
    (info,) = place.engine_home.glob("*.dist-info")
    (info / "direct_url.json").write_text('{"url": "file:///x", "dir_info": {"editable": true}}')
    _, said, report = place.run(check=0)
    assert report["canonical"]["engine"]["digest"] is None
    assert "editable installation" in said


def test_a_shadowed_engine_has_no_digest(place):
    """An engine is installed, but another copy of it comes earlier on the import path.
    `alkstore-contract run` tests that copy and succeeds. Its report has no digest (hash) of the
    engine's files, and the output says why.
    """
    shadow = place.path / "shadow/fake_engine"
    shadow.mkdir(parents=True)
    (shadow / "__init__.py").write_text(ENGINE)
    installed = place.engine_home
    place.engine_home = f"{shadow.parent}:{installed}"
    _, said, report = place.run(check=0)
    assert report["canonical"]["engine"]["digest"] is None
    assert "not from what is installed" in " ".join(said.split())


def test_a_replaced_property_is_missing(place):
    """An engine's module, when imported, replaces a contract property's function with an empty one.
    `alkstore-contract run` reports that property as missing, and exits with 3 (incomplete).
    """
    place.engine(
        """
        from alkstore_contract.properties import manifest

        async def nothing(case):
            pass

        object.__setattr__(manifest()["fake.first"], "function", nothing)
        """
    )
    _, _, report = place.run(check=3)
    assert ALL_HELD | {"fake.first": "missing"} == states(report)
    assert "source differs" in report["run"]["whys"]["fake.first"]


@pytest.mark.parametrize(
    ("code", "why"),
    [
        ("sys.modules['alkstore_contract.expect'].expect = lambda *_: None", "expect.expect"),
        ("alkstore_contract.Case.store.__code__ = (lambda self: 0).__code__", "Case.store"),
        ("sys.modules['__main__'].run = lambda *_: None", "status 1"),
    ],
    ids=["what compares", "what opens stores", "what runs"],
)
def test_patching_the_suite_is_incomplete(place, code, why):
    """When it is imported, an engine replaces one of the contract suite's own functions.
    `alkstore-contract run` exits with 3, and reports the run as "incomplete".
    """
    place.engine(f"import sys, alkstore_contract\n{code}")
    _, said, report = place.run("--jobs", "1", check=3)
    assert "incomplete" == report["canonical"]["verdict"]
    assert why in said


def test_facts_that_can_change_make_the_run_incomplete(place):
    """An engine's test harness declares the engine's capabilities in `facts`, and then reassigns
    `facts` while it is being tested. `alkstore-contract run` exits with 3 (incomplete). It does the
    same if `facts` is a Python `property`, whose value could change.
    """
    place.engine(
        """
        import attrs

        class Engine(Engine):
            def last(self):
                self.facts = attrs.evolve(self.facts, reach="host")
        """
    )
    _, said, _ = place.run("--jobs", "1", check=3)
    assert "the harness changed its facts during the run" in said
    place.engine("Engine.facts = property(lambda self, facts=Engine.facts: facts)")
    _, said, _ = place.run(check=3)
    assert "have to be a Facts(" in said


@pytest.mark.parametrize("name", ["''", "5", "None"])
def test_an_invalid_distribution_name_is_incomplete(place, name):
    """An engine's test harness names the engine's package in its `distribution` attribute. If
    that value is empty or not a string, `alkstore-contract run` exits with 3 (incomplete) and
    prints no traceback.
    """
    place.engine(f"Engine.distribution = {name}")
    _, said, _ = place.run(check=3)
    assert f"not {name}" in said
    assert "Traceback" not in said


def test_a_case_that_swallows_its_timeout_fails(place):
    """An engine call hangs until a contract property reaches its time limit, then suppresses the
    cancellation and returns normally. `alkstore-contract run` still fails the property for taking
    too long.
    """
    place.engine(
        """
        import asyncio, contextlib

        class Engine(Engine):
            async def act(self, id, number=0):
                if number == 2:
                    with contextlib.suppress(asyncio.CancelledError):
                        await asyncio.Event().wait()
        """
    )
    _, said, _ = place.run("--jobs", "1", check=1)
    assert "it did not end within 2 s" in said


@pytest.mark.parametrize("message", ["'x' * 70_000_000", r"'\udcff'"], ids=["huge", "surrogate"])
def test_a_huge_or_unencodable_error_is_an_ordinary_failure(place, message):
    """An engine raises an error whose message is 70 MB long, or cannot be encoded as UTF-8.
    `alkstore-contract run` fails only the property that was being checked, and prints fewer
    than 200,000 characters.
    """
    place.engine(NAMED.format(then=f"raise ValueError({message})"))
    _, said, report = place.run("--jobs", "1", check=1)
    assert ALL_HELD | {"fake.second": "failed"} == states(report)
    assert len(said) < 200_000


def test_a_harness_defined_elsewhere_gives_no_digest(place):
    """`alkstore-contract run` is given a test harness class that is defined outside the
    engine's package. Its report then has no digest (hash) of the engine's files. If the class
    is defined inside the package and merely imported by another module, the report has a
    digest.
    """
    place.write("mine.py", "from fake_engine import Engine")
    place.write("other.py", "import fake_engine\nclass Engine(fake_engine.Engine): pass")
    for module, why in (("mine", None), ("other", "other was tested but is not a module of")):
        _, said = place.cli("run", f"{module}:Engine", "--report", "report.json", check=0)
        report = json.loads((place.work / "report.json").read_text())
        assert (why is None) == (report["canonical"]["engine"]["digest"] is not None)
        assert why is None or why in " ".join(said.split())


@pytest.mark.parametrize("number", [signal.SIGINT, signal.SIGTERM, signal.SIGKILL])
def test_a_signal_leaves_no_child_running(place, number):
    """`alkstore-contract run` gets SIGINT, SIGTERM or SIGKILL while its child process checks a
    contract property. The child ends in all three cases. A report is written only after SIGINT,
    and says "incomplete".
    """
    started = place.work / "started"
    then = f"import time; print(os.getpid(), file=open({str(started)!r}, 'w', 1)); time.sleep(60)"
    place.engine("import os\n" + NAMED.format(then=then))
    command = (sys.executable, "-m", "alkstore_contract.cli", "run", "fake_engine:Engine")
    running = subprocess.Popen(
        [*command, "--report", "report.json", "--jobs", "1"],
        cwd=place.work,
        env=os.environ | {"PYTHONPATH": f"{place.kit}{os.pathsep}{place.engine_home}"},
        stdout=subprocess.PIPE,
        stderr=subprocess.STDOUT,
        text=True,
        preexec_fn=heed_interrupts,  # noqa: PLW1509 - no thread of ours runs meanwhile
    )
    while not (started.exists() and started.read_text().endswith("\n")):
        time.sleep(0.05)
        assert running.poll() is None
    running.send_signal(number)
    said, _ = running.communicate(timeout=60)
    until = time.monotonic() + 20
    while alive(int(started.read_text())):
        assert time.monotonic() < until
        time.sleep(0.05)
    assert "Traceback" not in said
    if number == signal.SIGINT:
        assert 3 == running.returncode
        assert "the run was interrupted" in said
        report = json.loads((place.work / "report.json").read_text())
        assert "incomplete" == report["canonical"]["verdict"]
    else:
        assert -number == running.returncode
        assert not (place.work / "report.json").exists()


@pytest.mark.parametrize("option", ["--report", "--markdown"])
@pytest.mark.parametrize("where", [".", "/proc/none/x", "conftest.py/x"])
def test_an_unwritable_report_path_exits_with_2(place, option, where):
    """`alkstore-contract run` is given a `--report` or `--markdown` path that cannot be
    written. It names that path and exits with 2, without a traceback.
    """
    place.write("conftest.py", "")
    _, said = place.cli("run", "fake_engine:Engine", option, where, check=2)
    assert f"cannot write to {where!r}" in said
    assert "Traceback" not in said


def test_missing_report_directories_are_created(place):
    """`alkstore-contract run` is given `--report` and `--markdown` paths in directories that do
    not exist. It creates the directories and writes both files.
    """
    options = ("--report", "a/r.json", "--markdown", "b/c/r.md", "-s", "other")
    place.cli("run", "fake_engine:Engine", *options, check=3)
    assert (place.work / "a/r.json").exists()
    assert (place.work / "b/c/r.md").exists()


def test_an_unwritable_stdout_does_not_stop_the_run(place):
    """The stdout of `alkstore-contract run` is a closed pipe or a full device. The command
    still finishes and writes its JSON report.
    """
    command = "-m alkstore_contract.cli run fake_engine:Engine --report report.json"
    for sink in ("| true", *(f">{full}" for full in ("/dev/full",) if Path(full).exists())):
        (place.work / "report.json").unlink(missing_ok=True)
        place.write("run.sh", f"{sys.executable} {command} {sink}")
        place.write("call.py", "import subprocess as s; print(s.call(['sh', 'run.sh']))")
        _, said = place.command("call", check=0)
        assert said.endswith("0\n")
        assert "Traceback" not in said
        report = json.loads((place.work / "report.json").read_text())
        assert "conforms" == report["canonical"]["verdict"]


@pytest.mark.parametrize("named", [":", "fake_engine:", ":Engine", ".fake_engine:Engine"])
def test_a_malformed_harness_name_exits_with_2(place, named):
    """`alkstore-contract run` is given a malformed name for an engine's test harness, such as
    `:Engine`. It exits with 2, and shows the expected form, MODULE:HARNESS.
    """
    _, said = place.cli("run", named, check=2)
    assert f"{named!r} does not name a harness; use MODULE:HARNESS" in said


@pytest.mark.parametrize("jobs", ["0", "-1", "many", "1.5"])
def test_an_invalid_jobs_value_exits_with_2(place, jobs):
    """`alkstore-contract run` exits with 2 if `--jobs` is not an integer of at least 1."""
    _, said = place.cli("run", "fake_engine:Engine", f"--jobs={jobs}", check=2)
    assert f"at least 1, not {jobs!r}" in said


def test_an_engine_can_use_stdin_and_stdout(place):
    """An engine prints JSON and reads stdin while `alkstore-contract run` tests it in a child
    process. This does not disturb the results that the child sends to its parent, and every
    property passes.
    """
    place.engine(
        """
        import sys
        print('{"final": 4}', flush=True)

        class Engine(Engine):
            async def act(self, id, number=0):
                print('{"outcome": null}', flush=True)
                assert sys.stdin.read() == ""
        """
    )
    _, _, report = place.run(check=0)
    assert ALL_HELD == states(report)


def test_progress_is_plain_text_without_a_terminal(place):
    """When its output is not a terminal, `alkstore-contract run` prints progress as plain
    lines, such as "4 of 4 run".
    """
    _, said, _ = place.run(check=0)
    assert "4 of 4 run, 0 did not hold" in said


def test_the_markdown_report_shows_the_results(place):
    """`alkstore-contract run` is given `--markdown`, and one contract property fails. The
    Markdown file says that the engine does not conform, and shows the failed property with its
    error.
    """
    place.engine(NAMED.format(then="raise ValueError('a | b')"))
    place.cli("run", "fake_engine:Engine", "--markdown", "page.md", check=1)
    page = (place.work / "page.md").read_text()
    assert page.startswith(f"# fake-engine 1.0, contract {CONTRACT}\n\n**does not conform.**\n")
    assert "| fake | 2 | 1 | 0 |" in page
    assert "| durability | volatile |" in page
    told = "failed: ValueError: a \\| b; expected: The second holds three times."
    assert f"| `fake.second` | The second holds three times. | {told} |" in page


def test_a_property_passes_with_warnings_as_errors(place, monkeypatch):
    """PYTHONWARNINGS=error turns every warning into an exception. A contract property that uses
    several processes still passes on the SQLite engine.
    """
    monkeypatch.setenv("PYTHONWARNINGS", "error")
    place.kit = place.engine_home
    place.cli("run", "sqlite", "--select", "processes.once", "--report", "r.json", check=3)
    report = json.loads((place.work / "r.json").read_text())
    assert "held" == states(report)["processes.once"]


@pytest.mark.parametrize("engine", ["mem", "sqlite"])
def test_an_installed_engine_is_found_by_its_entry_point(place, engine):
    """`alkstore-contract run` is given only the short name `mem` or `sqlite`. It finds that
    installed engine through its entry point, and tests it.
    """
    command = ("run", engine, "--select", "names.empty", "--report", place.work / "r.json")
    place.kit = place.engine_home
    place.cli(*command, check=3)
    report = json.loads((place.work / "r.json").read_text())
    assert "held" == states(report)["names.empty"]
    assert f"alkstore-{engine}" == report["canonical"]["engine"]["name"]
