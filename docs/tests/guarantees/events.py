"""The events of the table's columns. Each function plays a scene, and checks that the event struck.

A scene that needs no claim to expire has long claims, so that a busy machine cannot lose one.
"""

import os
import signal
import time

from guarantees.hosts import PATIENCE_S, wait_until_empty
from guarantees.mechanisms import Measure

SHORT_CLAIM_S = 6
LONG_CLAIM_S = 300
TIMEOUT_S = 4
SHUTDOWN_S = 6
"""How long a worker takes to stop, and to leave its threads behind."""

AFTER_LATE_RETURN = {
    Measure.CALLS: ("succeeded", "not again"),  # Handlers and consumers have no status.
    Measure.WRITES: ("once", "once, without a retry"),
    Measure.EXCLUSION: ("apart, without a retry",),
}
"""The words for a function that outlasts its timeout, but returns before anything stops it."""


def exception(scene):
    """Make every probe raise."""
    scene.prepare(claim=LONG_CLAIM_S)
    scene.start_first()
    scene.start_second()
    scene.watch_for_overlaps()
    scene.journal.signal("raise")
    _wait_for_first_runs(scene, scene.probes, "RuntimeError")


def timeout(scene):
    """Hold every probe past its time limit, until the supervisor has ended the hung ones."""
    _time_out(scene)
    _wait_for_retry(scene)
    scene.expect(
        scene.select(mechanism=["save_offset"], style=["def"]), "not again"
    )  # See its note.


def timeout_without_supervisor(scene):
    """Hold every probe past its time limit and past the claim that it had then, and let it end."""
    _time_out(scene)
    _outlast_claims(scene)
    for probe in scene.select(returns_late=[True]):
        scene.expect([probe], *AFTER_LATE_RETURN.get(probe.measure, scene.expected[probe]))


def deploy(scene):
    """Send SIGTERM to the first host, and let the grace period end."""
    scene.probes = scene.select(delays_exit=[False])  # `stuck_deploy` has the others too.
    _begin_deploy(scene, LONG_CLAIM_S if scene.is_supervised else SHORT_CLAIM_S)
    assert scene.first.processes["alkstore"].wait(PATIENCE_S) == 0
    _wait_for_retry(scene)


def stuck_deploy(scene):
    """Deploy while some probes keep their process from exiting for longer than a claim."""
    _begin_deploy(scene, SHORT_CLAIM_S)
    if scene.is_supervised:
        assert scene.first.processes["alkstore"].wait(PATIENCE_S) == 0
    else:
        time.sleep(SHUTDOWN_S)
        _outlast_claims(scene)
        assert scene.first.processes["alkstore"].poll() is None
        scene.first.kill("alkstore")  # As a service manager would.
    _wait_for_retry(scene)


def crash(scene):
    """Kill the first host."""
    scene.prepare(claim=SHORT_CLAIM_S)
    scene.start_first()
    scene.start_second()
    assert not scene.journal.read("end")
    for role in ("alkstore", "celery"):
        scene.first.kill(role)
    _wait_for_retry(scene)


def crash_of_child(scene):
    """Kill the process that runs the first host's probes, and leave its jobs to its supervisor."""
    scene.prepare(claim=LONG_CLAIM_S)
    scene.start_first()
    scene.start_second()
    os.kill(scene.journal.read("hold")["task.def"][0]["pid"], signal.SIGKILL)
    scene.first.kill("celery")
    _wait_for_retry(scene)


def lost_claim(scene):
    """Freeze the first host until the second has taken over, and then let it continue."""
    scene.prepare(claim=SHORT_CLAIM_S)
    scene.start_first()
    scene.start_second()
    assert not scene.journal.read("end")
    scene.database.freeze(scene.first)
    _wait_for_retry(scene)
    scene.watch_for_overlaps()
    mechanisms = ["one_attempt", "one_attempt_workflow", "one_attempt_backend"]
    late = scene.select(mechanism=mechanisms, returns_late=[True])

    def remaining():
        states = scene.states()
        return [probe.name for probe in late if states[probe.name] != {"failed"}]

    # As a note says, these are dead only until their functions return.
    wait_until_empty("the jobs with one attempt to die", remaining)
    scene.expect(late, "succeeded")
    scene.first.thaw()
    _wait_for_cancellations(scene)


def blocked_loop(scene):
    """Block the first worker's event loop for longer than a claim."""
    scene.prepare(claim=SHORT_CLAIM_S)
    scene.start_first()
    scene.start_second()
    assert not scene.journal.read("end")
    scene.journal.signal("block-first")
    wait_until_empty("the loop to block", lambda: not scene.journal.read("blocked"))
    _outlast_claims(scene)
    scene.journal.signal("unblock-first")


def outage(scene, server):
    """Stop the server until every claim has expired."""
    scene.prepare(claim=SHORT_CLAIM_S)
    scene.start_first()
    scene.start_second()
    assert not scene.journal.read("end")
    server.stop()
    time.sleep(SHORT_CLAIM_S + 1)
    _wait_for_cancellations(scene)
    server.start()
    _wait_for_retry(scene)
    scene.watch_for_overlaps()


def lost_commits(scene, failover):
    """Lose every commit since the probes were enqueued, while the first host survives."""
    scene.prepare(claim=LONG_CLAIM_S)
    failover.cut()
    scene.start_first()
    # These jobs end, so that their deaths and cancels are among the lost commits.
    ending = scene.select(measure=[Measure.FOLLOW_UPS])
    scene.release(ending)
    scene.wait_for_entries("follow-up", ending)
    assert scene.database.query("SELECT * FROM ledger")
    # The pause decides a race, so that the second host reconnects first. No claim expires in it.
    scene.first.freeze()
    _fail_over(failover)
    assert not scene.database.query("SELECT * FROM ledger")
    scene.start_second()
    _wait_for_retry(scene)
    scene.watch_for_overlaps()
    scene.first.thaw()


def _fail_over(failover):
    """Lose the commits, and bring a server up at the address of the old one, as a proxy would."""
    port = failover.primary.port
    failover.fail()
    failover.recover()
    if (server := failover.primary).port != port:
        server.stop(signal.SIGINT)
        server.port = port
        server.start()


def _outlast_claims(scene):
    """Wait until the second host would have taken over any claim that is no longer renewed."""
    time.sleep(SHORT_CLAIM_S)
    scene.watch_for_overlaps()


def _time_out(scene):
    scene.prepare(claim=SHORT_CLAIM_S, timeout=TIMEOUT_S)
    scene.start_first()
    scene.start_second()
    _wait_for_cancellations(scene)
    wait_until_empty("Celery's time limit", lambda: "Hard time limit" not in scene.logs())


def _begin_deploy(scene, claim):
    scene.prepare(claim=claim)
    scene.start_first()
    scene.start_second()
    scene.first.terminate()
    _wait_for_cancellations(scene)
    scene.first.kill("celery")  # It would wait for its task for ever.
    # As a note says, a later run can replace the interrupted one.
    scene.expect(scene.select(mechanism=["schedule"]), "apart", "apart, without a retry")


def _wait_for_retry(scene):
    """Wait until ordinary tasks have started again, which a `def` task is the last to do."""
    scene.wait_for_entries("start", scene.select(mechanism=["task"]), count=2)


def _wait_for_cancellations(scene):
    _wait_for_first_runs(scene, scene.select(is_cancellable=[True]), "CancelledError")


def _wait_for_first_runs(scene, probes, error):
    """Wait until the first run of each probe has ended, and check the name of its exception."""
    holds, errors = scene.journal.read("hold"), {}

    def remaining():
        for name, ends in scene.journal.read("end").items():
            for end in ends:
                if end["pid"] == holds[name][0]["pid"]:
                    errors.setdefault(name, end["error"])
        return [probe.name for probe in probes if probe.name not in errors]

    wait_until_empty("the first runs to end", remaining)
    assert {probe.name: errors[probe.name] for probe in probes if errors[probe.name] != error} == {}
