"""How far a confirmed action on many jobs has come.

The count is kept in the record that marks the action's form as sent, because another process of the
server may receive the browser's question.
"""

from __future__ import annotations

import contextlib
import time
from typing import TYPE_CHECKING, Final

from starlette.responses import Response

from alkstore_core._store.records import OptionalRecords, record, segment
from alkstore_core.errors import AlkstoreError
from alkstore_core.support.stored_names import USED_FORM_PREFIX
from alkstore_core.web import _params as reading
from alkstore_core.web._rendering import HEADERS

if TYPE_CHECKING:
    from starlette.requests import Request

    from alkstore_core._store.store import Store
    from alkstore_core.web._access import Visit
    from alkstore_core.web._params import Form

SAVE_S: Final = 0.4
"""The least time between two writes of the count. A quicker action writes none."""
_FORM_TTL: Final = 7 * 86_400


class AlreadySent(Exception):  # noqa: N818 - it describes an outcome for the user.
    """A form has arrived for the second time."""


class Progress:
    """Saves the progress of the action that a form has started."""

    def __init__(self, records: OptionalRecords, key: str | None) -> None:
        self._records, self._key, self._saved_at = records, key, time.monotonic()

    async def report(self, total: int, handled: int) -> None:
        """Note that `handled` of `total` jobs have had their turn."""
        if self._key and time.monotonic() - self._saved_at >= SAVE_S:
            write = record(self._key, {"handled": handled, "total": total}, _FORM_TTL)
            with contextlib.suppress(AlkstoreError):  # The action matters more than its display.
                await (await self._records.writer()).put_records((write,))
            self._saved_at = time.monotonic()


async def use_once(store: Store, form: Form) -> Progress:
    """Reject a form that was sent before, so that a double click does not rerun jobs twice."""
    records, once = OptionalRecords(store), reading.field(form, "once")
    key = once and USED_FORM_PREFIX + segment(once)
    if key and not await records.replace(None, record(key, None, _FORM_TTL)):
        raise AlreadySent
    return Progress(records, key)


async def show_progress(store: Store, request: Request, _: Visit) -> Response:
    """Answer with the JSON of a form's progress, which is `null` until there is any."""
    key = USED_FORM_PREFIX + segment(request.query_params.get("once", ""))
    stored = await OptionalRecords(store).get(key)
    return Response(stored.value if stored else "null", 200, HEADERS, "application/json")
