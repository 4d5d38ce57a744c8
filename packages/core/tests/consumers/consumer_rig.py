"""Handlers, a payload class and an offset reader for the tests of `Consumer`."""

import attrs


@attrs.frozen
class Order:
    """A typed payload."""

    number: int


def offset(engine, stream="s", consumer="c"):
    """Return a consumer's saved offset."""
    return engine.data.offsets.get((stream, consumer), 0)


class Seen:
    """A handler that records its payloads."""

    def __init__(self):
        self.payloads = []

    async def __call__(self, payload):
        self.payloads.append(payload)


class Failing:
    """A handler that fails at one payload a number of times."""

    def __init__(self, error, payload=2, times=10**6):
        self.error, self.payload, self.times = error, payload, times
        self.payloads = []

    async def __call__(self, payload):
        self.payloads.append(payload)
        if payload == self.payload and self.times:
            self.times -= 1
            raise self.error
