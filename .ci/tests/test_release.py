"""A tag publishes the packages that have changed, if they fit the earlier patch releases."""

import json
import subprocess
import sys
from pathlib import Path

import pytest

sys.path.insert(0, str(Path(__file__).parents[1]))

import project_urls
import release

pytestmark = pytest.mark.slow

CORE = "def shared(a: int) -> None: ...\n"
ENGINE = "import core\ncore.shared(a=1)\n"


def write(folder, version, code, oldest_core="0.7.0"):
    """Write a package of one module."""
    name = Path(folder).name.removesuffix("-suite")
    needs = [] if name == "core" else [f"alkstore-core>={oldest_core},<0.8"]
    Path(folder, "src").mkdir(parents=True, exist_ok=True)
    Path(folder, f"src/{name}.py").write_text(code)
    Path(folder, "pyproject.toml").write_text(
        f"[project]\nname = 'alkstore-{name}'\nversion = '{version}'\ndependencies = {needs}"
    )


@pytest.fixture(autouse=True)
def released(tmp_path, monkeypatch):
    """Enter a repository that has released 0.7.0."""
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("GIT_CONFIG_GLOBAL", "/dev/null")
    write("packages/core", "0.7.0", CORE)
    write("packages/mem", "0.7.0", ENGINE)
    write("packages/localstores", "0.1.6", "")
    write("contract-suite", "0.7.0", "")
    commit = "git init -q && git add . && git -c user.name=test -c user.email= commit -qm test"
    subprocess.run(f"{commit} && git tag v0.7.0", shell=True, check=True)


def test_a_minor_release_publishes_every_package(capfd):
    """The first tag of a minor version publishes all packages."""
    release.main("v0.7.0")
    assert ["contract", "core", "localstores", "mem"] == json.loads(capfd.readouterr().out)


def test_a_patch_of_core_is_published_alone(capfd):
    """A compatible change to core needs no release of another package."""
    write("packages/core", "0.7.1", CORE.replace("a: int", "a: int, b: int = 0"))
    release.main("v0.7.1")
    assert ["core"] == json.loads(capfd.readouterr().out)


def test_a_patch_keeps_the_names_that_released_engines_use():
    """A renamed parameter stops the release, even if the engine's own patch follows the change."""
    write("packages/core", "0.7.1", CORE.replace("a:", "b:"))
    write("packages/mem", "0.7.1", ENGINE.replace("a=", "b="), oldest_core="0.7.1")
    with pytest.raises(SystemExit, match=r"allow alkstore-core 0\.7\.1"):
        release.main("v0.7.1")


def test_an_engine_that_uses_a_new_name_must_require_it():
    """An engine cannot be released while its pin allows a core that lacks a name which it uses."""
    write("packages/core", "0.7.1", CORE + "added = 1")
    write("packages/mem", "0.7.1", "from core import added")
    with pytest.raises(SystemExit, match=r"allow alkstore-core 0\.7\.0"):
        release.main("v0.7.1")
    write("packages/mem", "0.7.1", "from core import added", oldest_core="0.7.1")
    release.main("v0.7.1")


def test_an_engine_that_uses_a_new_module_must_require_it(monkeypatch):
    """A module that the older core lacks stops the release, although it is on mypy's path."""
    monkeypatch.setenv("MYPYPATH", "packages/core/src")
    write("packages/core", "0.7.1", CORE)
    Path("packages/core/src/added.py").write_text("name = 1")
    write("packages/mem", "0.7.1", "from added import name")
    with pytest.raises(SystemExit, match=r"allow alkstore-core 0\.7\.0"):
        release.main("v0.7.1")


@pytest.mark.parametrize(
    ("version", "code", "error"),
    [("0.7.0", "", "has changed"), ("0.7.2", "", "unreleased"), ("0.7.0", ENGINE, "No package")],
)
def test_changed_packages_need_the_version_of_the_tag(version, code, error):
    """A forgotten or wrong version number stops the release."""
    write("packages/mem", version, code)
    with pytest.raises(SystemExit, match=error):
        release.main("v0.7.1")


def test_a_candidate_is_published_before_its_release(capfd):
    """A candidate's tag publishes only candidates, and the final release follows it."""
    write("packages/core", "0.7.1rc1", CORE)
    write("packages/localstores", "0.1.7", "")
    with pytest.raises(SystemExit, match="both of them release candidates"):
        release.main("v0.7.1rc1")
    write("packages/localstores", "0.1.6", "")
    release.main("v0.7.1rc1")
    release.git("-c", "user.name=test", "-c", "user.email=", "commit", "-qam", "test")
    release.git("tag", "v0.7.1rc1")
    write("packages/core", "0.7.1", CORE)
    release.main("v0.7.1")
    assert ['["core"]'] * 2 == capfd.readouterr().out.splitlines()


def test_every_package_links_to_the_publishing_repository():
    """The links in each package's metadata come from the addresses that the workflow passes."""
    project_urls.main("https://example.com/code", "https://example.org/manual/")
    urls = {
        "Documentation": "https://example.org/manual/",
        "Changelog": "https://example.org/manual/reference/changelogs.html",
        "Source": "https://example.com/code",
        "Issues": "https://example.com/code/issues",
    }
    assert [urls] * 4 == [each["urls"] for each in release.projects(Path.cwd()).values()]
