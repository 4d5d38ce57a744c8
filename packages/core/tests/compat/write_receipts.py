"""Make the calls of `sample_receipts.py`, like `write_flows.py`."""

import asyncio
import contextlib

import write_flows
from sample_flows import MIDNIGHT
from sample_receipts import TOPIC, basket

from alkstore_core.fleet import Fleet

read = write_flows.read


async def before_the_kill(flows, clock, _stall):
    """Write beside a worker, and return the refs by label. Each message is its idempotency key."""
    await clock.advance(MIDNIGHT - clock.now())
    fleet = Fleet(flows.store)
    refs = {
        "basket": await flows.buy("basket").enqueue(basket()),
        "json": await flows.buy("json").enqueue({"sizes": [1, 2.5]}, note=""),
        "discarded": await flows.call("discarded", "text").send(TOPIC, "text"),
        "signal": await flows.book.enqueue("signal"),
        "message": await flows.book.enqueue("message"),
    }
    await refs["signal"].signal("signal", {"guest": "Zoë"})
    await refs["message"].send("message", {"guest": "Zoë"})
    for key in ("read", "unread"):
        refs["sent"] = await flows.call("sent", key).send(TOPIC, key)
        with contextlib.suppress(TimeoutError):
            await flows.call("asked", key).ask(TOPIC, key, str, timeout=1)
    refs["asked"] = await flows.listen.find("asked")
    for label in ("sent", "asked"):
        await refs[label].signal("end")
        await refs[label].result(30)
    await asyncio.sleep(2)
    assert await fleet.discard_message(refs["discarded"].id)
    await asyncio.sleep(2)
    return {label: ref.id for label, ref in refs.items()}


async def after_the_kill(_flows, _clock, _refs):
    """Write nothing more."""
