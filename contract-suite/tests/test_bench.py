"""`alkstore-contract bench` measures an engine beside its raw driver, and verifies the work."""

from __future__ import annotations

import contextlib
import json
import statistics
from importlib.metadata import version
from types import SimpleNamespace

import pytest
from patches import claimed, core, nothing, primitive, result
from sabotage import SabotagedHarness, Saboteur

from alkstore_contract import cli
from alkstore_contract._bench import backlog as _bench_backlog
from alkstore_contract._bench import command as bench
from alkstore_contract._bench import rounds as bench_rounds
from alkstore_contract._bench import wakes as bench_wakes
from alkstore_contract._bench.rounds import WORKLOADS, Pace, sample
from alkstore_contract._bench.workloads import UnmeasuredError
from alkstore_contract.harness import Harness, load_harness

TINY = Pace(rounds=3, slices=1, seconds=0.001, wakes=2)
WITH_RAW = [
    "enqueue",
    "enqueue-50",
    "enqueue-many",
    "drain-1",
    "drain-4",
    "publish",
    "read",
    "transaction",
]
BACKLOGS = ["claim-ready", "claim-delayed", "claim-claimed"]
BY_NAME = {workload.name: workload for workload in WORKLOADS}


@pytest.fixture(autouse=True)
def _tiny(monkeypatch):
    """Shorten the measurements, since no test depends on their length."""
    monkeypatch.setattr(bench, "QUICK", TINY)
    monkeypatch.setattr(_bench_backlog, "LARGE", 300)


@pytest.fixture
def written(tmp_path):
    """Return where `--json` writes, with an older result in it."""
    path = tmp_path / "bench.json"
    path.write_text("{}")
    return path


def run(*arguments):
    """Run the command; return its exit status."""
    return cli.main(["bench", *map(str, arguments)])


def _spoiled(patch, workload):
    bad = SabotagedHarness(Saboteur(patch))
    with bad.at_work():
        return sample(bad, BY_NAME[workload], TINY)


class NoRaw(type(load_harness("mem"))):
    """The memory engine's harness without a raw-driver baseline."""

    raw = Harness.raw


class IdleRaw(type(load_harness("mem"))):
    """A harness whose raw driver reports success without doing anything."""

    @contextlib.asynccontextmanager
    async def raw(self, *_):
        async def run(count):
            return count

        yield run


class LazyRaw(type(load_harness("mem"))):
    """A harness whose raw driver does one operation too few."""

    @contextlib.asynccontextmanager
    async def raw(self, address, workload):
        async with super().raw(address, workload) as run:

            async def less(count):
                return await run(count - 1)

            yield less


class Losing(SabotagedHarness):
    """The memory engine, where a claimed job never reaches its worker."""

    def __init__(self):
        super().__init__(Saboteur(result("claim", lambda jobs: [])))


@pytest.mark.slow
def test_every_workload_of_an_engine_is_measured(written, capsys):
    """`alkstore-contract bench` is run with `--quick` on the memory engine. Each workload that
    the engine can run gets a positive result, which is the median of that workload's rounds.
    """
    assert run("mem", "--quick", "--json", written) == 0

    found = json.loads(written.read_text())
    said = capsys.readouterr().out
    rows = {row["name"]: row for row in found["workloads"]}
    assert [*WITH_RAW, *BACKLOGS, "wake"] == list(rows)
    for name, row in rows.items():
        assert name in said
        assert len(row["rounds"]) == TINY.rounds
        assert row["engine"] == statistics.median(each["engine"] for each in row["rounds"])
        assert row["engine"] > 0
        assert (name in WITH_RAW) == (row["raw"] is not None) == (row["ratio"] is not None)


def test_the_json_result_describes_the_run(written):
    """`alkstore-contract bench` is run with `--json`. The file that it writes describes the
    engine, the machine and the benchmark's settings, and lists the workloads that were skipped.
    """
    run("mem", "--quick", "--only", "read", "--only", "wake-process", "--json", written)

    found = json.loads(written.read_text())
    assert found["engine"] == {"name": "alkstore-mem", "version": version("alkstore-mem")}
    assert set(found) == {"engine", "kit", "where", "pace", "workloads", "failed", "left_out"}
    assert set(found["where"]) == {"python", "platform", "cpus"}
    assert found["pace"] == {"rounds": 3, "slices": 1, "seconds": 0.001, "wakes": 2}
    assert found["failed"] == {}
    assert list(found["left_out"]) == ["wake-process"]


def test_the_ratio_is_the_median_of_the_rounds(written):
    """`bench` runs a workload for several rounds, on an engine and on its plain database driver. It
    reports the median of the rounds' engine-to-driver ratios, and their minimum and maximum as
    `spread`.
    """
    run("mem", "--quick", "--only", "publish", "--json", written)

    [row] = json.loads(written.read_text())["workloads"]
    ratios = [each["engine"] / each["raw"] for each in row["rounds"]]
    assert row["ratio"] == statistics.median(ratios)
    assert row["spread"] == [min(ratios), max(ratios)]


@pytest.mark.slow
def test_sqlite_is_measured_across_processes(written):
    """`alkstore-contract bench` runs two workloads on SQLite, and reports a positive result for
    each. In `wake-process`, a notification is sent to another process. In `drain-4`, four
    workers empty a queue.
    """
    only = [word for name in ("drain-4", "wake-process") for word in ("--only", name)]
    assert run("sqlite", "--quick", *only, "--json", written) == 0

    drained, woken = json.loads(written.read_text())["workloads"]
    assert drained["ratio"] > 0
    assert woken["engine"] > 0


@pytest.mark.parametrize("workload", WITH_RAW)
def test_the_plain_sqlite_driver_does_every_workload(workload):
    """`alkstore-contract bench` compares the SQLite engine with a baseline, which does the same
    work directly through the database driver. Each workload that has such a baseline is run, and
    the baseline completes more than zero operations per second.
    """
    assert sample(load_harness("sqlite"), BY_NAME[workload], TINY).raw > 0


def test_without_a_plain_driver_there_is_no_ratio(written, capsys):
    """An engine's test harness offers no plain database driver to compare the engine with.
    `alkstore-contract bench` reports the engine's rate without a ratio, and says that there is
    no baseline.
    """
    named = f"{__name__}:NoRaw"
    assert run(named, "--quick", "--only", "enqueue", "--json", written) == 0

    [row] = json.loads(written.read_text())["workloads"]
    assert row["engine"] > 0
    assert row["raw"] is None
    assert row["ratio"] is None
    assert row["spread"] == [
        min(r["engine"] for r in row["rounds"]),
        max(r["engine"] for r in row["rounds"]),
    ]
    said = capsys.readouterr().out
    assert "–: the harness has no driver baseline" in said
    assert "×" not in said


def test_an_engine_that_loses_jobs_has_no_rate(written, capsys):
    """`alkstore-contract bench` runs two workloads on an engine that loses jobs: one empties a
    queue, and one publishes events. It reports the queue workload as failed, still measures
    publishing, and exits with 1.
    """
    only = [word for name in ("drain-1", "publish") for word in ("--only", name)]
    named = f"{__name__}:Losing"
    assert run(named, "--quick", *only, "--json", written) == 1

    found = json.loads(written.read_text())
    assert [row["name"] for row in found["workloads"]] == ["publish"]
    assert found["failed"] == {"drain-1": "engine: 0 of 1 operations were done"}
    assert "drain-1: not measured: engine: 0 of 1 operations were done" in capsys.readouterr().out


@pytest.mark.parametrize(
    ("patch", "workload", "why"),
    [
        (nothing("insert_jobs", [1]), "enqueue", "1 jobs were enqueued and 0 are ready"),
        (nothing("insert_jobs", []), "enqueue-many", "0 of 100 operations were done"),
        (nothing("ack", 1), "drain-1", "of 1 jobs that were drained, 1 are still there"),
        (result("ack", lambda acked: 0), "drain-4", "4 of 4 live claims could not be acked"),
        (claimed(id=lambda job: 7), "drain-4", "3 of 4 claims gave out a job a second time"),
        (nothing("claim", []), "claim-ready", "could not be claimed"),
        (nothing("claim", []), "claim-claimed", "has 0 claimed jobs instead of 100"),
        (nothing("append", [1]), "publish", "1 events were published and 0 are there"),
        (result("read", lambda events: events[1:]), "read", "of 100 operations were done"),
        (nothing("append", [1], where="tx"), "transaction", "1 events were published and 0"),
        (
            core("payload:encode_payload", lambda real, payload: b"{}"),
            "enqueue",
            "stored payload differs",
        ),
    ],
)
def test_an_engine_that_skips_work_is_not_measured(patch, workload, why):
    """An engine is patched to do a benchmark's work wrongly, for example by not storing
    enqueued jobs. Measuring that workload raises `UnmeasuredError` instead of returning a rate.
    """
    with pytest.raises(UnmeasuredError, match=f"engine: .*{why}"):
        _spoiled(patch, workload)


@pytest.mark.parametrize("workload", [name for name in WITH_RAW if name != "read"])
def test_a_plain_driver_that_does_nothing_is_no_baseline(workload):
    """The benchmark compares an engine with a baseline that uses the database driver directly.
    If that baseline reports success but writes nothing, the measurement raises
    `UnmeasuredError`.
    """
    with pytest.raises(UnmeasuredError, match="raw driver: "):
        sample(IdleRaw(), BY_NAME[workload], TINY)


def test_a_plain_driver_that_does_less_is_no_baseline():
    """The benchmark compares an engine with a baseline that uses the database driver directly.
    If that baseline reports fewer operations than were requested, the measurement raises
    `UnmeasuredError`.
    """
    with pytest.raises(UnmeasuredError, match="raw driver: 0 of 1 operations were done"):
        sample(LazyRaw(), BY_NAME["publish"], TINY)


def test_a_lost_wake_is_not_measured(monkeypatch):
    """An engine is patched so that it never wakes its listeners. The benchmark of wake latency
    raises `UnmeasuredError` instead of reporting a latency.
    """
    monkeypatch.setattr(bench_wakes, "LOST_SECONDS", 0.05)
    with pytest.raises(UnmeasuredError, match="did not arrive"):
        _spoiled(nothing("signal", None), "wake")


def test_a_hanging_round_times_out(monkeypatch):
    """A benchmark waits for a notification that a faulty engine never sends. When the time
    limit for one round of measurement has passed, it raises `UnmeasuredError`.
    """
    monkeypatch.setattr(bench_rounds, "LIMIT_SECONDS", 0.05)
    with pytest.raises(UnmeasuredError, match=r"a round did not end in 0\.05 s"):
        _spoiled(nothing("signal", None), "wake")


@pytest.mark.parametrize(
    ("arguments", "said"),
    [
        (["mem", "--rounds", "2"], "at least 3 rounds"),
        (["mem", "--only", "sleep"], "invalid choice: 'sleep'"),
    ],
)
def test_invalid_options_exit_with_2(arguments, said, capsys):
    """`alkstore-contract bench` is given an invalid option, such as `--rounds 2` when at least 3
    rounds are required. It exits with 2 and says what is wrong.
    """
    with pytest.raises(SystemExit) as ended:
        run(*arguments)
    assert ended.value.code == 2
    assert said in capsys.readouterr().err


@pytest.mark.parametrize(
    ("arguments", "said"),
    [
        ([], "no engine given"),
        (["mem", "--json", "/proc/none/x"], "cannot write to '/proc/none/x'"),
        (["nobody"], "no installed engine registers a harness 'nobody'"),
        (["json:dumps"], "not a Harness"),
        (["mem", "--only", "wake-process"], "wake-process: no other process reaches"),
    ],
)
def test_unusable_arguments_exit_with_2(arguments, said, capsys):
    """`alkstore-contract bench` is given arguments that it cannot use, such as an unknown
    engine or an unwritable `--json` path. It exits with 2 and explains the problem.
    """
    assert run(*arguments) == 2
    assert said in capsys.readouterr().err


def test_the_workloads_are_listed(capsys):
    """`bench --list` prints every workload without needing an engine."""
    assert run("--list") == 0
    names = [line.split()[0] for line in capsys.readouterr().out.splitlines()]
    assert [*WITH_RAW, *BACKLOGS, "wake", "wake-process"] == names


@pytest.mark.parametrize(
    ("workload", "verdict"),
    [("claim-delayed", "GROWS with the backlog: 2.00"), ("claim-ready", "is flat: 1.00")],
)
def test_claim_cost_that_grows_is_reported(workload, verdict, monkeypatch):
    """An engine is patched so that claiming a job gets slower with each delayed job in the queue.
    The benchmark with a backlog of delayed jobs reports that the cost of a claim grows. The
    benchmark with a backlog of ready jobs, which the patch does not slow, reports a flat cost.
    """
    costs = []

    async def scanning(real, queue, *args):
        costs.append(100 + (await real.stats(queue)).delayed)
        return await real.claim(queue, *args)

    monkeypatch.setattr(_bench_backlog, "time", SimpleNamespace(perf_counter=lambda: sum(costs)))
    measured = _spoiled(primitive("claim", scanning), workload)
    assert verdict in _bench_backlog.verdict(measured.engine)
