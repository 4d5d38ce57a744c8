"""Call the engine interface directly, with ordinary or extreme values."""

from __future__ import annotations

import json
from typing import TYPE_CHECKING, Any, Final, cast

from attrs import asdict, evolve

from alkstore_contract.expect import expect_equal
from alkstore_core.jobspec import JobSpec
from alkstore_core.spi import Claim, Entry, Record, ScheduleEntry

if TYPE_CHECKING:
    from alkstore_contract.case import Case
    from alkstore_core import Store
    from alkstore_core.spi import Engine, RecordKind, Session

SECTION: Final = "Engine interface"

WIDE: Final = 2**54 + 2**32 + 1
"""An integer that neither 32 bits nor a double can hold."""

EXTREME: Final = ("extreme values", "extreme values in transactions")
MODES: Final = ("ordinary values", *EXTREME)
KINDS: Final[tuple[RecordKind, ...]] = ("jobs", "dead_jobs", "events", "consumers", "schedules")


class _TransactionPerCall:
    """A session that runs each call through a `TxSession` and commits it."""

    def __init__(self, engine: Engine) -> None:
        self._engine = engine

    def __getattr__(self, name: str) -> Any:
        async def call(*args: Any, **kwargs: Any) -> Any:
            tx = await self._engine.begin()
            try:
                result = await getattr(tx, name)(*args, **kwargs)
                await tx.commit()
            finally:
                await tx.rollback()
            return result

        return call


class Direct:
    """An open engine, a session on it, and the values to pass.

    In the extreme modes, times and durations need 64 bits and texts have the maximum length.
    """

    def __init__(self, store: Store, mode: str) -> None:
        self._extreme = mode in EXTREME
        self.store = store
        self.engine: Engine = store._runtime.engine  # noqa: SLF001 - not part of the user's API
        self.session: Session = self.engine.auto
        if mode == EXTREME[1]:
            self.session = cast("Session", _TransactionPerCall(self.engine))
        self.number = WIDE if self._extreme else 100
        self.name, self.other = self.text("a"), self.text("b")
        self.worker = self.text("w")
        self.error = self.text("e", 8192)
        self.payload = json.dumps(self.text("p", 70_000)).encode()
        self.headers = {"h": self.text("h", 4088)}
        encoded = json.dumps(self.headers, separators=(",", ":"))
        self.entry = Entry(self.payload, self.text("k"), encoded)
        self.spec = JobSpec(
            priority=self.number + 4,
            delay=None,
            run_at=None,
            expires=None,
            max_attempts=self.number + 8,
            visibility_timeout_s=self.number,
            backoff_base_s=self.number + 12,
            dead_letter_retention_s=self.number + 16,
            headers=encoded,
        )
        self.schedule = ScheduleEntry(
            name=self.name,
            spec=f"@every {self.number}s",
            every=self.number,
            queue=self.other,
            payload=self.payload,
            priority=self.number + 4,
            max_attempts=self.number + 8,
            expires=self.number + 12,
            headers=encoded,
        )

    def text(self, suffix: str, longest: int = 255) -> str:
        """Return a text that differs from the others only at its end."""
        return suffix.rjust(longest, "x") if self._extreme else suffix

    async def insert(self, count: int = 1, **options: Any) -> list[int]:
        """Insert jobs into the queue `name`, with changes to `spec`."""
        spec = evolve(self.spec, **options)
        return await self.session.insert_jobs(self.name, [self.payload] * count, spec)

    async def claimed(self, count: int = 1, **options: Any) -> list[Claim]:
        """Insert jobs and claim them."""
        ids = await self.insert(count, **options)
        jobs = await self.session.claim(self.name, self.worker, count)
        expect_equal([job.id for job in jobs], ids, "claimed ids")
        return [Claim(job.id, job.attempts) for job in jobs]

    async def dead(self, count: int = 1, **options: Any) -> list[int]:
        """Insert jobs and dead-letter them."""
        claims = await self.claimed(count, **options)
        for claim in claims:
            expect_equal(await self.session.bury(self.name, claim, self.error), True, "bury")
        return [claim.id for claim in claims]

    async def fill(self) -> None:
        """Store one row of each kind, with every optional field set."""
        await self.dead(expires=3 * self.number)
        await self.claimed(expires=3 * self.number)
        await self.session.append(self.name, [self.entry])
        await self.session.save_offset(self.name, self.worker, self.number)
        await self.session.put_schedule(self.schedule)

    async def clone(self, kind: RecordKind, changes: list[dict[str, Any]]) -> list[int]:
        """Load changed copies of the first stored row of a kind."""
        (row,) = await self.session.dump(kind, None, 1)
        key = {"consumers": ("stream", "consumer"), "schedules": ("name",)}.get(kind, ())
        records = [
            Record(tuple(fields[name] for name in key) or (number,), fields)
            for number, fields in enumerate((row.fields | change for change in changes), 1)
        ]
        loaded = []
        for start in range(0, len(records), 1_000):
            loaded += await self.session.load(kind, records[start : start + 1_000])
        return loaded


async def direct(case: Case, mode: str = MODES[0]) -> Direct:
    """Open a store and return direct access to its engine."""
    if mode in EXTREME:
        await case.advance(WIDE)
    return Direct(await case.store(), mode)


def ref(number: int) -> str:
    """Return a job ref that differs from the others only at its end."""
    return f"{number:032x}"


def with_ref(number: int) -> str:
    """Return encoded headers that hold `ref(number)`."""
    return f'{{"alkstore-ref":"{ref(number)}"}}'


def expect_rows(actual: list[Any], expected: list[Any], what: str) -> None:
    """Compare attrs instances or dicts field by field, types included."""
    present = [row for row in actual if row is not None]
    expect_equal(len(present), len(expected), f"{what}: number of rows")
    for pair in zip(present, expected, strict=True):
        found, wanted = (row if isinstance(row, dict) else asdict(row) for row in pair)
        for name, value in wanted.items():
            expect_equal(found.get(name), value, f"{what}: {name}")


async def expect_stale(session: Session, queue: str, claim: Claim) -> None:
    """Check that no method accepts the claim."""
    expect_equal(await session.extend(queue, [claim], 1), [], f"extend of {claim}")
    expect_equal(await session.release(queue, [claim]), 0, f"release of {claim}")
    expect_equal(await session.requeue(queue, claim, 0, None), False, f"requeue of {claim}")
    expect_equal(await session.bury(queue, claim, "error"), False, f"bury of {claim}")
    expect_equal(await session.ack(queue, [claim]), 0, f"ack of {claim}")
