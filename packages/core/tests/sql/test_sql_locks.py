"""SQL operations on locks: owners, expiry and fencing tokens."""

from alkstore_core import LockInfo
from alkstore_core.sql.ops import locks

FOREVER = 2**63 - 1


def test_a_lock_has_one_holder_at_a_time(db):
    """While one caller holds a lock, `acquire` on that lock returns `None` to a second caller. The
    second caller can take a different lock, and gets a higher fencing token than the first caller
    did.
    """
    token = db(locks.acquire, "l", "a", 60)
    assert None is db(locks.acquire, "l", "b", 60)
    assert db(locks.acquire, "m", "b", 60) > token


def test_acquiring_a_held_lock_again_keeps_its_token_and_expiry(db):
    """When the holder of a lock calls `acquire` on it again, the call returns the same fencing
    token, and the lock still expires at its original time.
    """
    token = db(locks.acquire, "l", "a", 60)
    db.now = 1_050
    assert token == db(locks.acquire, "l", "a", 60)
    db.now = 1_061
    assert token < db(locks.acquire, "l", "b", 60)


def test_a_lease_lasts_through_its_last_second(db):
    """A lock's lease expires at second T. At T, the lock is still held and a second caller cannot
    acquire it. At T+1, the second caller can.
    """
    token = db(locks.acquire, "l", "a", 60)
    db.now = 1_060
    assert db(locks.holds, "l", token)
    assert None is db(locks.acquire, "l", "b", 60)
    db.now = 1_061
    assert not db(locks.holds, "l", token)
    assert token < db(locks.acquire, "l", "b", 60)


def test_tokens_only_grow(db):
    """Each time a lock is acquired, its fencing token is higher than every token issued before.
    This holds after a release, after an expiry, and even after all rows of the locks table are
    deleted.
    """
    tokens = [db(locks.acquire, "l", "a", 60)]
    assert db(locks.release_lock, "l", tokens[-1])
    tokens.append(db(locks.acquire, "l", "a", 60))
    db.now = 1_061
    tokens.append(db(locks.acquire, "l", "a", 60))
    tokens.append(db(locks.acquire, "m", "a", 60))
    db.connection.exec_driver_sql("DELETE FROM __alkstore_locks")
    tokens.append(db(locks.acquire, "l", "a", 60))
    assert sorted(set(tokens)) == tokens


def test_an_old_token_stays_invalid_when_its_owner_locks_again(db):
    """A caller's lock expires, and the same caller acquires it again and gets a new fencing token.
    The token from the first acquisition can neither renew nor release the lock.
    """
    old = db(locks.acquire, "l", "a", 60)
    db.now = 1_061
    new = db(locks.acquire, "l", "a", 60)
    assert not db(locks.renew, "l", old, 60)
    assert not db(locks.release_lock, "l", old)
    assert not db(locks.holds, "l", old)
    assert db(locks.renew, "l", new, 60)


def test_renew_counts_from_now(db):
    """`renew` sets a held lock to expire `ttl` seconds from the time of the call. Once the lock has
    expired, `renew` returns false.
    """
    token = db(locks.acquire, "l", "a", 60)
    db.now = 1_060
    assert db(locks.renew, "l", token, 5)
    db.now = 1_065
    assert db(locks.holds, "l", token)
    db.now = 1_066
    assert not db(locks.renew, "l", token, 60)
    assert not db(locks.renew, "m", token, 60)


def test_release_frees_a_live_lease_only(db):
    """`release_lock` returns true for a lock that is still held. It returns false if the lock was
    already released or has expired.
    """
    token = db(locks.acquire, "l", "a", 60)
    assert db(locks.release_lock, "l", token)
    assert not db(locks.release_lock, "l", token)
    token = db(locks.acquire, "l", "b", 60)
    db.now = 1_061
    assert not db(locks.release_lock, "l", token)


def test_a_lease_expiry_is_clamped_to_64_bits(db):
    """A lock is acquired and then renewed, each time with a `ttl` of 2**63-1 seconds. Adding that
    to the current time would overflow 64 bits, so the lock's expiry time is stored as 2**63-1.
    """
    token = db(locks.acquire, "l", "a", FOREVER)
    expected = [LockInfo(name="l", owner="a", token=token, expires_at=FOREVER)]
    assert expected == db(locks.list_locks)
    assert db(locks.renew, "l", token, FOREVER)
    assert expected == db(locks.list_locks)


def test_list_locks_returns_unexpired_locks_in_name_order(db):
    """Three locks are acquired, and one of them expires. `list_locks` returns the other two in name
    order, each with its holder, fencing token and expiry time.
    """
    db(locks.acquire, "c", "a", 5)
    b = db(locks.acquire, "b", "x", 60)
    a = db(locks.acquire, "a", "y", 60)
    db.now = 1_006
    expected = [
        LockInfo(name="a", owner="y", token=a, expires_at=1_060),
        LockInfo(name="b", owner="x", token=b, expires_at=1_060),
    ]
    assert expected == db(locks.list_locks)
