"""The released versions, and what was recorded from each."""

import json
import shutil
from pathlib import Path

import attrs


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

    def recorded(self, name):
        """Load a JSON recording."""
        return json.loads((self.directory / f"{name}.json").read_bytes())

    def copy_files(self, directory):
        """Copy the recorded database files, so that opening them cannot modify the originals."""
        shutil.copytree(self.directory / "files", directory, dirs_exist_ok=True)


COMMITS = {
    "0.1": "cce6f71",
    "0.2": "e5216be",
    "0.3": "81dd458",
    "0.4": "36b115c5",
    "0.5": "77031ac3",
    "0.6": "96be6865",
    "0.7": "79606609",
    "0.8": "638d663c",
}
RELEASES = {version: Release(version, commit) for version, commit in COMMITS.items()}
LATEST = list(RELEASES)[-1]
WITH_BRANCHES = [version for version, release in RELEASES.items() if release.has_branches]
WITH_CHAINS = [version for version, release in RELEASES.items() if release.has_chains]
WITH_CONVERSATIONS = [version for version, release in RELEASES.items() if release.has_conversations]
WITH_FLOWS = [version for version, release in RELEASES.items() if release.has_flows]
WITH_FORKS = [version for version, release in RELEASES.items() if release.has_forks]
WITH_HOLDS = [version for version, release in RELEASES.items() if release.has_holds]
WITH_TASKS = [version for version, release in RELEASES.items() if release.has_tasks]
