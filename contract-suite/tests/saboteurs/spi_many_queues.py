"""Engines that break one promise of the methods that read many queues."""

from sabotage import Saboteur, arguments, result

_PATCHES = {
    "claimed": result("locate_claimed", lambda jobs: jobs[:1]),
    "deaths": arguments("list_last_deaths", lambda queues, limit, _span: (queues, limit, limit)),
    "retries": arguments("count_retries", lambda *given: (*given[:4], None)),
    "samples": result("locate_samples", lambda jobs: [j for j in jobs if j.died_at is None]),
    "stats": result("stats_many", lambda found: {q: s for q, s in found.items() if s.ready}),
    "waits": result("count_retries", lambda found: dict.fromkeys(found, (1, False))),
}

SABOTEURS = {f"spi.many_queues.{name}": Saboteur(patch) for name, patch in _PATCHES.items()}
