"""The tests that the page on testing shows are collected by pytest, and pass."""

import re
import subprocess
import sys

import pytest
from test_examples import fences

from wheelhouse import ROOT

PAGE = ROOT / "docs/testing/testing.md"


def modules(page):
    """Return the page's examples that define tests, each joined with its continuations."""
    examples = []
    for _, continues, body in fences(page, "python"):
        examples.append(f"{examples.pop()}\n\n{body}" if continues else body)
    return [example for example in examples if "def test_" in example]


@pytest.mark.parametrize(("name", "fewest"), [("testing.md", 8), ("eager.md", 3)])
def test_the_pages_tests_pass(tmp_path, name, fewest):
    """The manual's pages on testing applications show example tests and a pytest configuration.
    Those tests are copied into files, and all of them pass under that configuration.
    """
    (configuration,) = [body for _, _, body in fences(PAGE, "toml")]
    (tmp_path / "pyproject.toml").write_text(configuration)
    blocks = modules(PAGE.with_name(name))
    for number, body in enumerate(blocks):
        (tmp_path / f"test_block_{number}.py").write_text(body)
    expected = sum(len(re.findall(r"^(?:async )?def test_", b, re.MULTILINE)) for b in blocks)

    done = subprocess.run(
        [sys.executable, "-m", "pytest", "-q", "-W", "error", "-p", "no:cacheprovider"],
        check=False,
        cwd=tmp_path,
        capture_output=True,
        text=True,
    )

    assert 0 == done.returncode, done.stdout + done.stderr
    assert f"{expected} passed" in done.stdout
    assert fewest <= expected
