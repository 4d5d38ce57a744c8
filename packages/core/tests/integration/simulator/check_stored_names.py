"""Check that every header and record key that is stored is in the catalogue.

The patterns of the keys come from the reference page, which another test keeps equal to the
catalogue.
"""

import json
import os
import re
from pathlib import Path
from typing import get_args

from alkstore_core.jobspec import JobSpec
from alkstore_core.spi import FinishedJob, PlainFinish, RecordWrite
from alkstore_core.support import stored_names

_PAGE = os.environ.get("STORED_STATE_PAGE") or (
    Path(__file__).parents[5] / "docs/internals/stored-state.md"
)
_APPLICATION_HEADERS = {"from", "tenant"}
_HEADERS = {value for name, value in vars(stored_names).items() if name.endswith("_HEADER")}

_HEX, _NAME = "[0-9a-f]{32}", r"[\w.~%-]+"
_PLACEHOLDERS = {
    "REF": _HEX,
    "DIGEST": _HEX,
    "ID": r"\d+",
    "N": r"\d+",
    "TIME": r"\d+",
    "POSITION": r"-*\d+",
    "NAME": _NAME,
    "HEX": "[0-9a-f]+",
    "TOKEN": "[^/]+",
    "KEY": ".+",
    "PART": "|".join(get_args(stored_names.CheckpointPart)),
    "SUBJECT": f"(job|group|inbox)/{_HEX}",
    "SCHEDULE": f"periodic/{_NAME}|schedule/[0-9a-f]+|queue/{_HEX}",
    "JOB": rf"{_HEX}|queue/\d+",
}


def _key_expression():
    """Compile the patterns in the first column of the page's tables of records."""
    section = Path(_PAGE).read_text(encoding="utf-8").split("\n## Records\n")[1].split("\n## ")[0]
    cells = re.findall(r"(?m)^\| (`.*?) \|", section)
    patterns = "|".join(re.escape(each) for cell in cells for each in re.findall("`(.*?)`", cell))
    return re.compile(re.sub("[A-Z]+", lambda found: f"(?:{_PLACEHOLDERS[found[0]]})", patterns))


_KEY = _key_expression()


def check_write(method, args, kwargs):
    """Yield a violation for each unlisted name in the arguments of an engine's method."""
    if method == "try_insert_in_line":  # The engine appends the new job's id to this key.
        job, place, other = args
        args = job, place._replace(key=f"{place.key}1"), other
    return _check((args, kwargs))


def _check(value):
    match value:
        case RecordWrite():
            yield from _check_key(value.key)
        case JobSpec():
            yield from _check_headers(json.loads(value.headers or "{}"))
        case FinishedJob():
            yield from _check_headers(json.loads(value.headers))
            yield from _check_headers(json.loads(value.details or "{}").get("headers", {}))
        case PlainFinish():
            yield from _check_headers(value.job.headers)
        case dict():
            yield from _check([*value.values()])
        case list() | tuple():
            # A `Settlement` keeps its later fields outside the tuple.
            for each in (*value, *getattr(value, "__dict__", {}).values()):
                yield from _check(each)


async def check_record_keys(world):
    """Check the keys in the table too, because engines and triggers write records of their own."""
    for row in await world.stored_rows("records"):
        world.history.violations += _check_key(row["key"])


def _check_key(key):
    if not _KEY.fullmatch(key):
        yield "stored names", f"the record {key} matches no pattern in stored-state.md"


def _check_headers(headers):
    for name in sorted(headers.keys() - _HEADERS - _APPLICATION_HEADERS):
        yield "stored names", f"the header {name} is not in stored_names.py"
