"""`Queue` and `JobHandle`: enqueueing, claiming, settling and listing jobs."""

import pytest

from alkstore_core import (
    CodecError,
    DatabaseError,
    EnqueueOpts,
    Job,
    JobHandle,
    JobState,
    QueueOpts,
    ScheduleOpts,
)


@pytest.fixture
def queue(store):
    """A queue whose jobs have two attempts and a 10-second visibility timeout."""
    return store.queue("q", QueueOpts(visibility_timeout_s=10, max_attempts=2, backoff_base_s=8))


async def claimed(queue, payload=1):
    """Enqueue a job, claim it and return its handle."""
    await queue.enqueue(payload)
    return await queue.claim_one("w")


async def test_a_job_gets_the_options_of_its_queue(engine, queue):
    """A `Queue` object has options such as `max_attempts` and a visibility timeout. A job that is
    enqueued through it, with no options of its own, is stored with those values.
    """
    await queue.enqueue({"a": [1, None]})

    expected = Job(
        id=1,
        queue="q",
        payload=b'{"a":[1,null]}',
        headers=None,
        state=JobState.PENDING,
        priority=0,
        run_at=1_000,
        created_at=1_000,
        expires_at=None,
        attempts=0,
        max_attempts=2,
        visibility_timeout_s=10,
        backoff_base_s=8,
        dead_letter_retention_s=None,
        worker_id=None,
        claimed_at=None,
        claim_expires_at=None,
        last_error=None,
        died_at=None,
    )
    assert expected == await queue.get_job(1)


async def test_enqueue_options_override_the_queue_options(queue):
    """`Queue.enqueue` is given `EnqueueOpts` with settings such as a priority and `max_attempts`.
    The job is stored with those settings, even where the queue's own options differ.
    """
    opts = EnqueueOpts(delay=5, priority=3, max_attempts=9, expires=60, headers={"trace": "x"})
    number = await queue.enqueue(1, opts)

    job = await queue.get_job(number)
    assert (1_005, 3, 9, 1_060) == (job.run_at, job.priority, job.max_attempts, job.expires_at)
    assert {"trace": "x"} == job.headers


async def test_enqueue_tx_by_name_uses_the_default_options(store, queue):
    """A transaction's `enqueue_tx` is given a queue's name and a payload, but no options. The job
    is stored with the defaults: a 300 s visibility timeout, 3 attempts and a `backoff_base_s` of 5.
    """
    number = await store.with_tx(lambda tx: tx.enqueue_tx("q", 1))

    job = await queue.get_job(number)
    assert (300, 3, 5) == (job.visibility_timeout_s, job.max_attempts, job.backoff_base_s)


async def test_enqueue_many_is_one_round_trip_in_order(engine, queue):
    """`enqueue_many` stores three payloads with one engine call, and returns their job ids in the
    order of the payloads. An empty list makes no call.
    """
    engine.calls.clear()

    assert [1, 2, 3] == await queue.enqueue_many(["a", "b", "c"])
    assert [] == await queue.enqueue_many([])

    assert ["insert_jobs"] == engine.calls
    assert [b'"a"', b'"b"', b'"c"'] == [job.payload for job in await queue.jobs()]


async def test_enqueue_many_names_the_payload_that_failed(engine, queue):
    """`enqueue_many` is given two payloads, and the second cannot be encoded as JSON. It raises a
    `CodecError` that gives that payload's index, and enqueues neither.
    """
    with pytest.raises(CodecError, match="payload 1: "):
        await queue.enqueue_many([1, float("inf")])
    with pytest.raises(DatabaseError, match="not one str"):
        await queue.enqueue_many("abc")

    assert {} == engine.data.jobs


async def test_claiming_zero_jobs_does_not_call_the_engine(engine, queue):
    """`claim_batch` with a count of 0 or less returns an empty list without calling the engine."""
    engine.calls.clear()

    assert [] == await queue.claim_batch("w", 0)
    assert [] == await queue.claim_batch("w", -(2**63))

    assert [] == engine.calls


async def test_a_huge_claim_is_capped_at_100000_jobs(engine, queue, monkeypatch):
    """`claim_batch` is asked for 2**63-1 jobs. It makes a single engine call, which asks for only
    100,000 jobs.
    """
    limits = []

    async def claim(queue, worker, limit):
        limits.append(limit)
        return []

    monkeypatch.setattr(engine.auto, "claim", claim, raising=False)

    assert [] == await queue.claim_batch("w", 2**63 - 1)
    assert [100_000] == limits


async def test_claim_batch_returns_handles_in_order(queue):
    """Two jobs are enqueued, and `claim_batch` asks for up to five. It returns two `JobHandle`s in
    the order of enqueuing. A handle's `job` shows which worker claimed it, the attempt number and
    when the claim expires.
    """
    await queue.enqueue_many(["a", "b"])

    first, second = await queue.claim_batch("w", 5)

    assert isinstance(first, JobHandle)
    assert ['"a"', '"b"'] == [first.job.payload.decode(), second.job.payload.decode()]
    assert ("w", 1, 1_010) == (
        first.job.worker_id,
        first.job.attempts,
        first.job.claim_expires_at,
    )
    assert None is await queue.claim_one("w")


async def test_an_acked_handle_does_nothing_more(engine, queue):
    """Calling `ack` on a claimed job's `JobHandle` deletes the job. Later calls on that handle,
    such as `retry` or a second `ack`, return `False` without calling the engine.
    """
    handle = await claimed(queue)
    assert not handle.settled

    assert True is await handle.ack()

    engine.calls.clear()
    assert handle.settled
    assert [False] * 5 == [
        await handle.ack(),
        await handle.retry(),
        await handle.fail(),
        await handle.heartbeat(5),
        await handle.release(),
    ]
    assert [] == engine.calls
    assert None is await queue.get_job(1)


async def test_a_failed_ack_can_be_repeated(engine, queue):
    """When `JobHandle.ack` raises a database error, the handle remains usable and a second `ack`
    succeeds.
    """
    handle = await claimed(queue)
    engine.faults["ack"].append(DatabaseError("connection lost"))
    with pytest.raises(DatabaseError):
        await handle.ack()

    assert not handle.settled
    assert await handle.ack()


async def test_calls_on_an_expired_claim_return_false(clock, queue):
    """Jobs are claimed, and their claims then expire. Calling `ack`, `retry`, `fail` or `heartbeat`
    on their handles returns `False`, and does not change any job's state.
    """
    await queue.enqueue_many([1, 2, 3, 4])
    ack, retry, fail, beat = await queue.claim_batch("w", 4)
    await clock.advance(11)

    assert [False, False, False, False] == [
        await ack.ack(),
        await retry.retry("e"),
        await fail.fail("e"),
        await beat.heartbeat(5),
    ]
    assert ack.settled
    assert not beat.settled
    assert 4 == len(await queue.jobs(JobState.PROCESSING))


async def test_retry_waits_with_backoff(queue):
    """On a job's first attempt, `JobHandle.retry` is called without a delay. The queue's
    `backoff_base_s` is 8, so the job becomes pending and is due in 4 to 8 seconds.
    """
    handle = await claimed(queue)

    assert await handle.retry("broken pipe")

    job = await queue.get_job(1)
    assert (JobState.PENDING, "broken pipe") == (job.state, job.last_error)
    assert 1_004 <= job.run_at <= 1_008


@pytest.mark.parametrize(("delay", "run_at"), [(30, 1_030), (0, 1_000), (-(2**63), 1_000)])
async def test_retry_after_a_given_delay(queue, delay, run_at):
    """`JobHandle.retry(delay=30)` makes a claimed job due again in exactly 30 seconds. With a delay
    of 0 or less, the job is due at once.
    """
    handle = await claimed(queue)

    await handle.retry(delay=delay)

    job = await queue.get_job(1)
    assert (run_at, None) == (job.run_at, job.last_error)


@pytest.mark.parametrize(("error", "last_error"), [("e", "e"), (None, "max attempts exceeded")])
async def test_retry_on_the_last_attempt_dead_letters_the_job(queue, error, last_error):
    """`JobHandle.retry` is called on a job's last attempt. The job becomes dead instead of being
    retried. If the call gave no error text, the stored error is "max attempts exceeded".
    """
    handle = await claimed(queue)
    await handle.retry(delay=0)
    handle = await queue.claim_one("w")

    assert await handle.retry(error, delay=99)

    job = await queue.get_job(1)
    assert (JobState.DEAD, last_error, 2) == (job.state, job.last_error, job.attempts)


@pytest.mark.parametrize(("error", "last_error"), [("e", "e"), ("", ""), (None, "failed")])
async def test_fail_dead_letters_the_job_at_once(queue, error, last_error):
    """`JobHandle.fail` is called on a claimed job that still has attempts left. The job becomes
    dead at once. If the call gave no error text, the stored error is "failed".
    """
    handle = await claimed(queue)

    assert await handle.fail(error)

    job = await queue.get_job(1)
    assert (JobState.DEAD, last_error) == (job.state, job.last_error)


async def test_an_unstorable_error_text_is_escaped_and_truncated(queue):
    """`JobHandle.fail` is given a very long error text that contains a NUL character and a lone
    surrogate. The text is stored with those two characters escaped, and is cut to 8,192 characters.
    """
    handle = await claimed(queue)

    assert await handle.fail("\0\ud800" + "x" * 100_000)

    error = (await queue.get_job(1)).last_error
    assert error.startswith(r"\x00\ud800xxx")
    assert 8192 == len(error)


async def test_an_exception_is_stored_as_its_type_and_message(queue):
    """`JobHandle.retry` is given the exception `ValueError("no")` as a job's error. The job's
    `last_error` becomes the text "ValueError: no".
    """
    handle = await claimed(queue)

    await handle.retry(ValueError("no"))

    assert "ValueError: no" == (await queue.get_job(1)).last_error


async def test_heartbeat_sets_the_claim_expiry_from_now(queue):
    """`JobHandle.heartbeat(100)` is followed by `heartbeat(20)`. The claim then expires in 20
    seconds: a heartbeat replaces the expiry, even if that shortens the claim.
    """
    handle = await claimed(queue)

    assert await handle.heartbeat(100)
    assert await handle.heartbeat(20)

    assert 1_020 == (await queue.get_job(1)).claim_expires_at
    assert not handle.settled


async def test_release_restores_the_attempt(queue):
    """`JobHandle.release` gives a claimed job back to its queue. The job is pending again, the
    claim does not count as an attempt, and the job's `run_at` is unchanged.
    """
    handle = await claimed(queue)

    assert await handle.release()

    job = await queue.get_job(1)
    assert (JobState.PENDING, 0, 1_000) == (job.state, job.attempts, job.run_at)


async def test_an_expired_claim_cannot_be_released(clock, queue):
    """A job is claimed, and the claim then expires. `JobHandle.release` returns `False`, and the
    claim still counts as one of the job's attempts.
    """
    handle = await claimed(queue)
    await clock.advance(11)

    assert not await handle.release()

    job = await queue.get_job(1)
    assert (JobState.PROCESSING, 1) == (job.state, job.attempts)


async def test_ack_batch_counts_what_it_deleted(clock, store, queue):
    """`ack_batch` is given a worker's name and a mix of job handles and ids. It deletes only the
    listed jobs that this worker currently claims in this queue, and returns how many it deleted. A
    job that is listed twice is counted once.
    """
    await queue.enqueue_many(range(6))
    other = store.queue("other")
    await other.enqueue(1)
    foreign = await other.claim_one("w")
    a, b, c, d = await queue.claim_batch("w", 4)
    await queue.claim_one("somebody else")
    await b.retry(delay=99)

    acked = await queue.ack_batch(
        [a, a, a.job.id, b, c.job.id, c.job.id, 5, 6, 99, -1, foreign, 2**63 - 1], "w"
    )

    assert 2 == acked
    assert a.settled
    assert not foreign.settled
    assert [2, 4, 5, 6] == [job.id for job in await queue.jobs()]
    assert await d.ack()


async def test_ack_batch_ignores_a_stale_handle(clock, queue):
    """A job's claim expires, and the same worker claims the job again. `ack_batch` acks nothing
    when given the first claim's handle, and acks the job when given the second's.
    """
    stale = await claimed(queue)
    await clock.advance(11)
    fresh = await queue.claim_one("w")

    assert 0 == await queue.ack_batch([stale], "w")
    assert 1 == await queue.ack_batch([fresh], "w")


async def test_ack_batch_works_in_batches_of_1000(engine, queue):
    """`ack_batch` accepts any number of handles and ids, and sends them to the engine 1,000 at a
    time.
    """
    await queue.enqueue_many(range(2_500))
    handles = await queue.claim_batch("w", 2_500)
    engine.calls.clear()

    assert 2_500 == await queue.ack_batch([*handles, *range(1, 40_001)], "w")
    assert (3, 40) == (engine.calls.count("ack"), engine.calls.count("ack_ids"))


async def test_ack_batch_that_failed_can_be_repeated(engine, queue):
    """`ack_batch` is given the handles of 1,500 claimed jobs, and raises a database error. A second
    call with the same handles acks all 1,500 jobs.
    """
    await queue.enqueue_many(range(1_500))
    handles = await queue.claim_batch("w", 1_500)
    gone = engine.hold("after", "ack")
    gone.open()
    engine.faults["ack"] += [DatabaseError("connection lost")]
    with pytest.raises(DatabaseError):
        await queue.ack_batch(handles, "w")

    assert 1_500 == await queue.ack_batch(handles, "w")


async def test_release_batch_releases_and_counts_live_claims(store, queue):
    """`Queue.release_batch` is given the handles of two claimed jobs, one of them twice. It is also
    given the handles of an acked job and of another queue's job. It releases only the two claimed
    jobs, and returns 2.
    """
    await queue.enqueue_many([1, 2, 3])
    a, b, c = await queue.claim_batch("w", 3)
    await c.ack()
    foreign = await claimed(store.queue("other"))

    assert 2 == await queue.release_batch([a, b, b, c, foreign])
    assert a.settled
    assert [0, 0] == [job.attempts for job in await queue.jobs()]
    with pytest.raises(DatabaseError, match="takes job handles, not int"):
        await queue.release_batch([1])


async def test_heartbeat_batch_extends_only_live_claims(engine, store, queue, clock):
    """`Queue.heartbeat_batch` is given the handles of two claimed jobs, and of others that are
    acked, cancelled or in another queue. It extends only the two claims, in one engine call, and
    returns their handles ordered by job id.
    """
    await queue.enqueue_many([1, 2, 3, 4])
    a, b, c, d = await queue.claim_batch("w", 4)
    await c.ack()
    await queue.cancel(d.job.id)
    foreign = await claimed(store.queue("other"))
    await clock.advance(10)
    engine.calls.clear()

    assert [a, b] == await queue.heartbeat_batch([b, a, a, c, d, foreign], 1_000)
    assert ["extend"] == engine.calls
    assert [2_010, 2_010] == [job.claim_expires_at for job in await queue.jobs()]
    assert [] == await queue.heartbeat_batch([], 5)
    await clock.advance(1_001)
    assert [] == await queue.heartbeat_batch([a, b], 1_000)


async def test_heartbeat_batch_works_in_batches_of_1000(engine, queue):
    """`heartbeat_batch` extends 2,500 claims in three engine calls."""
    await queue.enqueue_many(range(2_500))
    handles = await queue.claim_batch("w", 2_500)

    assert handles == await queue.heartbeat_batch(handles, 60)
    assert 3 == engine.calls.count("extend")


@pytest.mark.parametrize("extend", [0, -1, True, 1.5])
async def test_heartbeat_batch_rejects_invalid_durations_and_job_ids(queue, extend):
    """`heartbeat_batch` raises `DatabaseError` if the number of seconds by which to extend claims
    is not a positive integer. It also raises if it is given job ids instead of job handles.
    """
    with pytest.raises(DatabaseError, match="extend must be"):
        await queue.heartbeat_batch([], extend)
    with pytest.raises(DatabaseError, match="heartbeat_batch takes job handles, not int"):
        await queue.heartbeat_batch([1], 60)


async def test_sweep_expired_works_in_batches(engine, clock, store):
    """2,500 jobs have passed their `expires`. `sweep_expired` makes them all dead, in three engine
    calls of at most 1,000 jobs each. Once the queue's retention time for dead jobs has passed,
    another sweep deletes them.
    """
    queue = store.queue("q", QueueOpts(dead_letter_retention_s=50))
    await queue.enqueue_many(range(2_500), EnqueueOpts(expires=10))
    await queue.enqueue(1)
    await clock.advance(10)

    assert 2_500 == await queue.sweep_expired()
    assert 3 == engine.calls.count("sweep")
    assert 2_500 == (await queue.stats()).dead

    await clock.advance(51)
    assert 0 == await queue.sweep_expired()
    assert 0 == (await queue.stats()).dead
    assert 1 == (await queue.stats()).ready


async def test_listing_jobs_filters_by_state_and_pages_by_id(queue):
    """A queue holds pending, running and dead jobs. Given a state, `Queue.jobs` lists only the jobs
    in that state, in id order. It returns at most `limit` jobs, all with ids above `after_id`.
    """
    await queue.enqueue_many(range(5))
    handle = await queue.claim_one("w")
    await queue.claim_one("w")
    await handle.fail()

    assert [2, 3, 4, 5] == [job.id for job in await queue.jobs()]
    assert [3, 4] == [job.id for job in await queue.jobs("pending", limit=2)]
    assert [5] == [job.id for job in await queue.jobs(JobState.PENDING, after_id=4)]
    assert [2] == [job.id for job in await queue.jobs("processing")]
    assert [1] == [job.id for job in await queue.jobs("dead")]
    assert [1] == [job.id for job in await queue.dead_jobs()]
    assert [] == await queue.jobs(limit=0)
    assert [] == await queue.dead_jobs(limit=-1)
    with pytest.raises(DatabaseError, match="state must be"):
        await queue.jobs("ready")


async def test_redrive_makes_a_fresh_job(queue):
    """`redrive` replaces a dead job with one that has a new id and has used no attempts, and
    returns that id. Given an id that is not a dead job's, it returns `None`.
    """
    handle = await claimed(queue)
    await handle.fail()

    assert 2 == await queue.redrive(1)
    assert None is await queue.redrive(1)
    assert None is await queue.redrive(2)
    assert 0 == (await queue.get_job(2)).attempts


async def test_purge_dead_deletes_jobs_that_died_before_a_time(engine, clock, queue):
    """1,200 jobs all die at second T. `purge_dead(before=T)` deletes none of them, and
    `purge_dead(before=T + 1)` deletes them all.
    """
    await queue.enqueue_many(range(1_200), EnqueueOpts(expires=5))
    await clock.advance(5)
    await queue.sweep_expired()

    assert 0 == await queue.purge_dead(before=1_005)
    assert 1_200 == await queue.purge_dead(before=1_006)
    assert 0 == await queue.purge_dead()


async def test_cancel_deletes_a_pending_or_claimed_job_of_its_own_queue(store, queue):
    """Given the id of a pending or claimed job, `Queue.cancel` deletes that job and returns `True`.
    It returns `False` if the id is unknown or belongs to another queue's job.
    """
    handle = await claimed(queue)
    await queue.enqueue(2)

    assert False is await store.queue("other").cancel(1)
    assert [True, True, False] == [await queue.cancel(n) for n in (1, 2, 3)]
    assert False is await handle.ack()


@pytest.mark.parametrize("value", [2**63, -(2**63) - 1, True, 1.0, "1", None])
async def test_every_integer_argument_must_fit_64_bits(engine, store, queue, value):
    """The methods of queues, streams, locks and transactions take integers such as ids, limits and
    durations. Given a value that is not an integer or does not fit in 64 bits, each raises
    `DatabaseError` without calling the engine.
    """
    handle = await claimed(queue)
    lock = await store.try_lock("l", "o", 5)
    tx = await store.begin_tx()
    stream = store.stream("s")
    engine.calls.clear()
    calls = [
        lambda: queue.claim_batch("w", value),
        lambda: queue.ack_batch([value], "w"),
        lambda: queue.cancel(value),
        lambda: queue.get_job(value),
        lambda: queue.redrive(value),
        lambda: queue.jobs(limit=value),
        lambda: queue.jobs(after_id=value),
        lambda: queue.dead_jobs(limit=value),
        lambda: handle.heartbeat(value),
        lambda: stream.read_since(value, 1),
        lambda: stream.read_since(0, value),
        lambda: stream.read_from_consumer("c", value),
        lambda: stream.save_offset("c", value),
        lambda: stream.trim_to(value),
        lambda: store.try_lock("l", "o", value),
        lambda: lock.renew(value),
        lambda: tx.get_job_tx("q", value),
        lambda: tx.save_offset_tx("s", "c", value),
        lambda: tx.read_since_tx("s", value, 1),
        lambda: tx.read_since_tx("s", 0, value),
        lambda: tx.read_from_consumer_tx("s", "c", value),
        lambda: queue.enqueue(1, EnqueueOpts(priority=value)),
        lambda: tx.enqueue_tx("q", 1, EnqueueOpts(priority=value)),
        lambda: store.schedule("s", "@every 1s", "q", 1, ScheduleOpts(priority=value)),
    ]
    if value is not None:
        calls += [
            lambda: handle.retry(delay=value),
            lambda: queue.purge_dead(before=value),
            lambda: queue.enqueue(1, EnqueueOpts(delay=value)),
        ]
    for call in calls:
        with pytest.raises(DatabaseError) as caught:
            await call()
        assert isinstance(caught.value.__cause__, (TypeError, OverflowError))

    assert [] == engine.calls


@pytest.mark.parametrize("value", [0, -1, -(2**63)])
async def test_durations_must_be_positive(engine, store, queue, value):
    """A duration of 0 seconds or less is given for a heartbeat, a lock's lease or a queue's
    visibility timeout. Each call raises `DatabaseError` without calling the engine.
    """
    handle = await claimed(queue)
    lock = await store.try_lock("l", "o", 5)
    engine.calls.clear()
    for call in (
        lambda: handle.heartbeat(value),
        lambda: store.try_lock("m", "o", value),
        lambda: lock.renew(value),
    ):
        with pytest.raises(DatabaseError) as caught:
            await call()
        assert isinstance(caught.value.__cause__, ValueError)
    with pytest.raises(DatabaseError):
        store.queue("q", QueueOpts(visibility_timeout_s=value))

    assert [] == engine.calls


async def test_heartbeat_batch_ignores_an_expired_claim_of_a_reclaimed_job(clock, queue):
    """A job's claim expires, and the same worker claims the job again. Given the handles of both
    claims, `heartbeat_batch` extends and returns only the new one.
    """
    await queue.enqueue(1)
    lapsed = await queue.claim_one("w")
    await clock.advance(301)
    live = await queue.claim_one("w")

    assert [live] == await queue.heartbeat_batch([lapsed, live], 10)
    assert [] == await queue.heartbeat_batch([lapsed], 10)
