"""The tutorial and the framework guides work when their steps are run in order."""

import re
import shlex
import shutil
import socket
from importlib.metadata import distribution
from pathlib import Path

import pytest
from packaging.requirements import Requirement
from walks import blocks, command, installing, surroundings, walk

from wheelhouse import ROOT

TUTORIAL = ROOT / "docs/start/tutorial.md"
FRAMEWORKS = [
    *(page for page in sorted(ROOT.glob("docs/frameworks/*.md")) if "celery" not in page.stem),
    ROOT / "docs/reference/django-settings.md",
]
# The other Django pages continue from django.md.
INSTALLING = [page for page in FRAMEWORKS if not page.stem.startswith("django-")]

CURL = Path(__file__).with_name("curl.py")

# Says nothing and does nothing: what the pages install is here already, which a test checks.
PIP = "#!/bin/sh\n"


def postgres(page, environment, request):
    """Add an empty database, if the page asks for one."""
    if "DATABASE_URL" in page.read_text(encoding="utf-8"):
        url = request.getfixturevalue("postgres_url").replace(":", "+psycopg:", 1)
        testing = url.replace("+psycopg:", "+asyncpg:", 1)
        return environment | {"DATABASE_URL": url, "TEST_DATABASE_URL": testing}
    return environment


def free_port():
    """A port that nobody listens on."""
    with socket.create_server(("127.0.0.1", 0)) as free:
        return str(free.getsockname()[1])


@pytest.mark.timeout(600)
def test_the_tutorial_works_from_an_empty_directory(tmp_path, request):
    """The tutorial's commands, starting with `pip install`, are run in an empty directory and a
    fresh environment. They print the output that the tutorial shows.
    """
    here = tmp_path / "newcomer"
    here.mkdir()
    environment = postgres(TUTORIAL, installing(tmp_path), request)
    checkout = tmp_path / "checkout"
    shutil.copytree(ROOT / "packages", checkout / "packages")
    shutil.copy(ROOT / "pyproject.toml", checkout)
    # Without the prebuilt wheels, which would hide a missing path.
    environment |= {"CHECKOUT": str(checkout), "PIP_FIND_LINKS": ""}
    walk(TUTORIAL, tmp_path, here, environment, patience=540)


@pytest.mark.timeout(300)
@pytest.mark.parametrize("page", FRAMEWORKS, ids=lambda page: page.stem)
def test_each_framework_guide_works(page, tmp_path, request):
    """The documentation has guides to using alkstore with other frameworks. The steps of each guide
    are run in an empty directory, and complete without a traceback.
    """
    here = tmp_path / "newcomer"
    here.mkdir()
    environment = postgres(page, surroundings(tmp_path), request) | {
        "PORT": free_port(),
        # The pages use only ours, and the others of the workspace take long to load.
        "PYTEST_DISABLE_PLUGIN_AUTOLOAD": "1",
        "PYTEST_PLUGINS": "alkstore_mem.pytest_plugin",
    }
    command(tmp_path, "pip", PIP)
    if shutil.which("curl") is None:
        command(tmp_path, "curl", f'#!/bin/sh\nexec python {CURL} "$@"\n')
    errors = walk(page, tmp_path, here, environment, patience=240)
    assert "Traceback" not in errors


@pytest.mark.timeout(300)
def test_the_fastapi_guide_works_in_litestar(tmp_path, request):
    """The FastAPI guide says what to change for Litestar. With those changes, its steps work."""
    text = (ROOT / "docs/frameworks/fastapi.md").read_text(encoding="utf-8")
    text = re.sub(
        r"## (Use queues|Run the worker in the server).*?\n(?=## )", "", text, flags=re.DOTALL
    )
    for old, new in {
        "fastapi import FastAPI": "litestar import Litestar, post",
        ", HTTPException": "\nfrom litestar.exceptions import HTTPException",
        "fastapi.testclient": "litestar.testing",
        "app = FastAPI(lifespan=lifespan)": "",
        '@app.post("/orders/{item}"': '@post("/orders/{item:str}"',
        "HTTPException(409, ": "HTTPException(status_code=409, detail=",
        "order.id}": "order.id}\napp = Litestar([place], lifespan=[lifespan])",
    }.items():
        assert old in text
        text = text.replace(old, new)
    page = tmp_path / "litestar.md"
    page.write_text(text, encoding="utf-8")
    test_each_framework_guide_works(page, tmp_path, request)


def test_the_outbox_guide_delivers_its_messages(tmp_path):
    """The outbox guide stores a message in a synchronous transaction and one in an async session.
    Its worker delivers both.
    """
    here = tmp_path / "newcomer"
    here.mkdir()
    environment = surroundings(tmp_path) | {"ALKSTORE_URL": "sqlite:///app.db", "PYTHONPATH": "."}
    errors = walk(ROOT / "docs/messaging/outbox.md", tmp_path, here, environment, patience=50)
    assert "Traceback" not in errors


def test_a_shell_syntax_error_is_reported(tmp_path):
    """The test helper `walk` runs the shell blocks of a documentation page. If a block has a
    syntax error, `walk` fails with the shell's error message.
    """
    page = tmp_path / "page.md"
    page.write_text("# A page\n\n```bash\nif true\n```\n")
    with pytest.raises(AssertionError, match="syntax error"):
        walk(page, tmp_path, tmp_path, surroundings(tmp_path), patience=60)


@pytest.mark.parametrize("page", INSTALLING, ids=lambda page: page.stem)
def test_framework_guides_install_from_a_checkout(page):
    """The `pip install` commands in each framework guide take alkstore from a checkout, not from
    PyPI. Every package in those commands is one that the test environment has installed, and every
    requested extra exists.
    """
    lines = [
        line
        for _, language, _, body in blocks(page)
        if language == "bash"
        for line in re.findall(r"^pip install (.+)$", body, flags=re.MULTILINE)
    ]
    names = shlex.split(" ".join(lines))
    assert not any(name.startswith("alkstore") for name in names)
    required = [Requirement(name.replace("$CHECKOUT/packages/", "alkstore-")) for name in names]
    assert {"alkstore-core", "alkstore-sqlite", "alkstore-mem"} <= {r.name for r in required}
    for requirement in required:
        extras = distribution(requirement.name).metadata.get_all("Provides-Extra", [])
        assert requirement.extras <= set(extras)
