"""The pytest plugin. It is inactive until a conformance test is collected.

Once one is collected, the session ends by printing the conformance verdict, and fails unless the
verdict is `conforms`.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

import pytest

if TYPE_CHECKING:
    from collections.abc import Iterator

    from alkstore_contract._report.verdict import State, Verdict
    from alkstore_contract._runner.pytest_results import Accounting
    from alkstore_contract.harness import Harness

PROPERTY = "alkstore_property"
"""The key under which a property's id is stored, on its test function and in `user_properties`."""

WATCH = "alkstore_contract_watch"
SHOWN = 20
"""The most failed or missing properties to list in the summary."""


def pytest_addoption(parser: pytest.Parser) -> None:
    """Let the command line or the configuration name the harness."""
    says = "the harness of the engine under test: MODULE:HARNESS or an installed name"
    parser.getgroup("alkstore").addoption("--alkstore-harness", metavar="HARNESS", help=says)
    parser.addini("alkstore_harness", says)


@pytest.fixture(scope="session")
def alkstore_harness(request: pytest.FixtureRequest) -> Harness:
    """The harness of the engine under test."""
    from alkstore_contract.harness import load_harness  # noqa: PLC0415 - keeps pytest startup fast

    config = request.config
    named = config.getoption("--alkstore-harness") or config.getini("alkstore_harness")
    if not named:
        raise pytest.UsageError(
            "name the engine's harness: --alkstore-harness, or alkstore_harness in the "
            "configuration, as MODULE:HARNESS or by its installed name"
        )
    return load_harness(named)


def pytest_configure(config: pytest.Config) -> None:
    """Register the hooks that track conformance tests."""
    config.pluginmanager.register(_Watch(config), WATCH)


class _Watch:
    """Collects the results of the conformance tests in one pytest process."""

    def __init__(self, config: pytest.Config) -> None:
        # An xdist worker only reports to its controller, which computes the verdict.
        self._output: dict[str, Any] | None = getattr(config, "workeroutput", None)
        self._accounting: Accounting | None = None
        self._verdict: Verdict | None = None

    def _begin(self) -> Accounting:
        if self._accounting is None:
            from alkstore_contract._runner.pytest_results import Accounting  # noqa: PLC0415 - as above

            self._accounting = Accounting()
        return self._accounting

    def pytest_itemcollected(self, item: pytest.Item) -> None:
        """Attach the property id to the test's reports, including those of a skipped test."""
        id_ = getattr(getattr(item, "obj", None), PROPERTY, None)
        if id_ is None:
            return
        item.user_properties.append((PROPERTY, id_))
        if self._output is None:
            self._begin()
        else:
            self._output[PROPERTY] = True

    def pytest_runtest_logreport(self, report: pytest.TestReport) -> None:
        """Record the result of one phase of a conformance test."""
        if self._output is None:
            for key, value in report.user_properties:
                if key == PROPERTY:
                    self._begin().hear(report, str(value))

    @pytest.hookimpl(optionalhook=True)
    def pytest_testnodedown(self, node: Any) -> None:
        """Require a verdict if an xdist worker collected conformance tests, even if none ran."""
        if getattr(node, "workeroutput", {}).get(PROPERTY):
            self._begin()

    @pytest.hookimpl(wrapper=True, tryfirst=True)
    def pytest_sessionfinish(self, session: pytest.Session) -> Iterator[None]:
        """Compute the verdict, and fail the session unless the engine conforms."""
        if self._accounting is not None:
            self._verdict = self._accounting.verdict()
        self._redden(session)
        yield
        self._redden(session)  # Again, in case another hook reset the exit status.

    def _redden(self, session: pytest.Session) -> None:
        if self._verdict is None or self._verdict.status == "conforms":
            return
        if session.exitstatus == pytest.ExitCode.OK:
            session.exitstatus = pytest.ExitCode.TESTS_FAILED

    def pytest_terminal_summary(self, terminalreporter: pytest.TerminalReporter) -> None:
        """Print the verdict and the failed or missing properties."""
        if self._verdict is None:
            return
        from alkstore_contract._report.verdict import gist, limitation  # noqa: PLC0415 - as above

        verdict = self._verdict
        terminalreporter.section("the contract of alkstore")
        states: tuple[State, ...] = ("failed", "missing")
        for state in states:
            wanting = list(verdict.in_state(state).items())
            for id_, standing in wanting[:SHOWN]:
                terminalreporter.write_line(f"{state}: {id_}: {gist(standing.why or '')}")
            if len(wanting) > SHOWN:
                terminalreporter.write_line(f"{state}: {len(wanting) - SHOWN} more")
        for reason in verdict.reasons:
            terminalreporter.write_line(f"* {reason}")
        held, omitted = len(verdict.in_state("held")), verdict.in_state("inapplicable")
        if omitted:
            lacks = limitation(verdict.without, len(omitted))
            terminalreporter.write_line(f"* {lacks}: {', '.join(omitted)}")
        without = "".join(f", without {group}" for group in verdict.without)
        terminalreporter.write_line(
            f"{held} of {len(verdict.standings)} properties held: {verdict.status}{without}",
            green=verdict.status == "conforms",
            red=verdict.status != "conforms",
        )
