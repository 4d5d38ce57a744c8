"""The registry of properties. Each has a permanent id, a description and a test function."""

from __future__ import annotations

import functools
import hashlib
import importlib
import inspect
import pkgutil
import re
from importlib.metadata import version
from typing import TYPE_CHECKING, Any, Literal

from attrs import frozen
from packaging.utils import canonicalize_name
from packaging.version import Version

if TYPE_CHECKING:
    from collections.abc import Awaitable, Callable, Iterable, Sequence

Group = Literal["quick", "model", "process"]

_ID = re.compile(r"[a-z]+(\.[a-z0-9_]+)+")
_SECONDS = 30.0
_RELEASE = Version(version("alkstore-contract")).release[:2]
_FULL_ENGINES = ("alkstore-mem", "alkstore-postgres", "alkstore-sqlite")
_registered: dict[str, Property] = {}


@frozen(kw_only=True)
class Property:
    """One requirement of the contract, with its test. An id is never redefined or reused."""

    id: str
    """A dotted name that starts with the feature under test, such as `queues.claim.order`."""

    sentence: str
    """The guarantee: the first paragraph of the function's docstring."""

    decided: str
    """The section of the core contract, or the decision record, that specifies the property."""

    since: str
    """The first contract version that requires the property."""

    needs: Literal["tasks"] | None = None
    """The optional group without which the property does not apply to an engine."""

    group: Group
    cases: tuple[Any, ...]
    """The test's parameter values. The function runs once per value, on an empty database."""

    seconds: float
    """How long one case may take."""

    function: Callable[..., Awaitable[None] | None]
    """The test: `async def (case)`, with a second argument if the property has `cases`.

    In the `model` group it is a plain `def (harness)`, which runs its own event loop.
    """

    @property
    def mechanism(self) -> str:
        """The feature under test, which is the first part of the id, such as `queues`."""
        return self.id.partition(".")[0]

    @property
    def digest(self) -> str:
        """A SHA-256 of the function's current source and its cases."""
        # Read the source through the code object, and never cache the result. That way the digest
        # changes if someone replaces `__code__`, or wraps the function with `functools.wraps`.
        code = getattr(self.function, "__code__", None)
        try:
            source = inspect.getsource(code) if code else ""
        except OSError:
            source = ""  # The function was generated at run time, so it is not part of the suite.
        return hashlib.sha256(f"{source}\0{self.cases!r}".encode()).hexdigest()

    @property
    def runs(self) -> int:
        """The number of cases."""
        return len(self.cases) or 1


def prop(
    id: str,  # noqa: A002 - the natural name
    *,
    decided: str,
    since: str = "1.0",
    needs: Literal["tasks"] | None = None,
    group: Group = "quick",
    cases: Sequence[Any] | None = None,
    seconds: float = _SECONDS,
) -> Callable[[Callable[..., Any]], Callable[..., Any]]:
    """Return a decorator that registers a test function as a property.

    With `cases`, the function runs once per value, and receives the value as its second argument.
    """

    def register(function: Callable[..., Any]) -> Callable[..., Any]:
        sentence = " ".join((inspect.getdoc(function) or "").partition("\n\n")[0].split())
        if not _ID.fullmatch(id):
            raise ValueError(
                f"{id!r} is not a valid property id: use lowercase parts joined by dots"
            )
        if id in _registered:
            raise ValueError(f"there are two properties {id!r}")
        if not sentence.endswith("."):
            raise ValueError(f"{id!r} needs a sentence as its docstring, with a full stop")
        if cases is not None and not cases:
            raise ValueError(f"{id!r} has no case")
        _registered[id] = Property(
            id=id,
            sentence=sentence,
            decided=decided,
            since=since,
            needs=needs,
            group=group,
            cases=() if cases is None else tuple(cases),
            seconds=seconds,
            function=function,
        )
        return function

    return register


@functools.cache
def manifest() -> dict[str, Property]:
    """Return every property of this suite, ordered by id."""
    suite = importlib.import_module("alkstore_contract.suite")
    for module in pkgutil.iter_modules(suite.__path__, f"{suite.__name__}."):
        importlib.import_module(module.name)
    return dict(sorted(_registered.items()))


def quickest_first(properties: Iterable[Property]) -> list[Property]:
    """Sort properties into the order in which they run, so that most failures show early."""
    groups = ("quick", "process", "model")
    return sorted(properties, key=lambda p: (groups.index(p.group), p.seconds > _SECONDS, p.id))


def required_by(contract: str) -> dict[str, Property]:
    """Return the properties of this contract version, by id."""
    return {id_: p for id_, p in manifest().items() if is_required(p.since, contract)}


def is_required(since: str, contract: str) -> bool:
    """Return whether a contract version has the properties that were added in `since`.

    Between releases, the suite has properties that are newer than its own version number. They
    apply to the engines that are developed with it, until the release raises that number.
    """
    return Version(contract).release == _RELEASE or Version(since) <= Version(contract)


def may_lack(distribution: str) -> set[str]:
    """Return the groups that properties need, and without which this engine can still conform."""
    if canonicalize_name(distribution) in _FULL_ENGINES:
        return set()
    return {p.needs for p in manifest().values() if p.needs}
