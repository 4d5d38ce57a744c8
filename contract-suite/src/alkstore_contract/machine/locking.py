"""Steps that acquire, renew and release locks, including after the lease has expired."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

from attrs import define
from hypothesis import strategies as st

from alkstore_contract.machine import sources
from alkstore_contract.machine.calls import Call, Client, raised, value_of
from alkstore_contract.machine.compare import expected
from alkstore_contract.machine.machine import Machine
from alkstore_contract.machine.steps import step, where, which, who
from alkstore_core import Closed, LeadershipLost

if TYPE_CHECKING:
    from collections.abc import Awaitable, Callable

    from alkstore_contract.machine.actors import Answer

LOCKS = ("door", "gate")
OWNERS = ("kim", "lee")
HANDLES = 6
STALE = 6
"""Steps pick a lock handle with a random number from 0 to 7.

A number below `STALE` picks among the live leases, if there are any. A higher number may also pick
a handle whose lease has ended.
"""

ttls: st.SearchStrategy[int] = st.sampled_from([1, 10, 60, 2**63 - 1])


def _tried(machine: Locking) -> bool:
    return machine.asked


@define(eq=False)
class Locked:
    """A lock handle and the lease that it belongs to."""

    client: Client
    handle: Any
    name: str
    token: int


class Locking(Machine):
    """Steps on locks."""

    def __init__(self) -> None:
        self.locked: dict[int, Locked] = {}
        self.asked: bool = False
        super().__init__()

    @step(3, actor=who, client=where, name=st.integers(0, 1), owner=st.integers(0, 1), ttl=ttls)
    def try_lock(self, actor: int, client: int, name: int, owner: int, ttl: int) -> None:
        """Try to acquire a lock."""
        at, lock, by = self.clients[client], LOCKS[name], OWNERS[owner]
        self.asked = True

        def check(answer: Answer) -> str:
            handle = value_of(answer)
            lease = self.model.locks.holder(self.now, lock)
            if lease is not None and lease.owner != by:
                expected(handle, None)
                return "nothing"
            expected(handle is not None, True, "the free lock was acquired")
            expected((handle.name, handle.owner), (lock, by), "the handle's name and owner")
            if lease is not None:
                expected(handle.token, lease.token, "the token of the lease that it has")
            else:
                last = self.model.locks.last_token
                expected(type(handle.token), int, "type of the token")
                if last is not None:
                    expected(handle.token > last, True, f"token {handle.token} is above {last}")
                self.model.locks.take(self.now, lock, by, ttl, handle.token)
            self.keep(self.locked, Locked(at, handle, lock, handle.token), HANDLES)
            return f"token {handle.token}"

        text = f"try_lock({lock!r}, {by!r}, {ttl})"
        self.do(Call(actor, at, text, lambda: at.store.try_lock(lock, by, ttl), check))

    @step(2, when=_tried, actor=who, number=which, ttl=ttls)
    def renew(self, actor: int, number: int, ttl: int) -> None:
        """Renew a lease."""
        self._with_lock(
            actor,
            number,
            f"renew({ttl})",
            lambda handle: handle.renew(ttl),
            lambda lock: self.model.locks.renew(self.now, lock.name, lock.token, ttl),
        )

    @step(when=_tried, actor=who, number=which)
    def unlock(self, actor: int, number: int) -> None:
        """Release a lease."""
        self._with_lock(
            actor,
            number,
            "release()",
            lambda handle: handle.release(),
            lambda lock: self.model.locks.release(self.now, lock.name, lock.token),
        )

    @step(when=_tried, actor=who, number=which, fails=st.booleans())
    def lock_block(self, actor: int, number: int, *, fails: bool) -> None:
        """Use a lock in `async with`, which must release it even after an exception."""
        lock = self._lock(number)
        if lock is None or lock.client.closed or self.holder() is not None:
            return
        handle = lock.handle

        async def work() -> str:
            async with handle:
                if fails:
                    raise _BlockError
            return "left"

        def check(answer: Answer) -> str:
            if not self._leased(lock):
                return raised(answer, LeadershipLost)
            outcome = raised(answer, _BlockError) if fails else str(value_of(answer))
            self.model.locks.release(self.now, lock.name, lock.token)
            return outcome

        what = f"async with lock {lock.name!r} token {lock.token}{', failing' * fails}"
        self.do(Call(actor, lock.client, what, work, check))

    def _lock(self, number: int) -> Locked | None:
        """Pick a lock handle, usually one whose lease is live."""
        good = {key: lock for key, lock in self.locked.items() if self._leased(lock)}
        return self.pick(good if good and number < STALE else self.locked, number)

    def _with_lock(
        self,
        actor: int,
        number: int,
        text: str,
        work: Callable[[Any], Awaitable[bool]],
        model: Callable[[Locked], bool],
    ) -> None:
        lock = self._lock(number)
        if lock is None or (lock.client.closed and self.holder() is not None):
            return
        handle, closed = lock.handle, lock.client.closed

        def check(answer: Answer) -> str:
            if closed:
                return raised(answer, Closed)
            expected(value_of(answer), model(lock))
            return repr(answer.value)

        what = f"lock {lock.name!r} token {lock.token}, {text}"
        self.do(Call(actor, lock.client, what, lambda: work(handle), check))

    def _leased(self, lock: Locked) -> bool:
        lease = self.model.locks.holder(self.now, lock.name)
        return lease is not None and lease.token == lock.token and not lock.client.closed

    @step(when=_tried, client=where)
    def observe_locks(self, client: int) -> None:
        """Check a store's list of held locks against the model."""
        self.log(f"store {client}: locks()")
        self.same_locks(self.clients[client])
        self.add("as expected")

    def same_locks(self, client: Client) -> None:
        """Check the live leases against the model, ignoring alkstore's internal locks."""
        leases = self.model.locks.live(self.now)
        expected(
            [
                (lock.name, lock.owner, lock.token, lock.expires_at)
                for lock in self.observe(client.store.locks, "locks()")
                if not sources.reserved(lock.name)
            ],
            [
                (name, leases[name].owner, leases[name].token, leases[name].until)
                for name in sorted(leases)
            ],
            "locks()",
        )


class _BlockError(Exception):
    """The exception that the body of a lock's block raises."""
