"""`.ci/mutation --since` mutates only the lines that are new since a commit."""

import subprocess
import sys
from pathlib import Path

import pytest

sys.path.insert(0, str(Path(__file__).parents[1] / "mutation"))

from changed import lines_since
from mutants import Changes

pytestmark = pytest.mark.slow

SOURCE = Path("packages/core/src")
CODE = "def total(a, b):\n    a += 1\n    b += 2\n    return max(\n        a,\n        b,\n    )\n"
COMMIT = "git add . && git -c user.name=test -c user.email= commit -qm test"


def write(path, code):
    """Write a file, and create its folder."""
    Path(path).parent.mkdir(parents=True, exist_ok=True)
    Path(path).write_text(code)


@pytest.fixture(autouse=True)
def repository(tmp_path, monkeypatch):
    """Enter a repository with one committed module."""
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("GIT_CONFIG_GLOBAL", "/dev/null")
    write(SOURCE / "core/a.py", CODE)
    subprocess.run(f"git init -q && {COMMIT} && git tag base", shell=True, check=True)


@pytest.mark.parametrize("then", ["true", "git add .", COMMIT], ids=["saved", "staged", "commit"])
@pytest.mark.parametrize(
    ("files", "expected"),
    [
        pytest.param({"a.py": CODE}, {}, id="unchanged"),
        pytest.param({"a.py": CODE.replace("2", "3")}, {"core/a.py": {3}}, id="changed line"),
        pytest.param({"a.py": CODE.replace("    a += 1\n", "")}, {}, id="deleted line"),
        pytest.param({}, {}, id="deleted file"),
        pytest.param({"a.py": CODE, "b.py": "x\ny\n"}, {"core/b.py": {1, 2}}, id="new file"),
        pytest.param({"b.py": CODE}, {}, id="moved"),
        pytest.param({"b.py": CODE.replace("2", "3")}, {"core/b.py": {3}}, id="moved and changed"),
    ],
)
def test_new_lines_are_found(files, expected, then):
    """Only added and changed lines count, committed or not, and git's index stays as it is."""
    (SOURCE / "core/a.py").unlink()
    write("script.py", "pass\n")
    for name, code in files.items():
        write(SOURCE / "core" / name, code)
    subprocess.run(then, shell=True, check=True)
    index = Path(".git/index").read_bytes()
    assert expected == lines_since(Path(), "base")
    assert index == Path(".git/index").read_bytes()


def test_the_source_of_every_package_counts():
    """New files count in any package's source, but not in tests or examples."""
    for folder in ("packages/mem/src/mem", "contract-suite/src/contract", "docs/x/src/x"):
        write(f"{folder}/new.py", "pass\n")
    write("packages/mem/tests/test_new.py", "pass\n")
    assert {"mem/new.py": {1}, "contract/new.py": {1}} == lines_since(Path(), "base")


def test_an_unknown_commit_is_reported():
    """The error names the commit."""
    with pytest.raises(SystemExit, match="'missing' is not one"):
        lines_since(Path(), "missing")


@pytest.mark.parametrize(("changed", "start"), [(3, 3), (6, 4)])
def test_mutants_of_changed_lines_keep_their_names(changed, start):
    """A line selects the nodes that lie on it, under the names that they have in the whole file."""
    everywhere = Changes(SOURCE, SOURCE / "core/a.py").found
    selected = list(Changes(SOURCE, SOURCE / "core/a.py", {changed}).found)
    assert selected
    assert selected == [name for name in everywhere if name.startswith(f"core/a.py:{start}:")]
