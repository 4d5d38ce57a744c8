"""A running worker of release 0.2 and a current one share a database.

Each test runs twice: with the old release as `one` and the current code as `other`, and reversed.
The SQLite runs are repeats, because `test_compat_rolling_deploy_workflows.py` shares that
engine with the latest release.
"""

import uuid

import pytest
from peer_processes import Calls, running_peers, until
from releases import RELEASES

pytestmark = pytest.mark.slow


@pytest.fixture(
    scope="module", params=[pytest.param("sqlite", marks=pytest.mark.repeat), "postgres"]
)
def peers(request):
    """Start an old and a current process on one database, and return them with their directory."""
    with running_peers(request, RELEASES["0.2"], request.param) as started:
        yield started


def test_every_job_runs_once(pair, calls, name):
    """Two workers run each job of two producers once, and both producers get each result."""
    one, other = pair
    for peer in pair:
        peer.serve(name)
    # Twenty jobs that hold their slot need both workers.
    held = [pair[n % 2].put(name, f"held {n}", "hold") for n in range(20)]
    until(lambda: len(calls.all()) == len(held))
    quick = [pair[n % 2].put(name, f"quick {n}") for n in range(20)]
    for n in range(20):
        calls.finish(f"held {n}")
    results = [one.result(name, ref) for ref in held + quick]
    assert results == [other.result(name, ref) for ref in held + quick]
    assert {one.version(), other.version()} == set(results)
    assert 40 == len(calls.labels()) == len(set(calls.labels()))


def test_failure_and_progress(pair, calls, name):
    """One release reads the errors and progress that the other writes."""
    one, other = pair
    other.serve(name)
    failing, holding = one.put(name, "fails", "fail"), one.put(name, "holds", "hold")
    assert "TaskFailed" == one.result(name, failing)
    until(lambda: one.status(name, failing) == ["failed", 1, None, ["Fail: déclined"]])
    until(lambda: one.status(name, holding) == ["running", 1, "holding", []])
    calls.finish("holds")
    assert other.version() == one.result(name, holding)


@pytest.mark.parametrize("unique_until", ["finished", "started"])
def test_unique_key(pair, calls, name, unique_until):
    """A key that one release takes is respected and then freed by the other."""
    one, other = pair
    options = {"unique_key": "ключ", "unique_until": unique_until}
    ref = one.put(name, "first", "hold", **options)
    assert [ref, True] == other.enqueue(name, "duplicate", "return", options)
    other.serve(name)
    until(calls.all)
    second, duplicate = one.enqueue(name, "second", "return", options)
    assert (unique_until == "finished") == duplicate
    calls.finish("first")
    assert other.version() == one.result(name, ref) == one.result(name, second)
    assert other.version() == one.result(name, one.put(name, "third", **options))


def test_once(pair, calls, name):
    """After an attempt on one release has passed `once`, the retry on the other release gets False
    from it.
    """
    one, other = pair
    one.serve(name)
    ref = other.put(name, "job", "retry")
    until(lambda: other.status(name, ref) == ["pending", 1, None, ["Retry: later"]])
    one.serve()
    other.serve(name)
    assert other.run_now(name, ref)
    assert other.version() == one.result(name, ref)
    assert [True, False] == [call["once"] for call in calls.all()]


def test_lock(pair, calls, name):
    """A lock that a job holds on one release blocks jobs on the other, which then run one at a
    time.
    """
    one, other = pair
    one.serve(name)
    other.serve(f"{name} 2")
    other.put(name, "holder", "hold", lock=name)
    until(calls.all)
    waiters = [peer.put(f"{name} 2", "waiter", "hold", lock=name) for peer in pair]
    calls.stay("holder")
    calls.finish("holder")
    calls.stay("holder", "waiter")
    calls.finish("waiter")
    for ref in waiters:
        assert other.version() == one.result(f"{name} 2", ref)
        assert 1 == one.status(f"{name} 2", ref)[1]


def test_lock_waiters_change_workers(pair, calls, name):
    """Jobs that one release left waiting for a lock are run by the other."""
    one, other = pair
    one.serve(name)
    one.put(name, "holder", "hold", lock=name)
    until(calls.all)
    waiter = one.put(name, "waiter", lock=name)
    calls.stay("holder")
    one.serve()
    calls.finish("holder")
    other.serve(name)
    assert other.version() == other.result(name, waiter)


def test_global_concurrency(pair, calls, name):
    """A job that runs on one release counts against the other's limit."""
    one, other = pair
    task = f"capped {name}"
    one.serve(task)
    other.put(task, "first", "hold")
    until(calls.all)
    other.serve(task)
    second = one.put(task, "second")
    calls.stay("first")
    calls.finish("first")
    assert one.result(task, second) in {one.version(), other.version()}
    assert 1 == other.status(task, second)[1]


def test_rate_limit(pair, calls, name):
    """Starts on both releases count against one rate limit."""
    one, other = pair
    task = f"metered {name}"
    for peer in pair:
        peer.serve(task)
        assert peer.version() == peer.result(task, peer.put(task, "allowed"))
        peer.serve()
    for peer in (one, other):
        peer.serve(task)
        peer.put(task, "over the rate")
    calls.stay("allowed", "allowed")


def test_periodic(pair, calls, name):
    """Each occurrence of a periodic task runs once while one release hands over to the other."""
    one, other = pair
    task = f"periodic {name}"
    for peer, tasks, count in ((one, [task], 1), (other, [task], 3), (one, [], 5)):
        peer.serve(*tasks)
        until(lambda count=count: len(calls.all()) >= count)
    # A stop may interrupt a call, which then runs again; a second job would repeat the effect.
    times = sorted(int(call["label"]) for call in calls.all() if call["once"])
    assert len(times) == len(set(times))
    wanted = {str(time) for time in range(times[0], times[-1] + 1)}
    until(lambda: wanted <= set(calls.labels()))
    assert all(task in {each["name"] for each in peer.fleet("periodic")} for peer in pair)


def test_pause(pair, calls, name):
    """One release pauses and resumes the other's worker."""
    one, other = pair
    assert one.fleet("pause", name)
    other.serve(name)
    ref = one.put(name, "job")
    assert name in other.fleet("paused")
    calls.stay()
    assert one.fleet("resume", name)
    assert other.version() == one.result(name, ref)


def test_cancellation(pair, calls, name):
    """One release cancels a waiting job, and a job that runs on the other."""
    one, other = pair
    other.serve(name)
    refs = other.put(name, "running", "hold"), other.put(name, "waiting", delay=600)
    until(calls.all)
    for ref in refs:
        assert one.cancel(name, ref)
        assert "TaskCancelled" == one.result(name, ref) == other.result(name, ref)
    assert ["running"] == calls.labels()


def test_reports(pair, calls, name):
    """One release lists the other's worker, running jobs and history."""
    one, other = pair
    other.serve(name)
    one.result(name, one.put(name, "done"))
    one.put(name, "running", "hold")

    def listed():
        workers = [w for w in one.fleet("workers") if name in [q["name"] for q in w["queues"]]]
        return [job["queue"] for worker in workers for job in worker["jobs"]] == [name]

    until(listed)
    until(lambda: sum(point["succeeded"] for point in one.fleet("history", name)) == 1)
    calls.finish("running")


def test_an_old_worker_runs_sent_and_scheduled_jobs(peers):
    """A worker of 0.2 runs jobs from `app.send` and from a task schedule, which only a current
    worker fires.
    """
    old, current, directory = peers
    calls, task = Calls(directory), f"plain {uuid.uuid4()}"
    try:
        current.schedule(task, "scheduled")
        old.serve(task)
        assert current.result(task, current.send(task, "sent")) == "0.2.0"
        calls.stay("sent")
        current.serve(f"other {task}")
        until(lambda: "scheduled" in calls.labels())
        assert current.schedule(task, None)
    finally:
        old.serve()
        current.serve()
