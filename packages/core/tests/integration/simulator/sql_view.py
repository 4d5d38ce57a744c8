"""Enqueue as the view `__alkstore_enqueue` does.

The real trigger reads the real time and random numbers, so a run could not be repeated.
`test_enqueue_from_sql.py` checks that this module stores the same row.
"""

import json

from alkstore_core import EnqueueOpts, QueueOpts
from alkstore_core._store.records import Records, new_id, segment
from alkstore_core._tasks.enqueuing.sending import FIRST
from alkstore_core.payload import encode_payload
from alkstore_core.spi import Topic
from alkstore_core.support.names import task_queue
from alkstore_core.support.policy.options import OptionResolver

_RESOLVER = OptionResolver(QueueOpts(visibility_timeout_s=60, dead_letter_retention_s=30 * 86_400))


async def insert(store, task, arguments, tx=None, **columns):
    """Store a job without its task's options, and return its ref."""
    ref, sent = new_id(), "hooks,priority" if "priority" in columns else "hooks"
    headers = {"alkstore-ref": ref, "alkstore-sent": sent, **columns.get("headers", {})}
    queue = task_queue(task, columns.get("queue"))
    # The wake stands for the engine's poll.
    wake = [Topic("queue", queue)]
    async with tx._use_session() if tx else Records(store).transaction() as session:
        found = await session.get_records([f"options/{segment(task)}"])
        default = json.loads(found[0].value)["options"]["priority"] if found else FIRST
        options = EnqueueOpts(priority=columns.get("priority", default), headers=headers)
        spec = _RESOLVER.resolve(options)
        await session.insert_jobs(queue, [encode_payload(arguments)], spec, wake=wake)
    return ref
