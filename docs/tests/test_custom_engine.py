"""The guide to writing an engine works, from `pip install` to a conformance report."""

import json
import subprocess
import tomllib

import pytest
from test_examples import WALK
from walks import blocks, installing, walk

from wheelhouse import ROOT

EXAMPLE = ROOT / "docs/examples/custom-engine"

SQL_MODULES = """
import pkgutil, sys
import alkstore_contract, dictstore
for found in pkgutil.iter_modules(dictstore.__path__, "dictstore."):
    __import__(found.name)
print([m for m in sys.modules if m.partition(".")[0] in {"sqlalchemy", "greenlet", "sqlite3"}])
print("alkstore_core.sql" in sys.modules)
"""


def words(text):
    """Return the lines of a text without blank ones and indentation."""
    return [line.strip() for line in text.splitlines() if line.strip()]


def excerpts():
    """Return each excerpt of the example that the page shows."""
    return [
        pytest.param(mark.removeprefix("excerpt: "), body, id=f"{line}")
        for line, _, mark, body in blocks(WALK)
        if mark.startswith("excerpt: ")
    ]


@pytest.mark.repeat  # CI runs the conformance suite on three engines already.
@pytest.mark.timeout(600)
def test_following_the_guide_builds_a_conforming_engine(tmp_path):
    """Following the guide to writing an engine, step by step, produces an engine that passes the
    conformance suite and imports no SQL module.
    """
    here = tmp_path / "newcomer"
    here.mkdir()
    environment = installing(tmp_path)
    (here / "alkstore").symlink_to(ROOT)
    walk(WALK, tmp_path, here, environment, patience=540)

    report = json.loads((here / "dictstore/src/dictstore/contract-report.json").read_text())
    assert report["canonical"]["verdict"] == "conforms"
    assert report["canonical"]["engine"]["name"] == "dictstore"

    python = here / ".venv/bin/python"
    told = subprocess.run(
        [python, "-I", "-c", SQL_MODULES], check=True, capture_output=True, text=True
    )
    assert told.stdout.split("\n") == ["[]", "False", ""]


@pytest.mark.parametrize(("path", "body"), excerpts())
def test_each_excerpt_matches_the_example(path, body):
    """The guide to writing an engine shows excerpts from an example engine. Each excerpt appears in
    that engine's source code, ignoring indentation.
    """
    shown, source = words(body), words((EXAMPLE / path).read_text(encoding="utf-8"))
    assert any(shown == source[at : at + len(shown)] for at in range(len(source)))


def test_the_example_is_not_a_workspace_member():
    """The guide to writing an engine comes with an example engine. Like a third party's engine,
    that example is not a member of the repository's uv workspace.
    """
    workspace = tomllib.loads((ROOT / "pyproject.toml").read_text())["tool"]["uv"]["workspace"]
    members = {path for pattern in workspace["members"] for path in ROOT.glob(pattern)}
    assert ROOT / "packages/core" in members
    assert EXAMPLE not in members
