"""Split a batch into requests of at most ten items and collect their outcomes."""

from __future__ import annotations

from functools import partial
from typing import TYPE_CHECKING, Any, TypeVar

from alkstore_localstores._queue.messages import (
    BATCH_LIMIT,
    AckOutcome,
    Payload,
    SendOutcome,
    check_in_batch,
    check_receipt,
)
from alkstore_localstores.errors import QUEUE_BATCH_RESPONSE_INVALID, LocalStoreError

if TYPE_CHECKING:
    from collections.abc import Awaitable, Callable, Iterable, Sequence

Item = TypeVar("Item")
Outcome = TypeVar("Outcome")


async def send_in_requests(
    values: Iterable[Any],
    encode: Callable[[Any], Payload],
    request: Callable[[list[Payload]], Awaitable[Sequence[SendOutcome]]],
) -> list[SendOutcome]:
    """Send the values in batches. Invalid ones get the outcome `rejected` and are not sent."""

    def prepare(value: Any) -> Payload:
        payload = encode(value)
        check_in_batch(payload)
        return payload

    rejected, unknown = partial(SendOutcome, "rejected"), partial(SendOutcome, "unknown")
    return await _in_requests(values, prepare, request, rejected, unknown)


async def ack_in_requests(
    receipts: Iterable[str], request: Callable[[list[str]], Awaitable[Sequence[AckOutcome]]]
) -> list[AckOutcome]:
    """Acknowledge the receipts in batches, and return one outcome for each."""

    def prepare(receipt: str) -> str:
        check_receipt(receipt)
        return receipt

    failed = partial(AckOutcome, "failed")
    return await _in_requests(receipts, prepare, request, failed, failed)


async def _in_requests(
    inputs: Iterable[Any],
    prepare: Callable[[Any], Item],
    request: Callable[[list[Item]], Awaitable[Sequence[Outcome]]],
    refused: Callable[[str, str], Outcome],
    unanswered: Callable[[str, str], Outcome],
) -> list[Outcome]:
    outcomes: dict[int, Outcome] = {}
    items: dict[int, Item] = {}
    count = 0
    for count, value in enumerate(inputs, 1):
        try:
            items[count] = prepare(value)
        except LocalStoreError as error:
            outcomes[count] = refused(error.code, error.message)
    places = list(items)
    for start in range(0, len(places), BATCH_LIMIT):
        part = places[start : start + BATCH_LIMIT]
        try:
            answer = await request([items[place] for place in part])
            _check_length(answer, len(part))
        except LocalStoreError as error:
            # Mark only this request's items as failed. Keep the outcomes of earlier requests, and
            # still send the later requests.
            outcomes.update(dict.fromkeys(part, unanswered(error.code, error.message)))
        else:
            outcomes.update(zip(part, answer, strict=True))
    return [outcomes[place] for place in range(1, count + 1)]


def _check_length(answer: Sequence[Any], expected: int) -> None:
    if len(answer) != expected:
        raise LocalStoreError(
            QUEUE_BATCH_RESPONSE_INVALID,
            f"the response has {len(answer)} outcomes for {expected} items, so they cannot be "
            "matched",
        )
