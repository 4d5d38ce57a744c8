"""`alkstore worker` loads an App, runs the selected handlers and stops on a signal."""

import signal
import subprocess
import sys
from pathlib import Path

import pytest

from alkstore_core import App

pytestmark = [pytest.mark.slow, pytest.mark.oldest, pytest.mark.usefixtures("blocking_calls")]

APP = """
from alkstore_core.worker import App

app = App()

@app.handler("mail")
async def send(mail):
    print("mail to", mail["to"], flush=True)

empty = App()

def function(): ...

async def lifespan(store):
    yield

undecorated = App(lifespan=lifespan)
undecorated.handler("mail")(print)
"""

LEAVING = """
import asyncio
import sys
from alkstore_core.worker import App

app = App(concurrency=2)

async def leave():
    sys.exit(0)

@app.handler("leaving")
async def wait_for_it(payload):
    await asyncio.gather(leave())

@app.handler("mail")
async def send(mail):
    print("mail to", mail["to"], flush=True)
"""

MANY = """
import asyncio
from alkstore_core.worker import App

app = App()

@app.handler("mail")
@app.outbox("mail")
@app.consumer("mail", "mail")
async def tell(text: str):
    print(text, flush=True)

met = set()

@app.handler("meeting")
async def meet(number: int):
    met.add(number)
    while len(met) < 12:
        await asyncio.sleep(0.01)
    if number == 0:
        print("met", len(met), flush=True)
"""

LIFE = """
import contextlib
from alkstore_core.worker import App

@contextlib.asynccontextmanager
async def lifespan(store):
    print("there are", await store.queues(), flush=True)
    yield
    print("left", flush=True)

app = App(lifespan=lifespan)

@app.handler("mail")
async def send(mail):
    print("mail to", mail["to"], flush=True)

@contextlib.asynccontextmanager
async def broken(store):
    raise OSError("no route to the mail server")
    yield

failing = App(lifespan=broken)
failing.handler("mail")(print)
"""


@pytest.mark.parametrize("wrong", ["mails", "Mail"])
@pytest.mark.repeat_on("mails")
def test_a_worker_warns_about_queues_that_it_does_not_serve(do, start, tmp_path, wrong):
    """Jobs are waiting in a queue for which an App has no handler. When `alkstore worker` starts
    with that App, it logs a warning that names the queue. It also warns about a schedule that
    enqueues jobs in a queue without a handler.
    """
    do(lambda store: store.queue("mail").enqueue(1))
    do(lambda store: store.outbox(wrong).enqueue(1))
    do(lambda store: store.schedule("served", "@every 1d", wrong, 1))
    do(lambda store: store.schedule("tidy", "@every 1d", "tidying", 1))
    (tmp_path / "tasks.py").write_text(
        f"from alkstore_core.worker import App\napp = App()\n"
        f"@app.handler({wrong!r})\nasync def f(_): pass\n"
    )
    for options, expected in (
        (
            [],
            [
                f"app.db: queue {wrong!r}",
                "WARNING alkstore_core.worker.supervisor: jobs wait in queue 'mail'",
                f"wait in outbox {wrong!r}",
                "WARNING alkstore_core.worker.supervisor: schedule 'tidy' fills queue 'tidying'",
            ],
        ),
        (["--url", "sqlite:///other.db"], ["there was no file", f"other.db: queue {wrong!r}"]),
    ):
        process = start("worker", "tasks:app", "--no-schedules", *options)
        for text in expected:
            while text not in (line := process.stderr.readline()):
                assert line
                assert "'served'" not in line
        process.kill()


def test_a_worker_says_to_import_the_module_of_an_unknown_task(do, start, tmp_path):
    """A task's job and a plain job wait, and the App has neither. Only the warning about the task
    says to import its module.
    """
    do(lambda store: App(store).task(lambda: None, name="invoice").enqueue())
    do(lambda store: store.queue("mail").enqueue(1))
    (tmp_path / "tasks.py").write_text(
        "from alkstore_core import App\napp = App()\napp.handler('other')(print)\n"
    )

    _, err = start("worker", "tasks:app", "--burst").communicate()

    warning = "which the App has no handler for"
    assert f"'invoice', {warning}; if their task is this App's, import its module\n" in err
    assert f"'mail', {warning}\n" in err


def test_a_worker_runs_an_app_until_a_signal(do, start, tmp_path):
    """`alkstore worker tasks:app` imports an App from the working directory, and runs a job that is
    waiting in the store. On SIGTERM, the worker exits with 0.
    """
    (tmp_path / "tasks.py").write_text(APP)
    do(lambda store: store.queue("mail").enqueue({"to": "ada"}))
    process = start("worker", "tasks:app")
    assert "mail to ada\n" == process.stdout.readline()

    process.send_signal(signal.SIGTERM)
    _, err = process.communicate(timeout=30)

    assert 0 == process.returncode
    assert "SIGTERM: shutting down" in err
    assert [] == do(lambda store: store.queues())


@pytest.mark.parametrize("kind", ["queue", "outbox", "consumer"])
def test_a_worker_serves_only_the_selected_queue_outbox_or_consumer(do, start, tmp_path, kind):
    """An App has a queue handler, an outbox handler and a stream consumer, and each has work
    waiting. A worker that selects one of them with `--queue`, `--outbox` or `--consumer` runs only
    that one. It logs no warning about the work that it leaves.
    """
    (tmp_path / "tasks.py").write_text(MANY)

    async def fill_all(store):
        await store.queue("mail").enqueue("queue")
        await store.outbox("mail").enqueue("outbox")
        await store.stream("mail").publish("consumer")

    do(fill_all)
    process = start("worker", "tasks:app", f"--{kind}", "mail", "--no-schedules")
    assert f"{kind}\n" == process.stdout.readline()
    process.send_signal(signal.SIGTERM)
    out, err = process.communicate(timeout=30)

    assert (0, "") == (process.returncode, out)
    assert "no handler" not in err
    kinds = [k for k in ("queue", "outbox", "consumer") if f"{k} 'mail'" in err.splitlines()[0]]
    assert [kind] == kinds


def test_concurrency_option_overrides_the_apps_setting(do, start, tmp_path):
    """`alkstore worker --concurrency 12` runs an App that would by default run fewer than twelve
    jobs at once. Twelve jobs are waiting, and the worker runs all of them at the same time.
    """
    (tmp_path / "tasks.py").write_text(MANY)
    do(lambda store: store.queue("meeting").enqueue_many(range(12)))
    process = start("worker", "tasks:app", "--concurrency", "12", "--queue", "meeting")
    assert "met 12\n" == process.stdout.readline()
    process.kill()


def test_sys_exit_in_a_handlers_asyncio_task_fails_only_its_job(do, start, tmp_path):
    """A queue's handler starts an asyncio task, which calls `sys.exit`. The handler's job fails
    with `SystemExit`, but `alkstore worker` does not exit, and goes on to run another job.
    """
    (tmp_path / "tasks.py").write_text(LEAVING)
    leaving = do(lambda store: store.queue("leaving").enqueue(1))
    process = start("worker", "tasks:app")
    while "failed (attempt 1" not in (line := process.stderr.readline()):
        assert line
    do(lambda store: store.queue("mail").enqueue({"to": "ada"}))
    assert "mail to ada\n" == process.stdout.readline()

    process.send_signal(signal.SIGTERM)
    process.communicate(timeout=30)

    assert 0 == process.returncode
    assert "SystemExit: 0" == do(lambda store: store.queue("leaving").get_job(leaving)).last_error


def test_a_worker_enters_the_lifespan_of_its_app(do, start, tmp_path):
    """An App has a lifespan, which is a context manager for set-up and clean-up. `alkstore worker`
    runs the set-up code after opening the store and before running any job. On SIGTERM, it runs the
    clean-up code and exits with status 0.
    """
    (tmp_path / "tasks.py").write_text(LIFE)
    do(lambda store: store.queue("mail").enqueue({"to": "ada"}))
    process = start("worker", "tasks:app")
    assert "there are ['mail']\n" == process.stdout.readline()
    assert "mail to ada\n" == process.stdout.readline()

    process.send_signal(signal.SIGTERM)
    out, _ = process.communicate(timeout=30)

    assert (0, "left\n") == (process.returncode, out)


def test_a_projects_files_do_not_shadow_the_modules_that_a_worker_needs(do, path, tmp_path):
    """A project has files such as `secrets.py`. Its worker still gets the standard modules."""
    names = ("difflib", "fractions", "hmac", "mmap", "secrets", "statistics")
    for name in names:
        (tmp_path / f"{name}.py").write_text("raise SystemExit(__file__)")
    (tmp_path / "tasks.py").write_text(f"import {', '.join(names)}\n{APP}")
    do(lambda store: store.queue("mail").enqueue({"to": "ada"}))
    # Like the installed command, -P starts without the current folder on the path.
    command = [sys.executable, "-Pc", "from alkstore_core.cli import main; main()"]
    arguments = ["worker", "tasks:app", "--burst", "--processes=1", "--url", f"sqlite:///{path}"]

    printed = subprocess.check_output([*command, *arguments], cwd=tmp_path, text=True)

    assert printed == "mail to ada\n"


@pytest.mark.parametrize(
    ("spec", "text", "sentence"),
    [
        ("tasks1", "", "write module:name, such as tasks:app"),
        ("nowhere1:app", "", "cannot import 'nowhere1': ModuleNotFoundError"),
        ("tasks2:app", "1/0", "cannot import 'tasks2': ZeroDivisionError: division by zero (/"),
        ("tasks3:app", "def f(:", "cannot import 'tasks3': SyntaxError"),
        ("tasks10:app", "import sys; sys.exit(0)", "import 'tasks10': SystemExit: 0 (/"),
        ("tasks11:app", "raise SystemExit", "cannot import 'tasks11': SystemExit (/"),
        ("tasks4:app", "import nowhere2", "No module named 'nowhere2' (/"),
        (
            "tasks5:nope",
            APP,
            "module 'tasks5' has no 'nope', but App 'app', 'empty', 'undecorated'",
        ),
        ("tasks6:function", APP, "tasks6:function is of type function"),
        ("tasks7:empty", APP, "nothing to do"),
        (
            "tasks12:app --queue mial",
            APP,
            "no handler for queue 'mial'; the App handles queue 'mail'",
        ),
        (
            "tasks13:app --outbox mail",
            APP,
            "no handler for outbox 'mail'; the App handles queue 'mail'",
        ),
        ("tasks8:undecorated", APP, "lifespan failed: TypeError: lifespan returned async_gen"),
        ("tasks9:failing", LIFE, "lifespan failed: OSError: no route to the mail server (/"),
    ],
)
def test_an_app_that_cannot_run_is_reported_without_a_traceback(
    alkstore, tmp_path, monkeypatch, spec, text, sentence
):
    """`alkstore worker` cannot start, for example because the App's module fails to import or its
    start-up code raises. The command prints the cause without a traceback, and exits with an error
    status.
    """
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr(sys, "path", [*sys.path])
    if text:
        (tmp_path / f"{spec.partition(':')[0]}.py").write_text(text)

    done = alkstore("worker", *spec.split(), "--no-schedules", "--processes=0")

    assert (2 if ":" not in spec else 1) == done.exit_code
    assert sentence in done.stderr
    assert "Traceback" not in done.stderr


@pytest.mark.parametrize(
    ("spec", "advice"),
    [
        ("tasks.py", "as tasks:app\n"),
        ("./tasks.py:jobs", "as tasks:jobs\n"),
        ("shop/tasks.py", "as shop.tasks:app\n"),
        ("../tasks.py", "as tasks:app in '/"),
    ],
)
def test_a_file_path_in_place_of_a_module_gets_a_hint(
    alkstore, tmp_path, monkeypatch, spec, advice
):
    """`alkstore worker` expects an App as `module:name`, but is given a file path such as
    `shop/tasks.py`. It exits with status 2, and suggests `shop.tasks:app`.
    """
    (tmp_path / "here").mkdir()
    monkeypatch.chdir(tmp_path / "here")
    (path := Path(spec.partition(":")[0])).parent.mkdir(exist_ok=True)
    path.touch()

    done = alkstore("worker", spec)

    assert 2 == done.exit_code
    assert f"is a file: write its module, {advice}" in done.stderr
