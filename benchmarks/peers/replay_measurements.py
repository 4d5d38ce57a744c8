"""Measure the CPU time that a workflow needs to get past its saved checkpoints."""

import itertools
import statistics
import time
from dataclasses import dataclass

from alkstore_core import App, Snooze, StopToken, current_job, open_store
from benchmarks.peers.trial import Trial

CHECKPOINTS = 800
RUNS = 15


@dataclass
class Reply:
    """The value of a step."""

    number: int
    text: str


async def _answer(number: int, text: str) -> Reply:
    return Reply(number, text)


async def _seconds_per_run(trial: Trial, steps: int) -> float:
    async with open_store(trial.url) as store:
        app, stop, times = App(store), StopToken(), list[float]()

        @app.workflow(name=f"steps{steps}")
        async def long() -> None:
            job = current_job()
            for number in range(steps):
                await job.step(f"answer {number}", _answer, number, "Where is my order?")
            times.append(time.process_time())
            if len(times) <= RUNS:
                raise Snooze(0)
            stop.stop()

        await long.enqueue()
        await app.run(stop=stop, signals=False)
    return statistics.median(after - before for before, after in itertools.pairwise(times))


async def checkpoint(trial: Trial) -> float:
    """Return the microseconds that one more saved step adds to a run, including its read."""
    steps = min(trial.count(CHECKPOINTS), CHECKPOINTS)
    short, long = [await _seconds_per_run(trial, each) for each in (1, 1 + steps)]
    return 1e6 * (long - short) / steps
