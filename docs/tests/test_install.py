"""The install commands work, and the README's examples then run outside the checkout."""

import re
import shutil
import subprocess
import sys

import pytest
from test_examples import fences
from walks import installing

from wheelhouse import ROOT

README = ROOT / "README.md"
INSTALL = ROOT / "docs/start/install.md"
COMMIT = "git init -q && git add . && git -c user.name=test -c user.email= commit -qm test"


def local_url(clone):
    """Return a clone's URL in the form that the page gives, which Python 3.11's pip accepts too."""
    (form,) = re.findall(r"`(file:\S+)/path/to/clone`", INSTALL.read_text(encoding="utf-8"))
    return form + clone.as_uri().removeprefix("file://")


# The tutorial's test also installs from a checkout.
@pytest.mark.timeout(300)
@pytest.mark.parametrize(
    "source", [pytest.param("./packages/core", marks=pytest.mark.repeat), "git+"]
)
def test_the_readmes_install_commands_work(source, tmp_path):
    """The install commands are run in a fresh virtual environment, from either a checkout or a git
    URL. The README's three examples then run there as saved files, and print what it says.
    """
    if source == "git+" and shutil.which("git") is None:
        pytest.skip("installing from a git URL: install git to include it")
    page = INSTALL if source == "git+" else README
    install = next(body for _, _, body in fences(page, "bash") if source in body)
    checkout = tmp_path / "checkout"
    shutil.copytree(ROOT / "packages", checkout / "packages")
    shutil.copy(ROOT / "pyproject.toml", checkout)
    names = re.findall(r"Save this as `(.+?)`", README.read_text(encoding="utf-8"))
    for name, (_, _, body) in zip(names, fences(README, "python"), strict=True):
        (tmp_path / name).write_text(body)
    steps = [
        f"{sys.executable} -m venv venv",
        ". venv/bin/activate",
        "cd checkout",
        *([COMMIT, "cd .."] if source == "git+" else []),
        install,
        f"cd {tmp_path}",
        "rm -rf checkout",
        *(body for _, _, body in fences(README, "bash") if body.startswith("python ")),
    ]
    # Without the prebuilt wheels, which would hide a missing URL.
    repo = local_url(checkout)
    environment = installing(tmp_path) | {"PIP_FIND_LINKS": "", "REPO": repo}
    environment |= {"GIT_CONFIG_GLOBAL": "/dev/null"}
    command = ["bash", "-ec", "\n".join(steps)]
    printed = subprocess.check_output(command, cwd=tmp_path, env=environment, text=True)
    assert {"mail about tea", "ordered tea", "shipped with receipt 7"} <= set(printed.splitlines())
    assert "succeeded" in printed


@pytest.mark.repeat
@pytest.mark.timeout(300)
def test_installing_by_name_includes_the_dependencies(tmp_path):
    """The page's wheels and pins give an installation that lacks nothing, without an index."""
    commands = [body for _, _, body in fences(INSTALL, "bash") if " dist " in body]
    ((_, _, pins),) = fences(INSTALL, "text")
    shutil.copytree(ROOT / "packages", tmp_path / "packages")
    shutil.copy(ROOT / "pyproject.toml", tmp_path)
    (tmp_path / "requirements.txt").write_text(pins)
    steps = [
        f"{sys.executable} -m venv venv",
        ". venv/bin/activate",
        *commands,
        "pip check",
        "venv/bin/alkstore --help",
        "python -c 'import alkstore_postgres'",
    ]
    environment = installing(tmp_path) | {"PIP_FIND_LINKS": ""}
    subprocess.run(["bash", "-ec", "\n".join(steps)], check=True, cwd=tmp_path, env=environment)
