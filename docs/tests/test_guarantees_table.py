"""The table of "What can run twice" says what real workers do. `guarantees` explains how.

Each test plays one scene and checks a whole column, because the processes take seconds to start.
"""

import contextlib
import sys
from collections import Counter
from functools import partial

import pytest
from guarantees import events
from guarantees.databases import Postgres, Sqlite
from guarantees.mechanisms import Measure, probes_on
from guarantees.scene import Scene
from guarantees.table import COLUMNS, PAGE, read_table
from guarantees.verdicts import observe

from wheelhouse import ROOT

pytestmark = [pytest.mark.timeout(300), pytest.mark.preloaded("django", "celery")]

TEXT = PAGE.read_text(encoding="utf-8")
SCENES = [
    pytest.param("Timeout", events.timeout, id="timeout"),
    pytest.param("Exception", events.exception, id="exception"),
    pytest.param("Crash", events.crash, id="crash"),
    pytest.param("Deploy", events.stuck_deploy, id="stuck_deploy"),
    pytest.param("Lost claim", events.lost_claim, id="lost_claim"),
]
POSTGRES_SCENES = [
    *SCENES,
    pytest.param("Deploy", events.deploy, id="deploy"),
    pytest.param("Crash", events.crash_of_child, id="crash_of_child"),
]
UNSUPERVISED_SCENES = [
    pytest.param("Deploy", events.deploy, id="deploy"),
    pytest.param("Deploy", events.stuck_deploy, id="stuck_deploy"),
    pytest.param("Timeout", events.timeout_without_supervisor, id="timeout"),
]


def promises(column, engine):
    """Return the word that a column has for each probe."""
    cells = read_table(TEXT)[column]
    return {probe: cells[probe.row] for probe in probes_on(engine)}


def play(expected, event, database, folder, **options):
    """Play a scene to its end, and return it."""
    with Scene(folder, database, expected, **options) as scene:
        try:
            event(scene)
            scene.finish()
        finally:
            sys.stdout.write(scene.logs())
    return scene


def check(expected, event, database, folder, **options):
    """Play a scene, and compare what each of its probes has done with the expected word."""
    scene = play(expected, event, database, folder, **options)
    wrong = [
        f"{probe.row}: the page has {scene.expected[probe]}, but {probe.name} shows {word!r}"
        for probe, word in observe(scene).items()
        if word not in scene.expected[probe]
    ]
    assert not wrong, "\n".join(wrong)


@pytest.mark.slow
@pytest.mark.parametrize(("column", "event"), SCENES)
def test_column_on_sqlite(column, event, tmp_path):
    """When an event strikes a worker on SQLite, each mechanism does what its cell says."""
    check(promises(column, "sqlite"), event, Sqlite(tmp_path / "app.db"), tmp_path)


@pytest.mark.repeat
@pytest.mark.parametrize(("column", "event"), POSTGRES_SCENES)
def test_column_on_postgres(column, event, postgres_url, tmp_path):
    """When an event strikes a worker on Postgres, each mechanism does what its cell says."""
    check(promises(column, "postgres"), event, Postgres(postgres_url), tmp_path)


@pytest.mark.repeat
@pytest.mark.parametrize(("column", "event"), UNSUPERVISED_SCENES)
def test_column_without_a_supervisor(column, event, tmp_path):
    """The cells also hold with `--processes 0`."""
    database = Sqlite(tmp_path / "app.db")
    check(promises(column, "sqlite"), event, database, tmp_path, is_supervised=False)


@pytest.mark.repeat
@pytest.mark.parametrize("is_supervised", [True, False], ids=["supervised", "unsupervised"])
def test_blocked_event_loop_loses_no_claim(is_supervised, postgres_url, tmp_path):
    """When an event loop is blocked for longer than a claim, nothing starts again or overlaps."""
    # On SQLite, the loop could be blocked while it has the write lock, which stops every worker.
    probes, database = dict.fromkeys(probes_on("postgres")), Postgres(postgres_url)
    scene = play(probes, events.blocked_loop, database, tmp_path, is_supervised=is_supervised)
    runs = [run for runs in scene.journal.read("start").values() for run in runs]
    starts = Counter((run["name"], run["job"]) for run in runs)
    assert [job for job, count in starts.items() if count > 1] == []
    assert [run for run in runs if run["overlaps"]] == []


@pytest.fixture
def failover(request):
    """Postgres servers of this test's own, which fail in the mode that is the parameter."""
    sys.path.append(str(ROOT / "packages/postgres/tests"))
    from failovers import Failover  # noqa: PLC0415
    from server import Cluster  # noqa: PLC0415

    with contextlib.closing(Cluster()) as cluster, Failover(request.param) as failover:
        failover.start(cluster)
        yield failover


@pytest.mark.repeat
@pytest.mark.parametrize("failover", ["crash", "unflushed"], indirect=True)
def test_column_of_lost_commits(failover, tmp_path):
    """When Postgres loses a running worker's commits, each mechanism does what its cell says."""
    event = partial(events.lost_commits, failover=failover)
    check(promises("Lost commits", "postgres"), event, Postgres(failover.primary.url), tmp_path)


@pytest.mark.repeat
@pytest.mark.parametrize("failover", ["restart"], indirect=True)
def test_column_of_lost_claims_in_an_outage(failover, tmp_path):
    """When an outage outlasts the claims, the cells hold, except that async functions are
    cancelled before they can overlap, as the page says.
    """
    expected = promises("Lost claim", "postgres")
    for probe, word in expected.items():
        if word == "overlap" and probe.is_cancellable:
            expected[probe] = "apart" if probe.measure is Measure.EXCLUSION else "again"
    event = partial(events.outage, server=failover.primary)
    check(expected, event, Postgres(failover.primary.url), tmp_path)


def test_every_column_has_a_scene():
    """No column of the page goes unchecked."""
    assert {"Lost commits", *(scene.values[0] for scene in SCENES)} == set(read_table(TEXT))


@pytest.mark.parametrize(
    ("old", "new", "message"),
    [
        ("| Crash |", "| Power cut |", "the columns must be"),
        ("| Write in a consumer's", "Write in a consumer's", "these rows must be"),
        ("| [Task](", "| Magic | once |\n| [Task](", "these rows must be"),
        ("| [Task](", "| Task | dead |\n| [Task](", "these rows must be"),
        ("| once | again |", "| once |", f"has {len(COLUMNS) - 1} cells"),
        ("| dead |", "| never |", "may only have the words"),
        ("| dead |", "| apart |", "may only have the words"),
        ("| dead |", "| |", "may only have the words"),
        ("| again |", "| again (`def`: overlap) |", "may only have the words"),
    ],
)
def test_table_that_the_probes_cannot_check_is_rejected(old, new, message):
    """An unknown column, row or word is an error, and so is a missing row or cell."""
    with pytest.raises(ValueError, match=message):
        read_table(TEXT.replace(old, new, 1))
