"""The parts that record a history: the plan of faults, the log, the processes and the report."""

import contextlib
import os

import pytest

from .activity import count_faults, count_work
from .databases import Sqlite
from .faults import PROCESSES, plan
from .history import History
from .log import Log, LogReader
from .processes import Processes
from .run import Report, Settings


def test_the_seed_decides_the_faults():
    """A seed always plans the same faults, also as the start of a longer run."""
    short = plan(1, 20)
    assert short == plan(1, 60)[: len(short)] != plan(2, 60)[: len(short)]


def test_even_the_shortest_plan_has_every_kind_of_fault():
    """No seed leaves out kills or freezes, nor crashes if they are requested."""
    for seed in range(20):
        assert {"kill", "freeze"} == {fault.kind for fault in plan(seed, 0)}
        assert {"kill", "freeze", "crash"} == {fault.kind for fault in plan(seed, 0, crashes=True)}


def test_a_call_is_logged_before_its_answer(tmp_path):
    """A reader of the log sees a call in progress, and later its result. A call that has raised
    stays unanswered, and a line that a kill has cut off is ignored.
    """
    reader = LogReader(tmp_path)
    with contextlib.closing(Log(tmp_path, "p")) as log:
        with log.call("ack", lease="A") as call:
            assert [("A", False)] == [(each.lease, each.is_answered) for each in reader.calls()]
            call.result = True
        with contextlib.suppress(OSError), log.call("ack", lease="B"):
            raise OSError
    (tmp_path / "killed.jsonl").write_text('{"id": "killed/1", "op"')
    assert [(True, True), (False, None)] == [(c.is_answered, c.result) for c in reader.calls()]


def test_an_idle_run_fails(tmp_path):
    """A run without violations fails if some work has never happened. Its report says which, and
    gives the faults, the folder of the history and the command that repeats it.
    """
    idle, settings = History([]), Settings("postgres", seed=7, seconds=5, crashes=True)
    counts = count_work(idle, is_postgres=True) | count_faults(idle, has_crashes=True)
    report = Report(settings, tmp_path, {}, counts)
    assert not any(counts.values())
    assert not report.has_passed
    command = "-m histories --engine postgres --seed 7 --seconds 5 --crashes"
    for part in ("NEVER HAPPENED: trim", settings.faults()[0], tmp_path, command):
        assert str(part) in str(report)


def test_a_violation_fails_a_run(tmp_path):
    """A run that has done all its work fails because of a violation, and shows its evidence."""
    report = Report(Settings("sqlite", 7, 5), tmp_path, {"job lost": ["writer0.1/9"]}, {"ack": 1})
    assert not report.has_passed
    assert "job lost (1 times), first: writer0.1/9" in str(report)


@pytest.mark.preloaded
def test_a_failure_during_a_freeze_leaves_no_process(tmp_path):
    """The test fails while a process is frozen. That process is killed and reaped."""
    key = PROCESSES[0]
    with (
        contextlib.closing(Sqlite()) as database,
        contextlib.closing(Log(tmp_path, "test")) as log,
        contextlib.suppress(ZeroDivisionError),
        Processes(database, tmp_path, log, seed=0, bug=None) as processes,
    ):
        processes.start(key)
        pid = processes._running[key].pid
        with processes.frozen(key):
            raise ZeroDivisionError
    with pytest.raises(ProcessLookupError):
        os.kill(pid, 0)
