"""The events of the table's columns. Each function plays a scene, and checks that the event struck.

A scene that needs no claim to expire has long claims, so that a busy machine cannot lose one.
"""

import signal
import time

from guarantees.hosts import PATIENCE_S, wait_until_empty
from guarantees.mechanisms import Measure

SHORT_CLAIM_S = 6
DEPLOY_CLAIM_S = 15
"""A shutdown takes 6 seconds. It must end before the claims expire, or they would be lost."""
LONG_CLAIM_S = 300
TIMEOUT_S = 4


def exception(scene):
    """Make every probe raise."""
    scene.prepare(claim=LONG_CLAIM_S)
    scene.start_first()
    scene.start_second()
    scene.watch_for_overlaps()
    scene.journal.signal("raise")
    scene.wait_for_entries("end", scene.probes)
    assert {"RuntimeError"} == _first_errors(scene, scene.probes)


def timeout(scene, *, is_supervised=False):
    """Hold every probe past its time limit, and past the claim that it had then."""
    scene.prepare(claim=SHORT_CLAIM_S, timeout=TIMEOUT_S, is_supervised=is_supervised)
    scene.start_first()
    scene.start_second()
    _wait_for_retry(scene)
    last_start = max(hold["at"] for (hold,) in scene.journal.read("hold").values())
    time.sleep(max(0, last_start + TIMEOUT_S + SHORT_CLAIM_S - time.time()))
    scene.watch_for_overlaps()
    _wait_for_cancellations(scene)
    wait_until_empty("Celery's time limit", lambda: "Hard time limit" not in scene.logs())


def deploy(scene, *, is_supervised=False):
    """Send SIGTERM to the first host, and let the grace period end."""
    scene.probes = scene.select(delays_exit=[False])  # `stuck_deploy` checks the others.
    scene.prepare(claim=DEPLOY_CLAIM_S, is_supervised=is_supervised)
    scene.start_first()
    scene.start_second()
    scene.first.terminate()
    assert scene.first.processes["alkstore"].wait(PATIENCE_S) == 0
    scene.first.kill("celery")  # It would wait for its task for ever.
    _wait_for_retry(scene)


def stuck_deploy(scene):
    """Deploy while some probes keep the first worker from exiting, and check only those."""
    scene.prepare(claim=DEPLOY_CLAIM_S)
    scene.start_first()
    scene.start_second()
    scene.first.terminate()
    _wait_for_retry(scene)
    scene.watch_for_overlaps()
    assert scene.first.processes["alkstore"].poll() is None
    # A note on the page says that the worker's `def` jobs then lose their claims too.
    assert scene.journal.read("start")["task.def"][1]["overlaps"]
    scene.release(scene.probes)
    assert scene.first.processes["alkstore"].wait(PATIENCE_S) == 0
    scene.probes = scene.select(delays_exit=[True])


def crash(scene):
    """Kill the first host."""
    scene.prepare(claim=SHORT_CLAIM_S)
    scene.start_first()
    scene.start_second()
    assert not scene.journal.read("end")
    for role in ("alkstore", "celery"):
        scene.first.kill(role)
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
    scene.first.thaw()


def blocked_loop(scene):
    """Block the first worker's event loop until the second has taken over."""
    scene.prepare(claim=SHORT_CLAIM_S)
    scene.start_first()
    scene.start_second()
    assert not scene.journal.read("end")
    scene.journal.signal("block-first")
    _wait_for_retry(scene)
    scene.watch_for_overlaps()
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


def _wait_for_retry(scene):
    """Wait until ordinary tasks have started again, which a `def` task is the last to do."""
    scene.wait_for_entries("start", scene.select(mechanism=["task"]), count=2)


def _wait_for_cancellations(scene):
    coroutines = scene.select(is_cancellable=[True])
    scene.wait_for_entries("end", coroutines)
    assert {"CancelledError"} == _first_errors(scene, coroutines)


def _first_errors(scene, probes):
    """Return the names of the exceptions with which the probes' first runs have ended."""
    ends = scene.journal.read("end")
    return {ends[probe.name][0]["error"] for probe in probes}
