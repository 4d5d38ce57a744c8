"""A process's first enqueue ends as it did in earlier releases, however the process connects."""

import contextlib
import os
import re
import signal
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from typing import NamedTuple

import pytest
from compared_releases import BASELINES, CANDIDATE, FULL
from connection_runs import Outcome, Runner
from connection_servers import running_servers
from connection_table import FORMS, NO_TX, SAMPLE, UNTIL_0_7, all_cells
from releases import RELEASES

NAMES = list(FORMS if FULL else dict.fromkeys(cell.form for cell in SAMPLE))

pytestmark = [pytest.mark.slow, pytest.mark.timeout(1800 if FULL else 300)]


class Correction(NamedTuple):
    """Cells that some releases got wrong. It explains only a change to the right outcome."""

    fault: str
    releases: tuple
    applies: Callable


UNTIL_0_5 = ("0.2", "0.3", "0.4", "0.5")
OF_ONE = {"shared pool of one", "pooler of one", "Cloud SQL pooler of one"}
CORRECTIONS = [
    Correction(
        "A pooler was not detected, and listen_url was not a URL parameter",
        ("0.2",),
        lambda cell: re.search("{pooled|single}", FORMS[cell.form].url),
    ),
    Correction(
        "On the oldest asyncpg, opening a store behind a pooler reused a statement's name",
        ("0.3",),
        lambda cell: re.search("{pooled|single}", FORMS[cell.form].url),
    ),
    Correction(
        "pool_size was not a URL parameter",
        ("0.2", "0.3"),
        lambda cell: cell.form == "store options",
    ),
    Correction(
        "The options of a SQLite URL became part of the file's name",
        UNTIL_0_5,
        lambda cell: cell.form.startswith("SQLite query"),
    ),
    Correction(
        "A first call needed a second connection, although the tables were there",
        UNTIL_0_5,
        lambda cell: cell.form in OF_ONE and cell.tables == "present",
    ),
    Correction(
        "The store could not connect to an IPv6 address from Django's settings",
        (*UNTIL_0_5, "0.6"),
        lambda cell: cell.driver.startswith("django") and "[::1]" in FORMS[cell.form].client,
    ),
    Correction(
        "A socket directory with colons failed every call in a transaction",
        ("0.6",),
        lambda cell: cell.form.startswith("Cloud SQL") and cell.driver not in NO_TX,
    ),
    Correction(
        "On the oldest psycopg, a URL with two sockets failed every call in a transaction",
        ("0.6",),
        lambda cell: cell.form == "two sockets" and cell.driver not in NO_TX,
    ),
    Correction(
        "A transaction's first statement took the connection that was needed to create the tables",
        ("0.6",),
        lambda cell: cell.form in OF_ONE and (cell.tables, cell.position) == ("missing", "first"),
    ),
    Correction(
        "A call in a transaction gave up on a slow server after five seconds",
        ("0.6",),
        lambda cell: cell.form.startswith(("slow", "silent")),
    ),
    Correction("channel_binding=require was rejected", UNTIL_0_7, lambda cell: cell.form == "Neon"),
]


def right_outcome(cell):
    """Return the outcome of a cell that works. Without a transaction, nothing is rolled back."""
    return Outcome(None, ("rolled-back", "committed") if cell.driver in NO_TX else ("committed",))


def is_corrected(cell, version, outcome):
    """Return whether a correction explains why the candidate's outcome differs from a release's."""
    return outcome == right_outcome(cell) and any(
        version in each.releases and each.applies(cell) for each in CORRECTIONS
    )


@pytest.fixture(scope="module")
def runners(cluster, environment_of, tmp_path_factory):
    """Start the servers, and a probe for the candidate and for each release to compare it with."""
    server = cluster.server()
    with contextlib.ExitStack() as stack:
        stack.callback(server.stop, signal.SIGQUIT)
        places = stack.enter_context(running_servers(server))
        yield {
            version: Runner(
                stack,
                version,
                os.environ if version == "current" else environment_of(RELEASES[version]),
                server,
                places,
                tmp_path_factory.mktemp("connections"),
            )
            for version in (*BASELINES, CANDIDATE)
        }


@pytest.mark.parametrize("name", NAMES)
def test_a_first_call_ends_as_in_earlier_releases(name, runners):
    """A new process enqueues a job and rolls it back, and then enqueues one and commits it. Each
    release stores the same jobs and raises the same class of error, apart from the corrections.
    """
    cells = [cell for cell in all_cells(name) if FULL or cell in SAMPLE]
    with ThreadPoolExecutor(len(runners) if FORMS[name].waits else 1) as threads:
        columns = threads.map(lambda runner: [*map(runner.run, cells)], runners.values())
        outcomes = dict(zip(runners, columns, strict=True))
    differences = [
        f"{cell}\n    {version}: {old}\n    {CANDIDATE}: {new}"
        for version in BASELINES
        for cell, old, new in zip(cells, outcomes[version], outcomes[CANDIDATE], strict=True)
        if old != new and not is_corrected(cell, version, new)
    ]
    assert not differences, f"{len(differences)} differences:\n" + "\n".join(differences)
    # The releases would also agree on a row with a mistake, which fails everywhere.
    is_accepted = any(
        outcome == right_outcome(cell) and not cell.driver.startswith("django")
        for cell, outcome in zip(cells, outcomes[CANDIDATE], strict=True)
    )
    assert is_accepted != FORMS[name].is_rejected, outcomes[CANDIDATE][0]
