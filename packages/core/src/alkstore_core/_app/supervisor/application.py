"""Import an App, and report its configuration mistakes."""

from __future__ import annotations

import contextlib
import importlib
import logging
import sys
import traceback
from pathlib import Path
from typing import TYPE_CHECKING

import click

from alkstore_core._app.shard_runner import ShardRunner
from alkstore_core._execution.coordinator import Coordinator
from alkstore_core._execution.worker import TaskWorker
from alkstore_core._state.celery_messages import previews
from alkstore_core._state.frameworks import envelope
from alkstore_core._store.job_records.ids import ref_of
from alkstore_core._tasks.definition.naming import other_names
from alkstore_core.errors import DatabaseError
from alkstore_core.overview import overview
from alkstore_core.support.names import split_task_queue
from alkstore_core.worker import App

if TYPE_CHECKING:
    from collections.abc import AsyncGenerator, Sequence

    from alkstore_core._store.store import Store
    from alkstore_core._worker.runner import Runner

_log = logging.getLogger("alkstore_core.worker.supervisor")

_IMPORTED_FIRST = ("difflib", "mmap", "secrets", "statistics")
"""Standard modules that are needed later, and which a project's own files must not shadow."""


def import_standard_modules() -> None:
    """Import the modules that a project must not shadow. Call it before changing `sys.path`."""
    for standard in _IMPORTED_FIRST:
        importlib.import_module(standard)


def load(spec: str) -> App:
    """Import the App at `module:attribute`. The attribute may be dotted.

    Raises:
        ClickException: The import failed or found no App.

    """
    drive = spec[:2] if spec[1:3] in {":/", ":\\"} else ""
    module, colon, name = spec.removeprefix(drive).partition(":")
    module = drive + module
    if module.endswith(".py") and Path(module).is_file():
        file = Path(module).resolve().with_suffix("")
        inside = file.is_relative_to(Path.cwd())
        dotted = ".".join(file.relative_to(Path.cwd()).parts) if inside else file.name
        where = "" if inside else f" in {str(file.parent)!r}"
        raise click.UsageError(
            f"{module!r} is a file: write its module, as {dotted}:{name or 'app'}{where}"
        )
    if not colon or not module or not name:
        raise click.UsageError(f"invalid App path {spec!r}: write module:name, such as tasks:app")
    here = str(Path.cwd())
    if here not in sys.path:
        import_standard_modules()
        sys.path.insert(0, here)
    try:
        imported = found = importlib.import_module(module)
    except (Exception, SystemExit) as error:  # noqa: BLE001 - a module may raise anything.
        raise click.ClickException(f"cannot import {module!r}: {_located(error)}") from None
    for part in name.split("."):
        try:
            found = getattr(found, part)
        except AttributeError:
            apps = [repr(key) for key, value in vars(imported).items() if isinstance(value, App)]
            instead = f", but App {', '.join(apps)}" if apps else ""
            raise click.ClickException(f"module {module!r} has no {name!r}{instead}") from None
    if not isinstance(found, App):
        raise click.ClickException(
            f"{spec} is of type {type(found).__name__}, not alkstore_core.App"
        )
    found._import_path = None if module == "__main__" else spec  # noqa: SLF001 - internal to core.
    return found


def served_by(app: App) -> list[str]:
    """Name the App's tasks and handlers."""
    return [f"{kind} {name!r}" for kind, name in app.handled]


def check_complete(app: App, expected: Sequence[str]) -> None:
    """Refuse a child's App if it lacks what the program that started the supervisor has added."""
    # Compare the numbers, because a consumer's name may differ in each process.
    if len(served := served_by(app)) < len(expected):
        missing = ", ".join(sorted({*expected} - {*served}))
        raise click.ClickException(
            f"a worker process that imports the App has no handler for {missing}: "
            "define it in a module that the App's module imports, or pass --processes 0"
        )


@contextlib.asynccontextmanager
async def lifespan(app: App, store: Store) -> AsyncGenerator[None]:
    """Enter the App's lifespan. Report a failure to enter or exit it as a one-line error."""
    running = False
    try:
        async with app.lifespan(store):
            running = True
            yield
            running = False
    except Exception as error:
        if running:
            raise
        raise click.ClickException(f"the App's lifespan failed: {_located(error)}") from None


async def log_start(app: App, store: Store, runners: Sequence[Runner], where: str) -> None:
    """Log what will run, and warn about queues without a handler, which are often typos."""
    if shards := [runner for runner in runners if isinstance(runner, ShardRunner)]:
        where, runners = ", ".join(map(str, shards)), shards[0].runners
    served = sorted(str(r) for r in runners if not isinstance(r, (TaskWorker, Coordinator)))
    served += [str(r) for r in runners if isinstance(r, TaskWorker)]
    if served:
        _log.info("on %s: %s", where, ", ".join(served))
    else:
        _log.warning("on %s: the App has no handler, only schedules are fired", where)
    if shards:
        return  # Skip the warnings: reading one slow database would delay the start of all shards.
    try:
        seen = await overview(store)
        ready = [queue for queue in seen.queues if queue.stats.ready]
        queues = [store.queue(queue.name) for queue in ready if queue.kind == "queue"]
        firsts = {f"queue {q.name!r}": job for q in queues for job in await previews(q, None, 1)}
    except DatabaseError as error:
        _log.warning("cannot look for jobs that the App has no handler for: %s", error)
        return
    # Compare with all the App's handlers, not only those that this command selected, because the
    # others may run in another process.
    handled = [f"{kind} {name!r}" for kind, name in app.handled]
    waiting = [f"{queue.kind} {queue.name!r}" for queue in ready]
    # A message of another framework is for that framework's workers.
    handled += [what for what, job in firsts.items() if envelope(job.payload)]
    tasks = app._tasks  # noqa: SLF001 - internal to core.
    names = {*tasks, *(n for t in tasks.values() for n in other_names(t.name, t.function))}
    handled += [f"queue {q.name!r}" for q in seen.queues if split_task_queue(q.name)[0] in names]
    for what in waiting:
        if what not in handled:
            is_task = what in firsts and ref_of(firsts[what])
            advice = "; if their task is this App's, import its module" if is_task else ""
            _log.warning("jobs wait in %s, which the App has no handler for%s", what, advice)
    for each in seen.schedules:
        if (what := f"queue {each.queue!r}") not in (*handled, *waiting):
            _log.warning("schedule %r fills %s, which the App has no handler for", each.name, what)


def describe(error: BaseException) -> str:
    """Return an exception's type and message."""
    return f"{type(error).__name__}: {error}" if str(error) else type(error).__name__


def _located(error: BaseException) -> str:
    frames = [
        frame
        for frame in traceback.extract_tb(error.__traceback__)
        if not frame.filename.startswith(("<frozen", __file__, importlib.__file__))
    ]
    where = f" ({frames[-1].filename}, line {frames[-1].lineno})" if frames else ""
    return describe(error) + where
