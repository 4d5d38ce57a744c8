"""Measure workflows, with the producer and the worker in one process."""

import asyncio
import statistics
import time
from collections.abc import Callable
from functools import partial
from importlib import import_module
from multiprocessing.connection import Connection
from queue import SimpleQueue
from threading import Semaphore

from benchmarks.peers.task_measurements import in_process
from benchmarks.peers.trial import WARM_UP, Trial

WORKFLOWS = 250
CHILDREN = 1000
PAUSE_S = 0.02
SAMPLE = 40


def _timer(trial: Trial) -> Callable[[str, int, int], float]:
    """Start a worker. Return a function that runs workflows of one kind and returns the seconds."""
    finished = Semaphore(0)
    workflows = import_module(trial.adapter).workflows(trial.url, finished.release)

    def seconds(kind: str, argument: int, count: int) -> float:
        start = time.perf_counter()
        for _ in range(count):
            getattr(workflows, kind)(argument)
        for _ in range(count):
            finished.acquire()
        return time.perf_counter() - start

    return seconds


def _steps(trial: Trial, workflows: int, result: Connection) -> None:
    seconds = _timer(trial)
    seconds("steps", 0, WARM_UP)
    result.send(workflows / seconds("steps", 0, workflows))


def _fan_out(trial: Trial, children: int, result: Connection) -> None:
    seconds = _timer(trial)
    seconds("fan_out", WARM_UP, 1)
    result.send(children / seconds("fan_out", children, 1))


def _growth(trial: Trial, children: int, result: Connection) -> None:
    seconds = _timer(trial)
    seconds("fan_out", WARM_UP, 1)
    before, large, after = (seconds("fan_out", children * factor, 1) for factor in (1, 10, 1))
    result.send(large / ((before + after) / 2))


def _messages(trial: Trial, messages: int, result: Connection, *, pause_s: float) -> None:
    handled, delays = SimpleQueue[float](), []

    def handle(number: int) -> None:  # noqa: ARG001 - the message
        handled.put(time.perf_counter())

    send = import_module(trial.adapter).conversation(trial.url, handle)
    for number in range(messages):
        time.sleep(pause_s)
        start = time.perf_counter()
        send(number)
        delays.append(handled.get() - start)
    result.send(1000 * statistics.median(delays[-SAMPLE:]))


async def message(trial: Trial, *, count: int, pause_s: float = PAUSE_S) -> float:
    """Return the median ms from a send to its step, over the last of `count` messages."""
    measure = partial(_messages, pause_s=pause_s)
    return await asyncio.to_thread(in_process, measure, trial, min(trial.count(count), count))


async def steps(trial: Trial) -> float:
    """Return the five-step workflows per second."""
    return await asyncio.to_thread(in_process, _steps, trial, trial.count(WORKFLOWS))


async def fan_out(trial: Trial) -> float:
    """Return the children per second of one workflow that waits for all their results."""
    return await asyncio.to_thread(in_process, _fan_out, trial, trial.count(CHILDREN))


async def fan_out_growth(trial: Trial) -> float:
    """Return how many times as long a fan-out takes with ten times the children."""
    return await asyncio.to_thread(in_process, _growth, trial, trial.count(CHILDREN))
