"""The examples agree on where `App` comes from."""

import re

from test_examples import PAGES

from wheelhouse import ROOT

FROM_SUBMODULE = re.compile(r"from alkstore_core\.[\w.]+ import (\([^)]*|[\w, ]*)\bApp\b")


def test_app_comes_from_the_top_level_package():
    """No documentation page or example application imports `App` from a submodule of
    `alkstore_core`.
    """
    wrong = [
        path.relative_to(ROOT).as_posix()
        for path in [*PAGES, *ROOT.glob("docs/examples/*/*.py")]
        if FROM_SUBMODULE.search(path.read_text(encoding="utf-8"))
    ]
    assert not wrong
