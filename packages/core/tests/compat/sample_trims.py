"""A stream that was trimmed beyond its consumers, through the 0.7 public API."""

from sample_flows import Flows

STREAM = "örders"


class Trims(Flows):
    """The sample App, with a consumer if one is named."""

    def __init__(self, store, *, recording=False, consumer=None):
        super().__init__(store, recording=recording)
        if consumer:
            self.app.consumer(STREAM, consumer)(self._consume)

    async def _consume(self, _number: int) -> None:
        pass
