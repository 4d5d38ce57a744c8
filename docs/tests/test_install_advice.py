"""Nothing sends the reader to an index for our packages, where a stranger could own the name."""

import ast
import re

from wheelhouse import ROOT

BY_NAME = re.compile(
    r"""(?:pipx? install|(?:uv|poetry) add|uvx)(?: \S+)*? ["']?alkstore[-_]\S++(?! @)"""
)


def test_messages_say_where_to_install_from():
    """Each string that asks to install one of our packages names a source, and no pip command."""
    sources = [*ROOT.glob("packages/*/src/**/*.py"), *ROOT.glob("contract-suite/src/**/*.py")]
    advice = set()
    for path in sources:
        tree = ast.parse(path.read_text(encoding="utf-8"))
        joined = [node for node in ast.walk(tree) if isinstance(node, ast.JoinedStr)]
        parts = {part for node in joined for part in node.values}
        texts = [ast.unparse(node) for node in joined]
        texts += [
            str(node.value)
            for node in ast.walk(tree)
            if isinstance(node, ast.Constant) and node not in parts
        ]
        advice |= {
            t
            for t in texts
            if re.search(r"\binstall\b", t) and re.search(r"alkstore-|pip install \{", t)
        }

    assert len(advice) > 10
    assert not [text for text in advice if "from the same source as alkstore-core" not in text]
    assert not [text for text in advice if "pip install" in text]


def test_pages_give_pip_a_location():
    """No command in the manual or a README installs one of our packages by name."""
    patterns = ("*.md", "docs/**/*.md", "packages/*/README.md", "contract-suite/README.md")
    pages = [page for pattern in patterns for page in ROOT.glob(pattern)]

    assert not [page for page in pages if BY_NAME.search(page.read_text(encoding="utf-8"))]
