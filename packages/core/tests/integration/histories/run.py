"""Run one seed: start the processes, apply the faults, let the work finish, and check."""

import contextlib
import dataclasses
import json
import shutil
import tempfile
import time
from collections import defaultdict
from pathlib import Path

from alkstore_core import open_store
from alkstore_core.sync import SyncStore

from . import ending
from .activity import count_faults, count_work
from .checks import check
from .databases import Postgres, Sqlite
from .faults import PROCESSES, ROLES, plan
from .history import PROJECTOR, READERS, STREAMS, History
from .log import Log, LogReader
from .processes import Processes
from .scheduling import declare

KEPT = Path(__file__).parents[5] / ".tox/.histories"
"""Has a folder for each failed run. The `make` targets delete the temporary directory."""


@dataclasses.dataclass(frozen=True)
class Settings:
    """What to run. The fields are also the options of the command."""

    engine: str
    seed: int
    seconds: int
    crashes: bool = False
    bug: str | None = None

    def faults(self):
        """Return the faults that the seed decides."""
        return plan(self.seed, self.seconds, crashes=self.crashes)

    def command(self):
        """Return the command that runs the same again."""
        options = f"--engine {self.engine} --seed {self.seed} --seconds {self.seconds}"
        options += " --crashes" * self.crashes + (f" --bug {self.bug}" if self.bug else "")
        return f"PYTHONPATH=packages/core/tests/integration .venv/bin/python -m histories {options}"


@dataclasses.dataclass(frozen=True)
class Report:
    """The outcome of a run."""

    settings: Settings
    folder: Path
    violations: dict[str, list]
    """The evidence for each kind of violation."""
    counts: dict[str, int]
    """How often each kind of work or fault has happened."""

    @property
    def has_passed(self):
        """Whether the contract has held, in a run that has done some of everything."""
        return not self.violations and all(self.counts.values())

    def discard(self):
        """Delete the history."""
        shutil.rmtree(self.folder)

    def __str__(self):
        lines = [f"Seed {self.settings.seed} has {'passed' if self.has_passed else 'FAILED'}."]
        for kind, found in self.violations.items():
            lines.append(f"VIOLATION: {kind} ({len(found)} times), first: {found[0]}")
        lines += [f"NEVER HAPPENED: {kind}" for kind, count in self.counts.items() if not count]
        lines += [
            "Counts: " + ", ".join(f"{kind} {count}" for kind, count in self.counts.items()),
            "Faults: " + "; ".join(map(str, self.settings.faults())),
        ]
        if self.folder.exists():
            lines.append(_advice(self.settings, self.folder))
        return "\n".join(lines)


def _advice(settings, folder):
    return f"The history is in {folder}\nTo run this seed again: {settings.command()}"


def run(settings, cluster=None):
    """Run a seed, and return a `Report`. The history stays on disk until you `discard` it.

    On Postgres, `cluster` is the `server.Cluster` from which to start the server.
    """
    KEPT.mkdir(parents=True, exist_ok=True)
    folder = Path(tempfile.mkdtemp(prefix=f"{settings.engine}-{settings.seed}-", dir=KEPT))
    database = Postgres(cluster) if settings.engine == "postgres" else Sqlite()
    with contextlib.closing(database), contextlib.closing(Log(folder, "test")) as log:
        try:
            history = _Run(settings, folder, database, log).record()
        except BaseException as error:
            error.add_note(_advice(settings, folder))
            raise
    (folder / "final.json").write_text(json.dumps(dataclasses.asdict(history.final)))
    violations = defaultdict(list)
    for kind, evidence in check(history):
        violations[kind].append(evidence)
    counts = count_work(history, database.is_postgres) | count_faults(history, settings.crashes)
    counts |= {"committed writes": len(history.committed), "runs": len(history.final.fired_at)}
    return Report(settings, folder, dict(violations), counts)


class _Run:
    def __init__(self, settings, folder, database, log):
        self._settings, self._database, self._log = settings, database, log
        self._reader = LogReader(folder)
        self._processes = Processes(database, folder, log, settings.seed, settings.bug)

    def record(self):
        """Return the history of the run. If a wait runs out, the checks show what is missing."""
        database = self._database
        with self._processes as processes, SyncStore(open_store(database.url)) as store:
            first_run = self._set_up(store)
            for key in PROCESSES:
                processes.start(key)
            self._wait_for_open_stores(PROCESSES)
            for fault in self._settings.faults():
                self._apply(fault)
            # A slow machine needs longer to do some of everything. With a bug, it may never.
            if not self._settings.bug:
                ending.wait_until(self._has_done_everything)
            ending.stop(processes, database, "writer")
            awaited_run = int(time.time())
            ending.wait_until(lambda: ending.has_caught_up(store, self._so_far(), awaited_run))
            for role in ROLES:
                ending.stop(processes, database, role)
        with SyncStore(open_store(database.url)) as store:
            final = ending.final_state(store, database, first_run, awaited_run)
        return History(self._reader.calls(), final)

    def _set_up(self, store):
        """Create the tables, the consumers and the schedule, and return its first run time."""
        for table in ("ledger", "applied"):
            self._database.execute(f"CREATE TABLE {table} (id text)")
        for stream in STREAMS:
            for consumer in (*READERS, PROJECTOR):
                store.stream(stream).save_offset(consumer, 0)  # From now on, trims wait for it.
        return declare(store).next_fire_at

    def _apply(self, fault):
        time.sleep(fault.after)
        if fault.process:
            self._wait_for_open_stores([fault.process])
        with self._log.call(fault.kind, process=fault.process):
            if fault.kind == "kill":
                self._processes.kill(fault.process)
                self._processes.start(fault.process)
            elif fault.kind == "freeze":
                with self._processes.frozen(fault.process):
                    time.sleep(fault.seconds)
            else:
                self._database.crash()
                time.sleep(fault.seconds)
                self._database.recover()

    def _wait_for_open_stores(self, keys):
        """Wait until these processes are at work, so that a fault does not just hit an import."""
        names = set(map(self._processes.name, keys))

        def are_open():
            assert not any(map(self._processes.has_exited, keys)), f"one of {names} has exited"
            return names <= {call.process for call in self._so_far().calls("open")}

        assert ending.wait_until(are_open), f"one of {names} could not open its store"

    def _has_done_everything(self):
        history = self._so_far()
        has_failed = bool(history.calls("unexpected"))
        return has_failed or all(count_work(history, self._database.is_postgres).values())

    def _so_far(self):
        return History(self._reader.calls())
