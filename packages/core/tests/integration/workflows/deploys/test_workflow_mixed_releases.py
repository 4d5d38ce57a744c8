"""Workflows that workers of release 0.4 and of this release both run during an upgrade."""

import json

import pytest
from flow_rig import engine_independent, settle, start
from task_rig import OnEveryEngine

from alkstore_core._store.job_records import layout
from alkstore_core._store.records import Records, record


async def _put(store, ref, key, value):
    await (await Records(store).writer()).put_records([record(key, value, 3600, ref.id)])


@engine_independent
class TestMixedReleases(OnEveryEngine):
    """Each test stores the record that a 0.4 worker would."""

    async def test_late_signal_is_delivered_if_release_0_4_began_the_wait(self, app, store, clock):
        """A job waits for a signal with a 10-second timeout, and a worker of release 0.4 stored
        that wait. The signal is sent after exactly 10 seconds, which would normally be too late.
        For a wait that 0.4 stored, `signal` still returns true, and the job receives the value.
        """
        ref = await start(app, lambda job: job.wait_for("answer", timeout=10), advance=False)
        key = layout.step(ref.id, "answer", "until")
        deadline = json.loads((await Records(store).get(key)).value)
        del deadline["closes"]
        await _put(store, ref, key, deadline)
        await clock.advance(10)
        assert await ref.signal("answer", "late")
        await settle(app)
        assert await ref.result(timeout=0) == "late"

    @pytest.mark.parametrize("accepted", [False, True])
    async def test_late_stored_signal_is_delivered(self, app, store, clock, accepted):
        """A job waits for a signal with a 10-second timeout. The database holds a signal that was
        sent after exactly 10 seconds, and whose sender was told true. The job gets its value,
        whether or not a worker of release 0.4 has already marked that signal as received.
        """
        ref = await start(app, lambda job: job.wait_for("answer", timeout=10), advance=False)
        await clock.advance(10)
        sent = {"at": clock.now(), "wall": 0, "dead": False, "value": "late"}
        await _put(store, ref, layout.step(ref.id, "answer", "signal"), sent)
        if accepted:
            key = layout.step(ref.id, "answer", "waited")
            waited = json.loads((await Records(store).get(key)).value)
            await _put(store, ref, key, waited | {"to": clock.now()})
        await settle(app)
        assert await ref.result(timeout=0) == "late"
