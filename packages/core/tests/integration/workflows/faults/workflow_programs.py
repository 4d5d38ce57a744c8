"""Workflows as applications write them, each with its expected result and effects.

A program gets the running job and a `World`, which stands for the services that it calls.
Unrelated events are at least an hour apart, so that an expired lease does not reorder them.
"""

import asyncio
from collections import Counter
from functools import partial
from typing import Any, NamedTuple

from alkstore_core.worker import TaskFailed

PROGRAMS = {}


class Program(NamedTuple):
    """A workflow, what happens to it, and what it must do."""

    function: Any
    result: Any
    effects: Counter
    signals: Any = ()
    """The hour, the name and the value of each signal."""
    retries: bool = False
    """Whether it needs a retry or a redrive, which eager mode does not offer."""
    needs_workers: bool = False
    """Whether its result depends on a worker running on time, so that outages are skipped."""
    needs_task: bool = False
    """Whether it cannot be an `App.workflow`."""
    sets: Any = ()
    """The job's arguments, which the program gets after the `World`."""


def program(result, effects, **options):
    """Register a workflow. `effects` are separated by spaces, in any order."""

    def register(function):
        PROGRAMS[function.__name__] = Program(function, result, Counter(effects.split()), **options)
        return function

    return register


# Batches


@program([10, 11, 12], "download:a download:bb download:ccc")
async def import_files(job, world):
    """Run the manual's example of a batch."""

    async def import_one(url):
        text = await job.step("download", world.do, "download", url)
        return await job.step("count", len, text)

    return await job.map("import", import_one, ["a", "bb", "ccc"], concurrency=2)


@program(["bill:1", "bill:2", "bill:3"], "bill:1 bill:2 bill:3")
async def shrinking_query(job, world):
    """Bill the rows of a query that leaves out those already billed."""

    def unbilled():
        return [row for row in (1, 2, 3) if not world.effects[f"bill:{row}"]]

    rows = await job.step("unbilled", unbilled)
    return await job.map("bill", lambda n: job.step("bill", world.do_sync, "bill", n), rows)


@program(True, "mail:a mail:b mail:c mail:d mail:owner", sets=[set("abcd")])
async def mail_a_set(job, world, users):
    """Add to a set from the job's arguments, and number the steps of a loop over it."""
    users.add(await job.step("owner", str, "owner"))
    sent = []
    for n, user in enumerate(users):
        sent.append(await job.step(f"mail-{n}", world.do, "mail", user))
        await job.sleep(f"pause-{n}", "1h")
    return sent == [f"mail:{user}" for user in users]


@program(["load:0", "load:1", "load:2"], "load:0 load:1 load:1 load:2 alert", retries=True)
async def redriven_batch(job, world):
    """Die of one bad item, and finish after a redrive."""

    async def load(n):
        is_broken = n == 1 and not world.effects["alert"]
        return await (world.reject if is_broken else world.do)("load", n)

    return await job.map("load", lambda n: job.step("load", load, n), range(3), concurrency=2)


@program(["put:get:0", "put:get:1"], "get:0 get:1 get:1 get:1 put:get:0 put:get:1", retries=True)
async def pipeline_with_retries(job, world):
    """Feed one batch into another, with a download that fails twice."""
    patient = job.using(max_attempts=5, backoff=2, timeout="1h")
    rows = await job.map("get", lambda n: patient.step("get", world.flaky, 2 * n, "get", n), [0, 1])
    return await job.map("put", lambda row: job.step("put", world.do, "put", row), rows)


@program(["a", "b", "c"], "deploy:a deploy:b deploy:c check:a check:b check:c")
async def rolling_deploy(job, world):
    """Take down one host at a time, although each branch sleeps."""
    down = set()

    async def deploy(host):
        down.add(host)
        await job.step("deploy", world.do, "deploy", *down)
        await job.sleep("warm-up", "1h")
        await job.step("check", world.do, "check", *down)
        down.remove(host)
        return host

    return await job.map("hosts", deploy, ["a", "b", "c"], concurrency=1)


# Sagas


@program("refund:charge", "charge reserve refund:charge")
async def refund(job, world):
    """Run the manual's example of a refund."""
    paid, stock = await job.parallel(
        "buy",
        lambda: job.step("charge", world.do, "charge"),
        lambda: job.step("reserve", world.reject, "reserve"),
        return_exceptions=True,
    )
    if isinstance(stock, TaskFailed) and not isinstance(paid, TaskFailed):
        return await job.step("refund", world.do, "refund", paid)
    return "bought"


@program(["undo:car", "undo:flight"], "flight hotel car undo:car undo:flight")
async def trip_saga(job, world):
    """Undo bookings in reverse order, including one that was made after the failure."""
    booked = []

    async def book(what):
        if what == "car":
            await job.sleep("opening-time", "1h")
        booked.append(await job.step("book", world.reject if what == "hotel" else world.do, what))

    try:
        return await job.map("book", book, ["car", "hotel", "flight"])
    except TaskFailed:
        undo = enumerate(reversed(booked))
        return [await job.step(f"undo-{n}", world.do, "undo", what) for n, what in undo]


@program(["letter:ConnectionError", "mail"], "sms sms letter:ConnectionError mail", retries=True)
async def fallback_after_retries(job, world):
    """Use another channel when a step is out of attempts."""

    async def text():
        try:
            return await job.using(max_attempts=2).step("sms", world.flaky, 99, "sms")
        except TaskFailed as error:
            return await job.step("letter", world.do, "letter", error.error_type)

    return await job.parallel("notify", text, lambda: job.step("mail", world.do, "mail"))


@program(["debit", "credit"], "debit credit mail:debit mail:credit close")
async def ledger(job, world):
    """Commit each entry exactly once."""

    async def post(entry):
        posted = await job.transaction("post", job.store.transaction, world.insert, entry)
        await job.step("mail", world.do, "mail", posted)
        return posted

    entries = await job.map("post", post, ["debit", "credit"])
    await job.transaction("close", job.store.transaction, world.insert, "close")
    return entries


# Approvals, deadlines and stop signals


@program(True, "remind:0 remind:1", signals=[(60, "approval", True)], needs_workers=True)
async def review(job, world):
    """Run the manual's example of an approval with reminders."""

    async def remind():
        for day in range(3):
            await job.sleep(f"day-{day}", "1d")
            await job.step(f"remind-{day}", world.do, "remind", day)
        await job.sleep("last-day", "1d")

    who, value = await job.race(
        "reply", answered=lambda: job.wait_for("approval", bool), late=remind
    )
    return who == "answered" and value


@program(False, "remind:0 remind:1 remind:2")
async def unanswered_review(job, world):
    """Send every reminder, and give up."""
    return await review(job, world)


@program(["paid", "ship:7"], "pack ship:7", signals=[(5, "payment", 7)])
async def payment_in_time(job, world):
    """Run the steps after a signal that beats its deadline."""

    async def paid():
        amount = await job.wait_for("payment", int)
        await job.step("pack", world.do, "pack")
        return await job.step("ship", world.do, "ship", amount)

    async def expired():
        await job.sleep("deadline", "1d")
        return await job.step("cancel", world.do, "cancel")

    return await job.race("order", expired=expired, paid=paid)


@program(["expired", "cancel"], "cancel", signals=[(30, "payment", 7)])
async def payment_too_late(job, world):
    """Keep a race's winner, although the loser's signal comes before the next replay."""
    outcome = await payment_in_time(job, world)
    await job.sleep("retention", "2d")
    return outcome


@program(
    [True, "escalate:bob", False],
    "ask:ann ask:bob ask:cy escalate:bob",
    signals=[(2, "vote-cy", False), (4, "vote-ann", True), (30, "vote-bob", True)],
)
async def committee(job, world):
    """Collect votes, one of which comes after its timeout."""

    async def ask(who):
        await job.step("ask", world.do, "ask", who)
        try:
            return await job.wait_for(f"vote-{who}", bool, timeout="1d")
        except TimeoutError:
            return await job.step("escalate", world.do, "escalate", who)

    votes = await job.map("votes", ask, ["ann", "bob", "cy"])
    await job.sleep("appeal", "2d")
    return votes


@program(["eu:v2", "us:v2"], "eu:v2 us:v2", signals=[(3, "release", "v2")])
async def shared_signal(job, world):
    """Give one signal to two branches."""

    async def publish(region):
        return await job.step("publish", world.do, region, await job.wait_for("release", str))

    return await job.parallel("publish", partial(publish, "eu"), partial(publish, "us"))


@program(["stop", ["undo:copy:0", "undo:copy:1"]], "copy:0 copy:1 undo:copy:0 undo:copy:1")
async def stop_during_a_step(job, world):
    """Undo what a race's loser did, including the step that was running when it lost."""
    copied = []

    async def copy(n):
        if n == 1:
            await world.flow.ref(job.id).signal("stop", True)
        return await world.do("copy", n)

    async def migrate():
        for n in range(4):
            copied.append(await job.step(f"copy-{n}", copy, n))  # noqa: PERF401

    who, _ = await job.race("migrate", done=migrate, stop=lambda: job.wait_for("stop", bool))
    return who, await job.map("undo", lambda c: job.step("undo", world.do, "undo", c), copied)


@program(["late", "release:hold"], "search hold release:hold")
async def deadline_during_a_step(job, world):
    """Release a seat whose reservation took longer than the deadline."""
    held = []

    async def hold():
        await world.clock.advance(20)
        return await world.do("hold")

    async def book():
        await job.step("search", world.do, "search")
        held.append(await job.step("hold", hold))
        await job.step("confirm", world.do, "confirm")

    who, _ = await job.race("book", booked=book, late=lambda: job.sleep("deadline", 10))
    return who, await job.step("release", world.do, "release", *held)


@program("apologize", "screen apologize", signals=[(9, "shipped", True)])
async def failure_wins(job, world):
    """Catch the failure of a race's winner."""

    async def screen():
        await job.sleep("queue", "1h")
        await job.step("screen", world.reject, "screen")

    try:
        return await job.race("order", ok=lambda: job.wait_for("shipped", bool), fraud=screen)
    except TaskFailed:
        await job.sleep("appeal", "1d")
        return await job.step("apologize", world.do, "apologize")


# Children


@program([["page:0", "page:1"], "print:cover"], "page:0 page:1 cover print:cover")
async def print_book(job, world):
    """Wait for children in two branches."""

    async def cover():
        image = await job.call("draw", world.child.bind("cover"))
        return await job.step("print", world.do, "print", image)

    pages = (world.child.bind(f"page:{n}") for n in range(2))
    return await job.parallel("book", lambda: job.gather("pages", pages), cover)


@program(["fast", "air"], "air sea accept:air", needs_workers=True)
async def fastest_child(job, world):
    """Accept the first quote. The loser's child keeps running."""
    who, quote = await job.race(
        "quote",
        slow=lambda: job.call("ask", world.child.bind("sea", hours=5)),
        fast=lambda: job.call("ask", world.child.bind("air", hours=1)),
    )
    await job.step("accept", world.do, "accept", quote)
    return who, quote


# Shared variables


@program(
    ["b", "c", "a"], "rank:0:b rank:1:c rank:2:a", signals=[(1, "b", 0), (2, "c", 0), (3, "a", 0)]
)
async def shared_list(job, world):
    """Number steps by the order in which branches have filled a list."""
    arrived = []

    async def arrive(who):
        await job.wait_for(who, int)
        arrived.append(who)

    await job.map("arrivals", arrive, ["a", "b", "c"])
    for n, who in enumerate(arrived):
        await job.step(f"rank-{n}", world.do, "rank", n, who)
    return arrived


@program([2, 20], "quote:0 quote:1 quote:2 buy buy")
async def shared_budget(job, world):
    """Buy any two of three items, but never the third. Earlier items take longer to quote."""
    budget = 100

    async def quote(n):
        for _ in range(10 * (2 - n)):
            await asyncio.sleep(0)
        await world.do("quote", n)
        return 40

    async def buy(n):
        nonlocal budget
        if (price := await job.step("quote", quote, n)) > budget:
            return None
        budget -= price
        return await job.step("buy", world.do, "buy")

    bought = await job.map("buy", buy, range(3))
    await job.sleep("delivery", "1d")
    return bought.count("buy"), budget


# Branches without checkpoints


@program([0, 2], "fix:1 fix:3 skipped:0:2")
async def skipped_items(job, world):
    """Keep a list of the items that needed no step."""
    skipped = []

    async def fix(n):
        if n % 2:
            await job.step("fix", world.do, "fix", n)
        else:
            skipped.append(n)
            job.skip()

    await job.map("fix", fix, range(4), concurrency=1)
    await job.step("report", world.do, "skipped", *skipped)
    return skipped


# Steps in asyncio tasks


@program(["put:get:0", "put:get:1"], "get:0 get:1 put:get:0 put:get:1", needs_task=True)
async def gathered_chains(job, world):
    """Run two chains of steps in `asyncio.gather`, as an agent framework does."""

    async def chain(n):
        row = await job.step(f"get-{n}", world.do, "get", n)
        return await job.step(f"put-{n}", world.do, "put", row)

    return await asyncio.gather(chain(0), chain(1))


# Nesting


@program([[["a:0", "a:1"], "log:a"], [["b:0", "b:1"], "log:b"]], "a:0 a:1 b:0 b:1 log:a log:b")
async def map_in_parallel_in_map(job, world):
    """Resize the photos of each album while logging it."""

    async def album(name):
        return await job.parallel(
            "album",
            lambda: job.map("photos", lambda n: job.step("resize", world.do, name, n), range(2)),
            lambda: job.step("log", world.do, "log", name),
        )

    return await job.map("albums", album, ["a", "b"])


@program(["late:a", "paid:b"], "late:a paid:b", signals=[(3, "paid-b", True)])
async def race_in_map(job, world):
    """Give each invoice its own deadline."""

    async def collect(invoice):
        who, _ = await job.race(
            "payment",
            paid=lambda: job.wait_for(f"paid-{invoice}", bool),
            late=lambda: job.sleep("due", "1d"),
        )
        return await job.step("close", world.do, who, invoice)

    return await job.map("invoices", collect, ["a", "b"])


@program(
    ["stop", ["send:0", "send:1"]], "send:0 send:1", signals=[(3, "stop", True)], needs_workers=True
)
async def map_in_race(job, world):
    """Stop a campaign halfway."""
    sent = []

    async def send(n):
        sent.append(await job.step("send", world.do, "send", n))
        await job.sleep("pace", "2h")

    who, _ = await job.race(
        "campaign",
        done=lambda: job.map("users", send, range(4), concurrency=1),
        stop=lambda: job.wait_for("stop", bool),
    )
    await job.sleep("cool-off", "1d")
    return who, sent


@program(
    ["signed", [["deputy", 1], "file:2"]],
    "file:2",
    signals=[(1, "deputy", 1), (2, "boss", 3), (4, "legal", 2)],
)
async def race_in_parallel_in_race(job, world):
    """Get one of two signatures and a legal review before a deadline."""

    async def either():
        waits = {who: partial(job.wait_for, who, int) for who in ("boss", "deputy")}
        return await job.race("either", **waits)

    async def legal():
        return await job.step("file", world.do, "file", await job.wait_for("legal", int))

    return await job.race(
        "contract",
        late=lambda: job.sleep("deadline", "1d"),
        signed=lambda: job.parallel("both", either, legal),
    )


@program(["withdrawn", [5]], "bid:5", signals=[(1, "bid-0", 5), (3, "withdraw", True)])
async def race_in_race(job, world):
    """Withdraw an auction while its second round is undecided."""
    bids = []

    async def auction():
        for n in range(3):
            who, bid = await job.race(
                f"round-{n}",
                bid=partial(job.wait_for, f"bid-{n}", int),
                sold=lambda: job.sleep("hammer", "6h"),
            )
            if who == "sold":
                return
            await job.transaction(f"save-{n}", job.store.transaction, world.insert, f"bid:{bid}")
            bids.append(bid)

    who, _ = await job.race("lot", sold=auction, withdrawn=lambda: job.wait_for("withdraw", bool))
    return who, bids
