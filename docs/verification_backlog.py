"""The specification's requirements for every engine, and the properties that test them."""

from __future__ import annotations

from typing import Final

from attrs import frozen


@frozen(kw_only=True)
class Item:
    """One entry of the specification's verification backlog."""

    wanted: str
    """A summary of the requirement."""

    shown_by: tuple[str, ...]
    """The ids of the properties that test it. An id that ends with `.` is a prefix."""


BACKLOG: Final = (
    Item(
        wanted="A named lock expires and can be acquired again; reacquiring it as its owner does "
        "not move the deadline",
        shown_by=("locks.acquire.", "locks.same_owner.", "locks.renew.", "locks.release."),
    ),
    Item(
        wanted="Wakes report their channel, can be merged, arrive after the commit and are never "
        "missed",
        shown_by=("notify.", "receivers.level", "receivers.attached", "processes.wakes."),
    ),
    Item(
        wanted="`save_offset_tx` and a business write in one transaction give exactly-once "
        "processing",
        shown_by=("streams.save.exactly_once", "streams.save.tx", "joins.commit", "joins.rollback"),
    ),
    Item(
        wanted="Callers that lose a race for a lock get a return value, not an error",
        shown_by=("locks.acquire.one_winner", "locks.race", "processes.locks"),
    ),
    Item(
        wanted="Scheduler leadership and its loss, catch-up, skipped runs, claim expiry, "
        "dead-lettering and complete sweeps work the same on every engine",
        shown_by=(
            "scheduler.fire.",
            "scheduler.catch_up",
            "scheduler.catch_up.",
            "scheduler.takeover",
            "scheduler.two_runners",
            "scheduler.lost",
            "queues.claim.lapsed",
            "queues.claim.exhausted",
            "queues.dead.",
            "queues.sweep.",
        ),
    ),
    Item(
        wanted="Backoff and job options resolve the same way on every engine",
        shown_by=("queues.backoff.", "queues.stamps.", "queues.enqueue.resolved"),
    ),
    Item(
        wanted="A job handle is valid only while its claim is live: calls that are late, stale or "
        "lose a race are rejected, singly and in batches, and dead jobs get the specified "
        "error text",
        shown_by=(
            "queues.ack.",
            "queues.ack_batch.",
            "queues.retry.",
            "queues.fail.",
            "queues.heartbeat.",
            "queues.release.",
            "queues.claim.exhausted",
        ),
    ),
    Item(
        wanted="`outbox_enqueue_tx` commits with its transaction, and validates names and sets "
        "options the same way on every engine",
        shown_by=("outbox.tx.", "outbox.stamps"),
    ),
    Item(
        wanted="Every way of reading events returns the same order, with keys and fields intact",
        shown_by=(
            "streams.order",
            "streams.offsets.",
            "streams.publish.",
            "streams.read.",
            "streams.subscribe.",
        ),
    ),
    Item(
        wanted="`publish_with_key_tx` commits with its transaction and checks its key",
        shown_by=(
            "streams.publish.key_refused",
            "streams.subscribe.tx",
            "transactions.publish.headers",
            "transactions.rollback",
            "names.empty_tx",
        ),
    ),
    Item(
        wanted="`PayloadTooLarge` is raised only by engines that have a limit",
        shown_by=("notify.payload.limit", "notify.payload.tx"),
    ),
    Item(
        wanted="`trim_to` deletes up to its horizon, keeps the remaining offsets and lets readers "
        "continue",
        shown_by=("streams.trim.",),
    ),
    Item(
        wanted="Saved offsets never decrease, whichever method saves them",
        shown_by=("streams.save.",),
    ),
    Item(
        wanted="Payloads are stored as the same bytes and read back as equal values",
        shown_by=("payloads.bytes", "payloads.claimed", "payloads.carried", "payloads.as_mismatch"),
    ),
    Item(
        wanted="Enqueue and schedule options resolve the same way, with and without a handle",
        shown_by=(
            "queues.enqueue.",
            "queues.stamps.tx",
            "scheduler.fire.stamps",
            "transactions.enqueue.",
            "outbox.options",
        ),
    ),
    Item(
        wanted="A transaction reads its own writes, which are invisible outside it until the "
        "commit",
        shown_by=("transactions.own.", "transactions.invisible", "transactions.rollback"),
    ),
    Item(
        wanted="A dropped transaction handle rolls back and blocks no other caller",
        shown_by=("transactions.dropped", "transactions.dropped.", "transactions.block_left"),
    ),
    Item(
        wanted="The queue of a schedule is checked when it is registered",
        shown_by=("scheduler.target", "names.target"),
    ),
    Item(
        wanted="Receivers end, continue or raise as the engine declares, and saved offsets never "
        "decrease",
        shown_by=(
            "receivers.",
            "errors.family",
            "lifecycle.close.receivers",
            "streams.save.monotone",
        ),
    ),
    Item(
        wanted="Counts of 0 or less return nothing, durations of 0 or less are rejected, and any "
        "offset or horizon is accepted",
        shown_by=("numbers.",),
    ),
    Item(
        wanted="A value that cannot be encoded raises `CodecError`, and nothing is stored",
        shown_by=("payloads.refused", "payloads.refused_tx", "queues.enqueue.refused"),
    ),
    Item(
        wanted="A SQLite path is taken literally, whatever characters it contains: the SQLite "
        "harness uses a file name that looks like a URI query",
        shown_by=("durability.", "lifecycle.open.together", "processes.first_open"),
    ),
    Item(
        wanted="SQLite's watcher sends wakes at its poll interval; that engine's own tests cover "
        "the option that sets it",
        shown_by=("notify.wakes", "processes.wakes.", "queues.wakes.enqueue"),
    ),
)


def ids_of(item: Item, known: list[str]) -> list[str]:
    """Return the existing property ids that an item selects, in order.

    Raises:
        LookupError: something that it names is not there.

    """
    found: dict[str, None] = {}
    for part in item.shown_by:
        named = [id_ for id_ in known if id_ == part or (part[-1] == "." and id_.startswith(part))]
        if not named:
            raise LookupError(f"no property {part!r} shows {item.wanted!r}")
        found.update(dict.fromkeys(named))
    return list(found)
