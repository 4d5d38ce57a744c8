"""Measure how much more memory this process may use."""

from __future__ import annotations

import contextlib
import re
import sys
from pathlib import Path
from typing import TYPE_CHECKING, Final

if TYPE_CHECKING:
    from collections.abc import Iterator

PROC: Final = Path("/proc")
CGROUPS: Final = Path("/sys/fs/cgroup")

# For cgroups v2 and v1: the controller, the file with the limit, and the statistic of the usage.
# The statistic leaves out the page cache, which the kernel frees before it kills a process.
_VERSIONS: Final = (("", "memory.max", "anon"), ("memory", "memory.limit_in_bytes", "total_rss"))


def spare_memory() -> int:
    """Return the bytes that the host, cgroups and rlimits still allow. Only Linux has an answer."""
    return min((*_of_host_and_rlimits(), *_of_cgroups()), default=sys.maxsize)


def _of_host_and_rlimits() -> Iterator[int]:
    host, limits = _read(PROC / "meminfo"), _read(PROC / "self/limits")
    if available := _field(host, "MemAvailable"):
        yield (available + _field(host, "SwapFree")) * 1024
    for name, usage in (("Max address space", "VmSize"), ("Max data size", "VmData")):
        if limit := _field(limits, name):
            yield limit - _field(_read(PROC / "self/status"), usage) * 1024


def _of_cgroups() -> Iterator[int]:
    groups = _read(PROC / "self/cgroup")
    for controller, limit_file, usage in _VERSIONS:
        for own in re.findall(rf"^\d+:{controller}:/(.*)$", groups, re.MULTILINE):
            for group in (Path(own), *Path(own).parents):
                folder = CGROUPS / controller / group
                if (limit := _read(folder / limit_file).strip()).isdigit():
                    yield int(limit) - _field(_read(folder / "memory.stat"), usage)


def _read(path: Path) -> str:
    with contextlib.suppress(OSError):
        return path.read_text(encoding="utf-8", errors="replace")
    return ""


def _field(text: str, name: str) -> int:
    """Return the number after `name`, or 0 if it is missing or unlimited."""
    found = re.search(rf"^{name}:?[ \t]+(\d+)", text, re.MULTILINE)
    return int(found[1]) if found else 0
