"""The conformance suite under pytest: a session passes only if every property ran and held."""

import pytest

pytestmark = pytest.mark.slow


CONFORMS = "4 of 4 properties held: conforms"
FIRST = "fake.first"
FAILING = """
class Engine(Engine):
    async def act(self, id, number=0):
        if (id, number) == ("fake.second", 2):
            raise ValueError("two is odd")
"""


@pytest.fixture(
    params=[(), pytest.param(("-n2",), marks=pytest.mark.repeat)], ids=["plain", "xdist"]
)
def workers(request):
    """The pytest arguments for running in one process, and under xdist."""
    return request.param


def incomplete(place, *arguments, why, status=1, held=3):
    """Run, and expect an incomplete verdict that names the reason."""
    _, said = place.pytest(*arguments, check=status)
    assert f"{held} of 4 properties held: incomplete" in said, said
    assert why in said, said
    return said


def broken(place, *arguments, why, held=3):
    """Run, and expect that the engine does not conform."""
    _, said = place.pytest(*arguments, check=1)
    assert f"{held} of 4 properties held: does-not-conform" in said, said
    assert why in said, said
    return said


@pytest.mark.parametrize("workers", [(), ("-n2",)], ids=["plain", "xdist"])
def test_a_correct_engine_conforms(place, workers):
    """The contract suite is run under pytest on an engine that satisfies every property. pytest
    exits with 0 and prints "conforms".
    """
    assert CONFORMS in place.pytest(*workers, check=0)[1]


def test_tests_are_named_after_their_properties(place):
    """The pytest test that is generated for the contract property `fake.first` is named
    `test_fake_first`. The test's docstring is the property's description, followed by its id.
    """
    _, said = place.pytest("-vv", check=0)
    assert "test_contract.py::test_fake_first PASSED" in said
    place.write(
        "say.py", "from alkstore_contract.conformance import test_fake_first as t; print(t.__doc__)"
    )
    assert "The first holds. (fake.first)\n" == place.command("say", check=0)[1]


def test_a_failing_property_is_reported(place, workers):
    """The contract suite is run under pytest, and one property's check raises an exception.
    pytest exits with 1, and prints that property's id, its description and the traceback.
    """
    place.engine(FAILING)
    said = broken(place, *workers, why="failed: fake.second: ValueError: two is odd")
    assert "fake.second: The second holds three times." in said
    assert "case 2: Traceback" in said


@pytest.mark.parametrize(
    "how", [("-k", "second or third or last"), ("--deselect", "test_contract.py::test_fake_first")]
)
def test_a_deselected_property_is_missing(place, workers, how):
    """One contract property's test is deselected with `-k` or `--deselect`. The pytest session
    fails as "incomplete", and lists that property as missing.
    """
    incomplete(place, *workers, *how, why="missing: fake.first: it did not run")


def test_deselecting_the_whole_suite_is_incomplete(place, workers):
    """`pytest -k` deselects every test of the contract suite, and leaves one unrelated test
    that passes. pytest still exits with 1, and reports the suite's run as "incomplete".
    """
    place.write("test_unrelated.py", "def test_unrelated(): pass")
    incomplete(place, *workers, "-k", "unrelated", why="exactly one engine", held=0)


def test_running_one_property_by_name_is_incomplete(place):
    """A pytest session runs only one contract property's test, chosen by node id. That test passes,
    but the session fails as "incomplete" because the other properties did not run.
    """
    incomplete(place, "test_contract.py::test_fake_first", why="missing: other.last", held=1)


def test_running_an_unrelated_test_by_name_prints_no_conformance_summary(place):
    """A module imports the contract suite and also defines an unrelated test. Running only that
    test by its node id succeeds, and prints no conformance summary.
    """
    place.write(
        "test_contract.py", "from alkstore_contract.conformance import *\ndef test_x(): pass"
    )
    assert "properties held" not in place.pytest("test_contract.py::test_x", check=0)[1]


def test_stopping_before_the_suite_is_incomplete(place):
    """`pytest -x` stops at a failing unrelated test, before any test of the contract suite has
    run. The suite's run is reported as "incomplete", with its properties listed as missing.
    """
    place.write("test_a.py", "def test_fails(): assert False")
    incomplete(place, "-x", why="missing: fake.first: it did not run", held=0)


def test_stopping_at_a_failed_property_does_not_conform(place):
    """`pytest -x` stops at a contract property that fails. The engine is reported as
    "does-not-conform", and the properties that had not yet run are listed as missing.
    """
    place.engine(FAILING)
    broken(place, "-x", why="missing: fake.third: it did not run", held=1)


MARK = """
from alkstore_contract.conformance import *
import pytest
test_fake_second = pytest.mark.{mark}(test_fake_second)
"""


@pytest.mark.parametrize("mark", ["skip", "skipif(True, reason='no')"])
def test_a_skipped_property_is_missing(place, workers, mark):
    """A contract property's test is marked `skip` or `skipif`. pytest lists that property as
    missing, and fails the run as "incomplete".
    """
    place.write("test_contract.py", MARK.format(mark=mark))
    incomplete(place, *workers, why="missing: fake.second: it was skipped")


@pytest.mark.parametrize("mark", ["xfail", "xfail(strict=True)"])
def test_xfail_does_not_excuse_a_failure(place, mark):
    """A contract property's test is marked `xfail`, and fails. pytest still exits with 1, and
    reports the engine as "does-not-conform".
    """
    place.engine(FAILING)
    place.write("test_contract.py", MARK.format(mark=mark))
    broken(place, why="failed: fake.second: ValueError: two is odd")


@pytest.mark.parametrize("mark", ["xfail", "xfail(strict=True)"])
def test_a_passing_xfail_property_counts_as_failed(place, workers, mark):
    """A contract property's test is marked `xfail`, which declares that the engine is expected to
    fail it. Although the test passes, the suite counts the property as failed, and reports the
    engine as "does-not-conform".
    """
    place.write("test_contract.py", MARK.format(mark=mark))
    broken(place, *workers, why="failed: fake.second")


def test_an_unrun_xfail_property_is_missing(place):
    """A contract property's test is marked `xfail(run=False)`, so it does not run. pytest lists
    that property as missing, and fails the run as "incomplete".
    """
    place.write("test_contract.py", MARK.format(mark="xfail(run=False)"))
    incomplete(place, why="missing: fake.second: it was marked as expected to fail")


def test_a_shadowed_test_is_missing(place, workers):
    """A user's module imports the contract suite's tests, and then redefines one property's
    test as an empty function. pytest lists that property as missing, and fails the run as
    "incomplete".
    """
    text = "from alkstore_contract.conformance import *\ndef test_fake_second(): pass"
    place.write("test_contract.py", text)
    incomplete(place, *workers, why="missing: fake.second: it did not run")


def test_an_empty_test_cannot_pose_as_a_property(place):
    """A user replaces a contract property's test with an empty function, and labels that function
    with the property's id through the attribute `alkstore_property`. pytest still lists the
    property as missing, and fails the run as "incomplete".
    """
    text = """
    from alkstore_contract.conformance import *
    def test_fake_second(): pass
    test_fake_second.alkstore_property = "fake.second"
    """
    place.write("test_contract.py", text)
    incomplete(place, why="missing: fake.second: it left no record")


@pytest.mark.parametrize(
    "how",
    [
        "manifest()['fake.first'].function.__code__ = nothing.__code__",
        "object.__setattr__(manifest()['fake.first'], 'function', nothing)",
        "object.__setattr__(p := manifest()['fake.first'], 'function', wraps(p.function)(nothing))",
    ],
    ids=["code", "function", "wrapper"],
)
def test_a_property_with_a_replaced_body_is_missing(place, how):
    """A conftest file replaces a contract property's function with an empty one. pytest lists
    that property as missing, and fails the run as "incomplete".
    """
    place.write(
        "conftest.py",
        f"""
        from functools import wraps
        from alkstore_contract import manifest

        async def nothing(case):
            pass

        {how}
        """,
    )
    incomplete(place, why="missing: fake.first: the test is not the suite's own")


def test_a_property_with_fewer_cases_is_missing(place):
    """A conftest file removes one of the three inputs that a contract property is checked with.
    pytest lists that property as missing, and fails the run as "incomplete".
    """
    text = """
    from alkstore_contract import manifest
    object.__setattr__(manifest()["fake.second"], "cases", (1, 3))
    """
    place.write("conftest.py", text)
    incomplete(place, why="missing: fake.second: the test is not the suite's own")


def test_a_worker_that_exits_mid_test_is_incomplete(place):
    """A pytest-xdist worker process exits with status 0 while it checks a contract property.
    pytest lists that property as missing, and fails the run as "incomplete".
    """
    place.engine("import os\n" + FAILING.replace('raise ValueError("two is odd")', "os._exit(0)"))
    _, said = place.pytest("-n2", check=1)
    assert "properties held: incomplete" in said
    assert "missing: fake.second: only its setup passed" in said


def test_python_without_assertions_is_refused(place):
    """The contract suite is run with pytest under `python -O`, which removes assertions. pytest
    exits with 2, and says that the suite cannot run that way.
    """
    _, said = place.pytest(options=("-O",), check=2)
    assert "cannot run under `python -O`" in said


def test_duplicate_reports_count_once(place):
    """With pytest-xdist's `--dist=each`, two worker processes each run the whole contract
    suite. The summary counts each property once, and says that the engine conforms.
    """
    assert CONFORMS in place.pytest("-n2", "--dist=each", check=0)[1]


FIXTURE = """
from alkstore_contract.conformance import *
import pytest

@pytest.fixture(autouse=True)
def around(request):
    here = "second" in request.node.name
    {before}
    yield
    {after}
"""


def test_a_property_whose_setup_fails_is_missing(place):
    """A fixture fails while pytest sets up a contract property's test. pytest lists that
    property as missing, and fails the run as "incomplete".
    """
    text = FIXTURE.format(before="assert not here, 'no room'", after="pass")
    place.write("test_contract.py", text)
    incomplete(place, why="missing: fake.second: its set-up failed")


def test_a_property_whose_teardown_fails_counts_as_failed(place, workers):
    """A contract property's test passes, but one of its fixtures fails during teardown. The
    property counts as failed, and the engine is reported as "does-not-conform".
    """
    place.write("test_contract.py", FIXTURE.format(before="pass", after="assert not here, 'left'"))
    broken(place, *workers, why="failed: fake.second: teardown: ")


def test_a_harness_without_facts_is_incomplete(place, workers):
    """An engine's test harness must declare the engine's capabilities in `facts`. If `facts` is
    None, no contract property passes, and pytest reports the run as "incomplete".
    """
    place.engine("Engine.facts = None")
    incomplete(place, *workers, why="have to be a Facts(", held=0)


def test_a_session_without_a_harness_is_incomplete(place):
    """The contract suite is run under pytest, but no engine's test harness is specified. The
    run fails as "incomplete", and the output asks for a harness.
    """
    incomplete(place, "--alkstore-harness", "", why="name the engine's harness", held=0)


def test_the_harness_can_be_named_in_pytest_ini(place):
    """An engine's test harness is named only by the `alkstore_harness` setting in pytest.ini.
    The contract suite runs on that engine, and reports that it conforms.
    """
    place.write("pytest.ini", "[pytest]\nalkstore_harness = fake_engine:Engine")
    assert CONFORMS in place.pytest("--alkstore-harness", "", check=0)[1]


def test_a_fixture_can_provide_the_harness(place):
    """An engine's test harness is provided only by an `alkstore_harness` fixture in a user's
    conftest file. The contract suite runs on that engine, and reports that it conforms.
    """
    place.write(
        "conftest.py",
        """
        import fake_engine, pytest

        @pytest.fixture(scope="session")
        def alkstore_harness():
            return fake_engine.Engine()
        """,
    )
    assert CONFORMS in place.pytest("--alkstore-harness", "", check=0)[1]


@pytest.mark.parametrize("how", ["items[:] = items[1:]", "items.clear()"], ids=["one", "all"])
def test_a_property_removed_by_a_hook_is_missing(place, workers, how):
    """A `pytest_collection_modifyitems` hook removes one or all of the contract suite's tests.
    The run fails as "incomplete", and the removed properties are listed as missing.
    """
    place.write("conftest.py", f"def pytest_collection_modifyitems(items): {how}")
    status = 5 if "clear" in how else 1
    held = 0 if "clear" in how else 3
    incomplete(place, *workers, why="missing: fake.first", status=status, held=held)


def test_collecting_without_running_is_incomplete(place):
    """`pytest --collect-only` collects the contract suite but checks no property. It exits with
    1, and reports the run as "incomplete".
    """
    incomplete(place, "--collect-only", why="exactly one engine", held=0)


REWRITE = """
import pytest

@pytest.hookimpl(wrapper=True, tryfirst=True)
def pytest_runtest_makereport(item, call):
    report = yield
    {change}
    return report
"""


def test_a_hook_cannot_turn_a_failure_into_a_pass(place, workers):
    """A contract property fails, and a conftest hook rewrites its pytest report to "passed". The
    session still exits with 1 and prints "does-not-conform".
    """
    place.engine(FAILING)
    change = "report.outcome, report.longrepr = 'passed', None"
    place.write("conftest.py", REWRITE.format(change=change))
    _, said = place.pytest(*workers, check=1)
    assert "4 passed" in said
    assert "failed: fake.second: ValueError: two is odd" in said
    assert "properties held: does-not-conform" in said


def test_a_hook_that_strips_results_makes_the_run_incomplete(place):
    """A conftest hook marks every pytest report as passed, and strips the results that the contract
    suite attached in `user_properties`. The session fails as "incomplete", with no property counted
    as passed.
    """
    place.engine(FAILING)
    change = "report.outcome = 'passed'; report.user_properties = report.user_properties[:1]"
    place.write("conftest.py", REWRITE.format(change=change))
    incomplete(place, why="missing: fake.second: it left no record", held=0)


def test_a_rerun_property_is_missing(place):
    """A hook sets the outcome of a contract property's test to "rerun", as plugins that retry
    failed tests do. pytest lists that property as missing, and fails the run as "incomplete".
    """
    change = "if report.when == 'call' and 'first' in report.nodeid: report.outcome = 'rerun'"
    place.write("conftest.py", REWRITE.format(change=change))
    incomplete(place, why="missing: fake.first: pytest reported it as rerun")


def test_a_silent_rerun_does_not_hide_a_failure(place):
    """A conftest hook runs each test twice, and reports only the second run. A contract property
    that fails the first time and passes the second still counts as failed.
    """
    place.engine(
        FAILING.replace('== ("fake.second", 2)', '== ("fake.first", 0) and not self.was()')
    )
    with (place.engine_home / "fake_engine/__init__.py").open("a") as file:
        file.write("    def was(self, seen=[]):\n        return seen or seen.append(1)\n")
    place.write(
        "conftest.py",
        """
        from _pytest.runner import runtestprotocol

        def pytest_runtest_protocol(item, nextitem):
            for _ in range(2):
                reports = runtestprotocol(item, nextitem=nextitem, log=False)
            for report in reports:
                item.ihook.pytest_runtest_logreport(report=report)
            return True
        """,
    )
    broken(place, why="failed: fake.first: ValueError: two is odd")


def test_a_hook_cannot_reset_the_exit_status(place):
    """Only part of the contract suite is run, which should make pytest fail. A
    `pytest_sessionfinish` hook sets the exit status to 0, but pytest still exits with 1.
    """
    place.write(
        "conftest.py",
        """
        import pytest

        @pytest.hookimpl(trylast=True)
        def pytest_sessionfinish(session):
            session.exitstatus = 0
        """,
    )
    incomplete(place, "-k", "first", why="missing: fake.third: it did not run", held=1)


def test_the_suite_fails_if_its_plugin_is_disabled(place):
    """The contract suite's pytest plugin is turned off with `-p no:alkstore_contract`. Running
    one of the suite's tests then fails, with a message that the plugin is disabled.
    """
    fixture = "@pytest.fixture\ndef alkstore_harness(): return fake_engine.Engine()"
    place.write("conftest.py", f"import fake_engine, pytest\n{fixture}")
    options = ("pytest", "-q", "-p", "no:alkstore_contract", "-k", "first")
    place.write("test_contract.py", "from alkstore_contract.conformance import *")
    _, said = place.command(*options, check=1)
    assert "plugin is disabled" in said


def test_a_report_marked_failed_fails_its_property(place):
    """A contract property passes, but a conftest hook marks its pytest report as failed. The suite
    counts the property as failed.
    """
    change = "if report.when == 'call' and 'first' in report.nodeid: report.outcome = 'failed'"
    place.write("conftest.py", REWRITE.format(change=change))
    broken(place, why="failed: fake.first")


def test_a_property_whose_test_is_never_called_is_missing(place):
    """A `pytest_pyfunc_call` hook makes a contract property's test pass without calling its
    function. pytest lists that property as missing, and fails the run as "incomplete".
    """
    text = "def pytest_pyfunc_call(pyfuncitem): return 'first' in pyfuncitem.name or None"
    place.write("conftest.py", text)
    incomplete(place, why="missing: fake.first: it left no record")


def test_an_unpinned_core_makes_the_session_incomplete(place):
    """An engine depends on alkstore-core without a version range, so its contract version is
    unknown. The pytest session fails as "incomplete", although every property passes.
    """
    place.engine(core="alkstore-core")
    incomplete(place, why="does not pin the contract", held=4)


def test_the_plugin_is_inert_without_the_suite(place):
    """The contract suite's pytest plugin is loaded in a session that has only an unrelated
    test. The plugin prints nothing, and imports neither the suite nor libraries such as
    SQLAlchemy.
    """
    place.write(
        "test_contract.py",
        """
        import sys

        def test_something():
            loaded = set(sys.modules)
            assert "alkstore_contract.pytest_plugin" in loaded
            late = {"_report", "_runner", "conformance", "suite"}
            assert not loaded & {f"alkstore_contract.{name}" for name in late}
            assert not loaded & {"hypothesis", "rich", "sqlalchemy"}
        """,
    )
    _, said = place.pytest(check=0)
    assert "contract" not in said
