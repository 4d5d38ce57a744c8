"""Each check reports the smallest history that breaks its rule, and accepts the lawful ones."""

import math

import pytest

from .checks import check
from .history import QUEUE, READERS, FinalState, History
from .log import Call

NEVER = math.inf


def history(*calls, **final):
    """Return a history of these calls, with these fields in its final state."""
    return History(calls, FinalState(**final))


def write(id_, offset, start=0, end=1, *, mode="auto", target="a"):
    """Return a call that publishes an event, or enqueues a job."""
    result = None if end == NEVER else [offset]
    return Call("write", start, end, result, mode=mode, target=target, ids=[id_])


def read(after, *page, reader=READERS[0], start=20, stream="a"):
    """Return a call that has read these pairs of an offset and an id."""
    return Call("read", start, start + 1, page, stream=stream, reader=reader, after=after)


X, Y = (1, "x"), (3, "y")


def stream(*calls, reads=None, applied="xy", writes=None, **final):
    """Return a history with the events X and Y. `reads` replaces those of the first reader."""
    writes = writes or [write("x", 1), write("y", 3)]
    others = [read(0, X, Y, reader=reader) for reader in READERS[1:]]
    return history(*writes, *(reads or [read(0, X, Y)]), *others, *calls, applied=applied, **final)


def end_around_commit(result, returned_at, *calls):
    """Return a history in which `end()` returns, and X is written at 1 and commits from 5 to 6."""
    writes = [write("x", 1, mode="own"), write("y", 3)]
    end = Call("end", 2, returned_at, result, stream="a")
    return stream(Call("commit", 5, 6, ids=["x"]), end, *calls, writes=writes, ledger="x")


def claim(lease, start, end=None):
    """Return a call that has claimed the job for two seconds, so until `int(start) + 3`."""
    claimed = {"lease": lease, "job": "j", "deadline": int(start) + 2}
    return Call("claim", start, end or start + 0.1, [claimed])


def lock(lease, token, start, end=None, *, name="x"):
    """Return a call that has taken a lock for two seconds, so at least until `int(start) + 3`."""
    return Call("lock", start, end or start + 0.1, token, name=name, lease=lease, seconds=2)


def use(op, lease, start, result=True, end=None):
    """Return a call of a handle. Without a result, it has no answer."""
    end = NEVER if result is None else end or start + 0.1
    return Call(op, start, end, result, lease=lease, seconds=2)


def job(*calls, **final):
    """Return a history in which a job is enqueued."""
    return history(write("j", 1, target=QUEUE), *calls, **final)


def schedule(fired_at, next_run, awaited_run=100):
    """Return the history of a schedule whose first run time is 100."""
    return history(first_run=100, fired_at=fired_at, next_run=next_run, awaited_run=awaited_run)


A, B = claim("A", 10), claim("B", 14)
ACK_B = use("ack", "B", 15)
UNDONE = write("z", 2, mode="own")
DISORDER = "event skipped, repeated or out of order"

BROKEN = [
    ("rolled-back write seen", stream(UNDONE, applied="xyz")),
    ("rolled-back write seen", history(write("j", 1, mode="own", target=QUEUE), A)),
    ("rolled-back write seen", history(UNDONE, Call("project", 2, 3, [(2, "z")]))),
    ("confirmed commit lost", history(UNDONE, Call("commit", 2, 3, ids=["z"]))),
    (
        "offset issued twice",
        stream(
            write("z", 1, target="b"),
            *(read(0, (1, "z"), reader=reader, stream="b") for reader in READERS),
            applied="xyz",
        ),
    ),
    ("event never applied", stream(applied="x")),
    ("event applied twice", stream(applied="xyy")),
    (DISORDER, stream(reads=[read(0, Y)])),
    (DISORDER, stream(Call("trim", 30, stream="a", horizon=1), reads=[read(0, Y)])),
    (DISORDER, stream(Call("trim", 10, stream="a", horizon=0), reads=[read(0, Y)])),
    (DISORDER, stream(Call("trim", 10, stream="b", horizon=1), reads=[read(0, Y)])),
    (DISORDER, stream(reads=[read(0, X, Y, Y)])),
    (DISORDER, stream(reads=[read(0, X, Y), read(0, Y, X, start=22)])),
    (DISORDER, stream(reads=[read(0, (1, "y"), (3, "x"))])),
    ("saved offset ahead of its reader", stream(reads=[read(1, Y)])),
    ("reader left behind", stream(reads=[read(0, X)])),
    ("event committed behind the end", end_around_commit(1, 4)),
    ("event committed behind the end", end_around_commit(1, 7, Call("end", 2, 4, 3, stream="a"))),
    ("event committed behind the end", end_around_commit(1, 4, Call("end", 2, 7, 3, stream="a"))),
    ("job left over", job(jobs_left=["j"])),
    ("job lost", job()),
    ("job lost", job(A, use("ack", "A", 14, False))),
    ("job finished twice", job(A, use("ack", "A", 11), use("cancel", "A", 12))),
    ("finished job claimed", job(A, use("ack", "A", 11), B)),
    ("finished job claimed", job(A, use("cancel", "A", 11), B)),
    ("job held twice", job(A, claim("B", 12), use("ack", "B", 13))),
    ("job held twice", job(A, use("heartbeat", "A", 12), B, ACK_B)),
    ("live job handle refused", job(A, use("retry", "A", 12, False), B, ACK_B)),
    ("live job handle refused", job(A, use("ack", "A", 11, False), use("cancel", "A", 12))),
    ("replaced job handle accepted", job(A, B, use("ack", "A", 15))),
    ("expired job handle accepted", job(A, use("ack", "A", 13))),
    ("lock held twice", history(lock("A", 1, 10), lock("B", 2, 12))),
    ("lock held twice", history(lock("A", 1, 10), use("renew", "A", 12), lock("B", 2, 14))),
    ("live lock handle refused", history(lock("A", 1, 10), use("renew", "A", 12, False))),
    (
        "replaced lock handle accepted",
        history(lock("A", 1, 10), lock("B", 2, 14), use("unlock", "A", 15)),
    ),
    ("expired lock handle accepted", history(lock("A", 1, 10), use("renew", "A", 13))),
    ("token issued twice", history(lock("A", 1, 10), lock("B", 1, 10, name="y"))),
    ("token decreased", history(lock("A", 2, 10), lock("B", 1, 11, name="y"))),
    (
        "token decreased",
        history(lock("A", 3, 10), lock("B", 2, 9, 12, name="y"), lock("C", 1, 11, name="z")),
    ),
    ("run fired twice", schedule([100, 101, 102], 102)),
    ("run missed", schedule([100, 164], 165)),
    ("run fired early", schedule([100, 100], 102)),
    ("schedule stalled", schedule([100], 101, awaited_run=101)),
    ("unexpected exception", history(Call("unexpected", 1, 1, text="KeyError"))),
]

LAWFUL = {
    "offsets have gaps": stream(),
    "a reader restarts at an older offset": stream(reads=[read(0, X, Y), read(1, Y, start=22)]),
    "a trim overtakes a reader": stream(
        Call("trim", 10, stream="a", horizon=1), reads=[read(0, Y)]
    ),
    "nobody sees a rollback": stream(UNDONE),
    "an unanswered commit fails": stream(UNDONE, Call("commit", 2, ids=["z"])),
    "an unanswered publish fails": stream(write("z", 2, end=NEVER)),
    "an unanswered publish commits": stream(writes=[write("x", 1), write("y", 3, end=NEVER)]),
    "the end is below an open transaction": end_around_commit(0, 4),
    "the end includes a commit in progress": end_around_commit(3, 5.5),
    "a claim expires": job(A, B, use("ack", "A", 14.5, False), ACK_B),
    "a claim lasts through its last second": job(A, use("ack", "A", 12.9, end=20)),
    "a heartbeat extends a claim": job(A, use("heartbeat", "A", 12), use("ack", "A", 14)),
    "a slow call is refused": job(A, use("ack", "A", 11, False, end=13), B, ACK_B),
    "an unanswered ack succeeds": job(A, use("ack", "A", 11, None)),
    "an unanswered release succeeds": job(
        A, use("release", "A", 11, None), claim("B", 12), use("ack", "B", 13)
    ),
    "a frozen worker learns late of its claim": job(claim("A", 10, 14.5), B, ACK_B),
    "a former holder cancels": job(A, B, use("cancel", "A", 14.5), use("ack", "B", 15, False)),
    "a released lock is taken": history(lock("A", 1, 10), use("unlock", "A", 11), lock("B", 2, 12)),
    "a slow grant expires late": history(lock("A", 1, 10, 15), use("renew", "A", 17)),
    "a slow grant expires early": history(lock("A", 1, 10, 15), use("renew", "A", 15, False)),
    "a slow renewal expires late": history(
        lock("A", 1, 10), use("renew", "A", 11, end=13), use("unlock", "A", 15)
    ),
    "overlapping calls get tokens": history(lock("A", 2, 10, 12), lock("B", 1, 11, name="y")),
    "a schedule catches up": schedule([100, 103, 103, 103], 104),
    "a schedule skips runs after the cap": schedule([164] * 64, 165),
}


@pytest.mark.parametrize(("violation", "broken"), BROKEN, ids=[kind for kind, _ in BROKEN])
def test_a_broken_rule_is_reported(violation, broken):
    """A history that breaks one rule has that violation and no other."""
    assert {violation} == {found.kind for found in check(broken)}


@pytest.mark.parametrize("name", LAWFUL)
def test_a_lawful_history_passes(name):
    """Lost answers, slow calls and expired leases are no violations."""
    assert [] == list(check(LAWFUL[name]))
