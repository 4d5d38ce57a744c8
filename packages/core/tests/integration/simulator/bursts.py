"""Generate a backlog of quick jobs, mixed with jobs that need admission or a free slot.

| Task | Its jobs |
|---|---|
| `quick` | Make up most of the backlog, and may have any of a job's options |
| `far`, `near` | Have a limit that they never reach, or one that they do |
| `other` | May fail or snooze |
| `slow` | Take too long to be prefetched |
"""

from .programs import Programs

_TIMES = dict.fromkeys(["quick", "far", "near"], (0.002, 0.01))
_TIMES |= {"other": (0.002, 0.04), "slow": (0.08,)}
_FAR = [{"rate_limit": "1000/s"}, {"global_concurrency": 100}]
_NEAR = [*[{"rate_limit": "12/3s"}] * 3, *({"global_concurrency": n} for n in (1, 2, 6))]


class Bursts(Programs):
    """Draws the tasks and jobs of a burst."""

    def backlog(self, targets, slots, workers):
        """Add the tasks, and return the events that enqueue their jobs."""
        rng = self.rng
        self._add_tasks()
        kinds = rng.sample(range(len(self._unusual_jobs())), 3)
        series = [
            {"task": rng.choice(targets), "count": 2},
            self._unusual_jobs()[kinds[0]] | {"count": 3},
            *[{"task": "near", "count": 14}] * 2,
            # These fill every slot, so that the jobs behind them have to go back.
            *[{"task": "quick", "takes": 0.6, "count": slots}] * 3,
        ]

        def mix(count, gaps):
            for _ in range(count):
                yield self._unusual_jobs()[rng.choice(kinds)]
                yield {"task": "quick", "count": rng.choice(gaps)}

        first, parts = [*({"task": name} for name in _TIMES), *mix(4 * workers, [12])], []
        for each in rng.sample(series, 2):
            parts += [{"task": "quick", "count": 4}, each, *mix(4, [0, 0, 1, 6])]
        if "queue" in self.tasks["quick"]["options"]:
            return [{"do": "burst", "parts": first + parts}]
        # Queues take turns, so the other tasks' jobs would all run before prefetching begins.
        first.append({"task": "quick", "count": 10})
        return [
            {"do": "burst", "parts": first},
            {"do": "burst", "parts": parts, "prefetched": True},
        ]

    def urgent_jobs(self):
        """Return an event that enqueues jobs which sort before the backlog."""
        rng = self.rng
        part = rng.choice([{"task": "quick"}, rng.choice(self._unusual_jobs())])
        options = part.get("options", {}) | {"priority": 3}
        return {"do": "burst", "parts": [part | {"options": options, "count": rng.choice([1, 8])}]}

    def _add_tasks(self):
        rng = self.rng
        options = {"visibility_timeout": rng.choice([6, 6, 12]), "backoff": 0}
        options |= {"queue": "bulk"} if rng.random() < 0.65 else {}
        limits = {"far": rng.choice([*_FAR, _FAR[0] | _FAR[1]]), "near": rng.choice(_NEAR)}
        limits["other"] = self.maybe("limits", 0.5, concurrency=1)
        for name, times in _TIMES.items():
            node = self._node("step" if self.has("workflows", 0.2) else "work")
            self.tasks[name] = {
                "plain": self.has("plain", 0.5),
                "options": options | limits.get(name, {}),
                "body": [node | {"takes": rng.choice(times)}],
            }
        error = rng.choice(["error", "error", "snooze"])
        self.tasks["other"]["body"][0] |= self._failure() or {"fails": "once", "error": error}

    def _unusual_jobs(self):
        """Return one job of each kind that is more than a plain, quick one."""
        own = f"own{next(self._numbers)}"
        options = [
            *({name: own} for name in ("lock", "group", "unique_key")),
            *[{"unique_key": own, "unique_until": "started"}] * 2,
            {"lock": own, "group": own, "unique_key": own},
            {"group": "shared"},
            {"group": "rated", "group_concurrency": 4, "group_rate_limit": "2/3s"},
            {"max_attempts": self.rng.randint(1, 2)},
            {"expires": 3},
        ]
        return [
            *({"task": "quick", "options": each} for each in options),
            *({"task": name} for name in ("far", "far", "near", "other", "other", "slow")),
            *[{"task": self.rng.choice(["quick", "far", "near"]), "options": {"lock": "l1"}}] * 2,
        ]
