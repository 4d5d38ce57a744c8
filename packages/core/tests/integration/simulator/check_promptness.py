"""Every job that is not running has a reason, and starts soon after its last reason has ended.

The check reads snapshots of the jobs table. Each reason yields the seconds that a worker may take
to notice its end. Two rules apply to all reasons:

* A claim counts until the snapshot after its end, whether or not its job has started. limits.md: a
  job has its lock and its share of a limit while a worker has a claim on it.
* Any worker may be the one that has to wake a waiting job. If one fails or stops, the others find
  that job in their periodic check (groups.md, decision 020).
"""

import itertools
import math

from alkstore_core._state.limit_usage import UNCONFIRMED_S
from alkstore_core.support.stored_names import (
    CONCURRENCY_HEADER,
    GROUP_HEADER,
    KEY_HEADER,
    LOCK_HEADER,
    PARENT_HEADER,
    SCHEDULED_HEADER,
    SENT_HEADER,
)

from .check_logs import was_rejected_check
from .history import SNAPSHOT_S
from .model import RATES, find, forks_around, has_asyncio_tasks, retry_delays, signal_of

POLL_S = 1
"""How long a worker may take to notice a due job, a free limit or the end of a pause."""
RECOVERY_S = 6
"""How long it may take to notice an event of which nothing notified it."""
SET_BACK_S = 10
"""worker-failures.md: how much later the periodic checks may be after the clock is set back."""


def check_promptness(history):
    """Find the jobs that have waited without a reason."""
    deadlines = {}
    ends = [
        (claim, claim.run.busy_until if claim.run else claim.began) for claim in history.all_claims
    ]
    # A run that a failover has taken out of the history still has its slot.
    ends += [(claim, claim.lost_run.busy_until) for claim in history.lost_claims if claim.lost_run]
    for at, rows in history.snapshots:
        moment = rows and _Moment(history, at, rows, ends)
        for ref, row in rows.items():
            slack = max(moment.reasons(ref, row), default=None if ref in deadlines else 0)
            if slack is not None:
                deadline = at + slack + SNAPSHOT_S + history.margin
                deadlines[ref] = max(deadlines.get(ref, 0), deadline)
            elif at > deadlines[ref]:
                job = history.jobs.get(ref, row["queue"])
                yield "stalled", f"{job} is {row['state']} without a reason at {at - 1000:.2f} s"
                return
        deadlines = {ref: deadlines[ref] for ref in rows}


class _Moment:
    def __init__(self, history, at, rows, ends):
        self._history, self._at, self._rows = history, at, rows
        self._wall = history.wall_at(at)
        self._claims = {ref: history.claim_at(ref, at) for ref in rows}
        self._valid = [
            self._claims[ref]
            for ref, row in rows.items()
            if row["state"] == "processing" and row["claim_expires_at"] + 1 > self._wall
        ]
        # A short job can come and go between two snapshots, and a thread can outlive its claim.
        self._busy = {*self._valid} | {
            claim for claim, ended in ends if claim.began < at < ended + SNAPSHOT_S
        }
        self._workers = [each for each in history.workers if each.began < at < each.ended]
        self._may_lose_wakes = not history.is_calm(at, at) or any(
            each.ended < at < each.exited + POLL_S for each in history.workers
        )
        self._may_lose_wakes |= any(
            seconds < 0 and when < at < when + SET_BACK_S for when, seconds in history.jumps
        )

    def reasons(self, ref, row):
        """Yield a number of seconds for each reason why a job may be in the table."""
        history, at, claim = self._history, self._at, self._claims[ref]
        if any(each.began < at < each.ended for each in history.transactions_on(row)):
            yield RECOVERY_S
        if claim in self._valid:
            # A worker does not wait for a hung job, so that job ends with its process.
            is_left = claim.run and history.hangs_at(claim.run) < min(claim.run.busy_until, at)
            is_left = is_left and claim.worker.ended < at
            if is_left or not history.is_calm(claim.began, at, claim.worker):
                yield POLL_S
            elif claim in self._busy and claim.run and at < claim.run.busy_until + SNAPSHOT_S:
                yield POLL_S if claim.run.is_disturbed else 0
            return
        if (
            claim
            and at - claim.began < SNAPSHOT_S
            and (claim.run or claim.has_typo or claim.row.id != row["id"])
        ):
            yield 0
        if self._has_expired(ref):
            yield POLL_S
        if row["state"] == "delayed":
            yield from self._delay(ref, row, claim)
        yield from self._rivals(ref, row)
        yield from self._limits(row)
        yield from self._queue(row)

    def _queue(self, row):
        """Yield a reason if no worker has room for a queue, or if it is new or paused."""
        history, at = self._history, self._at
        if not any(self._has_room(worker, row) for worker in self._workers):
            yield 0
        home = history.task_options(row["queue"]).get("queue")
        if not row["queue"].endswith(f"@{home}"):
            # A queue that was empty when the workers started is new to them.
            claims = (each for each in history.all_claims if each.worker in self._workers)
            is_first = all(each.row.queue != row["queue"] or each.began > at for each in claims)
            started = min((each.began for each in self._workers), default=0)
            is_new = at < max(history.first_seen[row["queue"]], started) + POLL_S
            # A job from SQL that names no queue is not yet in the named queue of its task.
            is_astray = SENT_HEADER in row["headers"] and home
            if ("@" in row["queue"] or is_astray) and is_first and is_new:
                yield POLL_S
        for method, name, pause, resume in history.pauses:
            names = row["queue"].partition("@")[0], history.named_queue(row["queue"])
            is_covered = method == "pause" and name in names
            if is_covered and pause.began < at < resume.ended:
                yield 0

    def _has_expired(self, ref):
        row = self._rows[ref]
        is_over = row["state"] == "expired" or (row["expires_at"] or math.inf) <= self._wall
        return is_over and self._claims[ref] not in self._valid

    def _handover(self, ref):
        """Return how long the jobs that wait for this one may take to learn of its end."""
        job, row = self._history.jobs.get(ref), self._rows.get(ref, {})
        is_cancelled = job and self._history.may_be_cancelled(job, self._at + POLL_S)
        # Nothing is notified when a claim expires, even if the job dies of that.
        is_lost = row.get("state") == "processing" and row["claim_expires_at"] < self._wall
        return RECOVERY_S if is_cancelled or is_lost or row.get("expires_at") else 0

    def _delay(self, ref, row, claim):
        """Yield a reason until a delay, a backoff or one of a workflow's waits has ended."""
        if claim and claim.has_typo:  # The job is back at its wait.
            claim = self._history.claim_at(ref, claim.began)
        # A worker that fires a schedule locks the unique key of its waiting job for a moment.
        has_key = {KEY_HEADER, SCHEDULED_HEADER} <= row["headers"].keys()
        if has_key and claim and not claim.run and self._at < claim.settled + SNAPSHOT_S:
            yield POLL_S
        run = claim and claim.row.id == row["id"] and claim.run
        if abs(row["run_at"] - self._wall) < SNAPSHOT_S and (run or self._wall < row["run_at"]):
            yield POLL_S
        if (left := row["run_at"] + POLL_S - self._wall) > 0:
            if self._may_lose_wakes:
                yield min(left, RECOVERY_S)
            if run and run.ending == "suspended" and not was_rejected_check(self._history, run):
                slacks = self._slacks(run)
                if None not in slacks:
                    yield max([*slacks, self._handover(ref)])
            elif (claim and claim.run) or row["run_at"] - row["created_at"] < 80_000:
                yield 0
            elif self._handover(ref):
                yield RECOVERY_S

    def _slacks(self, run):
        """Return the slack of each wait of a suspended run, which is `None` once it has ended."""
        waits = (name for name in self._with_room(run) if not self._has_lost(run, name))
        slacks = [self._checkpoint(run, name) for name in waits if not self._awaits_turn(run, name)]
        if has_asyncio_tasks(self._history.body(run.job)):
            # The retry of one step suspends the other asyncio tasks too.
            return [each for each in slacks if each is not None] or [None]
        return slacks

    def _awaits_turn(self, run, name):
        """Return whether a saved checkpoint waits for the retries of a step that is before it."""
        # deploy-rules.md: after a deploy, that keeps the saved order.
        earlier = (each.seen.get(name) for each in run.job.runs if each.began < run.began)
        is_saved = any(seen and not seen.failed for seen in earlier)
        has_retry = any(call.has_failed and call.name in run.parked for call in run.job.calls)
        return is_saved and has_retry and self._history.has_new_code(run.job)

    def _has_lost(self, run, name):
        """Return whether a wait is in the loser of a race, whose winner has got a new wait."""
        return any(
            not seen.failed and seen.value != index and seen.at < run.began
            for node, fork, index in forks_around(self._history.body(run.job), name)
            for each in run.job.runs
            if node["style"] == "race" and (seen := each.seen.get(fork))
        )

    def _with_room(self, run):
        """Yield the waits of a run, except those of redriven items that wait for `concurrency`."""
        paths = {name: forks_around(self._history.body(run.job), name) for name in run.parked}
        items = {(fork, index) for path in paths.values() for _, fork, index in path}
        for name, path in paths.items():
            if all(
                sum((fork, n) in items for n in range(index)) < node["concurrency"]
                for node, fork, index in path
                if node.get("concurrency")
            ):
                yield name

    def _checkpoint(self, run, name):
        history, job = self._history, run.job
        node = find(history.body(job), name)
        if node.get("only") == 1:
            old = [each for each in history.workers if each.version == 1]
            gone = max(each.exited + (10 if each.has_left else 600) for each in old)
            if self._at > gone and history.is_calm(gone - 10, self._at):
                return None
        if node["do"] == "children":
            children = self._sharing(PARENT_HEADER, job.id)
            return max((POLL_S + self._handover(each) for each in children), default=None)
        if node["do"] in {"step", "transaction"}:
            calls = [each for each in job.calls if each.name == name and each.began < self._at]
            if not calls or run.is_disturbed:
                return 0
            last, settled = calls[-1], calls[-1].run.claim.settled
            since = max(last.wall + settled - last.began, history.wall_at(settled))
            seconds = retry_delays(history.options(job, name), calls[-1].outcome, len(calls))[1]
        else:
            sent = (each for each in job.signals if each.name == signal_of(node, name))
            if any(each.answer and each.ended < self._at for each in sent):
                return None
            # After a copy, a redrive can give the job an id that it has had before.
            earlier = reversed(job.runs[: job.runs.index(run) + 1])
            runs = itertools.takewhile(lambda each: each.claim.row.id == run.claim.row.id, earlier)
            # A thread that has timed out can still reach a wait, but does not save its start.
            runs = (each for each in runs if each.ending != "interrupted")
            sound = (each for each in runs if name in each.parked and history.is_sound(each.claim))
            since = min((each.entered[name][1] for each in sound), default=math.inf)
            seconds = node.get("seconds", 1) if node["do"] == "sleep" else node.get("timeout")
        is_over = seconds is not None and self._wall > since + seconds + 2
        return None if is_over and history.is_sound(run.claim) else POLL_S

    def _sharing(self, header, value):
        return [ref for ref, row in self._rows.items() if row["headers"].get(header) == value]

    def _rivals(self, ref, row):
        """Yield a reason for each job that has the lock or is ahead in the group."""
        rows, headers = self._rows, row["headers"]
        if lock := headers.get(LOCK_HEADER):
            for claim in self._busy:
                if claim.row.headers.get(LOCK_HEADER) == lock:
                    yield self._handover(claim.ref)
            # A queue's waiters are woken one at a time, and that one may be waiting for a slot.
            for other in self._sharing(LOCK_HEADER, lock) if row["state"] == "delayed" else ():
                is_alike = other != ref and rows[other]["queue"] == row["queue"]
                if is_alike and rows[other]["run_at"] <= self._wall:
                    yield self._handover(other)
        if group := headers.get(GROUP_HEADER):
            ahead = [
                other
                for other in self._sharing(GROUP_HEADER, group)
                if other != ref and not self._has_expired(other)
                if rows[other]["id"] < row["id"] or rows[other]["run_at"] < row["run_at"] / 2
            ]
            if len(ahead) >= int(headers.get(CONCURRENCY_HEADER, 1)):
                yield from map(self._handover, ahead)
            if row["state"] == "delayed" and self._wall < row["created_at"] + 1:
                yield POLL_S
            if "alkstore-group-rate" in headers:
                states = [rows[each]["state"] for each in self._sharing(GROUP_HEADER, group)]
                reserved = states.count("ready") if row["state"] == "delayed" else 0
                yield from self._rate(
                    "2/3s", lambda job: job.headers.get(GROUP_HEADER) == group, reserved
                )

    def _limits(self, row):
        options, task = self._history.task_options(row["queue"]), row["queue"].partition("@")[0]
        if limit := options.get("global_concurrency"):
            yield from [POLL_S] * (sum(each.task == task for each in self._busy) >= limit)
        if rate := options.get("rate_limit"):
            yield from self._rate(rate, lambda job: job.queue.partition("@")[0] == task)

    def _rate(self, rate, counts, reserved=0):
        history, at, (count, period) = self._history, self._at, RATES[rate]
        for claim in history.all_claims:
            if claim.began < at and counts(claim.row):
                # A start that its worker could not confirm counts for longer.
                is_recent = at - period - RECOVERY_S < min(claim.unstarted_until, claim.began + 30)
                is_unsure = is_recent and not history.is_calm(claim.began, at, claim.worker)
                # A job that is cancelled after its claim ends in its slot, as if it had started.
                has_ended = claim.action == "ack" and SENT_HEADER not in claim.row.headers
                started = claim.unstarted_until if has_ended else claim.started
                times = started, self._found_in_future(started, counts)
                # keys-and-limits.md: a start at most five seconds in the future keeps its time.
                ahead = history.wall_at(started) - self._wall if started < at else -math.inf
                is_unsure |= history.went_back and -period < ahead <= UNCONFIRMED_S
                count -= is_unsure or any(at - period < each < at for each in times)
        if count <= reserved:
            yield POLL_S

    def _found_in_future(self, started, counts):
        """Return when a claim first found a start in the future. It counts as happening then."""
        history, wall = self._history, self._history.wall_at(started)
        claims = history.all_claims if history.went_back else ()
        later = (each.began for each in claims if started < each.began and counts(each.row))
        return next((at for at in later if history.wall_at(at) < wall), math.inf)

    def _has_room(self, worker, row):
        history = self._history
        task, queue = row["queue"].partition("@")[0], history.named_queue(row["queue"])
        own = [claim for claim in self._busy if claim.worker is worker]
        mail_limit = (queue == "mail" and history.scenario.get("mail_limit")) or math.inf
        task_limit = history.task_options(task).get("concurrency", math.inf)
        return (
            len(own) < history.scenario.get("concurrency", 10)
            and sum(claim.task == task for claim in own) < task_limit
            and sum(history.named_queue(claim.row.queue) == "mail" for claim in own) < mail_limit
            and worker.serves(queue)
            and history.is_calm(self._at, self._at, worker)
            and not (own and self._may_isolate(worker))
        )

    def _may_isolate(self, worker):
        """Return whether a worker has met a crash suspect, for which it stops claiming."""
        history, at = self._history, self._at
        return any(
            claim.worker is worker and claim.began < at < claim.began + 60
            for claim in history.all_claims
            if claim.row.attempts > 1 and history.may_be_suspect(claim)
        )
