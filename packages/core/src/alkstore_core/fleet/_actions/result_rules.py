"""Check the result that an operator gives a job against its task's return annotation.

A parent saves its child's result for good, so a wrong one must be refused beforehand. A process
that has the task checks it fully. Any other knows only the text that workers have published.
"""

from __future__ import annotations

import json
import re
from typing import TYPE_CHECKING, Any, Final, NamedTuple, Self

from alkstore_core._store.records import segment
from alkstore_core._tasks.definition.annotations import ValueCodec, return_codec
from alkstore_core._tasks.definition.catalog import CATALOGS
from alkstore_core._tasks.stores.directory import has_store
from alkstore_core.errors import CodecError
from alkstore_core.support.names import split_task_queue
from alkstore_core.support.quoting import quoted
from alkstore_core.support.stored_names import OPTIONS_PREFIX

if TYPE_CHECKING:
    from alkstore_core._store.records import Records
    from alkstore_core.values import Job

_JSON_TYPES: Final[dict[str, tuple[type, ...]]] = {
    "None": (type(None),),
    "bool": (bool,),
    "int": (int,),
    "float": (int, float),
    "str": (str,),
    "list": (list,),
    "dict": (dict,),
}
_ARGUMENTS: Final = re.compile(r"\[[^][]*\]")
_MAY_BE_NONE: Final = re.compile(r"\b(None|Optional|Any|object)\b")


class ResultRules(NamedTuple):
    """What is known about the results of a job's task."""

    task: str
    is_kept: bool | None = None
    """Whether it has `keep_result`, or `None` if that is unknown."""
    seconds: int | None = None
    annotation: ValueCodec | str | None = None

    @classmethod
    async def read(cls, records: Records, job: Job) -> Self:
        """Find the job's task in an App of this process, or else among the published options."""
        names = job.queue, split_task_queue(job.queue)[0]
        # ruff: noqa: SLF001 - internal to core.
        for name in names:
            for app in list(CATALOGS):
                if (task := app._tasks.get(name)) and has_store(app._source, records.store):
                    seconds = task.keep_result
                    return cls(name, seconds is not None, seconds, return_codec(task.function))
            stored = await records.get(OPTIONS_PREFIX + segment(name))
            if result := stored and json.loads(stored.value).get("result"):
                return cls(name, result["keep"] is not None, result["keep"], result["type"])
        return cls(names[-1])

    def check(self, data: Any) -> bool:
        """Raise `CodecError` if parsed JSON does not fit. Return whether it certainly does."""
        if isinstance(self.annotation, ValueCodec):
            self.annotation.decode(data, "the result")
            return True
        if self.annotation is None:
            return False
        outline = self.annotation
        while "[" in outline and (shorter := _ARGUMENTS.sub("", outline)) != outline:
            outline = shorter
        options = [each.strip() for each in outline.split("|")]
        if any(type(data) in _JSON_TYPES.get(each, ()) for each in options):
            return not isinstance(data, list | dict)
        may_be_none = data is None and _MAY_BE_NONE.search(self.annotation)
        if _JSON_TYPES.keys() >= {*options} or (data is None and not may_be_none):
            raise CodecError(f"it returns {self.annotation}, not {quoted(data)}")
        return self.annotation == "Any"
