"""Engines that narrow a number. See also `test_generated_mutants.py`."""

from sabotage import Saboteur, arguments, result, spec

LOW_BITS = 2**32 - 1

_PATCHES = {
    "widths.attempts": spec(max_attempts=lambda number: int(float(number))),
    "widths.concurrent": spec(backoff_base_s=lambda number: number & LOW_BITS),
    "widths.cursors": arguments("read", lambda stream, after, n: (stream, after & LOW_BITS, n)),
    "widths.ids": arguments("delete_job", lambda queue, job_id: (queue, job_id & LOW_BITS)),
    "widths.limits": arguments("read", lambda stream, after, n: (stream, after, n & LOW_BITS)),
    "widths.order": result(
        "claim",
        lambda jobs: sorted(jobs, key=lambda job: (-float(job.priority), job.run_at, job.id)),
    ),
}

SABOTEURS = {id_: Saboteur(patch) for id_, patch in _PATCHES.items()}
