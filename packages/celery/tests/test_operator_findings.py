"""Celery tasks that keep failing or hang have a finding, as alkstore's own tasks do."""

import json

import pytest
from celery_rig import start, until

from alkstore_core.sync import SyncFleet

pytestmark = [pytest.mark.slow, pytest.mark.preloaded("celery")]


def test_failing_and_hung_tasks_are_reported_until_they_recover(shop, command, monkeypatch):
    """`Fleet` and `doctor` name a failing task with its error, and the job of a hung
    one. Neither is reported once the first succeeds again and the second has ended.
    """
    monkeypatch.setattr("alkstore_core.fleet._checks.running.PROGRESS_LAG_S", 0)
    fleet = SyncFleet(shop.store)

    def findings():
        return {each.code: each for each in fleet.findings(max_age=1) if not each.is_minor}

    def is_warned():
        shop.send("add", 1, "one")
        found = findings()
        has_both = found.keys() == {"queue.failing", "job.slow"}
        return has_both and found["queue.failing"].severity == "warning" and found

    def has_recovered():
        for _ in range(5):
            shop.send("add", 1, 1)
        return findings().keys() <= {"queue.dying"}  # That ends a minute after the last death.

    shop.send("hold", "export")
    start(shop, "threads", "--without-mingle")
    until(lambda: shop.runs("export"))
    (job,) = shop.queue.jobs()
    found = until(is_warned)
    failing, slow = found["queue.failing"], found["job.slow"]
    assert ("add", "hold", "info") == (failing.subject.label, slow.subject.label, slow.severity)
    assert "unsupported operand" in failing.text
    assert failing.commands == ()  # A pause would stop the other tasks of its queue too.
    assert f"job {job.id}" in slow.text
    listed = json.loads(command(shop, "doctor --json --max-age 1"))["findings"]
    assert {"queue.failing", "job.slow"} <= {each["code"] for each in listed}
    shop.let_finish("export")
    until(has_recovered)


def test_a_task_whose_calls_keep_dying_among_successes_is_a_warning(shop):
    """Celery has acknowledged the failed calls, so the queue has no dead job to show for them."""

    def dying():
        for number in (1, 2, 3, "one"):
            shop.send("add", 1, number)
        return [e for e in SyncFleet(shop.store).findings(max_age=1) if e.code == "queue.dying"]

    start(shop, "threads", "--without-mingle")
    (found,) = until(dying)
    assert (found.subject.label, found.severity) == ("add", "warning")
    assert "unsupported operand" in found.text
