"""What happened in a simulation, as the application and its operator saw it."""

import json
import math
from collections import defaultdict

from alkstore_core._store.job_records import layout
from alkstore_core.support.stored_names import BEGUN_PREFIX, REF_HEADER

from .facts import Claim, Request, Trouble
from .model import find, walk

VISIBILITY_S = 30
SNAPSHOT_S = 0.25
BACK_AT_WORK_S = 5
"""How long after the end of an outage a worker may take to resume its work."""


class History:
    """The jobs, operations and faults of one simulation."""

    def __init__(self, loop, scenario):  # noqa: PLR0915 - it only lists the fields.
        self.scenario = scenario
        self.now = loop.time
        self.jobs = {}
        self.claims = defaultdict(list)
        """The claims of each job, by its id."""
        self.all_claims = []
        self.workers = []
        self.snapshots = []
        """The time and the live jobs' rows by ref, every `SNAPSHOT_S`."""
        self.first_seen = {}
        """When each queue was first in a snapshot."""
        self.activity = []
        """The times of the client's requests, and of the runs and their checkpoints, in order."""
        self.transactions = []
        """The client's long transactions. The value of each is its event."""
        self.locked = []
        """When each transaction took and released the write lock of a single-writer engine."""
        self.margin = 0.15 + 25 * scenario.get("latency", 0)
        """The time for the round trips of something that happens at once."""
        self.troubles = []
        self.epochs = []
        """When each epoch after the first began."""
        self.losses = []
        """For each failover that has lost commits, when the standby fell behind and took over."""
        self.lost_claims = []
        self.jumps = []
        """The time and the seconds of each jump of the wall clock."""
        self.pauses = []
        """For each pause, the `Fleet` method, the name, and the requests to pause and resume."""
        self.duplicates = []
        """For each enqueue that found its unique key taken, the request and the holder's id."""
        self.limits = defaultdict(list)
        """By task, the time, the worker and the value of each write of its limits' record."""
        self.published = {}
        """When a worker first stored each task's options."""
        self.schedules = []
        """The requests that saved a task schedule, with its timetable, or removed it."""
        self.extra_runs = []
        """The requests to run a schedule now."""
        self.occurrences = defaultdict(set)
        """By schedule, the scheduled times of the jobs that were still in the tables at the end."""
        self.stops = []
        """The times at which workers were told to stop."""
        self.calm_from = self.ended = math.inf
        """When the events were over, and when the workers were stopped."""
        self.ledger = []
        """The job id, name and value of each change that a `once` or `transaction` committed."""
        self.kept = []
        """The rows of the finished jobs at the end."""
        self.violations = []
        self.log = []
        self._lines = {}
        self._loop = loop
        self._latest_wall = 0

    def wall(self):
        """Return the highest wall time so far, which a backward jump does not lower."""
        self._latest_wall = max(self._latest_wall, self._loop.wall())
        return self._latest_wall

    def wall_at(self, at):
        """Return what the wall clock showed at a monotonic time."""
        return at + self._loop.offset - sum(seconds for when, seconds in self.jumps if when > at)

    def note(self, text):
        """Add a line to the log that is printed with a failure."""
        self.log.append(f"{self._loop.elapsed - 1000:9.3f} {text}")

    def violate(self, promise, text):
        """Record a broken promise."""
        self.violations.append((promise, text))

    def entry(self, job, claim):
        """Return the entry in which a new run records itself. A lost claim gets an unlisted one."""
        # A lost run may still store its log, so all entries of a job number their lines together.
        job.lines = self._lines.setdefault(job.id, self.jobs.get(job.id, job).lines)
        return job if claim.is_lost else self.jobs.setdefault(job.id, job)

    def engine_called(self, worker, method, args, answer):
        """Record the claims that an engine call has made or ended, and its changes to limits."""
        self._note_records(worker, method, args, answer)
        if method in {"claim_many", "claim_ahead"}:
            self._note_claims(worker, answer.jobs, is_ahead=method == "claim_ahead")
        if method == "settle" and args[0] and (next_jobs := args[0][0].next_jobs):
            self._note_claims(worker, next_jobs.jobs, is_ahead=False)
            for row in next_jobs.jobs:
                self.note(
                    f"{worker} takes its group's next job, {self.jobs.get(row.headers[REF_HEADER])}"
                )
        for each in args[0] if method == "settle" else ():
            if (claim := worker.claims.pop(each.claim[:2], None)) and claim.is_lost:
                claim.lost_settlement = each
            elif claim:
                claim.settled, claim.settlement = self.now(), each
                claim.is_saved = answer == len(args[0])
                if claim.run is None:
                    self.note(f"{worker} has not started {self.jobs.get(claim.ref)}: {each.action}")
                elif claim.run.parked and any(
                    w.key == layout.wait(claim.ref) for w in each.records
                ):
                    claim.run.ending = "suspended"  # A task's function is cancelled to suspend it.

    def _note_claims(self, worker, rows, *, is_ahead):
        for row in rows:
            ref = row.headers[REF_HEADER]
            claim = Claim(ref, row, worker, self.now(), is_ahead)
            self.claims[ref].append(claim)
            self.all_claims.append(claim)
            worker.claims[ref] = worker.claims[row.id, row.attempts] = claim
            if is_ahead:
                self.note(f"{worker} prefetches {self.jobs.get(ref, row.queue)}")

    def _note_records(self, worker, method, args, answer):
        for write in _written(method, args, answer):
            if write.key.startswith("limit/"):
                entry = self.now(), worker, json.loads(write.value)
                self.limits[write.key.removeprefix("limit/")].append(entry)
            elif write.key.startswith(BEGUN_PREFIX):
                worker.claims[write.owner].marked = self.now()
        for write in args[0] if method == "put_records" else ():
            if write.key.startswith("options/"):
                self.published.setdefault(write.key.removeprefix("options/"), self.now())

    def settling_failed(self, worker, settlement, error):
        """Record that a worker could not save a job's outcome."""
        if claim := worker.claims.get(settlement.claim[:2]):
            now = self.now()
            claim.failures.append(Request(now, now, error.not_written, value=settlement))

    def transaction_ended(self, began, *, blocks_all):
        """Record that a long transaction may have held up the workers."""
        if (now := self.now()) - began > 0.5 and (blocks_all or self.troubles):
            self.add_trouble(None, began, now)
        if blocks_all:
            self.locked.append((began, now))

    def unlocked_seconds(self, began, ended):
        """Return the seconds between two times in which a write did not have to wait its turn."""
        return ended - began - sum(max(min(b, ended) - max(a, began), 0) for a, b in self.locked)

    def add_trouble(self, worker, began, ended, *, is_fatal=False, keeps_claims=False):
        """Record a fault. Retries back off, also from one fault to the next."""
        own = (each for each in self.troubles if worker is None or each.worker in {None, worker})
        since = min([began, *(each.began for each in own if each.recovered > began)])
        recovered = ended + min(2 * (ended - since) + 1, BACK_AT_WORK_S)
        self.troubles.append(Trouble(worker, began, ended, recovered, is_fatal, keeps_claims))

    @property
    def went_back(self):
        """Whether the wall clock has jumped backwards."""
        return any(seconds < 0 for _, seconds in self.jumps)

    def may_be_cancelled(self, job, before=math.inf):
        """Return whether anyone asked to cancel a job or one of its ancestors."""
        family = [each for each in self.jobs.values() if job.key.startswith(f"{each.key}/")]
        return any(each.began < before for member in (job, *family) for each in member.cancels)

    def body(self, job):
        """Return the nodes of a job's task."""
        return self.scenario["tasks"][job.task].get("body", [])

    def options(self, job, step=None):
        """Return the options of a job's task, overridden by its own and by those of a step."""
        own = find(self.body(job), step).get("using", {}) if step else {}
        return self.task_options(job.task) | job.options | own

    def is_workflow(self, job):
        """Return whether a job's task has anything but plain work and `once`."""
        kinds = {node["do"] for node in self.body(job)}
        return "strict" in self.scenario["tasks"][job.task] or not kinds <= {"work", "once"}

    def has_switched(self, job):
        """Return whether a deploy has changed the decorator of a job's function."""
        has_deploy = any(worker.version > 1 for worker in self.workers)
        return has_deploy and len(self.scenario["tasks"][job.task].get("strict", ())) == 1

    def has_new_code(self, job):
        """Return whether a deploy has changed a job's function between its runs."""
        is_changed = any("only" in node for node, _ in walk(self.body(job)))
        return is_changed and len({run.worker.version for run in job.runs}) > 1

    def task_options(self, queue):
        """Return the options of a task, given its name or that of one of its stored queues."""
        return self.scenario["tasks"].get(queue.partition("@")[0], {}).get("options", {})

    def named_queue(self, queue):
        """Return the named queue of a stored one. A job from SQL may lack that of its task."""
        return queue.partition("@")[2] or self.task_options(queue).get("queue")

    def claim_at(self, ref, at):
        """Return a job's latest claim at a time, or `None`."""
        return next((each for each in reversed(self.claims[ref]) if each.began < at), None)

    def transactions_on(self, row):
        """Yield the client's transactions that may have locked a job or its unique key."""
        for each in self.transactions:
            key, options = each.value.get("job"), each.value.get("options", {})
            is_rival = "unique_key" in options and row["queue"].startswith(each.value["task"])
            if is_rival or f'"{key}'.encode() in row["payload"]:
                yield each

    def may_be_lost(self, at):
        """Return whether a failover has lost the commits of a time."""
        return any(began <= at <= ended for began, ended in self.losses)

    def died_of_loss(self, job, error):
        """Return whether an error blames lost commits. `check_failovers` checks the cause."""
        is_single = any(each.row.max_attempts == 1 for each in self.claims[job.id])
        is_single |= "at_most_once" in self.options(job)
        return bool(self.losses) and is_single and "has lost commits" in error

    def results_of(self, job):
        """Return the values of the runs that may have ended a job with success."""
        # Limitation: a lost claim passes for one that its worker made in the same second.
        kept = [each for each in self.claims[job.id] if each.is_lost]
        lost = (c for c in self.lost_claims if c.ref == job.id and c not in kept and c.lost_run)
        twins = [c.lost_run for c in lost if c.identity in {each.identity for each in kept}]
        return [run.value for run in (*job.runs, *twins) if run.ending == "returned"]

    def may_be_merged(self, job):
        """Return whether a later run may have replaced a scheduled job that has used no attempt."""
        last = job.runs[-1].claim if job.scheduled_at is not None and job.runs else None
        return bool(last) and last.row.attempts == 1 and last.action in {"release", "refund"}

    def late_successes(self, job):
        """Return the claims of a job whose success was saved after they had expired."""
        return [
            claim
            for claim in self.claims[job.id]
            if claim.run and claim.action == "ack"
            for each in claim.worker.records
            if each.event == "job.saved_late" and each.job_id == claim.row.id
            if each.attempt == claim.row.attempts
        ]

    def hangs_at(self, run):
        """Return the earliest time at which a worker may report a run's code as hung."""
        options = self.options(run.job)
        steps = (
            each.began + self.options(run.job, each.name).get("timeout", math.inf)
            for each in run.calls
        )
        due = min([run.ended, run.began + options.get("timeout", math.inf), *steps])
        return due + options.get("visibility_timeout", VISIBILITY_S) - self.margin

    def is_sound(self, claim):
        """Return whether no fault happened to a worker while it had a claim."""
        if claim.is_lost:
            return False
        last = claim.run.busy_until if claim.run else claim.began
        return self.is_calm(claim.began, min(claim.settled, last + 1) + self.margin, claim.worker)

    def was_touched(self, job, after=0, before=math.inf):
        """Return whether a fault happened during one of a job's claims between two times."""
        claims = (c for c in self.claims[job.id] if after < c.settled and c.began < before)
        return not all(map(self.is_sound, claims))

    def may_be_suspect(self, claim):
        """Return whether a worker may take a claimed job for the cause of a crash."""
        row = claim.row
        lost = {
            each.ref for each in self.all_claims if each.began < claim.began and not each.is_saved
        }
        is_overdue = row.claimed_at - row.run_at > row.visibility_timeout_s
        is_last = row.attempts >= max(row.max_attempts, 2)
        return (claim.ref in lost and (is_last or row.attempts > 2)) or (
            lost and is_last and is_overdue
        )

    def is_calm(self, began, ended, worker=None):
        """Return whether nothing troubled a worker, or any worker, in or shortly before a time."""
        return not any(
            each.began < ended and began < each.recovered
            for each in self.troubles
            if worker is None or each.worker in {None, worker}
        )

    def finish(self):
        """Work out which runs may have lost their claim."""
        for job in self.jobs.values():
            for run in job.runs:
                run.is_disturbed = self._is_disturbed(run, options := self.options(job))
                seconds = options.get("visibility_timeout", VISIBILITY_S)
                run.may_be_lost = run.claim.is_lost or self.may_lose(
                    run.worker, run.claim.began, run.busy_until, seconds
                )
                # A thread that has timed out unwinds at a checkpoint too, but its attempt fails.
                is_overdue = run.ended - run.began >= options.get("timeout", math.inf) - self.margin
                if run.ending == "suspended" and run.claim.action == "retry" and is_overdue:
                    run.ending = "interrupted"

    def may_lose(self, worker, began, ended, seconds):
        """Return whether faults may have ended a claim or lease of `seconds` between two times."""
        near = [
            each
            for each in self.troubles
            if each.worker in {None, worker} and not each.keeps_claims
            if each.began < ended and began < each.recovered
        ]
        # Retries back off, so an outage can delay a write by twice its length.
        delay = sum(2 * (each.ended - each.began) + 0.5 for each in near if not each.is_fatal)
        has_jumped = any(began < at < ended for at, _ in self.jumps)
        return has_jumped or delay > seconds / 2 - 1

    def _is_disturbed(self, run, options):
        claim = options.get("visibility_timeout", VISIBILITY_S)
        began, ended = run.began, run.busy_until
        # A function that has returned in time has ended the job, whatever its steps do.
        counts_until = run.ended if run.ending == "returned" else ended
        if (
            run.claim.is_lost
            or counts_until - began >= options.get("timeout", math.inf) - self.margin
        ):
            return True
        near = [each for each in self.troubles if each.worker in {None, run.worker}]
        if run.claim.is_saved:
            near = [each for each in near if each.began < max(run.claim.settled, ended)]
        # Retries back off, so an outage can delay a write by twice its length.
        delay = sum(
            2 * (each.ended - each.began) + 0.5
            for each in near
            if not each.is_fatal and each.began < ended + claim / 2 and each.ended > began - 6
        )
        return delay > claim / 2 - 1 or any(
            each.is_fatal and began - 1 - delay < each.began < ended + 1 + delay for each in near
        )


def _written(method, args, answer):
    """Return the records that a conditional write has certainly stored."""
    if method == "swap_records":
        return [write for write, _ in args[0] if write.key in answer]
    if method == "add_records" and answer == len(args[0]):
        return args[0]
    return args[:1] if method == "swap_record" and answer else ()
