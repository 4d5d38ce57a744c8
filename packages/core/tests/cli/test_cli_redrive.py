"""Redriving all dead jobs from the command line terminates."""

from alkstore_core.cli._commands.dead import redriven


async def test_a_job_that_dies_again_is_not_redriven_twice(store):
    """While the command line redrives all dead jobs of a queue, a worker immediately makes each
    redriven job dead again. Each of the original jobs is redriven only once, so the command does
    not loop forever.
    """
    queue = store.queue("q")
    ids = await queue.enqueue_many(range(3))
    for handle in await queue.claim_batch("w", 3):
        await handle.fail()

    seen = []
    async for old, new in redriven(store, queue):
        seen.append(old)
        handle = await queue.claim_one("w")
        assert new == handle.job.id
        await handle.fail()

    assert ids == seen
    assert 3 == (await queue.stats()).dead
