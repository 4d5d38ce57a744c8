"""The demo, run as `make demo` runs it, on a few small packages."""

import os
import re
import shlex
import shutil
import subprocess
import sys

import httpx
import pytest

from alkstore_core import open_store
from alkstore_core.web import status_app
from wheelhouse import ROOT

CENSUS = ROOT / "docs/examples/stdlib-census"


def demo(tmp_path, *options, directory=CENSUS):
    """Run the demo on two packages of three files, each with three lines and two functions."""
    source = tmp_path / "source"
    for package in ("one", "two"):
        (source / package).mkdir(parents=True)
        for name in ("__init__.py", "a.py", "b.py"):
            (source / package / name).write_text("def f():\n    async def g(): ...\n# def h\n")
    return subprocess.run(
        [sys.executable, directory / "demo.py", "--source", source, *options],
        env={**os.environ, "TMPDIR": str(tmp_path)},
        capture_output=True,
        text=True,
        check=False,
    )


# CI also runs `make demo`, which uses SQLite.
@pytest.mark.parametrize("engine", [pytest.param("sqlite", marks=pytest.mark.repeat), "postgres"])
async def test_demo_counts_correctly_despite_a_killed_worker(engine, tmp_path, request):
    """The census demo counts source code with background jobs, and one of its workers is killed
    during a job. The demo still prints the right totals, along with working links to its jobs
    on the status page. The killed job's page has the log of both attempts.
    """
    options = ["--url", request.getfixturevalue("postgres_url")] if engine == "postgres" else []
    ran = demo(tmp_path, *options)

    assert 0 == ran.returncode, ran.stdout + ran.stderr
    rows = [line.split() for line in ran.stdout.splitlines()]
    assert ["total", "6", "18", "12"] in rows
    log = next(tmp_path.glob("*/worker.log")).read_text()
    assert "killed by SIGKILL" in log
    _, command, flag, url = shlex.split(re.search(r".* web .*", ran.stdout)[0])
    assert ("web", "--url") == (command, flag)
    async with open_store(options[1] if options else url) as store:
        assert 2 == len(await store.stream("counted").read_since(0, 10))
        links = re.findall(r"http://\S+", ran.stdout)
        transport = httpx.ASGITransport(status_app(store, token=None, insecure_without_token=True))
        async with httpx.AsyncClient(transport=transport) as client:
            overview, jobs, killed, workflow = [
                " ".join(re.sub(r"<[^>]*>", " ", (await client.get(link)).text).split())
                for link in (links[0].removesuffix("jobs"), *links)
            ]
    assert "No jobs" not in overview
    assert "finished jobs of census.count_files , census.count_package" in overview
    assert 4 == len(re.findall(r"census\.count_\w+ \d+ {.*?[}…] succeeded", jobs))
    assert re.search(r"Timeline .* crashed .* attempt \d+ succeeded", killed)
    assert 2 == killed.count("Reading 3 files of")
    assert "Added 9 lines to the totals" in killed
    assert "An earlier attempt has already added these files" in killed
    assert re.search(r"list step done .*count_files child 1 succeeded .*publish \w+ done", workflow)


def test_demo_fails_without_its_guard_against_double_counting(tmp_path):
    """The census demo kills a worker during a job, and relies on `current_job().once` to keep
    the repeated job from adding its counts twice. With that call removed, the demo's checks of
    its totals fail.
    """
    broken = shutil.copytree(CENSUS, tmp_path / "broken")
    source = (broken / "census.py").read_text()
    (broken / "census.py").write_text(source.replace('await current_job().once(tx, "add")', "True"))

    ran = demo(tmp_path, directory=broken)

    assert 1 == ran.returncode, ran.stdout + ran.stderr
    assert "FAILED Every package matches" in ran.stdout
    assert "FAILED So does the report" in ran.stdout
