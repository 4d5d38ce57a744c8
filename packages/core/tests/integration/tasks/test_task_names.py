"""A task has one name, and jobs under a script's name for it still run."""

import importlib.util
import runpy
import subprocess
import sys

import pytest
from task_rig import OnEveryEngine, reaches, running

from alkstore_core._state.task_names import declare_tasks
from alkstore_core._store.records import Records
from alkstore_core.worker import App

JOBS = """
from alkstore_core.worker import App

def mail(how: str) -> str:
    return how

NAME = App("mem:").task(mail).name
"""
MAIN = """
def name():
    return NAME

if __name__ == "__main__":
    import multiprocessing
    with multiprocessing.get_context("spawn").Pool(1) as pool:
        print(NAME, pool.apply(name))
"""


def write(root, file, text, packages=()):
    """Create a module and the `__init__.py` of some folders."""
    path = root / file
    path.parent.mkdir(parents=True, exist_ok=True)
    for package in packages:
        (root / package / "__init__.py").touch()
    path.write_text(text)
    return path


def imported(name, path):
    """Return the function of a module that is imported under a name."""
    spec = importlib.util.spec_from_file_location(name, path)
    module = importlib.util.module_from_spec(spec)
    spec.loader.exec_module(module)
    return module.mail


@pytest.mark.parametrize(
    ("file", "packages", "on_path", "module"),
    [
        ("jobs.py", [], False, "jobs"),
        ("shop/jobs.py", ["shop"], False, "shop.jobs"),
        ("src/shop/mail/jobs.py", ["src/shop", "src/shop/mail"], False, "shop.mail.jobs"),
        ("shop/mail/jobs.py", ["shop"], False, "shop.mail.jobs"),
        ("shop/__main__.py", ["shop"], False, "shop.__main__"),
        ("shop/__init__.py", [], False, "shop"),
        ("my-project/jobs.py", ["my-project"], False, "jobs"),
        ("space/shop/jobs.py", [], True, "space.shop.jobs"),
        ("space/jobs.py", [], True, "space.jobs"),
        ("scripts/jobs.py", [], False, "jobs"),
    ],
)
def test_task_in_a_script_is_named_as_if_imported(
    tmp_path, monkeypatch, file, packages, on_path, module
):
    """A file that defines the task `mail` is run as a script. The task is named after the file's
    import path, such as `shop.jobs.mail`, and not `__main__.mail`. The cases vary the package
    layout.
    """
    if on_path:
        monkeypatch.syspath_prepend(tmp_path)
    path = write(tmp_path, file, JOBS, packages)
    assert runpy.run_path(str(path), run_name="__main__")["NAME"] == f"{module}.mail"


@pytest.mark.slow
@pytest.mark.parametrize("arguments", [["shop/jobs.py"], ["-m", "shop.jobs"]])
def test_spawned_child_gives_a_task_the_same_name(tmp_path, arguments):
    """A script declares a task and starts a `multiprocessing` child, which imports that script
    under the name `__mp_main__`. The task is named `shop.jobs.mail` in both the parent and the
    child.
    """
    write(tmp_path, "shop/jobs.py", JOBS + MAIN, ["shop"])
    output = subprocess.check_output([sys.executable, *arguments], cwd=tmp_path, text=True)
    assert output.split() == ["shop.jobs.mail"] * 2


class TestFormerNames(OnEveryEngine):
    """Jobs that a script stored under its file's name."""

    @pytest.mark.parametrize("queue", [None, "bulk"])
    @pytest.mark.parametrize(("module", "old"), [("shop.jobs", "jobs"), ("jobs", "shop.jobs")])
    async def test_jobs_under_a_scripts_former_name_run(
        self, app, store, tmp_path, queue, module, old
    ):
        """The file `shop/jobs.py` can be imported or run as a script, so jobs of its task `mail`
        may be stored as `shop.jobs.mail` or as `jobs.mail`. A job is stored under one of these
        names, and a worker knows the task by the other. The worker still runs the job.
        """
        function = imported(module, write(tmp_path, "shop/jobs.py", JOBS + MAIN, ["shop"]))
        script = App(store).task(function, name=f"{old}.mail", queue=queue, keep_result=60)
        ref = await script.enqueue("path")
        app.task(function, queue=queue, keep_result=60)
        async with running(app):
            await reaches(ref, state="succeeded")
        assert await ref.result() == "path"

    @pytest.mark.parametrize("why", ["no script", "ambiguous", "declared", "plain", "module"])
    async def test_jobs_that_may_be_another_programs_are_not_claimed(
        self, app, store, tmp_path, monkeypatch, why
    ):
        """A worker has the task `shop.jobs.mail`, and a job is stored under the shorter name
        `jobs.mail`. That could be an old name of the same task, but here it may belong to other
        code, such as a top-level module `jobs`. The worker leaves the job unclaimed.
        """
        text = JOBS if why == "no script" else JOBS + MAIN
        function = imported("shop.jobs", write(tmp_path, "shop/jobs.py", text, ["shop"]))
        task = app.task(function, keep_result=60)
        if why == "ambiguous":
            app.task(imported("bank.jobs", write(tmp_path, "bank/jobs.py", text, ["bank"])))
        elif why == "declared":
            await declare_tasks(Records(store), {"jobs.mail": None}, ())
        elif why == "module":
            monkeypatch.syspath_prepend(write(tmp_path, "jobs.py", JOBS).parent)
        if why == "plain":
            await store.queue("jobs.mail").enqueue({"how": "other"})
        else:
            await App(store).task(function, name="jobs.mail").enqueue("other")
        ref = await task.enqueue("own")
        async with running(app):
            assert await ref.result() == "own"
        assert [job.attempts for job in await store.queue("jobs.mail").jobs()] == [0]
