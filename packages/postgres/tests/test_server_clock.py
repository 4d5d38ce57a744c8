"""Deadlines are measured by the server's clock, not by the client's."""


async def test_a_fast_client_clock_expires_no_claim_or_lock(store, monkeypatch):
    """One worker holds a claimed job and a 60-second named lock. The Python process's clock then
    jumps ten minutes ahead. Expiry follows the Postgres server's clock, so a second worker can take
    neither the job nor the lock.
    """
    await store.queue("q").enqueue(1)
    handle = await store.queue("q").claim_one("slow")
    lock = await store.try_lock("l", "slow", 60)
    real = __import__("time").time
    monkeypatch.setattr("time.time", lambda: real() + 600)
    assert await store.queue("q").claim_one("fast") is None
    assert await store.try_lock("l", "fast", 60) is None
    assert await lock.renew(60)
    assert await handle.ack()
