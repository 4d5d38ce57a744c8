"""A worker that survives a failover builds on no lost commit, and repeats nothing without one.

The jobs are in `procs/bank.py`. Starting servers is slow, so many scenes share each failover.
"""

import contextlib
import json
import random
import re
import runpy
import subprocess
import sys
import time
from pathlib import Path
from types import SimpleNamespace

import pytest
from failovers import Failover, query, wait_until_empty

pytestmark = [pytest.mark.slow, pytest.mark.timeout(600), pytest.mark.preloaded]

PROCS = Path(__file__).parent / "procs"
JOBS = "alkstore.__alkstore_jobs"
KEYS = ("unique_key", "idempotency_key")
# Tasks whose job commits something after the cut, and runs until after the failover.
EXPOSED = (
    *("once", "outcome", "once_in_step", "transaction", "step_in_workflow", "step_in_task"),
    *("message", "signal", "published", "clean_up", "child", "race", "successor"),
)
DJANGO = ("django_once", "django_transaction", "django_task", "django_rolled_back_once")
# Scenes that lose nothing in any mode.
UNHARMED = ("replicated_once", "rolled_back_once", "django_rolled_back_once", "calm_shard")
# The jobs of `late_credit` are claimed after the cut. Only their outcomes may be logged as late.
LOST_CLAIMS = 9


@pytest.fixture
def servers(cluster):
    """Return a function that starts a `Failover`."""
    with contextlib.ExitStack() as stack:

        def start(mode):
            failover = stack.enter_context(Failover(mode))
            failover.start(cluster)
            return failover

        yield start


@pytest.fixture
def open_bank(servers, tmp_path, monkeypatch):
    """Return a function that starts workers on databases, and loads `bank.py` as their client."""
    monkeypatch.chdir(tmp_path)
    monkeypatch.syspath_prepend(PROCS)
    with contextlib.ExitStack() as stack:

        def start(urls, *scripts):
            monkeypatch.setenv("BANK", json.dumps(urls))
            bank = SimpleNamespace(**runpy.run_path(str(PROCS / "bank.py")))
            stack.callback(bank.app.close_sync)
            bank.app.open_sync()
            for script in scripts:
                stack.callback(
                    stack.enter_context(subprocess.Popen([sys.executable, PROCS / script])).kill
                )
            return bank

        yield start


def visits(*gates):
    """Return how often each scene has reached these gates."""
    files = (file for gate in gates for file in Path().glob(f"*@{gate}"))
    return {file.name.partition("@")[0]: file.stat().st_size for file in files}


def logged(event, worker="bank"):
    """Return a worker's log records of an event."""
    records = map(json.loads, Path(f"{worker}.log").read_text().split("\n")[:-1])
    return [each for each in records if each.get("event_name") == f"alkstore.{event}"]


def ledger(*urls):
    """Return each scene's entries in order."""
    entries = "SELECT scene, array_agg(entry ORDER BY n) FROM ledger GROUP BY scene"
    return {scene: rows for url in urls for scene, rows in query(url, entries)}


def unbalanced(entries, scenes):
    """Return the scenes without exactly one debit and then its credit, and any unexpected ones."""
    return {
        scene: rows
        for scene, rows in ({scene: [] for scene in scenes} | entries).items()
        if scene not in scenes
        or [row.split()[0] for row in rows] != ["debit", "credit"]
        or rows[0].split()[1:] != rows[1].split()[1:]
    }


def unfinished(*urls):
    """Return the queues that have pending or running jobs."""
    return {queue for url in urls for (queue,) in query(url, f"SELECT queue FROM {JOBS}")}


def enqueue_scenes(bank):
    """Enqueue the jobs that start before the cut, and return their refs by scene."""
    names = (*EXPOSED, "single_attempt", "replicated_once", "rolled_back_once", "plain")
    tasks = {name: getattr(bank, name) for name in names} | {
        "failing_shard": bank.once.using(shard="failing"),
        "calm_shard": bank.once.using(shard="calm"),
        "running_successor": bank.early_debit,
        "group": bank.early_debit.using(group="g"),
    }
    refs = {scene: task.enqueue_sync(scene) for scene, task in tasks.items()}
    bank.late_credit.using(group="g").enqueue_sync("group")
    refs["unsaved_outcome"] = bank.outcome.enqueue_sync("unsaved_outcome", "down")
    for key in KEYS:
        for task in (bank.key_in_once, bank.key_in_transaction):
            refs[f"{task.name}-{key}"] = task.enqueue_sync(f"{task.name}-{key}", key)
    for entry in ("debit", "credit"):
        refs["message"].send_sync("entries", entry)
    bank.app.store.stream("payments").publish("consumer")
    return refs


def pay_with_keys(bank):
    """Make the requests that a client repeats after the failover."""
    with bank.engines["main"].begin() as tx:
        for key in KEYS:
            bank.pay(tx, key, key)


def cross(failover, bank, refs, url):
    """Lead the scenes through the failover, and return the names of those that write."""
    scenes = {*refs, *DJANGO, "consumer"}
    wait_until_empty(lambda: scenes - visits("cut", "end").keys())
    failover.cut()
    pay_with_keys(bank)
    with bank.engines["main"].begin() as tx:
        refs["signal"].signal_sync("paid", "credit", tx=tx)
        bank.book(tx, "signal", "debit")
        bank.pay(tx, "lost_job", "unique_key")
    Path("cut").touch()
    scenes = {*scenes, *KEYS, "lost_job"} - {"plain", "consumer"}
    payers = {f"{scene}-payer" for scene in scenes if scene.startswith("key_in")}
    wait_until_empty(lambda: (scenes | payers) - visits("resume", "down").keys())
    wait_until_empty(lambda: "child" not in ledger(url) or "booking" in unfinished(url))
    failover.fail()
    Path("down").touch()
    failover.recover()
    wait_until_empty(lambda: not refs["once"].status_sync())
    assert failover.loses_commits == ("signal" not in ledger(url))
    pay_with_keys(bank)
    Path("resume").touch()
    return scenes


def finish(refs, urls):
    """Give the jobs what they still wait for, and wait until all have ended."""
    main = urls["main"]
    wait_until_empty(lambda: {"published", "clean_up"} - ledger(main).keys())
    # This stands for the wait until the claims of the jobs that came back expire.
    query(main, f"UPDATE {JOBS} SET claim_expires_at = 0 WHERE queue = 'early_debit'")
    wait_until_empty(lambda: refs["clean_up"].status_sync().state != "pending")
    refs["clean_up"].cancel_sync()
    value = "unpublished"
    with contextlib.suppress(TimeoutError):
        value = refs["published"].get_sync("next", str)
    refs["published"].signal_sync("echo", value)
    wait_until_empty(lambda: unfinished(*urls.values()) - {"plain"})
    Path("end").touch()
    wait_until_empty(lambda: unfinished(main))


@pytest.mark.parametrize(
    "mode",
    [
        *(pytest.param(mode, marks=pytest.mark.oldest) for mode in ("crash", "switchover")),
        *(
            pytest.param(mode, marks=pytest.mark.repeat)
            for mode in ("pooler", "unflushed", "synchronous", "restart")
        ),
    ],
)
def test_each_transfer_happens_exactly_once(servers, open_bank, mode):
    """The primary is replaced while jobs are between a debit and its credit. Each transfer ends up
    in the ledger once. Only jobs that lost a commit start over, and one with `max_attempts=1` waits
    for a redrive instead. Each affected store logs one warning about the work it cannot check.
    """
    failover = servers(mode)
    urls = {name: failover.database(name) for name in ("main", "failing")}
    urls["calm"] = servers("restart").database("calm")
    bank = open_bank(urls, "bank.py", "bank_django.py")
    refs = enqueue_scenes(bank)
    ids = dict(query(urls["main"], f"SELECT queue, id FROM {JOBS}"))
    scenes = cross(failover, bank, refs, urls["main"])
    finish(refs, urls)

    absent = {"signal", "lost_job", "single_attempt"} if failover.loses_commits else set()
    assert {} == unbalanced(ledger(*urls.values()), scenes - absent)
    repeated = {scene for scene, count in visits("resume", "down", "end").items() if count > 1}
    restarted = {each["queue"] for each in logged("job.commits_lost")}
    dead = [each["queue"] for each in logged("job.dead") + logged("job.dead", "bank_django")]
    if failover.loses_commits:
        assert not repeated & {*UNHARMED, "single_attempt", "plain"}
        assert restarted >= set(EXPOSED)
        assert sum(each["count"] for each in logged("settling.late")) <= LOST_CLAIMS
        assert ["single_attempt"] == dead
        queue = bank.app.store.queue("single_attempt")
        error = queue.get_job(ids["single_attempt"]).last_error
        assert "lost commits" in error
        assert "redrive" in error
        queue.redrive(ids["single_attempt"])
        wait_until_empty(lambda: unfinished(urls["main"]))
        assert ["debit", "credit"] == ledger(urls["main"])["single_attempt"]
    else:
        assert not [*repeated, *restarted, *dead, *logged("settling.late")]

    assert 1 == len(logged("epoch.changed", "bank_django"))
    shard, main = sorted(logged("epoch.changed"), key=lambda each: each.get("shard") or "main")
    assert ("failing", "WARNING") == (shard["shard"], main["levelname"])
    assert re.search(rf"job {ids['plain']} [^,]*'plain'", main["message"])
    assert "consumer 'auditor'" in main["message"]


@pytest.mark.repeat
def test_the_ledger_balances_after_ten_untimed_crashes(servers, open_bank):
    """A worker runs transfers that use `once`, transactions and steps. Ten times, the standby stops
    receiving at a random moment, and is promoted after the primary's crash. Each order that
    survives has one debit and one equal credit, and no other order has any.
    """
    failover = servers("crash")
    url = failover.database("main")
    query(url, "CREATE TABLE orders (scene text)")
    bank = open_bank({"main": url}, "bank.py")

    def order_for(seconds):
        deadline = time.monotonic() + seconds
        while time.monotonic() < deadline:
            with bank.engines["main"].begin() as tx:
                for task in (bank.untimed_once, bank.untimed_transaction, bank.untimed_step):
                    scene = f"{task.name}-{bank.draw()}"
                    task.using(tx=tx).enqueue_sync(scene)
                    tx.exec_driver_sql("INSERT INTO orders VALUES (%s)", (scene,))
            time.sleep(0.15)

    for _ in range(10):
        order_for(random.uniform(3, 5))
        failover.cut()
        order_for(random.uniform(0.2, 1))
        failover.fail()
        failover.recover()
        failover.replace_standby()
    wait_until_empty(lambda: unfinished(url))
    orders = {scene for (scene,) in query(url, "SELECT scene FROM orders")}
    wrong, restarts = unbalanced(ledger(url), orders), len(logged("job.commits_lost"))
    print(f"{len(orders)} orders, {len(wrong)} wrong, {restarts} restarts")  # noqa: T201 - for -s
    assert {} == wrong
    assert restarts
