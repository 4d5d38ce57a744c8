"""The built distributions have the right contents, and each wheel works on its own."""

import re
import subprocess
import sys
import tarfile
import zipfile
from email.parser import HeaderParser

import pytest
from test_workspace import PROJECTS

from certify import ENGINES
from wheelhouse import LOCK, ROOT, build, later_core, share_bytecode, uv, wheel

pytestmark = pytest.mark.slow

MEMBERS = {project["name"]: project for project in PROJECTS.values()}
MINOR = MEMBERS["alkstore-core"]["version"].rpartition(".")[0]
each_distribution = pytest.mark.parametrize("name", MEMBERS)

CORE = {
    *("alkstore-core", "attrs", "cattrs", "cronsim", "msgspec", "psutil"),
    *("typing-extensions", "tzdata"),
}
SQL = {*CORE, "greenlet", "sqlalchemy"}

# What an installation brings, so that nothing of another database slips in.
BRINGS = {
    "alkstore-celery": {
        *CORE,
        *("alkstore-celery", "amqp", "billiard", "celery", "click", "click-didyoumean"),
        *("click-plugins", "click-repl", "kombu", "prompt-toolkit", "python-dateutil", "six"),
        *("tzlocal", "vine", "wcwidth"),
    },
    "alkstore-contract": {
        *CORE,
        *("alkstore-contract", "hypothesis", "iniconfig", "markdown-it-py", "mdurl", "packaging"),
        *("pluggy", "pygments", "pytest", "rich", "sortedcontainers"),
    },
    "alkstore-core": CORE,
    "alkstore-localstores": {*SQL, "alkstore-localstores"},
    "alkstore-mem": {*SQL, "alkstore-mem"},
    "alkstore-postgres": {*SQL, "alembic", "alkstore-postgres", "asyncpg", "mako", "markupsafe"},
    "alkstore-sqlite": {*SQL, "aiosqlite", "alkstore-sqlite"},
}

IMPORT_ALL_BUT_SQL = """
import importlib, pkgutil, sys, alkstore_core
extras = {f"alkstore_core.{name}" for name in ("cli", "django", "otel", "prometheus", "sql", "web")}
extras.add("alkstore_core._app.supervisor")  # part of the cli extra
def import_all(package):  # walk_packages would import alkstore_core.sql to look into it
    for found in pkgutil.iter_modules(package.__path__, package.__name__ + "."):
        if found.name not in extras:
            module = importlib.import_module(found.name)
            if found.ispkg:
                import_all(module)
import_all(alkstore_core)
print(any(m.partition(".")[0] in {"sqlalchemy", "greenlet"} for m in sys.modules))
"""

USE_ALL = """
import asyncio, alkstore_celery, alkstore_core, alkstore_postgres.contract
from alkstore_localstores import *
async def main():
    for url in ("mem:", "sqlite:///app.db"):
        async with alkstore_core.open_store(url) as store:
            await store.queue("work").enqueue(1)
            print(len(await store.queue("work").jobs()))
asyncio.run(main())
print(alkstore_core.__version__, LocalHttpQueue.__name__)
"""

LOAD_ENGINES = """
from importlib.metadata import entry_points
for point in entry_points(group="alkstore.engines"):
    assert callable(point.load())
    print(point.name)
"""


@pytest.fixture(scope="module")
def house():
    """Return the directory of built distributions."""
    return build()


@pytest.fixture(scope="module")
def alone(house, tmp_path_factory):
    """Return a function that gives the Python of an environment with one wheel installed."""
    made = {}

    def install(name):
        if name not in made:
            home = tmp_path_factory.mktemp(name)
            # The others come only if the wheel asks for them, and then from the same build.
            constraints = home / "constraints.txt"
            siblings = [f"{n} @ {wheel(house, n).as_uri()}\n" for n in MEMBERS if n != name]
            constraints.write_text("".join(siblings) + LOCK.read_text())
            uv("venv", "--quiet", "--python", sys.executable, home / "venv")
            (python,) = [p for p in (home / "venv").glob("*/python*") if p.stem == "python"]
            uv(
                *("pip", "install", "--quiet", "--python", python),
                *("--constraints", constraints, wheel(house, name)),
            )
            made[name] = python
        return made[name]

    return install


def run(python, code):
    """Return what a snippet prints in a Python that sees its own environment alone."""
    command = [python, "-I", "-W", "error", "-c", code]
    return subprocess.run(command, check=True, capture_output=True, text=True).stdout.split()


@each_distribution
def test_wheel_has_its_package_and_licence(house, name):
    """Each alkstore package's wheel contains its Python package, a `py.typed` marker and the
    MIT licence. It contains no tests.
    """
    package = name.replace("-", "_")
    with zipfile.ZipFile(wheel(house, name)) as archive:
        names = archive.namelist()
        info = f"{package}-{MEMBERS[name]['version']}.dist-info"
        metadata = HeaderParser().parsestr(archive.read(f"{info}/METADATA").decode())
    plugins = ["alkstore_alembic.py"] if name == "alkstore-core" else []
    assert {package, info, *plugins} == {n.split("/")[0] for n in names}
    assert f"{package}/py.typed" in names
    assert f"{info}/licenses/LICENSE" in names
    assert not [n for n in names if re.search(r"(^|/)(tests?|test_.*|conftest\.py)(/|$)", n)]
    assert metadata["License-Expression"] == "MIT"
    assert metadata["Requires-Python"] == ">=3.11"


@each_distribution
def test_wheel_has_every_source_file(house, name):
    """Each alkstore package's wheel contains every file in that package's `src` directory,
    including templates and style sheets.
    """
    source = ROOT / next(m for m, p in PROJECTS.items() if p["name"] == name) / "src"
    files = {p.relative_to(source).as_posix() for p in source.rglob("*") if p.is_file()}
    with zipfile.ZipFile(wheel(house, name)) as archive:
        assert not {f for f in files if "__pycache__" not in f} - set(archive.namelist())


@each_distribution
def test_sdist_has_sources_tests_and_licence(house, name):
    """Each alkstore package's source distribution contains its sources, tests, licence and
    changelog. It contains no `.pyc` files, and no recordings of earlier releases.
    """
    root = f"{name.replace('-', '_')}-{MEMBERS[name]['version']}"
    with tarfile.open(house / f"{root}.tar.gz") as archive:
        names = archive.getnames()
    for expected in ("LICENSE", "README.md", "CHANGELOG.md", "pyproject.toml"):
        assert f"{root}/{expected}" in names
    assert any(n.startswith(f"{root}/tests/") for n in names)
    assert any(n.startswith(f"{root}/src/") for n in names)
    assert not [n for n in names if n.endswith(".pyc") or "/tests/compat/" in n]


@each_distribution
def test_wheel_installs_alone(alone, name):
    """Each alkstore wheel is installed into its own empty environment. It brings in exactly the
    expected dependencies, and `import *` works without any extra.
    """
    python = alone(name)
    uv("pip", "check", "--quiet", "--python", python)
    listing = "from importlib.metadata import distributions as d\nfor x in d(): print(x.name)"
    brought = {n.lower().replace("_", "-") for n in run(python, listing)}
    assert BRINGS[name] == brought
    run(python, f"from {name.replace('-', '_')} import *")


@each_distribution
def test_importing_core_does_not_load_sqlalchemy(alone, name):
    """Each alkstore wheel is installed, with its dependencies, into its own environment. Importing
    all of `alkstore_core` there, apart from optional parts such as `sql` and `cli`, does not load
    SQLAlchemy, even where SQLAlchemy is installed.
    """
    assert run(alone(name), IMPORT_ALL_BUT_SQL) == ["False"]


@each_distribution
def test_engine_entry_points_load(alone, name):
    """Every `alkstore.engines` entry point that a wheel declares can be loaded."""
    declared = MEMBERS[name].get("entry-points", {}).get("alkstore.engines", {})
    assert sorted(declared) == sorted(run(alone(name), LOAD_ENGINES))


def test_the_command_asks_for_the_missing_cli_extra(alone):
    """Without the `cli` extra, the `alkstore` script exits with 2 and says what to install."""
    script = alone("alkstore-core").with_name("alkstore")
    done = subprocess.run([script, "status"], check=False, capture_output=True, text=True)
    assert done.returncode == 2
    advice = "install alkstore-core[cli] from the same source as alkstore-core"
    assert done.stderr == f"alkstore needs the extra `cli`: {advice}\n"


@pytest.fixture(scope="module")
def mixed(house, tmp_path_factory):
    """Return the Python of an environment with all wheels, and a later patch release of core."""
    home = tmp_path_factory.mktemp("mixed")
    python = home / "venv/bin/python"
    extras = {"alkstore-localstores": "[http]"} | {f"alkstore-{e}": "[contract]" for e in ENGINES}
    others = [n for n in MEMBERS if n != "alkstore-core"]
    uv("venv", "--quiet", "--python", sys.executable, home / "venv")
    uv(
        *("pip", "install", "--quiet", "--python", python, "--constraints", LOCK.name),
        later_core(home),
        *(f"{n}{extras.get(n, '')} @ {wheel(house, n).as_uri()}" for n in others),
    )
    share_bytecode(next(home.glob("venv/lib/*/site-packages")))
    return python


def test_wheels_work_with_another_patch_of_core(mixed, tmp_path, monkeypatch):
    """Every wheel installs beside a later patch release of core, and the embedded engines store a
    job. With the `http` extra, `import *` includes the local stores' HTTP client.
    """
    monkeypatch.chdir(tmp_path)
    assert ["1", "1", f"{MINOR}.99", "LocalHttpQueue"] == run(mixed, USE_ALL)


@pytest.mark.parametrize("engine", ENGINES)
def test_an_engine_without_a_report_states_its_suite(mixed, engine):
    """An engine's installed metadata names its version of the conformance suite. Without a report,
    `verify` prints that version and the command that tests the engine.
    """
    name = f"alkstore-{engine}"
    needs = run(mixed, f"from importlib.metadata import requires; print(*requires('{name}'))")
    assert any(n.startswith("alkstore-contract") and f">={MINOR}." in n for n in needs)
    command = [mixed.with_name("alkstore-contract"), "verify", name]
    done = subprocess.run(command, check=False, capture_output=True, text=True)
    assert done.returncode == 2
    assert f"{MINOR} of the suite; test it with `alkstore-contract run {engine}`" in done.stderr
