"""Engines on which an `App` does not work."""

from attrs import evolve
from sabotage import Saboteur, arguments, nothing


def _ascii_only(queue, payloads, spec):
    return queue, [each.decode().encode("ascii", "replace") for each in payloads], spec


SABOTEURS = {
    "tasks.schedule": Saboteur(nothing("delete_record", value=True)),
    "tasks.typed": Saboteur(arguments("insert_jobs", _ascii_only)),
    "tasks.unique": Saboteur(nothing("locate_latest_many", [])),
    "tasks.worker": Saboteur(
        arguments("insert_jobs", lambda queue, jobs, spec: (queue, jobs, evolve(spec, delay=1)))
    ),
    "tasks.workflow": Saboteur(nothing("end_waits", 0)),
}
