"""A schedule that is due every second fires once for each run time, and never early."""

from .history import Violation

CATCH_UP = 64
"""How many missed runs the contract fires after downtime. It skips the rest."""


def check_schedules(history):
    """Yield the violations of the schedule."""
    final = history.final
    elapsed, fired = final.next_run - final.first_run, len(final.fired_at)
    delays = [at - run_time for run_time, at in enumerate(final.fired_at, final.first_run)]
    if fired > elapsed:
        yield Violation("run fired twice", f"{fired} jobs for {elapsed} run times")
    if fired < elapsed and max(delays, default=0) < CATCH_UP:
        yield Violation("run missed", f"{fired} jobs for {elapsed} run times")
    if min(delays, default=0) < 0:
        yield Violation("run fired early", f"the delays are {delays}")
    if final.next_run <= final.awaited_run:
        yield Violation("schedule stalled", f"the run at {final.next_run} has not fired")
