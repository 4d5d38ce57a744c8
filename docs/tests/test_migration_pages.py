"""The "after" of each migration page works when its steps are run in order."""

import pytest
from test_examples import WALKED
from walks import surroundings, walk

from wheelhouse import ROOT

FOLDER = ROOT / "docs/start/migrating"


@pytest.mark.slow
@pytest.mark.parametrize(
    "page", [page for page in WALKED if page.parent == FOLDER], ids=lambda page: page.stem
)
def test_the_migrated_program_prints_what_the_page_shows(page, tmp_path, request):
    """The page's program enqueues a job, and the page's worker command runs it."""
    here = tmp_path / "newcomer"
    here.mkdir()
    environment = surroundings(tmp_path)
    text = page.read_text(encoding="utf-8")
    if "DATABASE_URL" in text:
        environment["DATABASE_URL"] = request.getfixturevalue("postgres_url")
    assert "<!-- prints -->" in text
    assert "Traceback" not in walk(page, tmp_path, here, environment, patience=100)
