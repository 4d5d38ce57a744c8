"""Commands read refs and times as people type them, and explain what is wrong."""

import json
from datetime import UTC, datetime

import click
import pytest
from cli_rig import fill
from click.testing import CliRunner

from alkstore_core import App
from alkstore_core.cli._job_ids import job_id
from alkstore_core.cli._params import Moment, PastMoment
from alkstore_core.cli._root import root
from alkstore_core.fleet import Fleet
from alkstore_core.support import times

REF = "01a3c0de12345678901234567890abcd"
UUID = "01a3c0de-1234-5678-9012-34567890abcd"


@pytest.mark.parametrize("ref", [REF, UUID])
def test_a_ref_may_have_capitals_and_white_space(ref):
    """Spreadsheets and chat programs add them."""
    assert job_id(f"\xa0 {ref.upper()}\r\n") == ref


@pytest.mark.parametrize("ref", [REF, UUID, f"eu-{REF}"])
def test_a_ref_may_have_the_logs_parentheses(ref):
    """Log lines name a job as `job 7 (REF)`."""
    assert job_id(f" ({ref}) ") == ref


@pytest.mark.parametrize("shard", [None, "eu"])
def test_the_api_accepts_a_ref_in_parentheses(tmp_path, shard):
    """`App.ref`, `Task.ref` and `Fleet` find the job, also in a shard."""
    app = App(f"sqlite:///{tmp_path}/a.db", shards={"eu": f"sqlite:///{tmp_path}/b.db"})
    task = app.task(lambda: None, name="t")
    with app.use_shard(shard):
        ref = task.enqueue_sync()
        pasted, store = f"({ref.id})", app.store
        details = store.call(lambda: Fleet(store.wrapped).task_job(pasted))
    app.close_sync()

    assert app.ref(pasted) == task.ref(pasted) == ref
    assert details.queue == "t"


@pytest.mark.parametrize("spell", [str, str.upper, "({})".format])
def test_a_ref_in_capitals_selects_its_shard(tmp_path, monkeypatch, spell):
    """The name of the shard is in capitals too, or inside the parentheses."""
    app = App(f"sqlite:///{tmp_path}/a.db", shards={"Eu-1": f"sqlite:///{tmp_path}/b.db"})
    task = app.task(lambda: None, name="t")
    with app.use_shard("Eu-1"):
        ref = task.enqueue_sync().id
    app.close_sync()
    monkeypatch.setattr("alkstore_core._app.supervisor.application.load", lambda _: app)

    done = CliRunner().invoke(root, ["jobs", "t", "--id", spell(ref), "--app=shop:app", "--json"])

    assert json.loads(done.stdout)["ref"] == ref


@pytest.mark.parametrize(
    ("text", "words"),
    [
        *((cut, "cut short") for cut in (REF[:31], f"{REF[:8]}…", f"eu-{REF[:12]}", UUID[:-1])),
        *((other, "not an integer") for other in (f"{REF}a", f"{UUID}a", "mail")),
        ("9" * 20, "out of range"),
    ],
)
def test_a_cut_ref_is_told_from_other_mistakes(alkstore, text, words):
    """All are usage errors."""
    done = alkstore("logs", text)

    assert (done.exit_code, words in done.stderr) == (2, True)


@pytest.mark.parametrize("kind", [Moment(), PastMoment()])
def test_today_and_yesterday_are_their_dates(monkeypatch, kind):
    """They are dates in UTC, and a time may follow."""

    class Fixed(datetime):
        @classmethod
        def now(cls, tz):
            return datetime(2026, 3, 1, 23, 59, tzinfo=UTC).astimezone(tz)

    monkeypatch.setattr(times, "datetime", Fixed)

    assert kind(" Today ") == kind("2026-03-01")
    assert kind("yesterday") == kind("2026-02-28")
    assert kind("yesterday 9:00 PM") == kind("2026-02-28 21:00")
    with pytest.raises(click.BadParameter):
        kind("today-1")


@pytest.mark.parametrize(
    "command", [("trim", "orders", "--older-than"), ("move", "orders", "billing", "--since")]
)
def test_a_future_time_is_named_before_the_confirmation(do, alkstore, command):
    """With `--yes`, the command warns and goes on, because scripts use it to mean everything."""
    do(fill)
    warning = "2999-01-01 00:00:00+00:00 is in the future"

    present = alkstore("stream", *command, "now", stdin="n\n")
    declined = alkstore("stream", *command, "2999-01-01", stdin="n\n")
    forced = alkstore("stream", *command, "2999-01-01", "--yes")

    assert "future" not in present.stderr
    assert (declined.exit_code, declined.stderr.startswith(warning)) == (1, True)
    assert (forced.exit_code, warning in forced.stderr) == (0, True)
