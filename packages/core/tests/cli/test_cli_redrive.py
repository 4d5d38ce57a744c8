"""Redriving all dead jobs from the command line terminates."""

from alkstore_core.cli._commands.dead import redriven


async def test_a_job_that_dies_again_is_not_redriven_twice(store):
    """`redrive --all` redrives each dead job once and ends, even if a worker fails every redriven
    job at once.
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
