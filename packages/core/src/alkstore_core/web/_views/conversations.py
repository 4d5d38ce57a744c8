"""The forms that give a job a value: a signal, a message or its result."""

from __future__ import annotations

import json
from typing import TYPE_CHECKING, Final

from starlette.exceptions import HTTPException

from alkstore_core._store.job_records.ids import digest, ref_of
from alkstore_core._store.records import Records, record
from alkstore_core.errors import CodecError, InvalidArgument
from alkstore_core.fleet import Fleet
from alkstore_core.fleet._access import stored_ref
from alkstore_core.fleet._actions.sending import MessageRefusedError, awaited_topics, send_message
from alkstore_core.fleet._actions.succeeding import Success, dead_parent
from alkstore_core.payload import decode_payload
from alkstore_core.support.stored_names import USED_FORM_PREFIX
from alkstore_core.web import _params as reading
from alkstore_core.web._filters import url
from alkstore_core.web._login import own_form
from alkstore_core.web._rendering import see_other
from alkstore_core.web._views.job_history import awaited_signals

if TYPE_CHECKING:
    from starlette.requests import Request
    from starlette.responses import Response

    from alkstore_core._store.store import Store
    from alkstore_core.web._access import Access, Visit
    from alkstore_core.web._views.jobs import JobPages

_SENT_TTL: Final = 7 * 86_400
_NAMED: Final = 3
"""How many awaited topics the notice names. They travel in its URL."""


class Conversations:
    """The endpoints of these forms. After a refusal, they show the form again with the reason."""

    def __init__(self, store: Store, access: Access, jobs: JobPages) -> None:
        self._store = store
        self._access = access
        self._jobs = jobs

    async def signal(self, request: Request, visit: Visit) -> Response:
        """Send a signal to a workflow."""
        form, fleet = await own_form(request, self._access, visit), Fleet(self._store)
        name, value = (reading.field(form, each) or "" for each in ("name", "value"))
        ref = request.query_params.get("ref", "")
        details = await fleet.task_job(ref)
        if details is None:
            raise HTTPException(409, f"The job is gone, so {name!r} was not sent with {value}")
        awaited = awaited_signals(await fleet.workflow(ref, limit=0), await self._store.now())
        try:
            if await fleet.signal(ref, name, _decoded(value)):
                is_dead = details.status.state == "failed"
                fate = "dead" if is_dead else "awaited" if name in awaited else "kept"
                return see_other(url("job", ref=ref, done=self._access.sign(f"signalled:{fate}")))
            status, problem = 409, "the job has finished"
            if details.job:
                problem = "the job already has a value for it, or its wait has timed out"
        except (CodecError, InvalidArgument) as error:
            status, problem = 400, str(error)
        unsent = {"name": name, "value": value, "problem": problem}
        return await self._jobs.show(request, visit, status, signal=unsent)

    async def mark_succeeded(self, request: Request, visit: Visit) -> Response:
        """End a dead job as succeeded, with the result that the operator has typed."""
        form, records = await own_form(request, self._access, visit), Records(self._store)
        value, ref = reading.field(form, "value") or "", request.query_params.get("ref", "")
        job = await records.find_job(stored_ref(ref))
        # After a redrive the id is another, so an old form cannot decide about a later death.
        is_shown = job is not None and job.id == reading.required("id", reading.field(form, "id"))
        try:
            if job and is_shown and job.died_at is not None:
                result = _decoded(value) if value.strip() else None
                if await (await Success.prepare(records, job, result)).commit():
                    parent = await dead_parent(records, job)
                    done = self._access.sign(f"succeeded:{ref_of(parent) if parent else ''}")
                    return see_other(url("job", ref=ref, done=done))
        except (CodecError, InvalidArgument) as error:
            unsent = {"value": value, "problem": str(error)}
            return await self._jobs.show(request, visit, 400, result=unsent)
        raise HTTPException(409, "Not marked: the job was already redriven, deleted or cancelled.")

    async def message(self, request: Request, visit: Visit) -> Response:
        """Send a message to a workflow, as `alkstore send` does."""
        form = await own_form(request, self._access, visit)
        topic, value, once = (reading.field(form, n) or "" for n in ("topic", "value", "once"))
        ref = stored_ref(request.query_params.get("ref", ""))
        # After the Back button, the same form can be sent with another message.
        key = USED_FORM_PREFIX + digest(json.dumps([once, ref, topic, value]))
        used = record(key, None, _SENT_TTL) if once else None
        try:
            data, records = _decoded(value), Records(self._store)
            awaited = await awaited_topics(records, ref)
            fate: str = await send_message(records, ref, topic, data, ref_id=str, once=used)
            if fate == "sent" and awaited and topic not in awaited:
                fate = "kept:" + " or ".join(map(repr, awaited[:_NAMED]))
            return see_other(url("job", ref=ref, done=self._access.sign(f"message:{fate}")))
        except MessageRefusedError as error:
            status, problem = 409, str(error)
        except (CodecError, InvalidArgument) as error:
            status, problem = 400, str(error)
        if await Fleet(self._store).task_job(ref) is None:
            raise HTTPException(status, f"Not sent, because {problem}. Topic {topic!r}: {value}")
        unsent = {"name": topic, "value": value, "problem": problem}
        return await self._jobs.show(request, visit, status, message=unsent)


def _decoded(value: str) -> object:
    if not value.strip():
        raise CodecError("the value must be JSON, and cannot be blank; type null for no value")
    try:
        return decode_payload(value.encode())
    except CodecError as error:
        raise CodecError(f"the value must be JSON, with text in double quotes ({error})") from None
