"""Run the suite on an engine and build its conformance report."""

from __future__ import annotations

import asyncio
import datetime as dt
import platform
import sys
import time
from importlib.metadata import version
from typing import TYPE_CHECKING

from alkstore_contract._report.digests import (
    CORE,
    DISTRIBUTION,
    UncertifiableError,
    contract_of,
    installed,
    unpinned,
)
from alkstore_contract._report.schema import Code, Report, make
from alkstore_contract._report.verdict import INTERRUPTED, UNSELECTED, expectations, judge
from alkstore_contract._runner.supervisor import Gathered, gather
from alkstore_contract._time_limits import scaled
from alkstore_contract.properties import manifest, required_by

if TYPE_CHECKING:
    from collections.abc import Callable, Sequence

    from alkstore_contract._runner.execute import Outcome
    from alkstore_contract.properties import Property


def selected(parts: Sequence[str]) -> list[Property]:
    """Return the properties selected by the ids or id prefixes in `parts`, or all if it is empty.

    Raises:
        LookupError: A selector matches no property.

    """
    everything = list(manifest().values())
    for part in parts:
        if not any(_is_part(part, prop) for prop in everything):
            known = ", ".join(sorted({prop.mechanism for prop in everything}))
            raise LookupError(
                f"no property {part!r}; the mechanisms are {known}, and `list` shows the ids"
            )
    return [p for p in everything if not parts or any(_is_part(part, p) for part in parts)]


def _is_part(part: str, prop: Property) -> bool:
    return f"{prop.id}.".startswith(f"{part}.")


def conduct(
    harness: str,
    parts: Sequence[str],
    jobs: int,
    tell: Callable[[str, Outcome | str | None], None],
) -> Report:
    """Test an engine in child processes and return the report.

    After an interruption, the report covers the results received so far.

    Raises:
        LookupError: A selector matches no property.
        UnknownHarnessError: there is no such harness.

    """
    properties, scale = selected(parts), scaled(1)
    began, start = dt.datetime.now(dt.UTC), time.monotonic()
    gathered = Gathered()
    lost = dict.fromkeys(manifest().keys() - {p.id for p in properties}, UNSELECTED)
    try:
        asyncio.run(gather(harness, properties, jobs, tell, gathered))
    except KeyboardInterrupt:
        gathered.reasons["the run was interrupted"] = None
        tried = gathered.lost.keys() | {outcome.id for outcome in gathered.outcomes}
        lost |= dict.fromkeys({p.id for p in properties} - tried, INTERRUPTED)
    reasons = list(gathered.reasons)
    if parts:
        reasons.append(f"only these were selected: {', '.join(parts)}")
    engine = None
    if gathered.distribution is None:
        reasons.append("no harness reported its facts")
    else:
        engine, doubts = _engine_code(gathered.distribution, _one(gathered.engine))
        reasons += doubts
    contract = contract_of(gathered.distribution)
    expected = expectations(required_by(contract))
    lost |= gathered.lost
    verdict = judge(
        expected, gathered.outcomes, lost=lost, reasons=reasons, without=gathered.without
    )
    return make(
        verdict,
        expected,
        contract=contract,
        suite=Code(name=DISTRIBUTION, version=version(DISTRIBUTION), digest=_one(gathered.suite)),
        core=Code(name=CORE, version=version(CORE), digest=_one(gathered.core)),
        engine=engine,
        facts=gathered.facts,
        run={
            "began": began.isoformat(timespec="seconds"),
            "seconds": round(time.monotonic() - start, 3),
            "jobs": jobs,
            "time_scale": scale,
            "python": platform.python_version(),
            "platform": f"{platform.system()} {platform.machine()}",
            "implementation": sys.implementation.name,
            "core": version(CORE),
            "groups": gathered.groups,
            "undigested": _undigested(gathered),
            "times": {
                o.id: round(o.seconds, 4) for o in sorted(gathered.outcomes, key=lambda o: o.id)
            },
        },
    )


def _engine_code(name: str, digest: str | None) -> tuple[Code, list[str]]:
    """Return an engine's version and digest, and any reasons why it cannot be certified."""
    try:
        found = installed(name)
    except UncertifiableError as error:
        return Code(name=name, version="", digest=None), [str(error)]
    doubt = unpinned(found)
    code = Code(name=name, version=found.version, digest=digest)
    return code, [] if doubt is None else [doubt]


def _one(digests: set[tuple[str | None, str | None]]) -> str | None:
    """Return the code digest that all child processes reported, or `None` if they disagree."""
    return next(iter(digests))[0] if len(digests) == 1 else None


def _undigested(gathered: Gathered) -> list[str]:
    digests = gathered.engine | gathered.suite | gathered.core
    return sorted({why for _, why in digests if why is not None})
