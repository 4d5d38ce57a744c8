"""Run the simulator on fixed seeds and scenarios, in a subprocess because it
replaces the clocks.
"""

import importlib
import inspect
import os
import re
import subprocess
import sys
import textwrap
from pathlib import Path

import pytest

pytestmark = [pytest.mark.slow, pytest.mark.preloaded]

EPISODES = "--always at_most_once last_cancels executor_calls late_threads second_tries"


def simulate(*arguments, module="simulator", status=0, **environment):
    """Run the simulator, and return what it printed."""
    done = subprocess.run(
        [sys.executable, "-m", module, *map(str, arguments)],
        cwd=Path(__file__).parent,
        env=os.environ | {"PYTHONHASHSEED": "0", **environment},
        capture_output=True,
        text=True,
        check=False,
    )
    assert done.returncode == status, done.stdout + done.stderr
    return done.stdout


def catch_planted_bugs(name):
    """Plant each bug of a module of the simulator, and check that a seed catches it."""
    module = f"simulator.{name}"
    bugs = importlib.import_module(module).BUGS
    assert simulate(module=module).count("catches the bug") == len(bugs)


@pytest.mark.timeout(600)
@pytest.mark.parametrize(
    ("engine", "seed", "count", "flags"),
    [
        ("mem", 200, 8, ""),
        ("mem", 0, 15, "--branches"),
        ("mem", 100, 12, "--branches --always strict"),
        ("mem", 200, 8, "--branches --always switch"),
        ("mem", 300, 12, "--branches --always asyncio"),
        ("mem", 0, 7, "--holds"),
        ("mem", 40, 4, "--consumers"),
        ("mem", 2, 1, "--consumers"),  # A worker commits late, during a move.
        ("mem", 0, 3, "--always at_most_once --failovers"),
        ("mem", 2, 4, "--conversations --always last_cancels"),
        ("mem", 116, 1, "--always last_cancels"),  # A job dies in a worker that is stopping.
        ("mem", 482, 1, "--failovers --bursts --always groups"),  # A worker claims a job thrice.
        ("mem", 24, 3, "--always late_threads blocked_loops"),
        ("mem", 0, 3, "--always batches --failovers"),
        ("mem", 15, 2, "--consumers --always blocked_loops"),
        ("sqlite", 0, 1, EPISODES),
        pytest.param("postgres", 0, 1, EPISODES, marks=pytest.mark.repeat),
        *(
            pytest.param("mem", 20, 20, flags, marks=pytest.mark.repeat)
            for flags in (
                "--always at_most_once executor_calls",
                "--always last_cancels",
                "--always late_threads blocked_loops",
            )
        ),
        pytest.param("mem", 8, 33, "--holds", marks=pytest.mark.repeat),
        ("sqlite", 50, 3, "--holds"),
        ("postgres", 60, 3, "--holds"),
        ("mem", 8, 5, "--conversations"),
        ("sqlite", 100, 2, "--conversations"),
        ("postgres", 110, 2, "--conversations"),
        *(  # This seed repeats its requests, also to a dead job.
            (engine, 618, 1, "--conversations") for engine in ("mem", "postgres")
        ),
        *(
            pytest.param(*seeds, "--conversations", marks=pytest.mark.repeat)
            for seeds in [("mem", 13, 67), ("sqlite", 102, 6), ("postgres", 112, 6)]
        ),
        pytest.param("mem", 240, 30, "", marks=pytest.mark.repeat),
        ("mem", 34, 3, "--bursts"),
        ("mem", 17, 6, "--bursts --always groups"),
        pytest.param("mem", 15, 70, "--branches", marks=pytest.mark.repeat),
        ("mem", 0, 6, "--replacing"),
        ("postgres", 0, 2, "--replacing"),
        ("sqlite", 224, 2, ""),
        pytest.param("sqlite", 226, 6, "", marks=pytest.mark.repeat),
        ("postgres", 236, 4, ""),
        pytest.param("postgres", 240, 4, "", marks=pytest.mark.repeat),
    ],
)
def test_generated_scenarios_keep_the_documented_guarantees(engine, seed, count, flags, request):
    """The simulator generates random applications from fixed seeds, and runs them under faults such
    as killed workers and database outages. In every scenario, alkstore's documented guarantees
    hold, such as that no job is lost.
    """
    server = request.getfixturevalue("server_url") if engine == "postgres" else ""
    arguments = (
        "--engine",
        engine,
        "--seed",
        seed,
        "--count",
        count,
        "--no-shrink",
        *flags.split(),
    )
    assert f"{count} of {count}" in simulate(*arguments, ALKSTORE_TEST_POSTGRES=server)


@pytest.mark.parametrize(
    "module",
    ["consumers.planted", "conversations.planted", "planted_attempts", "planted_failovers"],
)
def test_planted_bugs_fit_the_source(module):
    """Each planted bug replaces text that its function still has. The release tests plant them."""
    for *_, function, old, _ in importlib.import_module(f"simulator.{module}").BUGS:
        assert old in textwrap.dedent(inspect.getsource(function)), function


@pytest.mark.repeat
@pytest.mark.timeout(600)
def test_planted_bugs_are_caught():
    """Bugs are planted that lose, repeat or reorder messages, show an older value, miss a job in a
    hand-over, get a clean-up wrong or start it at the wrong time, let a chain outlive its cancel,
    reorder a group, give a repeated request another job, replace a dead job, or misreport what a
    deploy leaves behind. For each, a seed fails with the bug and not without it.
    """
    catch_planted_bugs("conversations.planted")


@pytest.mark.repeat
@pytest.mark.timeout(1200)
def test_planted_attempt_bugs_are_caught():
    """Bugs are planted that start a job with `at_most_once` twice or kill it unstarted, let a death
    win over an accepted cancel, let a job or event overlap itself, drop a late success, start a job
    or step with one attempt twice, or retry an event after its `save_offset_tx` has committed. For
    each, a seed fails with the bug and not without it.
    """
    catch_planted_bugs("planted_attempts")


def test_resumed_branch_does_not_store_an_older_value_of_its_sibling(tmp_path):
    """A deploy adds calls of `publish`, and a worker is killed during a step in a race. That step
    resumes before its sibling has been replayed. The published value does not go back.
    """
    publishing = [{"do": "publish", "repeats_in": 2, "name": 4}, {"do": "sleep", "name": 6}]
    inner = {"do": "race", "branches": [publishing], "name": 10}
    step = {"do": "step", "takes": 1, "name": 11}
    body = [
        {"do": "race", "branches": [[inner], [step]], "name": 14},
        {"do": "receive", "target": "b", "name": 29},
    ]
    events = [
        {"do": "begin", "job": "j0"},
        {"do": "send", "job": "j0", "target": "b", "moment": "end"},
        {"do": "copy"},
        {"do": "send", "after": 0.3, "job": "j1", "target": "a"},
        {"do": "deploy", "version": 2},
        {"do": "trap", "when": "after", "effect": "kill"},
        {"do": "trap", "after": 0.05, "when": "after"},
        {"do": "cancel", "job": "j0", "how": "parent", "moment": "step", "loses": "kill"},
    ]
    tasks = {"talk": {"body": body, "times": 3, "options": {"visibility_timeout": 6}}}
    (path := tmp_path / "scenario.py").write_text(
        repr({"seed": 406, "tasks": tasks, "events": events})
    )
    assert "1 of 1" in simulate("--replay", path, "--no-shrink")


KINDS = {
    "": 3,
    "--always logs": 2,
    "--bursts": 2,
    "--replacing": 4,
    "--branches": 10,
    "--holds": 3,
    "--conversations": 3,
    "--consumers": 3,
}
"""The options for each kind of scenario, and how many seeds take about two seconds."""


@pytest.mark.timeout(600)
@pytest.mark.parametrize("scale", [1, pytest.param(10, marks=pytest.mark.repeat)])
@pytest.mark.parametrize("kind", KINDS)
def test_guarantees_hold_when_a_failover_loses_commits(kind, scale):
    """In each kind of scenario, the database loses its last commits while the workers live on. The
    documented guarantees hold for the history that survives.
    """
    seeds = ("--seed", 10 * scale, "--count", KINDS[kind] * scale)
    log = simulate("--failovers", *kind.split(), *seeds, "--no-shrink", "--verbose")
    assert "the standby falls behind" in log


@pytest.mark.timeout(600)
@pytest.mark.parametrize(
    ("kind", "scale"),
    [("--branches", 1), *(pytest.param(kind, 4, marks=pytest.mark.repeat) for kind in KINDS)],
)
def test_failover_without_a_loss_repeats_nothing(kind, scale):
    """The database begins new epochs, but keeps every commit. No job starts over because of it."""
    seeds = ("--seed", 10 * scale, "--count", KINDS[kind] * scale)
    simulate("--restarts", *kind.split(), *seeds, "--no-shrink")


@pytest.mark.repeat
@pytest.mark.timeout(600)
def test_planted_failover_bugs_are_caught():
    """Bugs are planted that skip the check for lost commits, repeat a job after a harmless restart,
    give a job the wrong outcome after a loss, or advance a group by lost commits. For each, a seed
    fails with the bug and not without it.
    """
    catch_planted_bugs("planted_failovers")


def test_blocked_consumer_can_be_skipped_after_a_failover_lost_its_offset():
    """In this seed, a failover loses the offset that a consumer has saved before a failing event.
    The operator can still skip that event.
    """
    simulate("--failovers", "--consumers", "--seed", 1082, "--no-shrink")


def test_transfer_loses_its_debit_only_without_the_check(tmp_path):
    """A failover loses a job's first `once` before the job reaches its second. The job starts over.
    With `Basis.verify` removed, it commits only the second, and the simulator reports that.
    """
    work = {"do": "work", "name": "work2", "takes": 3}
    body = [{"do": "once", "name": "once1"}, work, {"do": "once", "name": "once3"}]
    events = [
        {"do": "failover", "writes": 1, "loses": 1},
        {"do": "enqueue", "job": "j0", "task": "t0"},
    ]
    scenario = {"seed": 1, "brief": True, "tasks": {"t0": {"body": body}}, "events": events}
    (path := tmp_path / "scenario.py").write_text(repr(scenario))
    assert "logs job.commits_lost" in simulate("--replay", path, "--no-shrink", "--verbose")
    log = simulate("--replay", path, "--no-shrink", "--unverified", status=1)
    assert "once3 of job j0 of t0 committed after a lost commit" in log


def test_heartbeat_renews_the_claim_that_replaces_a_lost_one(tmp_path):
    """A failover loses both claims of a job whose second attempt is running, and the same worker
    claims it again. The worker renews the new claim, although its attempt is the lower one.
    """
    tasks = {"t0": {"body": [{"do": "work", "name": "work1", "takes": 20, "fails": "once"}]}}
    enqueue = {"do": "enqueue", "job": "j0", "task": "t0", "options": {"delay": 1}}
    events = [enqueue, {"do": "failover", "loses": 1, "lag": 25}]
    scenario = {"seed": 1, "brief": True, "tasks": tasks, "events": events}
    (path := tmp_path / "scenario.py").write_text(repr(scenario))
    assert simulate("--replay", path, "--no-shrink", "--verbose").count("logs job.lost") == 1


def test_job_that_ends_after_a_failover_lost_its_claim_keeps_its_turn(tmp_path):
    """A failover loses the progress of a group while its fifth job runs. That run ends while the
    earlier jobs are repeated. The group does not pass over the fifth job.
    """
    tasks = {"t0": {"body": [{"do": "work", "name": "work1", "takes": 0.2}]}}
    job = {"task": "t0", "options": {"group": "g1"}}
    parts = [job | {"count": 4}, job | {"takes": 1.6}, job | {"count": 3}]
    events = [{"do": "burst", "parts": parts}, {"do": "failover", "loses": 1, "lag": 0.9}]
    scenario = {"seed": 1, "brief": True, "tasks": tasks, "events": events}
    (path := tmp_path / "scenario.py").write_text(repr(scenario))
    log = simulate("--replay", path, "--no-shrink", "--verbose")
    assert re.findall(r"job b(\d) of t0 starts", log) == [*"01234", *"01234567"]


@pytest.mark.parametrize("takes", [2.5, 7])
def test_step_that_lost_a_race_still_counts_towards_global_concurrency(takes, tmp_path):
    """A simulated workflow with `global_concurrency=1` races two branches. The losing branch is a
    `def` step, whose thread cannot be stopped and outlasts the job's timeout. A second job of that
    workflow does not start until that thread has ended.
    """
    step = {"do": "step", "name": "step1", "takes": takes, "plain": True}
    rival = {"do": "step", "name": "step3"}
    race = {"do": "fork", "name": "fork2", "style": "race", "branches": [[step], [rival]]}
    scenario = {
        "seed": 1,
        "tasks": {"t0": {"options": {"global_concurrency": 1, "timeout": 2}, "body": [race]}},
        "events": [{"do": "enqueue", "job": job, "task": "t0"} for job in ("j0", "j1")],
    }
    (path := tmp_path / "scenario.py").write_text(repr(scenario))
    assert "1 of 1" in simulate("--replay", path, "--no-shrink")


def test_job_released_at_shutdown_counts_once_in_a_group_rate(tmp_path):
    """In the simulator, a job group has a rate limit of two starts in three seconds. A stopping
    worker has claimed one of the group's jobs and releases it unstarted, and another worker runs
    it. That job counts as one start, not two, so a second job of the group does not have to wait.
    """
    options = {"group": "g1", "group_rate_limit": "2/3s"}
    enqueue = {"do": "enqueue", "task": "t0", "options": options}
    events = [{**enqueue, "job": "j0"}, {"do": "deploy"}, {**enqueue, "job": "j1", "after": 1}]
    scenario = {"seed": 447832803, "tasks": {"t0": {}}, "events": events}
    (path := tmp_path / "scenario.py").write_text(repr(scenario))
    assert "worker 1 has not started job j0" in simulate(
        "--replay", path, "--no-shrink", "--verbose"
    )


def test_idle_worker_runs_jobs_from_a_crash_one_at_a_time(tmp_path):
    """In the simulator, a worker is killed while it runs two jobs, and a new worker starts. Either
    job may have caused the crash, so the new worker runs each of them alone. It starts the first
    job straight away, instead of putting it back in the queue.
    """
    work = {"do": "work", "name": "work1", "takes": 1}
    task = {"options": {"max_attempts": 2, "visibility_timeout": 6}, "body": [work]}
    events = [{"do": "enqueue", "job": job, "task": "t0"} for job in ("j0", "j1")]
    events += [{"do": "kill", "after": 0.5}, {"do": "start"}]
    scenario = {"seed": 1, "brief": True, "tasks": {"t0": task}, "events": events}
    (path := tmp_path / "scenario.py").write_text(repr(scenario))
    log = simulate("--replay", path, "--no-shrink", "--verbose")
    assert log.count("runs in isolation") == 2
    assert "has not started job j0" not in log


def test_job_suspended_by_old_code_finishes_after_a_deploy(tmp_path):
    """In the simulator, a deploy removes a workflow's wait for a signal. An old worker, which is
    missing from the list of live workers after a database outage, still runs the old code and
    suspends a job at that wait. After the old worker is killed, a new worker finishes the job
    although no signal is sent.
    """
    events = [
        {"do": "outage", "kind": "read_only", "seconds": 2},
        {"do": "deploy", "after": 1, "overlap": 12, "ending": "kill"},
        {"do": "freeze", "after": 7, "worker": 1, "seconds": 2},
        {"do": "enqueue", "job": "j0", "task": "t0"},
    ]
    task = {"body": [{"do": "wait", "name": "wait1", "only": 1}]}
    scenario = {"seed": 1, "brief": True, "tasks": {"t0": task}, "events": events}
    (path := tmp_path / "scenario.py").write_text(repr(scenario))
    log = simulate("--replay", path, "--no-shrink", "--verbose")
    assert "worker 1: job j0 of t0 suspended" in log
    assert "worker 2: job j0 of t0 returned" in log


def test_workflow_held_after_a_crash_has_the_holds_reason_as_its_error(tmp_path):
    """In the simulator, a worker is killed while it runs a workflow. On the second attempt, the
    workflow breaks one of the rules for workflow code, so its job is held (left pending until the
    code is fixed). The job's last error then describes the broken rule, and not the earlier crash.
    """
    step = {"do": "step", "name": "n1", "work": "w1", "takes": 1}
    releases = [{"body": [step, {"do": "violation", "name": "n2", "how": "sleep"}]}]
    tasks = {"flow": {"options": {"visibility_timeout": 6}}, "child": {}}
    events = [{"do": "enqueue", "job": "j0", "task": "flow"}, {"do": "kill", "after": 0.5}]
    scenario = {"seed": 1, "tasks": tasks, "releases": releases, "events": events}
    (path := tmp_path / "scenario.py").write_text(repr(scenario))
    log = simulate("--replay", path, "--no-shrink", "--verbose")
    assert "starts release 1, attempt 2" in log
    assert "logs workflow.held" in log


def test_sender_that_cannot_see_the_deadline_is_heard(tmp_path, server_url):
    """A simulated workflow reaches a wait with `timeout=0` while its signal is in an open
    transaction. In a second scenario, the worker freezes before it has saved a deadline, and the
    signal comes too late. Each sender is told true, so each wait gets the value.
    """
    step = {"do": "step", "name": "step1", "takes": 0.1}
    signal = {"do": "signal", "job": "j0", "signal": "wait1"}
    freeze = {"do": "trap", "tag": "release", "effect": "freeze", "seconds": 4}
    for timeout, events in [
        (0, [signal | {"after": 0.05, "tx": "commit", "hold": 1}]),
        (1, [freeze, signal | {"after": 3}]),
    ]:
        tasks = {"t0": {"body": [step, {"do": "wait", "name": "wait1", "timeout": timeout}]}}
        events.insert(0, {"do": "enqueue", "job": "j0", "task": "t0"})
        scenario = {"seed": 1, "brief": True, "tasks": tasks, "events": events}
        (tmp_path / f"{timeout}.py").write_text(repr(scenario))
    arguments = ("--engine", "postgres", "--no-shrink", "--keep-going", "--verbose", "--replay")
    log = simulate(*arguments, *tmp_path.glob("*.py"), ALKSTORE_TEST_POSTGRES=server_url)
    assert log.count("-> True") == 2


def outage_scenarios():
    """Yield an outage of each kind that begins at a `Snooze`, and long ones during a backlog."""
    work = {"do": "work", "name": "work1", "takes": 0.1}
    tasks = {"t0": {"body": [work | {"fails": "once", "error": "snooze"}]}}
    faults = [{"kind": kind} for kind in ("refused", "read_only", "full", "lost")]
    for fault in [*faults, {"when": "after"}]:
        trap = {"do": "trap", "tag": "release", "effect": "outage", **fault}
        enqueue = {"do": "enqueue", "job": "j0", "task": "t0"}
        yield {"tasks": tasks, "events": [trap, enqueue, {"do": "wait", "after": 1}]}
    for kind, seconds in (("full", 4), ("refused", 14)):
        backlog = {"do": "burst", "parts": [{"task": "t0", "count": 16}]}
        outage = {"do": "outage", "kind": kind, "seconds": seconds, "after": 0.05}
        yield {"tasks": {"t0": {"body": [work]}}, "events": [backlog, outage]}


def prefetch_scenarios():
    """Yield backlogs whose prefetched jobs get duplicates, approach a limit or are released."""
    body = [{"do": "work", "name": "work1", "takes": 0.005}]
    tasks = {
        "quick": {"options": {"queue": "bulk"}, "body": body},
        "near": {"options": {"queue": "bulk", "rate_limit": "12/3s"}, "body": body},
    }
    quick, near = {"task": "quick"}, {"task": "near"}
    unique = quick | {"options": {"unique_key": "u", "unique_until": "started"}}
    locked = [each | {"options": {"lock": "l1"}} for each in (near, quick)]
    pause = [{"do": "wait", "prefetched": "lock"}, {"do": "pause", "target": "near", "after": 0.05}]
    last = quick | {"options": {"max_attempts": 1}}
    for parts, events in [
        ([unique, near | {"count": 13}], [{"do": "repeat", "prefetched": "unique_until"}]),
        ([quick | {"takes": 0.6, "count": 2}, *locked, near | {"count": 11}], pause),
        ([last, quick | {"count": 20}], []),
    ]:
        backlog = {"do": "burst", "parts": [near, quick | {"count": 55}, *parts]}
        yield {"tasks": tasks, "events": [backlog, *events]}


def test_outages_and_released_prefetched_jobs_use_no_attempt(tmp_path):
    """In the simulator, workers lose their database for a while, or return jobs that they claimed
    in advance and never started. Neither event uses up an attempt: no job ever starts as attempt 2.
    """
    for n, scenario in enumerate([*outage_scenarios(), *prefetch_scenarios()]):
        settings = {"seed": n, "brief": True, "concurrency": 2, "latency": 0.002}
        (tmp_path / f"{n}.py").write_text(repr(settings | scenario))
    log = simulate("--replay", *sorted(tmp_path.glob("*.py")), "--no-shrink", "--verbose")
    assert "of near: release" in log
    assert "starts, attempt 2" not in log


def test_shared_limit_holds_when_a_job_moves_between_workers():
    """The simulator runs many jobs under a concurrency limit that all workers share. Sometimes one
    worker reserves a place under that limit for a job, but a different worker ends up running the
    job. The limit is still never exceeded.
    """
    log = simulate("--bursts", "--seed", 7, "--no-shrink", "--verbose")
    assert "another worker has admitted" in log


@pytest.mark.timeout(600)
def test_same_seeds_give_the_same_simulation_log():
    """Two runs of the simulator with the same seeds print the same log."""
    arguments = ("--seed", 100, "--count", 3, "--verbose", "--no-shrink")
    first, second = (simulate(*arguments).splitlines()[:-1] for _ in range(2))
    assert first == second


@pytest.mark.repeat
def test_log_of_a_job_with_many_runs_stays_within_its_limits(tmp_path):
    """Two simulated workflows log in more runs, or more bytes, than a job keeps. Generated ones are
    rarely that long. Each keeps its first and last run, and stays within the limits.
    """
    for logs, times in (("brief", 55), ("chatty", 8)):
        loop = {"do": "loop", "name": "loop2", "times": times}
        loop["body"] = [{"do": "sleep", "name": "sleep1"}]
        task = {"options": {"keep_logs": True}, "logs": logs, "strict": [1, 2], "body": [loop]}
        events = [{"do": "enqueue", "job": "j0", "task": "t0"}]
        scenario = {"seed": 1, "brief": True, "tasks": {"t0": task}, "events": events}
        (tmp_path / f"{logs}.py").write_text(repr(scenario))
    assert "2 of 2" in simulate("--replay", *tmp_path.glob("*.py"), "--no-shrink")
