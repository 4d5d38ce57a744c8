"""SQL operations on locks: owners, expiry and fencing tokens."""

from alkstore_core import LockInfo
from alkstore_core.sql.ops import locks

FOREVER = 2**63 - 1


def test_one_owner_at_a_time(db):
    """While one owner holds a lock, `acquire` returns `None` to a second owner. The second owner
    can take a different lock, and gets a higher fencing token than the first owner did.
    """
    token = db(locks.acquire, "l", "a", 60)
    assert None is db(locks.acquire, "l", "b", 60)
    assert db(locks.acquire, "m", "b", 60) > token


def test_the_owner_gets_its_token_again_without_refresh(db):
    """When the holder of a lock calls `acquire` on it again, the call returns the same fencing
    token, and the lock still expires at its original time.
    """
    token = db(locks.acquire, "l", "a", 60)
    db.now = 1_050
    assert token == db(locks.acquire, "l", "a", 60)
    db.now = 1_061
    assert token < db(locks.acquire, "l", "b", 60)


def test_a_lease_lasts_through_its_last_second(db):
    """In the second of a lease's expiry the lock is still held. One second later another owner can
    take it.
    """
    token = db(locks.acquire, "l", "a", 60)
    db.now = 1_060
    assert db(locks.holds, "l", token)
    assert None is db(locks.acquire, "l", "b", 60)
    db.now = 1_061
    assert not db(locks.holds, "l", token)
    assert token < db(locks.acquire, "l", "b", 60)


def test_tokens_only_grow(db):
    """Each acquisition gets a higher token than all before it, even after a release, an expiry or
    the deletion of every lock.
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
    """After a lease expires and the same owner locks again, the old token can neither renew nor
    release the lock.
    """
    old = db(locks.acquire, "l", "a", 60)
    db.now = 1_061
    new = db(locks.acquire, "l", "a", 60)
    assert not db(locks.renew, "l", old, 60)
    assert not db(locks.release_lock, "l", old)
    assert not db(locks.holds, "l", old)
    assert db(locks.renew, "l", new, 60)


def test_renew_counts_from_now(db):
    """`renew` sets a live lease to expire `ttl` seconds from now, and fails on an expired lease."""
    token = db(locks.acquire, "l", "a", 60)
    db.now = 1_060
    assert db(locks.renew, "l", token, 5)
    db.now = 1_065
    assert db(locks.holds, "l", token)
    db.now = 1_066
    assert not db(locks.renew, "l", token, 60)
    assert not db(locks.renew, "m", token, 60)


def test_release_frees_a_live_lease_only(db):
    """`release_lock` succeeds once for a live lease, and returns `False` for a released or expired
    one.
    """
    token = db(locks.acquire, "l", "a", 60)
    assert db(locks.release_lock, "l", token)
    assert not db(locks.release_lock, "l", token)
    token = db(locks.acquire, "l", "b", 60)
    db.now = 1_061
    assert not db(locks.release_lock, "l", token)


def test_a_lease_expiry_is_clamped_to_64_bits(db):
    """With a `ttl` of 2**63-1, `acquire` and `renew` store that integer as the expiry instead of
    overflowing.
    """
    token = db(locks.acquire, "l", "a", FOREVER)
    expected = [LockInfo(name="l", owner="a", token=token, expires_at=FOREVER)]
    assert expected == db(locks.list_locks)
    assert db(locks.renew, "l", token, FOREVER)
    assert expected == db(locks.list_locks)


def test_list_locks_returns_live_leases_by_name(db):
    """`list_locks` returns the unexpired locks in name order, with their owner, token
    and expiry.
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
