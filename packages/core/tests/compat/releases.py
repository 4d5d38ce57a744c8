"""The released versions, and what was recorded from them.

A *sample* is a database that a release has filled, such as `chains`. Every release has an archive
of its samples. Only the latest has recordings of its interfaces.
"""

import functools
import io
import json
import tarfile
from pathlib import Path

import attrs
import pytest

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


def _between(first, last):
    versions = list(COMMITS)
    return versions[versions.index(first) : versions.index(last) + 1]


SAMPLES = {
    "store": _between("0.1", "0.8"),
    "flows": _between("0.3", "0.8"),
    "celery": _between("0.3", "0.8"),
    "branches": _between("0.4", "0.8"),
    "forks": _between("0.5", "0.8"),
    "enqueues": _between("0.5", "0.8"),
    "kept": _between("0.5", "0.8"),
    "strict": _between("0.6", "0.8"),
    "holds": _between("0.6", "0.8"),
    "sets": _between("0.6", "0.8"),
    "models": _between("0.6", "0.8"),
    "conversations": ["0.7", "0.8"],
    "replays": ["0.7", "0.8"],
    "trims": ["0.7", "0.8"],
    "chains": ["0.8", "0.9"],
    "incidents": ["0.8", "0.9"],
    "receipts": ["0.9"],
    "leftovers": ["0.9"],
    "deaths": ["0.9"],
    "starts": ["1.0"],
}
"""The releases that have recorded each sample. `store` includes tasks and the local stores."""


@attrs.frozen
class Release:
    """A release whose data must open."""

    version: str

    @property
    def directory(self):
        """The folder of the recordings."""
        return Path(__file__).with_name(f"v{self.version.replace('.', '_')}")

    @property
    def samples(self):
        """The names of the samples that this release has recorded."""
        return [name for name, versions in SAMPLES.items() if self.version in versions]

    @property
    def files(self):
        """The contents of the archive of samples, by file name."""
        return _unpack(self.directory / "samples.tar.xz")

    def recorded(self, name):
        """Load what this release read from a sample, such as `sqlite_chains`."""
        return json.loads(self.files[f"{name}.json"])

    def interface(self, name):
        """Load a recording of an interface, such as `commands`."""
        return json.loads((self.directory / f"{name}.json").read_bytes())

    def script(self, sample):
        """Return the SQL that restores a sample on Postgres."""
        return self.files["postgres.sql" if sample == "store" else f"{sample}.sql"]

    def copy_sample(self, sample, directory):
        """Write a sample's SQLite file into a directory, and for `store` the local stores' too."""
        for name in (sample, "localkv", "localqueue") if sample == "store" else (sample,):
            Path(directory, f"{name}.sqlite").write_bytes(self.files[f"files/{name}.sqlite"])

    def pack(self, source):
        """Make a directory the archive of samples. The same files give the same archive."""
        files = {p.relative_to(source).as_posix(): p for p in source.rglob("*") if p.is_file()}
        with tarfile.open(self.directory / "samples.tar.xz", "w:xz") as archive:
            for name, path in sorted(files.items()):
                entry = tarfile.TarInfo(name)
                entry.size = path.stat().st_size
                archive.addfile(entry, io.BytesIO(path.read_bytes()))


@functools.cache
def _unpack(path):
    """Read an archive into memory, so that parallel test processes share no files."""
    with tarfile.open(path) as archive:
        return {entry.name: archive.extractfile(entry).read() for entry in archive}


RELEASES = {version: Release(version) for version in COMMITS}
LATEST = list(RELEASES.values())[-1]


def newest(sample):
    """Return the last version that has recorded a sample."""
    return SAMPLES[sample][-1]


def newest_refs(sample):
    """Return the refs by label in the newest SQLite recording of a sample."""
    return RELEASES[newest(sample)].recorded(f"sqlite_{sample}")["refs"]


def copy_newest_samples(directory):
    """Write the newest SQLite recording of every sample into a directory."""
    for sample in SAMPLES:
        RELEASES[newest(sample)].copy_sample(sample, directory)


def each_recording(sample, *, since=None):
    """Return a marker that runs a test on each release that has recorded a sample."""
    versions = _between(since, newest(sample)) if since else COMMITS
    cases = [
        pytest.param(version, marks=() if version == newest(sample) else pytest.mark.older)
        for version in SAMPLES[sample]
        if version in versions
    ]
    return pytest.mark.parametrize("release", cases, indirect=True)
