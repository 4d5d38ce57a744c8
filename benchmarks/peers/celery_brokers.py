"""Compare Celery's brokers: the same application and worker on each."""

import argparse
import json
import os
import signal
import subprocess
import sys
import tempfile
import time
from contextlib import ExitStack, suppress
from pathlib import Path

from benchmarks.databases import databases, machine
from benchmarks.peers.catalog import REQUIREMENTS
from benchmarks.peers.environments import CACHE, ROOT, UV, run
from benchmarks.peers.redis_server import redis_databases
from benchmarks.report import spread

APP = "benchmarks.peers.celery_app"
BROKERS = {
    "alkstore": ("alkstore+postgresql:", {}),
    "alkstore-keep-finished": ("alkstore+postgresql:", {"keep_finished": "7d"}),
    "redis": ("redis:", {}),
    # With their default of one second between polls, these two would mostly sleep.
    # `celery_app` shortens it for SQLAlchemy, which passes all options to its engine.
    "pgmq": ("pgmq:", {"init_extension": False, "polling_interval": 0.001}),
    "sqlalchemy": ("sqla+postgresql+psycopg:", {}),
}
COLUMNS = ("Sent/s", "Drained/s", "Worker's main process, CPU µs per task")
EVENT_COLUMNS = ("Drained/s with events", "CPU µs per task with events", "Events on, % of off")


def install() -> Path:
    """Return the interpreter of an environment that has every transport."""
    python = CACHE / "celery-brokers/bin/python"
    ours = [f"--editable={ROOT}/packages/{name}" for name in ("core", "postgres", "celery")]
    peers = [*REQUIREMENTS["celery"].split(), "kombu[pgmq]", "psycopg[binary,pool]"]
    run(
        *UV,
        "venv",
        "--no-project",
        "--allow-existing",
        "--python",
        sys.executable,
        python.parents[1],
    )
    run(*UV, "pip", "install", "--compile-bytecode", "--python", python, *ours, *peers)
    return python


def measure(
    python: Path, name: str, url: str, args: argparse.Namespace, *options: str
) -> list[float]:
    """Fill a queue, then drain it with one worker until it is empty or the time is up."""
    scheme, settings = BROKERS[name]
    with tempfile.TemporaryDirectory(prefix="alkstore-bench-") as directory:
        log = Path(directory, "log")
        environment = os.environ | {
            "BROKER": scheme + url.partition(":")[2],
            "OPTIONS": json.dumps(settings),
            "TASKS": str(args.tasks),
            "LOG": str(log),
            "C_FORCE_ROOT": "1",
            "PYTHONWARNINGS": "ignore",
        }
        sent = float(subprocess.check_output([python, "-m", APP], cwd=ROOT, env=environment))
        command = [python, "-m", "celery", "-q", "-A", APP, "worker", "--without-heartbeat"]
        command += ["--without-mingle", "--without-gossip", "-P", args.pool]
        command += [f"-c{args.concurrency}", f"--prefetch-multiplier={args.prefetch}", *options]
        with subprocess.Popen(command, cwd=ROOT, env=environment, start_new_session=True) as worker:
            try:
                times = _drain(log, worker, args)
            finally:
                with suppress(ProcessLookupError):
                    os.killpg(worker.pid, signal.SIGKILL)
        cpu = log.with_suffix(".cpu")
        micros = float(cpu.read_text()) * 1e6 if cpu.exists() else float("nan")
    return [sent, (len(times) - 1) / (times[-1] - times[0]), micros]


def _drain(log: Path, worker: subprocess.Popen[bytes], args: argparse.Namespace) -> list[float]:
    deadline = time.time() + 120
    while worker.poll() is None and time.time() < deadline:
        time.sleep(0.25)
        times = sorted(map(float, log.read_text().split("\n")[:-1]))
        if len(times) >= args.tasks or (times[1:] and time.time() > times[0] + args.seconds):
            return times
    sys.exit("the worker exited or ran no tasks")


def main() -> None:
    """Print a table of medians and ranges."""
    parser = argparse.ArgumentParser(
        prog="python -m benchmarks.peers.celery_brokers", description=__doc__
    )
    add = parser.add_argument
    add("--broker", action="append", choices=BROKERS, help="can be repeated (default: all)")
    add("--rounds", type=int, default=3)
    add("--tasks", type=int, default=2000)
    add("--seconds", type=float, default=4, help="the longest drain (%(default)s)")
    add("--pool", default="prefork")
    add("--concurrency", type=int, default=4)
    add("--prefetch", type=int, default=4, help="Celery's multiplier (%(default)s, its default)")
    add("--events", action="store_true", help="also drain with task events (alkstore and redis)")
    args = parser.parse_args()
    os.environ.pop("PYTHONDONTWRITEBYTECODE", None)
    python, names, settings = install(), args.broker or list(BROKERS), machine()
    if args.events:
        names = [name for name in names if name.startswith(("alkstore", "redis"))]
    results: dict[str, list[list[float]]] = {name: [] for name in names}
    with ExitStack() as stack:
        postgres, postgres_settings = stack.enter_context(databases("postgres"))
        redis, redis_settings = stack.enter_context(redis_databases())
        for number in range(args.rounds):
            for name in names[number % len(names) :] + names[: number % len(names)]:
                empty = redis if name == "redis" else postgres
                with empty() as url:
                    row = measure(python, name, url, args)
                if args.events:
                    with empty() as url:
                        _, drained, micros = measure(python, name, url, args, "--task-events")
                    row += [drained, micros, 100 * drained / row[1]]
                results[name].append(row)
                print(name, *(f"{each:.0f}" for each in results[name][-1]), file=sys.stderr)
    columns = COLUMNS + (EVENT_COLUMNS if args.events else ())
    print(f"| Broker | {' | '.join(columns)} |\n|---|{'---:|' * len(columns)}")
    for name, rounds in results.items():
        figures = (spread(column) for column in zip(*rounds, strict=True))
        print(f"| {name} | {' | '.join(figures)} |")
    print(f"\n{vars(args)}\n{settings | postgres_settings | redis_settings}")


if __name__ == "__main__":
    main()
