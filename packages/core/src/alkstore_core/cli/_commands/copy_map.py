"""Write the file of `copy --map` atomically, without overwriting a database."""

from __future__ import annotations

import contextlib
import os
import secrets
import shutil
import stat
from pathlib import Path
from typing import TYPE_CHECKING, Final

from alkstore_core.cli._errors import Refused
from alkstore_core.cli._open_store import file_of
from alkstore_core.cli._render.output import CheckedFile, written
from alkstore_core.copying._checks import same_file

if TYPE_CHECKING:
    from collections.abc import Generator, Sequence

_SQLITE_SUFFIXES: Final = ("", "-wal", "-shm", "-journal")
"""The suffixes of the files that make up one SQLite database."""


@contextlib.contextmanager
def atomic_file(path: Path | None, urls: Sequence[str]) -> Generator[CheckedFile | None]:
    """Provide a temporary file that replaces `path` if the block succeeds.

    If `path` is a symlink, its target is replaced.

    Raises:
        Refused: `path` belongs to one of the databases of `urls`, or is not a regular file.
        NotWritten: The file cannot be written.

    """
    if path is None:
        yield None
        return
    what = f"the map {path}"
    with written(what):
        real = Path(os.path.realpath(path))
        _check(path, real, urls)
        part = real.with_name(f".alkstore-{secrets.token_hex(8)}.part")
        file = part.open("x", encoding="utf-8")
    try:
        yield CheckedFile(file, what)
        with written(what):
            file.flush()
            os.fsync(file.fileno())
            file.close()  # Windows cannot rename an open file.
            if real.exists():
                shutil.copymode(real, part)
            part.replace(real)
    finally:
        with contextlib.suppress(OSError):
            file.close()
        with contextlib.suppress(OSError):
            part.unlink()


def _check(path: Path, real: Path, urls: Sequence[str]) -> None:
    for url in urls:
        file = file_of(url)
        if file is None:
            continue
        for name in (os.fspath(file), os.path.realpath(file)):
            for end in _SQLITE_SUFFIXES:
                if same_file(real, Path(name + end)):
                    raise Refused(f"--map {path} would replace a file of the database {file}")
    with contextlib.suppress(FileNotFoundError):
        if not stat.S_ISREG(real.stat().st_mode):
            raise Refused(f"--map {path} is not a regular file; choose another path")
