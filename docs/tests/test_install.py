"""The README's install commands work, and its example then runs outside the checkout."""

import shutil
import subprocess
import sys

import pytest
from test_examples import fences
from walks import installing

from wheelhouse import ROOT

README = ROOT / "README.md"
COMMIT = "git init -q && git add . && git -c user.name=test -c user.email= commit -qm test"


# The tutorial's test also installs from a checkout.
@pytest.mark.timeout(300)
@pytest.mark.parametrize(
    "source", [pytest.param("./packages/core", marks=pytest.mark.repeat), "git+"]
)
def test_the_readmes_install_commands_work(source, tmp_path):
    """The README's install commands are run in a fresh virtual environment, from either a checkout
    or a git URL. The README's example program then runs there, and its job succeeds.
    """
    if source == "git+" and shutil.which("git") is None:
        pytest.skip("installing from a git URL: install git to include it")
    install = next(body for _, _, body in fences(README, "bash") if source in body)
    checkout = tmp_path / "checkout"
    shutil.copytree(ROOT / "packages", checkout / "packages")
    shutil.copy(ROOT / "pyproject.toml", checkout)
    (tmp_path / "example.py").write_text(next(fences(README, "python"))[2])
    steps = [
        f"{sys.executable} -m venv venv",
        ". venv/bin/activate",
        "cd checkout",
        *([COMMIT, "cd .."] if source == "git+" else []),
        install,
        f"cd {tmp_path}",
        "rm -rf checkout",
        next(body for _, _, body in fences(README, "bash") if "example.py" in body),
    ]
    # Without the prebuilt wheels, which would hide a missing URL.
    environment = installing(tmp_path) | {"PIP_FIND_LINKS": "", "REPO": checkout.as_uri()}
    environment |= {"GIT_CONFIG_GLOBAL": "/dev/null"}
    command = ["bash", "-ec", "\n".join(steps)]
    printed = subprocess.check_output(command, cwd=tmp_path, env=environment, text=True)
    assert "mail about tea" in printed.splitlines()
    assert "succeeded" in printed
