"""A busy worker acknowledges finished jobs and claims new ones in the same commit."""

import collections

from alkstore_core import StopToken
from alkstore_core.sql.drivers.group_commit import Runner
from alkstore_core.worker import Worker
from alkstore_sqlite import SqliteStore


async def test_acknowledgements_and_the_next_claim_share_a_commit(path, monkeypatch):
    """A worker runs 40 jobs, ten at a time. It acknowledges each batch of ten in the same commit as
    its request for more jobs. That makes four such commits, and none that only acknowledges.
    """
    groups = collections.Counter()
    execute = Runner._execute

    def counting(self, connection, calls):
        names = {call.op.__name__ for call in calls} & {"settle", "claim_many"}
        if names:
            groups["+".join(sorted(names))] += 1
        return execute(self, connection, calls)

    monkeypatch.setattr(Runner, "_execute", counting)
    stop, seen = StopToken(), []

    async def handler(number: int):
        seen.append(number)
        if len(seen) == 40:
            stop.stop()

    async with SqliteStore(path) as store:
        await store.queue("q").enqueue_many(range(40))
        await Worker(store, "q", handler, concurrency=10, prefetch=False).run(stop)

    assert list(range(40)) == seen
    assert (4, 0) == (groups["claim_many+settle"], groups["settle"])
