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
    """Return a function that copies the source to another file with `--map`."""

    def run(numbers, target=tmp_path / "new.db"):
        urls = f"sqlite:///{source}", f"sqlite:///{target}"
        return CliRunner().invoke(root, ["copy", *urls, "--map", str(numbers)])

    return run


def numbers_in(file):
    """Return the old job ids in a map file."""
    return [json.loads(line)["old"] for line in file.read_text().splitlines()]


class FullDisk(type(Path())):
    """A path whose file can be opened but not written."""

    def open(self, *_, **__):
        """Return a file that rejects every write."""
        return Full()


class Full(io.StringIO):
    """A file on a disk that is full from the first byte on."""

    def write(self, _, /):
        """Raise ENOSPC."""
        raise OSError(errno.ENOSPC, os.strerror(errno.ENOSPC))


@pytest.mark.oldest
@pytest.mark.usefixtures("blocking_calls")
class TestCopy:
    """A copy from one SQLite file to another."""

    @pytest.mark.slow
    def test_copy_writes_an_id_map_and_a_second_run_finds_the_copy_complete(
        self, do, path, tmp_path, alkstore, monkeypatch
    ):
        """`alkstore copy` copies all jobs to a new database, and lists their old and new ids in the
        file that `--map` names. A second `alkstore copy` between the same databases reports that an
        earlier run has already completed the copy.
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
    def test_copy_errors_have_an_exit_status_and_leave_no_map(self, do, path, tmp_path, alkstore):
        """`alkstore copy` fails in several ways, and exits with the status for each. For example,
        the status is 1 if workers still have claims in the source database, and 3 if that database
        does not exist. A failed run leaves no `--map` file, which would list the jobs' old and new
        ids.
        """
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
        """`alkstore copy --json` runs with a terminal as its stderr. It shows its progress on that
        terminal, and its stdout holds only a JSON summary of what was copied.
        """
        do(lambda store: store.queue("mail").enqueue_many(range(5)))
        ours, theirs = terminal
        urls = f"sqlite:///{path}", f"sqlite:///{tmp_path / 'copy.db'}"
        process = start("copy", *urls, "--json", stderr=theirs)
        seen = rest_of(process, ours)

        assert 0 == process.returncode
        assert 5 == json.loads(process.stdout.read())["jobs"]
        for told in (b"reading jobs", b"copying jobs", b"verifying jobs", b"5/5"):
            assert told in seen

    def test_a_hard_link_to_the_source_is_rejected_as_target(self, copy, source, tmp_path):
        """`alkstore copy` is asked to copy a SQLite database to a path that is a hard link to the
        same file. The command exits with status 1, and leaves the file unchanged.
        """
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
    def test_a_target_path_that_cannot_be_created_exits_with_3(self, copy, tmp_path, part):
        """`alkstore copy` is asked to copy a database to a SQLite file that cannot be created, for
        example because its name is too long. The command prints an error, exits with status 3 and
        creates no file.
        """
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
        """`alkstore copy --map FILE` writes the old and new job ids to FILE. If FILE is the source
        or target SQLite database, or one of their journal files, the command exits with status 1
        and writes nothing.
        """
        before = source.read_bytes()

        done = copy(source.with_name(f"{'app.db' if side == 'app.db' else 'new.db'}{end}"))

        assert (1, "") == (done.exit_code, done.stdout)
        assert "would replace a file of the database" in done.stderr
        assert before == source.read_bytes()
        assert not (tmp_path / "new.db").exists()

    @pytest.mark.parametrize("link", [os.symlink, os.link])
    def test_a_map_never_replaces_a_link_to_a_database(self, copy, source, tmp_path, link):
        """`alkstore copy --map FILE` writes the old and new job ids to FILE. If FILE is a symlink
        or a hard link to the source database, the command exits with status 1, and does not
        overwrite that database.
        """
        link(source, tmp_path / "numbers.jsonl")

        assert 1 == copy(tmp_path / "numbers.jsonl").exit_code
        assert b"SQLite" == source.read_bytes()[:6]

    def test_a_map_never_replaces_a_named_pipe(self, copy, tmp_path):
        """`alkstore copy --map FILE` writes the old and new job ids to FILE. If FILE is a named
        pipe, the command exits with status 1. The pipe stays in place, and the target database is
        not created.
        """
        os.mkfifo(tmp_path / "pipe")

        done = copy(tmp_path / "pipe")

        assert 1 == done.exit_code
        assert "not a regular file" in done.stderr
        assert (tmp_path / "pipe").is_fifo()
        assert not (tmp_path / "new.db").exists()

    def test_a_map_is_written_through_a_symlink(self, copy, tmp_path):
        """`alkstore copy --map FILE` writes the old and new job ids to FILE. If FILE is a symlink,
        the link stays, and the file that it points to gets the ids and keeps its permissions.
        """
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

    def test_an_unwritable_map_fails_before_the_target_is_created(self, copy, tmp_path):
        """`alkstore copy --map FILE` writes the old and new job ids to FILE. If FILE's directory
        does not exist, the command says that FILE cannot be written, and exits with status 74
        before it creates the target database.
        """
        done = copy(tmp_path / "nowhere" / "numbers.jsonl")

        assert 74 == done.exit_code
        assert "numbers.jsonl cannot be written: No such file or directory" in done.stderr
        assert not (tmp_path / "new.db").exists()

    def test_a_copy_whose_map_fills_the_disk_can_be_resumed(self, copy, tmp_path, monkeypatch):
        """If the disk fills up while `alkstore copy` writes its `--map` file, the command exits
        with 74, removes the file and says to run it again. The second run completes the copy and
        the file.
        """
        with monkeypatch.context() as patch:
            patch.setattr(mapfile, "Path", FullDisk)
            done = copy(tmp_path / "numbers.jsonl")

        assert (74, "") == (done.exit_code, done.stdout)
        assert "the copy is incomplete; run the same command again to resume it" in done.stderr
        assert "cannot be written: No space left on device" in done.stderr
        assert not (tmp_path / "numbers.jsonl").exists()
        assert 0 == copy(tmp_path / "numbers.jsonl").exit_code
        assert [1, 2, 3] == numbers_in(tmp_path / "numbers.jsonl")

    def test_a_map_that_fails_after_the_copy_is_reported_as_such(self, copy, tmp_path, monkeypatch):
        """`alkstore copy --map FILE` writes the old and new job ids to FILE. All jobs are copied,
        but the disk is full when FILE is flushed. The command exits with status 74, and says that
        the copy is complete but the map is not. It leaves no temporary file.
        """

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
        """`alkstore copy` is killed after it has copied some jobs, and `alkstore doctor` then
        reports an unfinished copy in the target database. After the same command is run again, the
        target has every job exactly once, and the `--map` file lists all their ids.
        """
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
        # Create the schema first, so that two processes do not race to do it.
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
