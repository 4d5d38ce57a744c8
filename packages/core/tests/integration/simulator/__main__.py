"""Run seeds until a count or a time is reached, and print a minimal scenario for each failure."""

# ruff: noqa: T201 - this is a command.
import argparse
import ast
import contextlib
import itertools
import os
import pprint
import secrets
import signal
import sys
import time
from pathlib import Path
from unittest import mock

from alkstore_core._store.basis import Basis

from .branching import generate_branching
from .consumers.generating import CONSUMERS, generate_consumers
from .conversations.generating import TALK, generate_conversations
from .databases import DATABASES
from .determinism import real_time
from .episodes import EPISODES, with_blocked_loops, with_episodes
from .failovers import SHARE, with_failovers
from .holds import code, releases
from .job_logs import with_logs
from .replacing import generate_replacing
from .scenarios import FEATURES, generate, generate_burst
from .shrinking import shrink
from .simulation import simulate
from .source import source_of


def parse(arguments=None):
    """Return the command's options."""
    parser = argparse.ArgumentParser(prog="simulator", description=__doc__)
    add = parser.add_argument
    features = [*FEATURES, *EPISODES, "strict", "switch", "holds", "logs"]
    features.append("blocked_loops")
    add("--engine", choices=DATABASES, default="mem")
    add("--seed", type=int, help="the first seed (default: a random one)")
    add("--count", type=int, help="how many seeds to run (default: 1 if --seed is given)")
    add("--seconds", type=float, help="how long to run (default: 60 without --seed or --count)")
    add("--always", nargs="+", action="extend", default=[], choices=features, metavar="FEATURE")
    add("--without", nargs="+", action="extend", default=[], choices=features, metavar="FEATURE")
    add("--branches", action="store_true", help="small workflows with branches; keeps going")
    add("--bursts", action="store_true", help="only backlogs of mixed quick jobs")
    add("--replacing", action="store_true", help="only calls with replace=True")
    add("--holds", action="store_true", help="only deploys that change workflows or break rules")
    add("--conversations", action="store_true", help="only workflows that receive and publish")
    add("--consumers", action="store_true", help="only stream consumers and their operator")
    add("--failovers", action="store_true", help="add failovers, most of which lose commits")
    add("--restarts", action="store_true", help="add failovers that lose nothing")
    add("--unverified", action="store_true", help="plant a bug: jobs ignore lost commits")
    add("--replay", type=Path, nargs="+", metavar="FILE", help="run printed scenarios instead")
    add("--keep-going", action="store_true", help="continue, and shrink one failure of each kind")
    add("--no-shrink", action="store_true", help="print only the seed and the broken promises")
    add("--verbose", action="store_true", help="print the tasks' source and every run's log")
    return parser.parse_args(arguments)


def _scenarios(options):
    if options.replay:
        yield from (ast.literal_eval(path.read_text()) for path in options.replay)
        return
    count, seconds = options.count, options.seconds
    if count is None and seconds is None:
        count, seconds = (None, 60) if options.seed is None else (1, None)
    first = secrets.randbelow(10**9) if options.seed is None else options.seed
    print(f"{options.engine}: seeds from {first}")
    began, interrupts = real_time(), []
    # Ctrl-C lets the current seed finish, so that the count is printed. A second one does not.
    signal.signal(signal.SIGINT, lambda n, _: interrupts.append(signal.signal(n, signal.SIG_DFL)))
    for seed in itertools.islice(itertools.count(first), count):
        if interrupts or (seconds is not None and real_time() - began > seconds):
            return
        yield scenario_of(seed, options)


def scenario_of(seed, options):
    """Generate the scenario that the command's options select."""
    is_drawn = releases.is_drawn(seed, options.without, options.always)
    draw = releases.generate_holds if options.holds or is_drawn else generate
    draw = generate_burst if options.bursts else draw
    draw = generate_branching if options.branches else draw
    draw = generate_replacing if options.replacing else draw
    draw = generate_conversations if options.conversations else draw
    draw = generate_consumers if options.consumers else draw
    scenario = draw(seed, options.without, options.always)
    if draw is generate:
        scenario = with_episodes(scenario, options.without, options.always)
    if draw in {generate, generate_conversations, generate_consumers}:
        scenario = with_blocked_loops(scenario, options.without, options.always)
    may_log = draw in {generate, generate_burst, generate_branching}
    scenario = with_logs(scenario, options.without, options.always) if may_log else scenario
    share = 1 if options.failovers or options.restarts else SHARE * (options.seed is None)
    return with_failovers(scenario, share, may_lose=not options.restarts)


def _show(scenario, violations, log, *, with_source):
    log = log if with_source else log[:300]
    pprint.pp(scenario, width=100, compact=True)
    with_source = with_source and not {TALK, CONSUMERS} & scenario["tasks"].keys()  # No source.
    for release in scenario.get("releases", ()) if with_source else ():
        print(code.source_of(release, is_plain=scenario.get("plain", False)))
    for name, task in (
        scenario["tasks"].items() if with_source and "releases" not in scenario else ()
    ):
        print(*dict.fromkeys(source_of(name, task, version) for version in (1, 2)), sep="\n")
    print(*log, *(f"{promise}: {text}" for promise, text in violations[:5]), sep="\n")


def _report(scenario, promise, runner, options):
    def fails(candidate):
        violations, _ = simulate(candidate, runner, cleans_up=promise == "leftovers")
        return any(broken == promise for broken, _ in violations)

    arguments = f"--engine {options.engine} --seed {scenario['seed']}"
    arguments += " --branches" * options.branches + " --bursts" * options.bursts
    arguments += " --replacing" * options.replacing + " --holds" * options.holds
    arguments += " --conversations" * options.conversations + " --consumers" * options.consumers
    if "'failover'" in repr(scenario):
        arguments += " --restarts" if options.restarts else " --failovers"
    arguments += " --unverified" * options.unverified
    for flag in ("always", "without"):
        if features := getattr(options, flag):
            arguments += f" --{flag} {' '.join(features)}"
    print(f'To repeat it: make simulate ARGS="{arguments}"\nA minimal scenario, for --replay:')
    scenario = shrink(scenario, fails)
    _show(scenario, *simulate(scenario, runner), with_source=options.verbose)


def main():
    """Run the command, and return its exit status."""
    options = parse()
    began, count, failures, reported = real_time(), 0, [], set()
    with contextlib.ExitStack() as stack:
        runner = DATABASES[options.engine](stack)
        if options.unverified:
            stack.enter_context(mock.patch.object(Basis, "verify", mock.AsyncMock()))
        for scenario in _scenarios(options):
            count += 1
            violations, log = simulate(scenario, runner)
            if options.verbose and (options.no_shrink or not violations):
                _show(scenario, violations, log, with_source=True)
            if not violations:
                continue
            failures.append(scenario["seed"])
            for promise, text in dict(reversed(violations)).items():
                print(f"seed {scenario['seed']} FAILED, {promise}: {text}")
                if promise not in reported and not options.no_shrink:
                    reported.add(promise)
                    _report(scenario, promise, runner, options)
            if not (options.keep_going or options.branches):
                break
    if failures:
        print("Failing seeds:", *failures)
    took = f"{real_time() - began:.0f} s ({time.process_time():.0f} s of CPU)"
    print(f"{count - len(failures)} of {count} scenarios passed in {took}")
    return int(bool(failures))


if __name__ == "__main__":
    # The order of a set of strings depends on this setting, which Python reads at start-up.
    if os.environ.get("PYTHONHASHSEED") != "0":
        os.execve(sys.executable, sys.orig_argv, os.environ | {"PYTHONHASHSEED": "0"})
    sys.stdout.reconfigure(line_buffering=True)
    sys.exit(main())
