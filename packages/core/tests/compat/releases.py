"""The released versions, and what was recorded from each.

A *sample* is a database that a release has filled, such as `chains`. From 0.9, a release records
only the samples whose format or behaviour is new in it. It inherits the other files from the
releases before it, so that its commands and routes have data to run on.
"""

import json
import shutil
from pathlib import Path

import attrs
import pytest

ADDED = {
    "0.1": ("store",),
    "0.3": ("flows", "celery"),
    "0.4": ("branches",),
    "0.5": ("forks", "enqueues", "kept"),
    "0.6": ("strict", "holds", "sets", "models"),
    "0.7": ("conversations", "replays", "trims"),
    "0.8": ("chains", "incidents"),
    "0.9": ("receipts", "leftovers", "deaths"),
    "1.0": ("starts",),
}
"""The samples by the release that first recorded them. `store` includes tasks and local stores."""
CHANGED = {
    # Idempotency keys, published values, clean-ups, setbacks and consumers' states have new fields.
    "0.9": ("chains", "incidents"),
}
"""The earlier samples that a release has recorded again. Those until 0.8 recorded all of them."""


@attrs.frozen
class Release:
    """A release whose programs, data and engines must keep working."""

    version: str
    commit: str

    @property
    def directory(self):
        """The folder of the recordings."""
        return Path(__file__).with_name(f"v{self.version.replace('.', '_')}")

    @property
    def has_tasks(self):
        """Whether the release has tasks, `Fleet` and the Django integration."""
        return self.version != "0.1"

    @property
    def has_flows(self):
        """Whether the release has workflows, groups, named queues, shards and `alkstore-celery`."""
        return self.version not in {"0.1", "0.2"}

    @property
    def has_branches(self):
        """Whether the release stores the order of branches, waits, finished jobs and revokes."""
        return self.version not in {"0.1", "0.2", "0.3"}

    @property
    def has_forks(self):
        """Whether it has `map`, `parallel`, `race`, `replace`, the view and kept Celery tasks."""
        return self.version not in {"0.1", "0.2", "0.3", "0.4"}

    @property
    def has_holds(self):
        """Whether it has `@app.workflow`, holds, ordered sets, unset fields and times as text."""
        return self.version not in {"0.1", "0.2", "0.3", "0.4", "0.5"}

    @property
    def has_conversations(self):
        """Whether it has inboxes, `check_arguments`, saved set orders and records of trims."""
        return self.version not in {"0.1", "0.2", "0.3", "0.4", "0.5", "0.6"}

    @property
    def has_chains(self):
        """Whether it has chains, idempotency keys, job logs, setbacks and consumers' states."""
        return self.version not in {"0.1", "0.2", "0.3", "0.4", "0.5", "0.6", "0.7"}

    @property
    def has_receipts(self):
        """Whether it has digests of arguments, saved zones, unread receipts and dead runs."""
        return self.version not in {"0.1", "0.2", "0.3", "0.4", "0.5", "0.6", "0.7", "0.8"}

    @property
    def lineage(self):
        """This release and those before it, newest first."""
        releases = list(RELEASES.values())
        return releases[releases.index(self) :: -1]

    @property
    def samples(self):
        """The names of the samples that this release has recorded itself."""
        if self.has_receipts:
            return [*CHANGED.get(self.version, ()), *ADDED.get(self.version, ())]
        return [name for each in self.lineage[::-1] for name in ADDED.get(each.version, ())]

    def path(self, name):
        """Return the path of a recorded file, which the release may have inherited."""
        paths = [each.directory / name for each in (self.lineage if self.has_receipts else [self])]
        return next((path for path in paths if path.exists()), paths[0])

    def recorded(self, name):
        """Load a JSON recording."""
        return json.loads(self.path(f"{name}.json").read_bytes())

    def copy_files(self, directory):
        """Copy the recorded database files, so that opening them cannot modify the originals."""
        Path(directory).mkdir(parents=True, exist_ok=True)
        for name in {file.name for each in self.lineage for file in each.directory.glob("files/*")}:
            shutil.copy(self.path(f"files/{name}"), directory)


COMMITS = {
    "0.1": "cce6f71",
    "0.2": "e5216be",
    "0.3": "81dd458",
    "0.4": "36b115c5",
    "0.5": "77031ac3",
    "0.6": "96be6865",
    "0.7": "79606609",
    "0.8": "638d663c",
    "0.9": "f1ba42a7",
    "1.0": "d6f934fb",
}
RELEASES = {version: Release(version, commit) for version, commit in COMMITS.items()}
LATEST = list(RELEASES)[-1]
LATEST_TWO = list(RELEASES)[-2:]
WITH_CONVERSATIONS = [version for version, release in RELEASES.items() if release.has_conversations]
WITH_FLOWS = [version for version, release in RELEASES.items() if release.has_flows]
WITH_FORKS = [version for version, release in RELEASES.items() if release.has_forks]
WITH_HOLDS = [version for version, release in RELEASES.items() if release.has_holds]
WITH_TASKS = [version for version, release in RELEASES.items() if release.has_tasks]


def with_sample(name):
    """Return the versions that have recorded a sample, oldest first."""
    return [version for version, release in RELEASES.items() if name in release.samples]


def newest(name):
    """Return the last version that has recorded a sample."""
    return with_sample(name)[-1]


def each_recording(name, versions=RELEASES):
    """Return a marker that runs a test on each of `versions` that has recorded a sample."""
    cases = [
        pytest.param(v, marks=pytest.mark.newest_recording if v == newest(name) else ())
        for v in with_sample(name)
        if v in versions
    ]
    return pytest.mark.parametrize("release", cases, indirect=True)
