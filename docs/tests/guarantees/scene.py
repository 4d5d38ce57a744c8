"""Two hosts that run every probe on one database. `events` decides what happens to them."""

import contextlib
import json
import time
from collections import Counter

from alkstore_core import App
from guarantees.hosts import PATIENCE_S, Host, is_alive, wait_until_empty
from guarantees.journal import Journal
from guarantees.mechanisms import CONSUMERS, Measure

LINGER_S = 2
"""How long to watch for an overlap that must not happen. No event can show that it will not."""


class Scene(contextlib.ExitStack):
    """The hosts `first` and `second`, each with an alkstore worker and a Celery worker.

    Args:
        folder: An empty directory.
        database: An empty database from `databases`.
        expected: The word that the page has for each probe to run. One with "overlap" holds until
            that has happened, however slow the machine is.
        is_supervised: Whether to run the default command, or else `--processes 0`.
    """

    def __init__(self, folder, database, expected, *, is_supervised=True):
        super().__init__()
        self._folder, self._last_job = folder, 0
        self.database, self.is_supervised = database, is_supervised
        self.journal = Journal(folder)
        self.expected = {probe: {word} for probe, word in expected.items()}
        """The words that each probe may show."""
        self.probes = list(expected)
        """The probes to enqueue and to check. An event can leave some out."""
        self.first = self.enter_context(Host("first", folder))
        self.second = self.enter_context(Host("second", folder))

    def prepare(self, *, claim, timeout=None):
        """Enqueue the probes, and load the workers without letting them start.

        Args:
            claim: The seconds for which each claim and lease lasts.
            timeout: The time limit of each probe, in seconds.
        """
        database = self.database
        options = {"engine": database.engine, "url": database.url}
        options |= {"claim": claim, "timeout": timeout, "probes": [p.name for p in self.probes]}
        (self._folder / "scene.json").write_text(json.dumps(options))
        sender = self.enter_context(Host("sender", self._folder))
        enqueuing = sender.start("enqueue", "-m", "guarantees.project.enqueue")
        # SQLite rules out Celery's default pool. Of the others, only gevent has time limits.
        pool = "prefork" if database.engine == "postgres" else "gevent" if timeout else "threads"
        flags = [] if self.is_supervised else ["--processes=0"]
        for host in (self.first, self.second):
            host.start("alkstore", "-m", "django", "alkstore", "worker", *flags)
            host.start(
                *("celery", "-m", "celery", "--app=guarantees.project.celery_tasks", "worker"),
                *(f"--pool={pool}", "--concurrency=1", f"--hostname={host.name}"),
                *("--without-mingle", "--without-gossip", "--without-heartbeat"),
            )
        assert enqueuing.wait(PATIENCE_S) == 0
        # An outbox has no options, so its claim would last a minute, and its backoff five seconds.
        database.query(
            f"UPDATE {database.jobs} SET visibility_timeout_s = {claim}, backoff_base_s = 1 "
            "WHERE queue LIKE '%outbox.%' OR queue LIKE 'handler.%'"
        )
        self.journal.signal("enqueued")

    def start_first(self):
        """Start the first host, and wait until it holds the first run of every probe."""
        self._start(self.first)
        self.wait_for_entries("hold", self.probes)
        ((self._last_job,),) = self.database.query(f"SELECT max(id) FROM {self.database.jobs}")

    def start_second(self):
        self._start(self.second)

    def wait_for_entries(self, kind, probes, count=1):
        """Wait until the journal has `count` entries of one kind for each of these probes."""

        def remaining():
            entries = self.journal.read(kind)
            return [probe.name for probe in probes if len(entries.get(probe.name, ())) < count]

        wait_until_empty(f"{count} entries of the kind {kind!r}", remaining)

    def select(self, **attributes):
        """Return the probes that have one of the given values in each attribute."""
        return [
            probe
            for probe in self.probes
            if all(getattr(probe, key) in values for key, values in attributes.items())
        ]

    def expect(self, probes, *words):
        """Replace the cells of these probes, where the page's text makes an exception for them."""
        self.expected |= {probe: set(words) for probe in probes}

    def watch_for_overlaps(self):
        """Keep the first runs going until the page's overlaps have happened, and then a while."""
        awaited = [probe.name for probe in self.probes if "overlap" in self.expected[probe]]

        def remaining():
            starts = self.journal.read("start")
            return [name for name in awaited if not any(run["overlaps"] for run in starts[name])]

        wait_until_empty("the overlaps that the page has", remaining)
        time.sleep(LINGER_S)

    def release(self, probes):
        """Let the first runs of these probes return."""
        for probe in probes:
            self.journal.signal(f"return-{probe.name}")

    def finish(self):
        """Release all probes, and stop the workers when no work is left that could run again."""
        self.release(self.probes)
        self.wait_for_entries("caught up", self.select(mechanism=CONSUMERS))
        self.wait_for_entries("follow-up", self.select(measure=[Measure.FOLLOW_UPS]))
        wait_until_empty("a second job of each limit and schedule", self._without_second_job)
        wait_until_empty("late runs to end", self._unfinished_runs)
        wait_until_empty("the jobs to end", self._unfinished_jobs)
        # A shutdown saves the outcomes of late runs, which must not bring a job back.
        hosts = (self.first, self.second)
        workers = [host.processes["alkstore"] for host in hosts if "alkstore" in host.processes]
        for worker in workers:
            worker.terminate()
        assert {worker.wait(PATIENCE_S) for worker in workers} == {0}
        assert not self._unfinished_jobs()

    def states(self):
        """Return the states of each probe's jobs, as a set."""
        app = App(self.database.url)
        try:
            return {
                name: {app.ref(each).status_sync().state for each in entry["ids"]}
                for name, (entry,) in self.journal.read("enqueued").items()
            }
        finally:
            app.close_sync()

    def logs(self):
        """Return the end of each process's output."""
        return "\n".join(
            f"--- {path.name}\n{path.read_text(errors='replace')[-20_000:]}"
            for path in sorted(self._folder.glob("*.log"))
        )

    def _start(self, host):
        self.journal.signal(f"start-{host.name}")
        names = {f"{host.name}-{role}" for role in host.processes}

        def remaining():
            assert {process.poll() for process in host.processes.values()} == {None}
            return names - self.journal.read("ready").keys()

        wait_until_empty("the workers to start", remaining)

    def _without_second_job(self):
        starts = self.journal.read("start")
        return [
            probe.name
            for probe in self.select(measure=[Measure.EXCLUSION])
            if len({start["job"] for start in starts[probe.name]}) < 2
        ]

    def _unfinished_runs(self):
        def count(kind):
            entries = self.journal.read(kind)
            return Counter((name, entry["pid"]) for name in entries for entry in entries[name])

        return [name for name, pid in count("start") - count("end") if is_alive(pid)]

    def _unfinished_jobs(self):
        """Return the jobs that are left, except the later ones of schedules, which never end."""
        return self.database.query(
            f"SELECT queue FROM {self.database.jobs} "
            f"WHERE queue NOT LIKE '%schedule.%' OR id <= {self._last_job}"
        )
