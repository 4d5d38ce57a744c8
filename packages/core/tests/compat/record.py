"""Record a release. Run this only to extend the checks, never to make them pass.

    CHECKOUT/.venv/bin/python packages/core/tests/compat/record.py CHECKOUT

CHECKOUT is a checkout of the last commit in `releases.py`, in which `make dev` has been run.
`README.md` in this folder has the other steps.

The command lines to run are the keys of `commands.json`.
In a line, `{ref}` stands for the id of a finished job in `branches.sqlite`, and `{REF}` for
the same in capitals.
Job ids can differ between recordings, so check the exit codes of the lines that name one.
"""

import argparse
import asyncio
import contextlib
import enum
import importlib
import inspect
import json
import multiprocessing
import os
import pkgutil
import re
import shutil
import sqlite3
import subprocess
import sys
import tarfile
import tempfile
from functools import partial
from importlib.metadata import distribution
from pathlib import Path
from traceback import StackSummary, print_exc
from unittest import mock

import attrs
import probes
import sample_data
from api_snapshot import describe, members, signature
from releases import LATEST
from route_probes import PROBES
from sample_data import START

import alkstore_core
from alkstore_localstores import LocalKv, LocalQueue
from alkstore_postgres import PostgresStore
from alkstore_sqlite import SqliteStore

MODULES = {
    "alkstore_core": (
        "cli copying datadog errors extensions fleet otel overview prometheus spi sql sync "
        "web worker"
    ),
    "alkstore_celery": "",
    "alkstore_contract": "harness",
    "alkstore_localstores": "",
    "alkstore_mem": "contract pytest_plugin testing",
    "alkstore_postgres": "contract",
    "alkstore_sqlite": "contract",
}
# These need a project's settings or Django 6, so `test_compat_django.py` checks them.
CONFIGURED = {"alkstore_core.django:app", "alkstore_core.django:AlkstoreBackend"}
# The reference hides these constructors, but engines and tests call them.
CONSTRUCTED = {"Hub", "MemDatabase", "SqlStore", "Store", "StopToken", "SyncStore", "SystemClock"}
IMPORT = re.compile(r"from (alkstore[\w.]*) import (\([^)]*\)|[\w, *]+)")
AUTODOC = re.compile(r"^\.\. auto(?!module)\w+:: ([\w.]+)\.(\w+).*((?:\n   :.*)*)", re.MULTILINE)
UNPACKED = LATEST.directory / "samples"
"""Where the samples are until they are archived."""


def save(name, values, directory=LATEST.directory):
    """Write a JSON object with one entry per line."""
    lines = (f"{json.dumps(key)}: {json.dumps(value)}" for key, value in values.items())
    (directory / f"{name}.json").write_text("{\n" + ",\n".join(lines) + "\n}\n")


def anonymize():
    """Keep this machine's name and directories out of what this process stores."""
    format_frame = StackSummary.format_frame_summary

    def without_directories(*frame, **options):
        return re.sub(r'File ".*/', 'File "', format_frame(*frame, **options))

    mock.patch.object(StackSummary, "format_frame_summary", without_directories).start()
    for name in ("platform.node", "socket.gethostname"):
        mock.patch(name, return_value="host").start()
    # The reason for a hold names lines of the samples.
    name = "alkstore_core._workflows.engine.run_state.storable_error"
    storable, folder = pkgutil.resolve_name(name), f"{Path(__file__).parent}/"
    mock.patch(name, lambda error: storable(error).replace(folder, "")).start()
    # Logs and workers' reports have stacks.
    name = "alkstore_core._attempts.stacks.storable_error"
    mock.patch(name, lambda file: Path(storable(file)).name).start()


def public_names(checkout):
    """Return every exported or documented name, and the members that the reference hides."""
    names, hidden = set(), {}
    for package, parts in MODULES.items():
        names |= {point.value for point in distribution(package).entry_points}
        for path in (package, *(f"{package}.{part}" for part in parts.split())):
            found = vars(importlib.import_module(path))
            own = [n for n, v in found.items() if getattr(v, "__module__", "") == path]
            names |= {f"{path}:{n}" for n in found.get("__all__", [n for n in own if n[0] != "_"])}
    patterns = ("*.md", "*/README.md", "*/*/README.md", "docs/**/*.md", "docs/examples/**/*.py")
    for text in (page.read_text() for pattern in patterns for page in checkout.glob(pattern)):
        for module, imported in IMPORT.findall(text):
            names |= {
                module,
                *(f"{module}:{n}" for n in re.findall(r"(\w+)(?: as \w+)?", imported)),
            }
        for module, name, options in AUTODOC.findall(text):
            names.add(f"{module}:{name}")
            excluded = "".join(re.findall(r":exclude-members: (.*)", options))
            hidden[id(pkgutil.resolve_name(f"{module}:{name}"))] = set(excluded.split(", "))
    return {name: pkgutil.resolve_name(name) for name in sorted(names - CONFIGURED)}, hidden


def api(checkout):
    """Describe the public names and the members of the public classes."""
    names, hidden = public_names(checkout)
    classes = {v: n for n, v in names.items() if inspect.isclass(v)}
    # A fixture's parameters are not part of its interface.
    found = {n: {} if "pytest_plugin" in n else describe(v) for n, v in names.items()}
    for cls, name in classes.items():
        public = members(cls).difference(*(hidden.get(id(base), ()) for base in cls.__mro__))
        found[name]["members"] = sorted(public)
        found[name]["bases"] = [classes[base] for base in cls.__mro__[1:] if base in classes]
        is_value = attrs.has(cls) or issubclass(cls, (tuple, Exception))
        documented = cls.__name__ in CONSTRUCTED or "__init__" not in hidden.get(id(cls), ())
        if (is_value or documented) and not issubclass(cls, enum.Enum):
            with contextlib.suppress(ValueError):  # built-in constructors have no signature
                found[name]["call"] = signature(cls)
        for member in public:
            if description := describe(getattr(cls, member, None)):
                found[f"{name}.{member}"] = description
    return dict(sorted(found.items()))


async def record_store(name, make, keep):
    """Fill a store, call `keep` to copy it, and record what this release reads from it."""
    clock = alkstore_core.ManualClock(START)
    async with make(clock=clock) as store, contextlib.AsyncExitStack() as stack:
        save(f"{name}_tasks", await write_tasks(store, clock, stack), UNPACKED)
        # The worker is still running, so the copy is what killing it would leave.
        keep()
        rows = await sample_data.read_store(store)
        save(name, rows | {"next": await sample_data.next_numbers(store)}, UNPACKED)


async def write_tasks(store, clock, stack):
    """Fill a store while a worker runs, and return what this release reads of its tasks."""
    tasks = importlib.import_module("sample_tasks")
    sample = tasks.Sample(store, recording=True)
    await stack.enter_async_context(sample.working())
    await asyncio.sleep(3)
    await sample_data.write_store(store, clock)
    refs = await sample.write()
    # Long enough for the worker to park the lock waiters and to report its totals.
    await asyncio.sleep(7)
    return {"refs": refs} | await sample.read(refs)


def archive_code(checkout):
    """Archive the release's importable packages, to run it beside the current code."""

    def portable(entry):
        entry.mtime, entry.uid, entry.gid, entry.uname, entry.gname = 0, 0, 0, "", ""
        return None if "__pycache__" in entry.name else entry

    with tarfile.open(LATEST.directory / "code.tar.xz", "w:xz") as archive:
        for part in ("core", "postgres", "sqlite", "celery"):
            name = f"alkstore_{part}"
            archive.add(checkout / f"packages/{part}/src/{name}", name, filter=portable)
            for file in distribution(name).files:
                if file.name in {"METADATA", "entry_points.txt"}:
                    archive.add(file.locate(), str(file), filter=portable)


def dump(pg_dump, url, name):
    """Save a Postgres database as SQL."""
    text = subprocess.check_output([pg_dump, "--inserts", "--no-owner", url], text=True)
    # Drop psql commands, and settings that older servers do not have.
    text = re.sub(r"^(--.*|\\.*|SET \w+_timeout .*|)\n", "", text, flags=re.MULTILINE)
    (UNPACKED / f"{name}.sql").write_text(text)


def back_up(path):
    """Save a SQLite database."""
    with (
        contextlib.closing(sqlite3.connect(path)) as source,
        contextlib.closing(sqlite3.connect(UNPACKED / "files" / path.name)) as target,
    ):
        source.backup(target)


def in_process(function, *arguments):
    """Call a function in a new process, which can end as if it was killed."""
    process = multiprocessing.get_context("spawn").Process(target=function, args=arguments)
    process.start()
    process.join()
    if process.exitcode:
        sys.exit(f"{function.__name__} failed")


def run_flows(kind, name, url):
    """Run the sample workflows, save their refs, and end the process with the worker running."""
    anonymize()
    sample, writing = map(importlib.import_module, (f"sample_{kind}", f"write_{kind}"))

    def stall():
        handle = "alkstore_core._workflows.watcher.Watcher._handle"
        mock.patch(handle, side_effect=asyncio.Event().wait).start()

    async def work():
        clock = alkstore_core.ManualClock(writing.MIDNIGHT - getattr(writing, "LEAD_S", 10))
        async with alkstore_core.open_store(url, clock=clock) as store:
            flows = getattr(sample, kind.title())(store, recording=True)
            other = getattr(writing, "other_worker", lambda *_: contextlib.nullcontext())
            async with flows.working(), other(url, clock):
                try:
                    save(name, await writing.before_the_kill(flows, clock, stall), UNPACKED)
                except Exception:  # noqa: BLE001 - the worker would wait for its jobs forever.
                    print_exc()
                    os._exit(1)
                os._exit(0)

    asyncio.run(work())


async def record_flows(kind, name, url):
    """Fill a store with workflows, and record what this release reads of them."""
    sample, writing = map(importlib.import_module, (f"sample_{kind}", f"write_{kind}"))
    in_process(run_flows, kind, name, url)
    refs = json.loads((UNPACKED / f"{name}.json").read_bytes())
    clock = alkstore_core.ManualClock(writing.MIDNIGHT)
    async with alkstore_core.open_store(url, clock=clock) as store:
        flows = getattr(sample, kind.title())(store, recording=True)
        await writing.after_the_kill(flows, clock, refs)
        save(name, {"refs": refs} | await writing.read(flows, refs), UNPACKED)


def backdate_celery():
    """Put Celery's store at the time of the recordings, so that its claims have expired."""
    anonymize()
    opener = partial(alkstore_core.open_store, clock=alkstore_core.ManualClock(START))
    mock.patch("alkstore_celery._database.open_store", opener).start()
    mock.patch("alkstore_celery._messages.time", mock.Mock(time=lambda: START)).start()


def run_celery(url, with_worker):
    """Send the Celery project's tasks, beside a worker or after it was killed."""
    backdate_celery()
    project = importlib.import_module("celery_project").Project(url, recording=True)
    if with_worker:
        project.beside_a_worker(project.start)
    project.send()
    mock.patch("alkstore_celery._revokes.time", mock.Mock(time=lambda: START)).start()
    project.revoke()


def run_kept(url):
    """Run the Celery project that keeps its tasks, and end the process with the worker running."""
    backdate_celery()
    project = importlib.import_module("celery_kept_project").KeptProject(url, recording=True)
    project.beside_a_worker(project.start)


async def record_kept(name, url):
    """Fill a store with kept Celery tasks, and record what this release reads of them."""
    project = importlib.import_module("celery_kept_project")
    in_process(run_kept, url)
    async with alkstore_core.open_store(url, clock=alkstore_core.ManualClock(START)) as store:
        await project.after_the_kill(store)
        save(name, await project.read(store), UNPACKED)


async def record_probe(probe, scratch):
    """Record the facts about some HTTP routes."""
    (directory := scratch / probe.__name__).mkdir()
    save(probe.__name__, await probe(directory))


async def record_samples(scratch, databases, pg_dump):
    """Write the release's samples on both engines, and archive them."""
    shutil.rmtree(UNPACKED, ignore_errors=True)
    (UNPACKED / "files").mkdir(parents=True)
    for name in LATEST.samples:
        if name == "store":
            with databases.empty() as postgres:
                await record_data(scratch, postgres, pg_dump)
            continue
        path = scratch / f"{name}.sqlite"
        with databases.empty() as postgres:
            for engine, url in (("sqlite", f"sqlite:///{path}"), ("postgres", postgres)):
                if name == "celery":
                    in_process(run_celery, url, True)
                    in_process(run_celery, url, False)
                elif name == "kept":
                    await record_kept(f"{engine}_{name}", url)
                else:
                    await record_flows(name, f"{engine}_{name}", url)
            back_up(path)
            dump(pg_dump, postgres, name)
    LATEST.pack(UNPACKED)
    shutil.rmtree(UNPACKED)


def record_names(checkout, scratch):
    """Record the names of exceptions, loggers and settings."""
    names = public_names(checkout)[0].items()
    errors = {n: v for n, v in names if inspect.isclass(v) and issubclass(v, BaseException)}
    save("exceptions", {n: f"{v.__module__}.{v.__qualname__}" for n, v in errors.items()})
    project = [sys.executable, Path(__file__).with_name("django_settings_project.py"), scratch]
    facts = json.loads(subprocess.check_output(project))
    save("django", facts)
    # Take the settings from the release's own tables, so that the tests cannot miss one.
    sources = (
        *checkout.glob("packages/*/src/**/*.py"),
        *checkout.glob("contract-suite/src/**/*.py"),
    )
    text = "".join(source.read_text() for source in sources)
    settings = {
        "django": list(pkgutil.resolve_name("alkstore_core.django._settings:_DEFAULTS")),
        "environment": sorted(set(re.findall(r'"(_?ALKSTORE_[A-Z_]+)"', text))),
        "celery": list(attrs.fields_dict(pkgutil.resolve_name("alkstore_celery._options:Options"))),
        "sqlite url": sorted(pkgutil.resolve_name("alkstore_sqlite._urls:_DRIVER_OPTIONS")),
        "postgres schemes": pkgutil.resolve_name("alkstore_postgres._connection.urls:_SCHEMES"),
        "ignored in a postgres url": pkgutil.resolve_name(
            "alkstore_postgres._connection.url_parameters:_IGNORED"
        ),
    }
    save("settings", settings)


def flags():
    """Return the flags that the parser of each command has, by the line that prints its help."""
    found = {}

    def visit(words, parser):
        if isinstance(parser, argparse.ArgumentParser):
            own = [flag for action in parser._actions for flag in action.option_strings]
            groups = [a.choices for a in parser._actions if isinstance(a.choices, dict)]
            commands = groups[0] if groups else {}
        else:
            options = [param for param in parser.params if param.param_type_name == "option"]
            own = [flag for param in options for flag in (*param.opts, *param.secondary_opts)]
            commands = getattr(parser, "commands", {})
        found[f"{words} --help"] = own
        for name, command in commands.items():
            visit(f"{words} {name}", command)

    visit("alkstore", pkgutil.resolve_name("alkstore_core.cli._root:root"))
    for name, builder in (
        ("postgres", "_parser"),
        ("localstores", "parser"),
        ("contract", "_parser"),
    ):
        visit(f"alkstore-{name}", pkgutil.resolve_name(f"alkstore_{name}.cli:{builder}")())
    return found


def record_commands(url):
    """Run the keys of `commands.json` and the help of every command. Fail if a flag is missed."""
    expected = flags()
    lines = expected | LATEST.interface("commands")
    facts = {line: probes.command(line, url) for line in lines}
    save("commands", facts)
    if missed := [(line, f) for line, own in expected.items() for f in own if f not in facts[line]]:
        sys.exit(f"the help does not show these flags: {missed}")


async def record_data(scratch, url, pg_dump):
    """Write the sample `store`, and the files of the local stores."""
    files, path = UNPACKED / "files", scratch / "store.sqlite"
    await record_store("sqlite", partial(SqliteStore, path), partial(back_up, path))
    await record_store(
        "postgres", partial(PostgresStore, url), partial(dump, pg_dump, url, "postgres")
    )
    async with (
        LocalKv(scratch, clock=lambda: START * 1000) as kv,
        LocalQueue(scratch, clock=lambda: START * 1000) as queue,
    ):
        save("local", await sample_data.write_local(kv, queue), UNPACKED)
    for local in scratch.glob("local*.sqlite"):
        shutil.copy(local, files)


def main():
    """Record everything."""
    checkout = Path(sys.argv[1]).resolve()
    if not Path(alkstore_core.__file__).is_relative_to(checkout):
        sys.exit(f"run this with the Python environment of {checkout}")
    if not alkstore_core.__version__.startswith(f"{LATEST.version}."):
        sys.exit(f"add release {alkstore_core.__version__} to the end of COMMITS in releases.py")
    anonymize()
    sys.path.append(str(checkout / "packages/postgres/tests"))
    servers = importlib.import_module("server")
    save("api", api(checkout))
    archive_code(checkout)
    points = {p: [f"{e.group} {e.name}" for e in distribution(p).entry_points] for p in MODULES}
    save("entry_points", points)
    with contextlib.ExitStack() as stack:
        cluster = stack.enter_context(contextlib.closing(servers.Cluster()))
        server = cluster.server()
        stack.callback(server.stop)
        scratch = Path(stack.enter_context(tempfile.TemporaryDirectory()))
        databases = stack.enter_context(contextlib.closing(servers.Databases(server.url)))
        asyncio.run(record_samples(scratch, databases, cluster.bin / "pg_dump"))
        record_names(checkout, scratch)
        for probe in PROBES:
            asyncio.run(record_probe(probe, scratch))
        record_commands(server.url)


if __name__ == "__main__":
    main()
