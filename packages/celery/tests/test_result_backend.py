"""The result backend's task states and expiry, without workers."""

import pickle

import pytest
from celery import Celery, group
from celery_rig import until


def test_a_failure_does_not_overwrite_a_stored_success(url, rigs):
    """While `AsyncResult.get` waits for a Celery task, the result backend stores a success and then
    a failure for it. `get` returns the successful result, because a failure cannot overwrite a
    success. After `forget`, the task's state is PENDING.
    """
    rig = rigs(url, settings={"result_serializer": "pickle"})
    backend, result, seen = rig.app.backend, rig.app.AsyncResult("é/ 1"), []
    backend.store_result(result.id, 50, "PROGRESS")

    def on_message(meta):
        seen.append(meta["status"])
        backend.store_result(result.id, b"\xff\0", "SUCCESS")
        backend.mark_as_failure(result.id, KeyError())

    assert b"\xff\0" == result.get(on_message=on_message)
    assert ["PROGRESS", "SUCCESS"] == seen
    assert "SUCCESS" == pickle.loads(pickle.dumps(backend)).get_state(result.id)
    result.forget()
    assert "PENDING" == backend.get_state(result.id)


def test_a_group_after_a_failed_task_fails(rig):
    """A Celery chain consists of one task followed by a group. The task is recorded as failed with
    `KeyError`, so the group never runs. `get` on the group's result raises that `KeyError` instead
    of waiting forever.
    """
    result = (rig.sig("fail") | group(rig.sig("echo"), rig.sig("echo"))).delay()
    rig.app.backend.mark_as_failure(result.parent.id, KeyError("stock"))
    with pytest.raises(KeyError, match="stock"):
        result.get()


def test_results_expire_with_another_broker(url, rigs):
    """Celery uses alkstore only as its result backend, and not as its broker. With `result_expires`
    set to one second, a task's stored state expires, and is then read as PENDING.
    """
    rigs(url)
    app = Celery(broker="memory://", backend=f"alkstore+{url}", set_as_current=False)
    app.conf.result_expires = 1
    app.backend.store_result("t", 1, "STARTED")
    until(lambda: app.backend.get_state("t") == "PENDING")
