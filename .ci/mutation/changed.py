"""Ask git which lines of the packages' source are new."""

import os
import re
import subprocess
import sys
import tempfile
from pathlib import Path

SOURCES = ["packages/*/src", "contract-suite/src"]
FILE = re.compile(r"^\+\+\+ .*?/src/(.*\.py)", re.MULTILINE)
HUNK = re.compile(r"^@@ \S+ \+(\d+)(?:,(\d+))? @@", re.MULTILINE)


def lines_since(repository: Path, commit: str) -> dict[str, set[int]]:
    """Return the lines added or changed since a commit, by the file's path below `src`."""
    with tempfile.TemporaryDirectory() as folder:
        # git finds a moved file only if the index lists it, so list all in an index of our own.
        environment = os.environ | {"GIT_INDEX_FILE": f"{folder}/index"}

        def git(*arguments: str) -> str:
            command = ["git", "-C", repository, *arguments]
            return subprocess.check_output(command, env=environment, encoding="utf-8")

        try:
            commit = git("rev-parse", "--quiet", "--verify", f"{commit}^{{commit}}").strip()
        except subprocess.CalledProcessError:
            sys.exit(f"--since needs a commit of this repository, and {commit!r} is not one.")
        git("add", "--intent-to-add", "*.py")
        paths = [f":(glob){source}/**/*.py" for source in SOURCES]
        # Unlike `git diff`, this command ignores the user's settings for colours and formats.
        diff = git("diff-index", "--unified=0", "--find-renames", "-l0", commit, "--", *paths)
    found = {}
    for part in diff.split("\ndiff --git "):
        hunks = [(int(start), int(count or 1)) for start, count in HUNK.findall(part)]
        if lines := {line for start, count in hunks for line in range(start, start + count)}:
            found[FILE.search(part)[1]] = lines
    return found
