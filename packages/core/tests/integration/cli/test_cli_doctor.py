"""The findings and exit status of `alkstore doctor`."""

import json
import shlex

import pytest
from cli_rig import OnPostgres, fill

from alkstore_core import EnqueueOpts
from alkstore_core.cli._commands import doctor_checks as examination

pytestmark = pytest.mark.slow


def opened_source(store, kind, name):
    """Return the queue, or the outbox's backing queue, with this name."""
    return store.queue(name) if kind == "queue" else store.outbox(name).backing


@pytest.mark.oldest
@pytest.mark.usefixtures("blocking_calls")
class TestOnSqlite:
    """`doctor` examines a SQLite file."""

    def test_doctor_passes_on_a_healthy_store(self, do, told):
        """On a healthy store, `doctor --strict` succeeds and lists each of its checks as ok. No
        lock is held in the store afterwards.
        """
        do(lambda store: store.queue("q").enqueue(1))

        findings = told("doctor", "--strict")["findings"]
        findings = [finding for finding in findings if finding["code"] != "sqlite.wal_reset"]

        assert (
            findings.pop([f["code"] for f in findings].index("queue.unserved"))["severity"]
            == "info"
        )
        assert {"ok"} == {finding["severity"] for finding in findings}
        codes = ["open", "latency", "clock", "notify", "diagnose", "queues", "streams", "schedules"]
        assert codes == [finding["code"] for finding in findings]
        assert {"locks": []} == told("locks")

    def test_doctor_reports_neglected_work(self, do, sqlite_sql, alkstore, monkeypatch):
        """A store has neglected work, such as an expired claim, a lagging stream consumer and an
        overdue schedule. `doctor` prints a warning for each problem and exits with 0. With
        `--strict`, the warnings make it exit with 1.
        """
        monkeypatch.setattr(examination, "SERVED_WITHIN_S", 0)
        do(fill)
        do(lambda store: store.queue("mail").enqueue(1, EnqueueOpts(expires=0)))
        for table, column in (("jobs", "claim_expires_at"), ("schedules", "next_fire_at")):
            sqlite_sql(f"UPDATE __alkstore_{table} SET {column} = 1000 WHERE {column} IS NOT NULL")

        done = alkstore("doctor", "--max-age", 0, "--max-lag", 1, "--json")
        found = {f["code"]: f["severity"] for f in json.loads(done.stdout)["findings"]}

        assert 0 == done.exit_code
        wanted = {
            "queue.lapsed": "warning",
            "queue.expired": "warning",
            "queue.dead": "info",
            "stream.lag": "warning",
            "schedule.late": "warning",
        }
        assert wanted.items() <= found.items()
        assert "1 expired claim that no worker" in done.stdout
        assert "1 expired job; its jobs now wait for" in done.stdout
        assert 1 == alkstore("doctor", "--strict", "--max-lag", 1).exit_code

    @pytest.mark.parametrize("name", ["mail", "two words; $x", "-v", "it's"])
    def test_commands_that_doctor_suggests_can_be_pasted(self, do, alkstore, name):
        """A queue has an expired job and a dead job, so `alkstore doctor` suggests an `alkstore
        sweep` and an `alkstore dead` command. Both commands work exactly as printed, even if the
        queue's name needs shell quoting.
        """

        async def spoil(store):
            for enqueue in (store.queue(name).enqueue, store.outbox(name).enqueue):
                await enqueue(1)
                await enqueue(2, EnqueueOpts(expires=0))
            for kind in ("queue", "outbox"):
                await (await opened_source(store, kind, name).claim_one("w")).fail("boom")

        do(spoil)
        found = json.loads(alkstore("doctor", "--json").stdout)["findings"]
        told = [shlex.split(f["message"].partition(": alkstore ")[2]) for f in found]
        hints = [words for words in told if words]

        assert ["sweep", "sweep", "dead", "dead"] == [words[0] for words in hints]
        for words in hints:
            done = alkstore(*words, columns=200)
            assert (0, "") == (done.exit_code, done.stderr)
            assert ("boom" if words[0] == "dead" else "1\n") in done.stdout
        for source in ("queue", "outbox"):
            swept = do(lambda store, kind=source: opened_source(store, kind, name).stats())
            assert (0, 2) == (swept.expired, swept.dead)

    def test_doctor_fails_on_an_unfinished_copy(self, do, sqlite_sql, alkstore):
        """A database is marked as the target of an `alkstore copy` that never finished. `doctor`
        reports the unfinished copy and exits with 1, even without `--strict`.
        """
        do(fill)
        sqlite_sql("UPDATE __alkstore_schedules SET name = '__alkstore_copy' WHERE name = 'tidy'")

        done = alkstore("doctor")

        assert 1 == done.exit_code
        assert "copy.unfinished" in done.stdout

    def test_doctor_exits_with_3_if_the_database_cannot_be_opened(self, path, alkstore):
        """`alkstore doctor` is pointed at a SQLite file that is missing, and then at a file that is
        not a database. Each time, it exits with status 3, and its only finding is that the database
        cannot be opened.
        """
        for there in (False, True):
            if there:
                path.write_text("no database, " * 1_000)
            done = alkstore("doctor", "--json")

            assert 3 == done.exit_code
            (finding,) = json.loads(done.stdout)["findings"]
            assert ("open", "error") == (finding["code"], finding["severity"])


class TestOnPostgres(OnPostgres):
    """`doctor` examines a Postgres database."""

    def test_status_and_doctor_work_on_a_healthy_database(self, do, alkstore):
        """A healthy database holds one ready job. `status` counts that job, and `doctor --strict`
        exits with 0.
        """
        do(lambda store: store.queue("mail").enqueue({"to": "ada"}))

        status, doctor = alkstore("status", "--json"), alkstore("doctor", "--json", "--strict")

        (mail,) = json.loads(status.stdout)["queues"]
        assert ("mail", 1) == (mail["name"], mail["ready"])
        assert 0 == doctor.exit_code, doctor.output
        findings = json.loads(doctor.stdout)["findings"]
        assert {"open", "clock", "notify"} <= {f["code"] for f in findings}
        assert {"queue.unserved"} == {f["code"] for f in findings if f["severity"] != "ok"}
        assert [] == do(lambda store: store.locks())
