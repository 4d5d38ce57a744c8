"""Keep and report the received messages that `job.changed` has let a job skip.

Checkpoints are deleted with their job, so each such message is copied to the unread messages. If a
later run receives it after all, as after a rollback, the copy is deleted so that an operator does
not resend it. But if the job has meanwhile done work without the message, the copy is kept, because
a replay does not repeat that work.
"""

from __future__ import annotations

import logging
from collections import Counter
from typing import TYPE_CHECKING

from alkstore_core._state.flows.holds import changes_key
from alkstore_core._state.flows.unread import KEEP_S, unread_prefix
from alkstore_core._state.keys import digest
from alkstore_core._store.records import record
from alkstore_core.support.logs import job_event
from alkstore_core.support.shards import active_shard, public_id
from alkstore_core.support.stored_names import DROPPED_PART

if TYPE_CHECKING:
    from collections.abc import Sequence

    from alkstore_core._workflows.engine.run_state import RunState
    from alkstore_core._workflows.strict.past import Past
    from alkstore_core.spi import RecordWrite, Settlement

_log = logging.getLogger("alkstore_core.worker.tasks")


def with_dropped(workflow: RunState, past: Past, settlement: Settlement) -> Settlement:
    """Make an attempt's outcome also update the records of the job's dropped messages."""
    ref, has_ended = workflow.context.ref, settlement.action == "ack"
    stored = workflow.peek(key := changes_key(ref, DROPPED_PART))
    before, has_acted = set(stored.get("names", ())), stored.get("acted", False)

    def is_dropped(name: str) -> bool:
        if name in workflow.entered:
            return name in before and has_acted
        return name in before or past.has_skipped(name)

    dropped = {name: each for name, each in past.messages.items() if is_dropped(name)}
    if not (dropped or before):
        return settlement
    if new := [each for name, each in dropped.items() if name not in before]:
        _warn(workflow, new)
    # Write all copies again when the job ends, because their retention counts from then.
    copies = [_copy(workflow, each) for each in (dropped.values() if has_ended else new)]
    used = [_copy(workflow, past.messages[n]) for n in before & past.messages.keys() - {*dropped}]
    fields = {
        "names": list(dropped),
        "acted": bool(dropped) and (has_acted or workflow.has_advanced),
    }
    names = record(key, fields, workflow.task.status_ttl, ref)
    return settlement._replace(
        records=(*settlement.records, names, *copies),
        deletions=(*settlement.deletions, *((each.key, each.version) for each in used)),
    )


def _topic(workflow: RunState, key: str) -> str:
    saved = workflow.peek(key)
    path = f"{saved['branch']}/" if saved.get("branch") else ""
    return str(saved["name"].removeprefix(path).rpartition(" #")[0])


def _copy(workflow: RunState, key: str) -> RecordWrite:
    """Build the unread-message record for the `receive` whose value is saved under `key`."""
    ref, saved, version = workflow.context.ref, workflow.peek(key), workflow.saved[key].version
    topic = _topic(workflow, key)
    fields = {"state": "dropped", "topic": topic, "at": saved["to"], "value": saved["value"]}
    place = f"{unread_prefix(ref)}{digest(topic)}/{saved['n']:019d}-{version}"
    return record(place, fields, KEEP_S, ref)._replace(version=version)


def _warn(workflow: RunState, keys: Sequence[str]) -> None:
    job, topics = workflow.run.job, Counter(_topic(workflow, key) for key in keys)
    ref = public_id(active_shard.get(), workflow.context.ref)
    _log.warning(
        "%s: job %d (%s): job.changed has dropped messages that the job had received, which its "
        "timeline shows: %s; if they are needed, roll back before more jobs act without theirs",
        *(workflow.run.route.executor.label, job.id, ref),
        ", ".join(f"{count} on topic {topic!r}" for topic, count in topics.items()),
        extra=job_event("workflow.dropped_messages", job, count=len(keys)),
    )
