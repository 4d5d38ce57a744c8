"""The child process that runs properties against an engine.

It reads one property id per line and writes JSON lines: first the engine's name, facts and optional
groups, then each case's start and each property's outcome, and finally the number of outcomes.
"""

from __future__ import annotations

import asyncio
import contextlib
import json
import os
import queue
import signal
import sys
import threading
import traceback
from typing import TYPE_CHECKING, Final, TextIO

from attrs import asdict

from alkstore_contract._report.digests import CORE, DISTRIBUTION, digest_of_imported
from alkstore_contract._runner import integrity
from alkstore_contract._runner.execute import run, shorten_error
from alkstore_contract._runner.groups import find_groups
from alkstore_contract.harness import UnfitHarnessError, load_harness_here
from alkstore_contract.properties import manifest

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator

    from alkstore_contract.harness import Harness

NAMED: Final = 5
"""The maximum number of monkeypatched suite functions that the report lists by name."""


def main(named: str) -> int:
    """Run the properties that the parent sends, until it sends `null`."""
    orders, reports = _own_pipes()

    def say(**message: object) -> None:
        reports.write(json.dumps(message) + "\n")
        reports.flush()

    # Load the whole suite before any engine code, so that comparing with this snapshot later
    # reveals whether the engine monkeypatched the suite.
    properties = manifest()
    pristine = integrity.snapshot()
    harness = _load(named, say)
    if harness is None:
        return 1
    distribution, facts = harness.distribution, asdict(harness.facts)
    say(distribution=distribution, facts=facts, groups=asyncio.run(find_groups(harness)))
    doubts = []
    count = 0
    for id_ in _heard(orders):
        outcome = run(harness, properties[id_], lambda case: say(case=case))
        if asdict(harness.facts) != facts or harness.distribution != distribution:
            doubts = ["the harness changed its facts during the run"]
        say(outcome=asdict(outcome))
        count += 1
    if parts := integrity.changed(pristine):
        more = f" and {len(parts) - NAMED} more" if len(parts) > NAMED else ""
        doubts.append(f"the engine patched the suite: {', '.join(parts[:NAMED])}{more}")
    engine = digest_of_imported(distribution, type(harness).__module__)
    suite = digest_of_imported(DISTRIBUTION, __package__)
    core = digest_of_imported(CORE, "alkstore_core")
    say(final=count, engine=engine, suite=suite, core=core, doubts=doubts)
    return 0


def _own_pipes() -> tuple[int, TextIO]:
    """Return private copies of stdin and stdout, which are the pipes to the parent process.

    Stdin then reads from the null device and stdout goes to stderr, so that engine code cannot
    disturb the messages on the pipes.
    """
    orders = os.dup(0)
    reports = os.fdopen(os.dup(1), "w", encoding="utf-8")
    nothing = os.open(os.devnull, os.O_RDONLY)
    os.dup2(nothing, 0)
    os.close(nothing)
    os.dup2(2, 1)
    return orders, reports


def _heard(orders: int) -> Iterator[str]:
    """Yield the property ids that the parent process sends.

    If the parent dies, a background thread ends this process, even while a property is running.
    """
    ids: queue.SimpleQueue[str | None] = queue.SimpleQueue()

    def hear() -> None:
        with contextlib.suppress(OSError), os.fdopen(orders, "rb", buffering=0) as lines:
            for line in lines:
                ids.put(id_ := json.loads(line))
                if id_ is None:
                    return
        _end_with_all_we_started()

    threading.Thread(target=hear, name="alkstore-contract orders", daemon=True).start()
    while (id_ := ids.get()) is not None:
        yield id_


def _end_with_all_we_started() -> None:
    if sys.platform != "win32" and os.getpgrp() == os.getpid():
        os.killpg(os.getpid(), signal.SIGKILL)
    os._exit(1)


def _load(named: str, say: Callable[..., None]) -> Harness | None:
    try:
        return load_harness_here(named)
    except LookupError as error:
        say(unknown=shorten_error(str(error)))
    except UnfitHarnessError as error:
        say(unusable=shorten_error(str(error)))
    except Exception:  # noqa: BLE001 - an engine's import may raise anything
        say(unusable=shorten_error(traceback.format_exc()))
    return None


if __name__ == "__main__":
    sys.exit(main(sys.argv[1]))
