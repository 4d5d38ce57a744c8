"""`alkstore copy`, and the file in which its `--map` option lists the old and new job ids."""

import asyncio
import errno
import io
import json
import os
import subprocess
import sys
from pathlib import Path

import pytest
from cli_rig import OnPostgres, fill, rest_of
from click.testing import CliRunner

from alkstore_core.cli._commands import copy_map as mapfile
from alkstore_core.cli._root import root
from alkstore_sqlite import SqliteStore

JOBS = 2_000


@pytest.fixture
def source(path):
    """Fill a database with three jobs."""

    async def fill():
        async with SqliteStore(path) as store:
            await store.queue("mail").enqueue_many(range(3))

    asyncio.run(fill())
    return path


@pytest.fixture
def copy(source, tmp_path):
    """Run `copy` of the source to another file, with a map."""

    def run(numbers, target=tmp_path / "new.db"):
        urls = f"sqlite:///{source}", f"sqlite:///{target}"
        return CliRunner().invoke(root, ["copy", *urls, "--map", str(numbers)])

    return run


def numbers_in(file):
    """The old numbers that a map holds."""
    return [json.loads(line)["old"] for line in file.read_text().splitlines()]


class FullDisk(type(Path())):
    """Where files can be made that take nothing."""

    def open(self, *_, **__):
        """Open one."""
        return Full()


class Full(io.StringIO):
    """A file on a disk that is full from the first byte on."""

    def write(self, _, /):
        """Take nothing."""
        raise OSError(errno.ENOSPC, os.strerror(errno.ENOSPC))


@pytest.mark.oldest
@pytest.mark.usefixtures("blocking_calls")
class TestCopy:
    """A copy from one SQLite file to another."""

    @pytest.mark.slow
    def test_copy_is_whole_and_maps_numbers(self, do, path, tmp_path, alkstore, monkeypatch):
        """The map is there when the copy is whole; a second run verifies it.

        A URL may stand in the environment, as that of the source does here.
        """
        do(lambda store: store.queue("mail").enqueue_many(range(9)))
        urls = [f"sqlite:///{path}", f"sqlite:///{tmp_path / 'copy.db'}"]
        numbers = tmp_path / "numbers.jsonl"

        monkeypatch.setenv("OLD_URL", urls[0])
        first = alkstore("copy", "@OLD_URL", urls[1], "--map", numbers, "--json")
        second = alkstore("copy", *urls)

        assert 0 == first.exit_code, first.output
        report = json.loads(first.stdout)
        assert (9, 0, False) == (report["jobs"], report["events"], report["resumed"])
        assert list(range(1, 10)) == [
            json.loads(line)["old"] for line in numbers.read_text().splitlines()
        ]
        assert 0 == second.exit_code
        assert "The copy is complete" in second.stdout
        assert "earlier run" in second.stdout
        assert [] == [*tmp_path.glob("*.part")]

    @pytest.mark.slow
    def test_copy_is_refused_in_one_sentence(self, do, path, tmp_path, alkstore):
        """With what to do; no map is left behind."""
        do(fill)
        numbers = tmp_path / "numbers.jsonl"

        same = alkstore("copy", f"sqlite:///{path}", f"sqlite:///{path}")
        busy = alkstore(
            "copy", f"sqlite:///{path}", f"sqlite:///{tmp_path / 'copy.db'}", "--map", numbers
        )
        nowhere = path / "numbers.jsonl"
        unwritable = alkstore(
            "copy", f"sqlite:///{path}", f"sqlite:///{tmp_path / 'copy.db'}", "--map", nowhere
        )
        missing = alkstore("copy", "sqlite:///nowhere.db", f"sqlite:///{tmp_path / 'copy.db'}")

        nameless = alkstore("copy", "@NO_SUCH_URL", f"sqlite:///{path}")

        assert (1, 1, 3) == (same.exit_code, busy.exit_code, missing.exit_code)
        assert (2, 74) == (nameless.exit_code, unwritable.exit_code)
        assert str(nowhere) in unwritable.stderr
        assert "one database" in same.stderr
        assert "stop its workers" in busy.stderr
        assert 1 == len(busy.stderr.splitlines())
        assert not numbers.exists()
        assert [] == [*tmp_path.glob("*.part")]

    @pytest.mark.slow
    def test_copy_shows_its_progress_on_a_terminal(self, do, path, tmp_path, start, terminal):
        """On stderr alone, so that stdout is the report."""
        do(lambda store: store.queue("mail").enqueue_many(range(5)))
        ours, theirs = terminal
        urls = f"sqlite:///{path}", f"sqlite:///{tmp_path / 'copy.db'}"
        process = start("copy", *urls, "--json", stderr=theirs)
        seen = rest_of(process, ours)

        assert 0 == process.returncode
        assert 5 == json.loads(process.stdout.read())["jobs"]
        for told in (b"reading jobs", b"copying jobs", b"verifying jobs", b"5/5"):
            assert told in seen

    def test_a_hard_link_of_the_source_is_no_target(self, copy, source, tmp_path):
        """One database under two names, which SQLite would take for two."""
        os.link(source, tmp_path / "hard.db")
        before = source.read_bytes()

        done = copy(tmp_path / "numbers.jsonl", tmp_path / "hard.db")

        assert 1 == done.exit_code
        assert "source and target are one database" in done.stderr
        assert before == source.read_bytes()

    @pytest.mark.parametrize(
        "part",
        [("note", "new.db"), ("loop",), ("n" * 300,)],
        ids=["behind a file", "a circle of links", "too long a name"],
    )
    def test_a_target_that_cannot_be_is_told(self, copy, tmp_path, part):
        """With the status of a database that is not reached, in a sentence."""
        (tmp_path / "note").write_text("mine")
        (tmp_path / "loop").symlink_to("loop")

        done = copy(tmp_path / "numbers.jsonl", tmp_path.joinpath(*part))

        assert (3, "") == (done.exit_code, done.stdout), done.stderr
        assert "Error: " in done.stderr
        assert ["app.db", "loop", "note"] == sorted(file.name for file in tmp_path.iterdir())


@pytest.mark.oldest
@pytest.mark.usefixtures("blocking_calls")
class TestMapFile:
    """The file that `--map` writes."""

    @pytest.mark.parametrize("end", ["", "-wal", "-shm", "-journal"])
    @pytest.mark.parametrize("side", ["app.db", "new.db"])
    def test_a_map_never_replaces_a_database(self, copy, source, tmp_path, side, end):
        """A map may not replace the source or the target."""
        before = source.read_bytes()

        done = copy(source.with_name(f"{'app.db' if side == 'app.db' else 'new.db'}{end}"))

        assert (1, "") == (done.exit_code, done.stdout)
        assert "would replace a file of the database" in done.stderr
        assert before == source.read_bytes()
        assert not (tmp_path / "new.db").exists()

    @pytest.mark.parametrize("link", [os.symlink, os.link])
    def test_a_map_never_replaces_a_database_under_another_name(self, copy, source, tmp_path, link):
        """A link to it is it."""
        link(source, tmp_path / "numbers.jsonl")

        assert 1 == copy(tmp_path / "numbers.jsonl").exit_code
        assert b"SQLite" == source.read_bytes()[:6]

    def test_a_map_replaces_regular_files_alone(self, copy, tmp_path):
        """A pipe or a device is left as it is, and no target is made."""
        os.mkfifo(tmp_path / "pipe")

        done = copy(tmp_path / "pipe")

        assert 1 == done.exit_code
        assert "not a regular file" in done.stderr
        assert (tmp_path / "pipe").is_fifo()
        assert not (tmp_path / "new.db").exists()

    def test_a_map_leaves_a_symlink_and_other_files_alone(self, copy, tmp_path):
        """What a symlink leads to is replaced, with its mode; `NAME.part` is somebody else's."""
        (tmp_path / "there").mkdir()
        real = tmp_path / "there" / "numbers.jsonl"
        real.write_text("old")
        real.chmod(0o640)
        (tmp_path / "link").symlink_to(real)
        for mine in (tmp_path / "link.part", real.with_name("numbers.jsonl.part")):
            mine.write_text("mine")

        done = copy(tmp_path / "link")

        assert 0 == done.exit_code, done.output
        assert (tmp_path / "link").is_symlink()
        assert ([1, 2, 3], 0o640) == (numbers_in(real), real.stat().st_mode & 0o777)
        assert ["mine", "mine"] == [mine.read_text() for mine in tmp_path.rglob("*.part")]

    def test_a_place_where_no_map_can_be_is_found_before_a_target_is_made(self, copy, tmp_path):
        """With the path, and the status of what is not written."""
        done = copy(tmp_path / "nowhere" / "numbers.jsonl")

        assert 74 == done.exit_code
        assert "numbers.jsonl cannot be written: No such file or directory" in done.stderr
        assert not (tmp_path / "new.db").exists()

    def test_a_map_on_a_full_disk_says_what_to_do(self, copy, tmp_path, monkeypatch):
        """The copy resumes when the command is run again."""
        with monkeypatch.context() as patch:
            patch.setattr(mapfile, "Path", FullDisk)
            done = copy(tmp_path / "numbers.jsonl")

        assert (74, "") == (done.exit_code, done.stdout)
        assert "the copy is incomplete; run the same command again to resume it" in done.stderr
        assert "cannot be written: No space left on device" in done.stderr
        assert not (tmp_path / "numbers.jsonl").exists()
        assert 0 == copy(tmp_path / "numbers.jsonl").exit_code
        assert [1, 2, 3] == numbers_in(tmp_path / "numbers.jsonl")

    def test_a_map_that_fails_at_the_end_is_told_from_a_copy_that_is_whole(
        self, copy, tmp_path, monkeypatch
    ):
        """The jobs are there by then, and nobody has to fear for them."""

        def full(_):
            raise OSError(errno.ENOSPC, os.strerror(errno.ENOSPC))

        monkeypatch.setattr(os, "fsync", full)
        done = copy(tmp_path / "numbers.jsonl")

        assert 74 == done.exit_code
        assert "the copy is complete, but its map is not" in done.stderr
        assert [] == [*tmp_path.glob(".*.part")]


class TestCopyToPostgres(OnPostgres):
    """A copy from a SQLite file to Postgres."""

    @pytest.mark.slow
    def test_a_killed_copy_resumes(self, postgres_url, do, alkstore, tmp_path):
        """The same command finishes the copy."""
        source, numbers = f"sqlite:///{tmp_path / 'app.db'}", tmp_path / "numbers.jsonl"

        async def prepare():
            async with SqliteStore(tmp_path / "app.db") as store:
                await store.queue("mail").enqueue_many(range(JOBS))

        async def until_some(store):
            while not (await store.queue("mail").stats()).ready:
                assert process.poll() is None, process.stderr.read()
                await asyncio.sleep(0.01)
            process.kill()

        asyncio.run(prepare())
        # The schema is there before two processes want to make it.
        do(lambda store: store.queues())
        command = ["copy", source, postgres_url, "--map", str(numbers)]
        program = "from alkstore_core.cli import main; main()"
        with subprocess.Popen(
            [sys.executable, "-c", program, *command, "--batch", "1"],
            stderr=subprocess.PIPE,
            env={**os.environ},
            text=True,
        ) as process:
            do(until_some)

        broken = alkstore("doctor", "--json")
        assert 1 == broken.exit_code
        assert "copy.unfinished" in {f["code"] for f in json.loads(broken.stdout)["findings"]}
        assert not numbers.exists()

        resumed = alkstore(*command, "--json")

        assert 0 == resumed.exit_code, resumed.output
        report = json.loads(resumed.stdout)
        assert (JOBS, True) == (report["jobs"], report["resumed"])
        assert JOBS == len(numbers.read_text().splitlines())
        assert 0 == alkstore("doctor").exit_code
        jobs = do(lambda store: store.queue("mail").jobs(limit=JOBS))
        assert list(range(JOBS)) == [json.loads(job.payload) for job in jobs]
