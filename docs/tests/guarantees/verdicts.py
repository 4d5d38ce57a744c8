"""Describe what each probe of a finished scene has done, in the words of the table.

A result for which the table has no word gets a description, which matches no cell.
"""

from collections import Counter

from guarantees.mechanisms import CONSUMERS, Measure


def observe(scene):
    """Return the word for each probe."""
    starts, follow_ups = scene.journal.read("start"), scene.journal.read("follow-up")
    ledger, states = scene.database.query("SELECT name, entry FROM ledger"), scene.states()
    words = {}
    for probe in scene.probes:
        runs, state = starts[probe.name], states[probe.name]
        match probe.measure:
            case Measure.CALLS:
                words[probe] = _calls(runs, state)
            case Measure.WRITES:
                entries = Counter(entry for name, entry in ledger if name == probe.name)
                words[probe] = _writes(probe, runs, entries)
            case Measure.EXCLUSION:
                words[probe] = _exclusion(runs)
            case Measure.FOLLOW_UPS:
                words[probe] = _follow_ups(probe, runs, follow_ups[probe.name], state)
    return words


def _calls(runs, states):
    if len(runs) == 1:
        return "dead" if states == {"failed"} else " and ".join(sorted(states)) or "not again"
    if states - {"succeeded"}:
        return f"ran again, and ended {states}"
    return "overlap" if any(run["overlaps"] for run in runs) else "again"


def _writes(probe, runs, entries):
    is_consumer = probe.mechanism in CONSUMERS
    if entries != ({"before": 1} if is_consumer else {"before": 1, "after": 1}):
        return f"wrote {dict(entries)}"
    return "once" if is_consumer or len(runs) > 1 else "once, without a retry"


def _exclusion(runs):
    if any(run["overlaps"] for run in runs):
        return "overlap"
    was_retried = any(run["job"] == runs[0]["job"] for run in runs[1:])
    return "apart" if was_retried else "apart, without a retry"


def _follow_ups(probe, runs, follow_ups, states):
    is_cancel = "on_cancel" in probe.mechanism
    if states != {"cancelled" if is_cancel else "failed"}:
        return f"ended {states}"
    if is_cancel and len(runs) != len(follow_ups):  # A second run would hide a forgotten cancel.
        return f"had {len(runs)} cancels and {len(follow_ups)} clean-ups"
    return "once" if len(follow_ups) == 1 else "again"
