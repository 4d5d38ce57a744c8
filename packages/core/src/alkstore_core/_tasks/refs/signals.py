"""Send a signal to a workflow."""

from __future__ import annotations

import json
import time
from typing import TYPE_CHECKING, Any, Final

from alkstore_core._codec.unset import unset_fields, unset_suffix
from alkstore_core._state import keys
from alkstore_core._store.job_records import layout
from alkstore_core._store.job_records.layout import MAX_NAME, check_size, signal_watch
from alkstore_core._store.records import new_id
from alkstore_core._tasks.definition.unannotated import to_json_by_class
from alkstore_core._tasks.stores.reading import within
from alkstore_core.errors import InvalidArgument
from alkstore_core.headers import is_ref
from alkstore_core.payload import encode_stored
from alkstore_core.spi import RecordWrite
from alkstore_core.values import JobState

if TYPE_CHECKING:
    from alkstore_core._store.records import Records
    from alkstore_core.spi import Session

_READ_S: Final = 2.0


def encode_value(value: object) -> str:
    """Return the text that follows `"value": ` in a signal, a message or a published value."""
    text = check_size(encode_stored(to_json_by_class(value)).decode())
    return text + unset_suffix(unset_fields(value))


class Signal:
    """A validated signal."""

    def __init__(self, ref: str, name: Any, value: object) -> None:
        if not isinstance(name, str) or not 0 < len(name) <= MAX_NAME:
            raise InvalidArgument(f"a signal's name has 1 to {MAX_NAME} characters, not {name!r}")
        self._name, self._text = name, encode_value(value)
        self._ref, self._until = ref, layout.step(ref, name, "until")
        self._write = RecordWrite(
            layout.step(ref, name, "signal"), self._stored(), new_id(), keys.SHORT_TTL, ref
        )

    async def write(self, session: Session) -> bool | None:
        """Write the signal in the session's transaction, and return whether it was accepted.

        Return `None` if the job may be too new to be visible in this transaction's snapshot. The
        caller must then call `has_job`. If the job does not exist after all, the signal's record
        expires.
        """
        # Write first: SQLite cannot upgrade a transaction that began by reading.
        if not is_ref(self._ref) or not await session.add_records((self._write,)):
            return False
        found = await session.locate_jobs((self._ref,))
        taken = True if found else await session.has_job(self._ref)
        state = found[0].state if found else None
        read = await session.get_records((self._write.key, self._until))
        now = read[0].read_at
        waits = [json.loads(each.value) for each in read if each.key == self._until]
        # A dead job takes a signal at any time, so that it can be redriven.
        is_dead = state is JobState.DEAD
        is_late = not is_dead and any(each.get("closes") and each["until"] <= now for each in waits)
        if taken is False or is_late:
            await session.delete_record(self._write.key, self._write.version)
            return False
        dated = self._write._replace(value=self._stored(at=now, wall=time.time(), dead=is_dead))
        watch = signal_watch(found[0]) if found else layout.watch(layout.JOB + self._ref)
        await session.put_records((dated, watch))
        running = (layout.RUNNING_CHANNEL,) if state is JobState.PROCESSING else ()
        await session.signal((layout.WATCH_CHANNEL, *running))
        return taken

    async def has_job(self, records: Records) -> bool:
        """Return whether the job exists, reading outside the sender's transaction.

        The sender may hold a pooler's last connection. If none becomes free, return true, because
        the signal is stored.
        """
        found = await within(_READ_S, lambda session: session.locate_jobs((self._ref,)), records)
        return not found or bool(found[0])

    def _stored(self, **fields: object) -> str:
        head = json.dumps({"name": self._name, "kind": "wait_for", **fields})
        return f'{head[:-1]}, "value": {self._text}}}'
