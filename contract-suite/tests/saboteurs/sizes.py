"""Engines with a hidden cap. See also `test_generated_mutants.py`."""

from sabotage import Saboteur, arguments, primitive, result


def _first_page(method):
    return result(method, lambda rows: rows[:1_000])


async def _gives_up_early(real, queue, worker, limit):
    return (
        [] if (await real.stats(queue)).lapsed > 1_000 else await real.claim(queue, worker, limit)
    )


_PATCHES = {
    "sizes.dead_jobs": _first_page("list_dead"),
    "sizes.events": _first_page("read_from"),
    "sizes.ids": arguments("ack_ids", lambda queue, ids, worker: (queue, ids[:999], worker)),
    "sizes.jobs": _first_page("list_jobs"),
    "sizes.listings": _first_page("list_schedules"),
    "sizes.names": _first_page("list_locks"),
    "sizes.obstacles": primitive("claim", _gives_up_early),
    "sizes.payloads": arguments(
        "put_schedule", lambda entry: (entry._replace(payload=entry.payload[: 2**20]),)
    ),
    "sizes.payloads_16_mib": arguments(
        "insert_jobs",
        lambda queue, payloads, options: (queue, [p[: 2**24] for p in payloads], options),
    ),
    "sizes.records": arguments("get_records", lambda keys: (keys[:999],)),
    "sizes.topics": arguments("signal", lambda topics: (topics[:1_000],)),
    "sizes.transaction": arguments(
        "append", lambda stream, entries: (stream, entries[:10_000]), where="tx"
    ),
}

SABOTEURS = {id_: Saboteur(patch) for id_, patch in _PATCHES.items()}
