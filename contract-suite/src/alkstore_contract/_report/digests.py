"""Hash an installed distribution's code, and find the contract version that it targets."""

from __future__ import annotations

import base64
import csv
import functools
import hashlib
import json
import operator
import sys
from importlib.metadata import Distribution, PackageNotFoundError, distribution
from pathlib import Path, PurePosixPath

from packaging.requirements import InvalidRequirement, Requirement
from packaging.utils import canonicalize_name
from packaging.version import Version

CORE = "alkstore-core"
DISTRIBUTION = "alkstore-contract"
REPORT = "contract-report.json"


class UncertifiableError(Exception):
    """The installed code cannot be identified or certified, for the reason in the message."""


def installed(name: str) -> Distribution:
    """The installed distribution of this name.

    Raises:
        UncertifiableError: The distribution is not installed.

    """
    try:
        return distribution(name)
    except (PackageNotFoundError, ValueError) as error:  # An empty name raises ValueError.
        raise UncertifiableError(f"no distribution {name!r} is installed") from error


def contract_version() -> str:
    """The contract's version: the major and minor version of core."""
    return ".".join(distribution(CORE).version.split(".")[:2])


def code_digest(found: Distribution) -> str:
    """Return a SHA-256 over the paths and hashes of the importable files in `RECORD`.

    The conformance report and `__pycache__` are left out, so adding the report to a package does
    not change the digest that the report records.

    Raises:
        UncertifiableError: The distribution is an editable installation, or its files have
            changed since it was installed.

    """
    entries = _code(found)
    here = {path for top in _tops(entries) for path in _on_disk(found, top)}
    if strange := sorted(here - entries.keys()):
        raise UncertifiableError(f"{strange[0]} was not installed with {found.name}")
    digest = hashlib.sha256()
    for path, recorded in sorted(entries.items()):
        try:
            content = Path(str(found.locate_file(path))).read_bytes()
        except OSError as error:
            raise UncertifiableError(f"{path} of {found.name} is gone") from error
        actual = base64.urlsafe_b64encode(hashlib.sha256(content).digest()).rstrip(b"=").decode()
        if recorded != f"sha256={actual}":
            raise UncertifiableError(f"{path} of {found.name} was changed after its installation")
        digest.update(f"{path} {recorded}\n".encode())
    return digest.hexdigest()


def foreign_origin(found: Distribution) -> str | None:
    """Return an error text if a module of `found` was imported from outside its installed files."""
    entries = _code(found)
    names = _import_names(entries)
    ours = {Path(str(found.locate_file(path))).resolve() for path in entries}
    for name, module in sorted(sys.modules.items()):
        origin = getattr(module, "__file__", None)
        if name.partition(".")[0] not in names or origin is None:
            continue
        if Path(origin).resolve() not in ours:
            return f"{name} was imported from {origin}, not from what is installed"
    return None


def digest_of_imported(name: str, module: str) -> tuple[str | None, str | None]:
    """Return `(digest, None)` for the distribution `name`, or `(None, reason)` if that fails.

    It also fails if `module` is not part of the distribution, or if any of the distribution's
    modules was imported from somewhere other than the installed copy.
    """
    try:
        found = installed(name)
        digest = code_digest(found)
        why = foreign_origin(found)
        if why is None and module.partition(".")[0] not in _import_names(_code(found)):
            why = f"{module} was tested but is not a module of {name}"
    except UncertifiableError as error:
        return None, str(error)
    return (digest, None) if why is None else (None, why)


def report_of(found: Distribution) -> Path | None:
    """Return the report that an installed distribution contains, if any."""
    for path in sorted(_record(found)):
        if PurePosixPath(path).name == REPORT and path.count("/") == 1:
            return Path(str(found.locate_file(path)))
    return None


def contract_of(name: str | None) -> str:
    """Return the contract version of an engine: the oldest minor version of core that it allows.

    An engine that is missing or has no valid pin is tested against the current contract.
    """
    try:
        return _pinned_contract(installed(name or ""))
    except UncertifiableError:
        return contract_version()


def unpinned(found: Distribution) -> str | None:
    """Return why the engine's dependency on core fixes no contract version; `None` if it does."""
    try:
        _pinned_contract(found)
    except UncertifiableError as error:
        return str(error)
    return None


def _pinned_contract(found: Distribution) -> str:
    major, minor = map(int, contract_version().split("."))
    try:
        required = [Requirement(text) for text in found.requires or []]
    except InvalidRequirement as error:
        raise UncertifiableError(f"{found.name} has an invalid requirement: {error}") from error
    pins = [r.specifier for r in required if canonicalize_name(r.name) == CORE and not r.marker]
    if not pins:
        raise UncertifiableError(f"{found.name} does not require {CORE}")
    pin = functools.reduce(operator.and_, pins)
    # List the other minor versions of core that the requirement allows. Look far into the future,
    # because excluding only the next minor version still allows later ones.
    allowed = [
        (one, two)
        for one in range(major + 3)
        for two in range(minor + 20)
        if (one, two) != (major, minor)
        and any(pin.contains(f"{one}.{two}.{patch}") for patch in (0, 1, 99))
    ]
    if pin.contains(current := Version(distribution(CORE).version), prereleases=True):
        allowed.append((major, minor))
    if not allowed or min(allowed) > (major, minor) or max(allowed)[0] > major:
        fault = "does not pin the contract;"
    elif min(allowed)[0] < major:
        fault = f"allows a contract before {major}.0 that is no longer certified; port it, and"
    else:
        return ".".join(map(str, min(allowed)))
    oldest = min(current, Version(f"{major}.{minor}.0"))  # A candidate precedes its release.
    raise UncertifiableError(
        f"{found.name} requires {CORE}{pin}, which {fault} use {CORE}>={oldest},<{major + 1}"
    )


def _record(found: Distribution) -> dict[str, str]:
    text = found.read_text("RECORD")
    return {row[0]: row[1] for row in csv.reader((text or "").splitlines()) if row}


def _code(found: Distribution) -> dict[str, str]:
    source = json.loads(found.read_text("direct_url.json") or "{}")
    if source.get("dir_info", {}).get("editable"):
        raise UncertifiableError(f"{found.name} is an editable installation")
    entries = {}
    for path, recorded in _record(found).items():
        first = PurePosixPath(path).parts[0]
        inside = first not in ("..", "/") and not first.endswith((".dist-info", ".data"))
        if inside and not _is_left_out(path):
            entries[path] = recorded
    if not entries:
        raise UncertifiableError(f"{found.name} has no record of an import package")
    return entries


def _tops(entries: dict[str, str]) -> set[str]:
    return {PurePosixPath(path).parts[0] for path in entries}


def _import_names(entries: dict[str, str]) -> set[str]:
    return {top.partition(".")[0] for top in _tops(entries)}


def _on_disk(found: Distribution, top: str) -> set[str]:
    root = Path(str(found.locate_file("")))
    # Include symbolic links: `rglob` does not follow a link to a directory, which could add code.
    files = (path for path in (root / top).rglob("*") if path.is_file() or path.is_symlink())
    relative = (path.relative_to(root).as_posix() for path in files)
    return {path for path in relative if not _is_left_out(path)}


def _is_left_out(path: str) -> bool:
    parts = PurePosixPath(path).parts
    report = len(parts) == 2 and parts[1] == REPORT  # noqa: PLR2004 - directly in the package
    # Skip bytecode only inside `__pycache__`. Elsewhere, Python imports a `.pyc` file even without
    # its source, so the digest must cover it.
    return report or "__pycache__" in parts
