"""Check a release against the earlier tags of its minor version, and print what it publishes.

    python .ci/release.py v0.7.1

Users can combine any patch releases that the pins allow. So mypy checks the packages of each
earlier tag against today's core and suite, and today's packages against those of that tag.
"""

import itertools
import json
import subprocess
import sys
import tempfile
import tomllib
from pathlib import Path
from typing import Any

from packaging.requirements import Requirement
from packaging.version import Version

SHARED = ("packages/core", "contract-suite")
OWN_VERSION = "packages/localstores"


def git(*arguments: str | Path) -> str:
    """Run git in the current directory, and return its output."""
    return subprocess.check_output(["git", *arguments], text=True)  # noqa: S607


def projects(tree: Path) -> dict[str, Any]:
    """Return the metadata of each package in a checkout, by its folder."""
    files = [*tree.glob("packages/*/pyproject.toml"), tree / "contract-suite/pyproject.toml"]
    return {
        file.parent.relative_to(tree).as_posix(): tomllib.loads(file.read_text())["project"]
        for file in sorted(files)
    }


def allows(project: dict[str, Any], other: dict[str, Any]) -> bool:
    """Return whether a package or one of its extras requires a range that includes `other`."""
    extras = project.get("optional-dependencies", {}).values()
    needed = map(Requirement, itertools.chain(project["dependencies"], *extras))
    return any(r.name == other["name"] and other["version"] in r.specifier for r in needed)


def check_names(tree: Path, shared: str, other_tree: Path) -> None:
    """Exit unless the packages in `tree` pass mypy with the package `shared` of `other_tree`."""
    packages, other = projects(tree), projects(other_tree)[shared]
    users = [tree / folder / "src" for folder, p in packages.items() if allows(p, other)]
    if not users or packages[shared]["version"] == other["version"]:
        return
    mypy = [sys.executable, "-m", "mypy", "--cache-dir=/dev/null", "--no-warn-unused-ignores"]
    # mypy would find a module that the other version lacks in this tree, so make it look empty.
    for module in (tree / shared / "src").rglob("*.py"):
        if not (other_tree / module.relative_to(tree)).exists():
            mypy += ["--shadow-file", str(module), "/dev/null"]
    if subprocess.call([*mypy, other_tree / shared / "src", *users], cwd=tree, stdout=sys.stderr):
        sys.exit(
            f"The packages above allow {other['name']} {other['version']}, but do not fit it. "
            "Restore the shared name, or raise the lower bound of the package that needs a new one."
        )


def main(tag: str) -> None:
    """Print the JSON list of the projects that have a new version, or exit with the problem."""
    version, here = Version(tag), Path.cwd()
    new = projects(here)
    tags = git("tag", "--list", f"v{version.major}.{version.minor}.*").split()
    for earlier in (t for t in tags if Version(t) < version):
        with tempfile.TemporaryDirectory() as scratch:
            tree = Path(scratch)
            git("archive", "--output", tree / "tag.tar", earlier)
            subprocess.run(["tar", "-xf", "tag.tar"], cwd=tree, check=True)  # noqa: S607
            for folder, old in projects(tree).items():
                if folder in new and new[folder]["version"] == old["version"]:
                    # Tests and conformance reports would describe code that nobody can install.
                    if git("diff", earlier, "--", f"{folder}/src", f"{folder}/pyproject.toml"):
                        sys.exit(f"{folder} has changed since {earlier}: give it a new version.")
                    del new[folder]
            for shared in SHARED:
                check_names(tree, shared, here)
                check_names(here, shared, tree)
    if not new:
        sys.exit(f"No package has a new version: set {version} in those that have changed.")
    for folder, project in new.items():
        if folder != OWN_VERSION and project["version"] != str(version):
            sys.exit(f"{folder} has the unreleased version {project['version']}: set {version}.")
        if Version(project["version"]).is_prerelease != version.is_prerelease:
            sys.exit(
                f"{folder} has the version {project['version']}, but the tag is {tag}: "
                "make both of them release candidates, or neither."
            )
    print(json.dumps([project["name"].removeprefix("alkstore-") for project in new.values()]))


if __name__ == "__main__":
    main(sys.argv[1])
