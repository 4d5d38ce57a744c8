"""The distributions, their pins and the lock fit each other."""

import ast
import configparser
import itertools
import json
import re
import tomllib

import pytest
from packaging.markers import default_environment
from packaging.requirements import Requirement
from packaging.specifiers import SpecifierSet
from packaging.utils import canonicalize_name
from packaging.version import Version

import release
import total
from lock import GROUP_LOCKS
from wheelhouse import LOCK, ROOT, members, pins

PYTHONS = ("3.11", "3.12", "3.13", "3.14", "3.15")
# Has a version train of its own: it follows another contract.
OWN_TRAIN = {"alkstore-localstores"}

ROOT_PROJECT = tomllib.loads((ROOT / "pyproject.toml").read_text())
PROJECTS = {m: tomllib.loads((m / "pyproject.toml").read_text())["project"] for m in members()}
NAMES = {project["name"] for project in PROJECTS.values()}
each_member = pytest.mark.parametrize("member", PROJECTS, ids=lambda m: m.name)
each_python = pytest.mark.parametrize("python", PYTHONS)


def declared():
    """Return every requirement that a member or a dependency group declares."""
    found = []
    for project in PROJECTS.values():
        found += project.get("dependencies", [])
        for extra in project.get("optional-dependencies", {}).values():
            found += extra
    for group in ROOT_PROJECT["dependency-groups"].values():
        found += [r for r in group if isinstance(r, str)]
    return [r for r in map(Requirement, found) if r.name not in NAMES]


def locked(python, lock):
    """Return the pinned version of each distribution under one Python."""
    environment = default_environment() | {
        "python_version": python,
        "python_full_version": f"{python}.9",
    }
    found = {}
    for _, entry in pins(lock.read_text()):
        requirement = Requirement(entry.split(" \\")[0])
        if requirement.marker is None or requirement.marker.evaluate(environment):
            (pin,) = requirement.specifier
            found[canonicalize_name(requirement.name)] = Version(pin.version)
    return found


def test_distributions_share_one_minor_version():
    """All distributions except alkstore-localstores differ at most in their patch version."""
    versions = {p["name"]: p["version"] for p in PROJECTS.values() if p["name"] not in OWN_TRAIN}
    assert len({Version(v).release[:2] for v in versions.values()}) == 1, versions


@each_member
def test_packages_allow_each_others_patch_releases(member):
    """Each requirement between alkstore packages, also in an extra, allows the current version and
    its later patch releases, and no other minor version.
    """
    versions = {p["name"]: Version(p["version"]) for p in PROJECTS.values()}
    project = PROJECTS[member]
    extras = project.get("optional-dependencies", {}).values()
    for needed in map(Requirement, itertools.chain(project["dependencies"], *extras)):
        if needed.name in NAMES:
            major, minor, patch = versions[needed.name].release
            oldest = [*(f"{major}.{minor}.{n}" for n in range(patch)), versions[needed.name]]
            ranges = [f">={each},<{major}.{minor + 1}" for each in oldest]
            assert needed.specifier in map(SpecifierSet, ranges)


@each_member
def test_distributions_require_core(member):
    """Each distribution in the workspace lists alkstore-core as a dependency. Only
    alkstore-localstores and alkstore-core itself are exempt.
    """
    project = PROJECTS[member]
    needed = {Requirement(r).name for r in project.get("dependencies", [])}
    core = {"alkstore-core"}
    assert core - {project["name"]} <= needed or project["name"] in OWN_TRAIN


@each_member
def test_each_distribution_has_the_standard_layout(member):
    """Each Python distribution in the repository has exactly one import package under `src`, named
    after the distribution. It also has the standard files, such as a README, a changelog and a copy
    of the repository's licence.
    """
    project = PROJECTS[member]
    package = member / "src" / project["name"].replace("-", "_")
    found = {p for p in (member / "src").iterdir() if p.suffix != ".egg-info"}
    # Core's Alembic plugin is a module of its own, so that Alembic does not import core.
    assert {package} == {p for p in found if p.name not in {"alkstore_alembic.py", "__pycache__"}}
    for name in ("__init__.py", "py.typed"):
        assert (package / name).is_file(), name
    for name in ("README.md", "CHANGELOG.md", "changelog.d", "tests"):
        assert (member / name).exists(), name
    assert (ROOT / "LICENSE").read_text() == (member / "LICENSE").read_text()
    assert project["requires-python"] == ">=3.11"
    assert project["license"] == "MIT"
    for python in PYTHONS:
        assert f"Programming Language :: Python :: {python}" in project["classifiers"]


@each_member
def test_changelog_fragments_have_valid_names(member):
    """Each file in a package's `changelog.d` folder has a name that towncrier accepts. The name
    starts with an issue number, or with `+` and a label, and continues with a configured type of
    change such as `bugfix`.
    """
    kinds = "|".join(t["directory"] for t in ROOT_PROJECT["tool"]["towncrier"]["type"])
    for fragment in (member / "changelog.d").glob("[!.]*"):
        assert re.fullmatch(rf"(\d+|\+[\w-]+)\.({kinds})(\.\d+)?\.md", fragment.name)


@each_member
def test_each_package_is_known_to_the_development_tools(member):
    """Each package in the workspace is listed in the configuration of uv, mypy, import-linter,
    coverage and tox.
    """
    name = PROJECTS[member]["name"]
    package = name.replace("-", "_")
    tools = ROOT_PROJECT["tool"]
    assert tools["uv"]["sources"][name] == {"workspace": True}
    assert f"{member.relative_to(ROOT)}/src" in tools["mypy"]["mypy_path"]
    assert package in tools["importlinter"]["root_packages"]
    assert package in tools["coverage"]["run"]["source_pkgs"]
    tox = configparser.ConfigParser(interpolation=None)
    tox.read(ROOT / "tox.ini")
    assert f"testenv:{member.name}{{,-py311,-py312,-py313,-py314,-py315}}" in tox.sections()


def test_every_distribution_is_published():
    """The script that selects a release's uploads knows each distribution in the repository."""
    assert NAMES == {project["name"] for project in release.projects(ROOT).values()}


@each_python
def test_the_lock_file_satisfies_every_requirement(python):
    """Each third-party requirement that the repository declares is pinned in the dependency lock
    file, at a version that satisfies the requirement. The locks of single groups agree with it.
    """
    versions = locked(python, LOCK)
    for path in GROUP_LOCKS.values():
        versions |= locked(python, path)
        assert locked(python, LOCK).items() <= versions.items()
    for requirement in declared():
        version = versions[canonicalize_name(requirement.name)]
        assert requirement.specifier.contains(version, prereleases=True), (
            str(requirement),
            version,
        )


def test_only_the_agents_environment_gets_ddtrace():
    """The main lock, which `make dev` installs, has no ddtrace, which patches other libraries."""
    assert "ddtrace" not in dict(pins(LOCK.read_text()))


def test_the_lock_file_has_hashes_and_no_locations():
    """The dependency lock file has a hash for each pinned package. It contains no URLs and no
    paths, and pins none of alkstore's own packages.
    """
    text = "".join(path.read_text() for path in (LOCK, *GROUP_LOCKS.values()))
    assert "/" not in text
    assert "@" not in text
    for name, entry in pins(text):
        assert "--hash=sha256:" in entry, name
        assert name not in NAMES


@pytest.mark.slow
def test_no_assertion_is_a_bare_conditional():
    """No test has an assertion of the form `assert a if c else b == x`, which skips the comparison
    when `c` is true.
    """
    folders = [ROOT / "docs/tests", *(member / "tests" for member in PROJECTS)]
    found = [
        f"{path.relative_to(ROOT)}:{node.lineno}"
        for folder in folders
        for path in folder.rglob("*.py")
        for node in ast.walk(ast.parse(path.read_bytes()))
        if isinstance(node, ast.Assert) and isinstance(node.test, ast.IfExp)
    ]
    assert not found, "put the conditional in parentheses and compare its value"


def test_a_failed_lint_environment_fails_the_ci_summary(tmp_path, monkeypatch, capsys):
    """In a CI run, all tests pass, but tox's `lint` environment fails. The script that sums up the
    run's results exits with status 1.
    """
    leg, result = tmp_path / "core.xml", tmp_path / "result.json"
    leg.write_text('<testsuites><testsuite tests="3" failures="0" errors="0"/></testsuites>')
    monkeypatch.setattr(total, "RESULTS", tmp_path)
    assert 0 == total.main()
    failed = {"result": {"success": False}, "test": [{"retcode": 1, "output": "bad", "err": ""}]}
    result.write_text(json.dumps({"testenvs": {"lint": failed}}))
    assert 1 == total.main()
    assert "3 passed, 0 failed" == capsys.readouterr().out.splitlines()[-1]


def test_the_ci_summary_lists_what_was_skipped(tmp_path, monkeypatch, capsys):
    """A CI run skips one test and one tox environment. The script that sums up the run's results
    lists both as left out, and still exits with status 0.
    """
    case = '<testcase><skipped message="install it"/></testcase>'
    (tmp_path / "a.xml").write_text(f'<testsuite tests="2" skipped="1">{case}</testsuite>')
    skipped = {"core-py314": {"result": {"success": True, "skipped": True}}}
    (tmp_path / "a.json").write_text(json.dumps({"testenvs": skipped}))
    monkeypatch.setattr(total, "RESULTS", tmp_path)
    assert 0 == total.main()
    assert "Left out: install it (1 tests)\nLeft out: core-py314: " in capsys.readouterr().out


def test_asyncio_tasks_are_created_in_one_place():
    """The source of alkstore calls `create_task` or `ensure_future` only in `spawning.py`, whose
    helpers are safe if an application uses asyncio's eager task factory. Code that runs on
    alkstore's own event loops is exempt.
    """
    found = {
        path.name
        for path in ROOT.glob("packages/*/src/**/*.py")
        if "alkstore_celery" not in path.parts
        and re.search(r"\b(create_task|ensure_future)\(", path.read_text(encoding="utf-8"))
    }
    # The supervisor and the Celery transport run on event loops that alkstore creates.
    assert set() == found - {"spawning.py", "parent.py", "blocked.py"}
