"""The conformance report and its JSON format."""

from __future__ import annotations

import contextlib
import hashlib
import json
import os
import reprlib
from typing import TYPE_CHECKING, Any, get_args

from attrs import frozen

from alkstore_contract._report.verdict import State

if TYPE_CHECKING:
    from collections.abc import Mapping
    from pathlib import Path

    from alkstore_contract._report.verdict import Expected, Verdict

FORMAT = 2


class ReportError(Exception):
    """A report is missing or malformed."""


@frozen(kw_only=True)
class Code:
    """The identity of a package used in a conformance run: the engine, core or the suite."""

    name: str
    version: str
    digest: str | None
    """The digest of the installed code, or `None` if unknown, as for an editable install."""


@frozen(kw_only=True)
class Report:
    """The result of a conformance run.

    Runs of the same code, with the same declared engine capabilities, have equal `canonical` data.
    """

    canonical: Mapping[str, Any]
    """Reproducible data: what was tested, the groups that it lacks, outcomes and the verdict."""

    run: Mapping[str, Any]
    """Time, platform, optional groups, durations and error texts. Comparisons ignore these."""

    seal: str
    """A SHA-256 of `canonical`. It detects accidental edits, not forgery."""

    @property
    def verdict(self) -> str:
        """`conforms`, `does-not-conform` or `incomplete`."""
        return str(self.canonical["verdict"])

    def in_state(self, *states: State) -> list[str]:
        """Return the ids of the properties that have one of these states."""
        return [i for i, o in self.canonical["outcomes"].items() if o["state"] in states]

    def as_json(self) -> str:
        """Return the report as the JSON text of its file."""
        value = {"canonical": self.canonical, "seal": self.seal, "run": self.run}
        return json.dumps(value, indent=1, ensure_ascii=False) + "\n"

    def write(self, path: Path) -> None:
        """Write the file atomically."""
        aside = path.with_name(f".{path.name}.{os.getpid()}")
        try:
            path.parent.mkdir(parents=True, exist_ok=True)
            # Lone surrogates become backslash escapes, which are valid JSON.
            aside.write_text(self.as_json(), encoding="utf-8", errors="backslashreplace")
            aside.replace(path)
        except BaseException:
            with contextlib.suppress(OSError):
                aside.unlink()
            raise


def make(
    verdict: Verdict,
    expected: Mapping[str, Expected],
    *,
    contract: str,
    suite: Code,
    core: Code,
    engine: Code | None,
    facts: Mapping[str, Any] | None,
    run: Mapping[str, Any],
) -> Report:
    """Build a report. `engine` is `None` if no harness could be loaded."""
    outcomes = {
        id_: {"state": standing.state, "cases": standing.cases, "source": expected[id_].digest}
        for id_, standing in verdict.standings.items()
    }
    canonical = {
        "format": FORMAT,
        "verdict": verdict.status,
        "without": list(verdict.without),
        "contract": contract,
        "suite": {"version": suite.version, "digest": suite.digest},
        "core": {"version": core.version, "digest": core.digest},
        "engine": engine
        and {"name": engine.name, "version": engine.version, "digest": engine.digest},
        "facts": facts,
        "reasons": list(verdict.reasons),
        "outcomes": outcomes,
    }
    whys = {i: s.why for i, s in verdict.standings.items() if s.why is not None}
    return Report(canonical=canonical, run={**run, "whys": whys}, seal=seal(canonical))


def seal(canonical: Mapping[str, Any]) -> str:
    """Return a SHA-256 of `canonical` that does not depend on key order or whitespace."""
    text = json.dumps(canonical, sort_keys=True, separators=(",", ":"))
    return hashlib.sha256(text.encode()).hexdigest()


def read(path: Path) -> Report:
    """Read a report.

    Raises:
        ReportError: The file is unreadable, in another format, or incomplete.

    """
    try:
        value = json.loads(path.read_text(encoding="utf-8"))
    except (OSError, ValueError, RecursionError) as error:
        raise ReportError(f"{path} cannot be read as a report: {error}") from error
    try:
        version = value["canonical"]["format"]
    except (TypeError, KeyError):
        raise ReportError(f"{path} is not an alkstore-contract report") from None
    if version != FORMAT:
        raise ReportError(
            f"{path} has the format {version!r}, but this suite reads {FORMAT}; "
            "write a new report with `alkstore-contract run`"
        )
    _check(value, _SHAPE, str(path))
    return Report(canonical=value["canonical"], run=value["run"], seal=value["seal"])


class _Each:
    """In `_SHAPE`, describes a JSON object with any keys, whose values all match `shape`."""

    def __init__(self, shape: Any) -> None:
        self.shape = shape


class _Maybe:
    """In `_SHAPE`, describes a JSON value that is either null or matches `shape`."""

    def __init__(self, shape: Any) -> None:
        self.shape = shape


_CODE = {"version": str, "digest": _Maybe(str)}
_SHAPE: dict[str, Any] = {
    "canonical": {
        "format": int,
        "verdict": {"conforms", "does-not-conform", "incomplete"},
        "without": [str],
        "contract": str,
        "suite": _CODE,
        "core": _CODE,
        "engine": _Maybe({"name": str, **_CODE}),
        "facts": _Maybe(_Each(_Maybe((str, int)))),
        "reasons": [str],
        "outcomes": _Each({"state": set(get_args(State)), "cases": int, "source": str}),
    },
    "seal": str,
    "run": _Each(object),
}


def _check(value: Any, shape: Any, where: str) -> None:
    """Raise `ReportError` unless `value` matches `shape`, a part of `_SHAPE`.

    A set lists the allowed strings, a list holds the shape of each item, and a dict gives the shape
    of each key. Anything else is a `_Maybe`, an `_Each` or an argument for `isinstance`.
    """
    match shape:
        case _Maybe():
            if value is not None:
                _check(value, shape.shape, where)
        case set():
            _expect(
                isinstance(value, str) and value in shape, value, " or ".join(sorted(shape)), where
            )
        case list():
            _expect(isinstance(value, list), value, "a list", where)
            for index, item in enumerate(value):
                _check(item, shape[0], f"{where}[{index}]")
        case _Each():
            _expect(isinstance(value, dict), value, "an object", where)
            for key, item in value.items():
                _check(item, shape.shape, f"{where}.{key}")
        case dict():
            named = isinstance(value, dict) and value.keys() == shape.keys()
            _expect(named, value, f"an object with {', '.join(shape)}", where)
            for key, inner in shape.items():
                _check(value[key], inner, f"{where}.{key}")
        case _:
            _expect(isinstance(value, shape), value, str(shape), where)


def _expect(fits: object, value: Any, what: str, where: str) -> None:
    if not fits:
        # For an object, show its keys, so that the reader can see which one is missing.
        named = f"an object with {reprlib.repr(list(value))}" if isinstance(value, dict) else None
        detail = named or reprlib.repr(value)
        raise ReportError(f"{where}: {detail} is not {what}")
