"""Generate the options and bodies of tasks. `strictness` finishes the bodies for `model`."""

import itertools

from .model import LONG_S

_NODES = {
    "transaction": "transactions",
    "sleep": "sleeps",
    "wait": "waits",
    "children": "children",
}
_NESTING_NODES = {"parallel": "parallel", "fork": "forks", "try": "catching", "loop": "loops"}


class Programs:
    """Draws tasks that use only the given features, and above all those in `focus`."""

    def __init__(self, rng, features, focus):
        self.rng = rng
        self.features = features
        self.focus = focus
        self.tasks = {}
        self._numbers = itertools.count(1)
        self._room = 0
        self._fan_outs = 1
        self._is_plain = False
        self._excluded = set()

    def has(self, feature, chance):
        """Decide whether to use a feature here."""
        chance = max(chance, 0.6) if feature in self.focus else chance
        return feature in self.features and self.rng.random() < chance

    def maybe(self, feature, chance, /, **values):
        """Return `values` if a feature is used here, or else nothing."""
        return values if self.has(feature, chance) else {}

    def task(self, *, is_workflow=True, has_branches=False):
        """Return a task. Its children are among the earlier tasks."""
        rng = self.rng
        self._is_plain = not has_branches and self.has("plain", 0.5)
        is_fragile = (
            self.features & {"kill", "freeze", "traps", "stop", "crashes", "long_jobs"}
            and rng.random() < 0.8
        )
        options = {
            "max_attempts": rng.choice([1, 2, 2, 3]),
            "backoff": rng.choice([0, 1, 2]),
            **({"visibility_timeout": 6} if is_fragile else {}),
            **({"keep_result": None} if rng.random() < 0.2 else {}),
            **self.maybe("retries", 0.8, max_attempts=4, max_backoff=rng.choice([2, 60])),
            **self.maybe("failures", 0.2, retry_on=True),
            **self.maybe("queues", 0.4, queue="mail"),
            **self.maybe("limits", 0.3, concurrency=1),
            **self.maybe("limits", 0.4, global_concurrency=rng.randint(1, 2)),
            **self.maybe("limits", 0.4, rate_limit=rng.choice(["1/s", "2/3s"])),
            **self.maybe("timeouts", 0.6, timeout=2, interrupt=self._is_plain and self.coin()),
        }
        if has_branches or (is_workflow and self.has("workflows", 0.8)):
            self._excluded = set() if self.tasks else {"children"}
            if self._is_plain:
                self._excluded |= {"parallel", "fork"}
            elif self.features >= {"parallel", "forks"} and rng.random() < 0.85:
                self._excluded.add(rng.choice(["parallel", "fork"]))
            body = self._workflow()
        else:
            body = [self._node("work", **self._service(), progress=self.coin())]
            if self.has("transactions", 0.8):
                body.insert(rng.randrange(2), self._node("once", **self._failure()))
        names = self.maybe("deploy", 0.5, names="constant")
        return {"plain": self._is_plain, "options": options, **names, "body": body}

    def coin(self):
        """Return true half of the time."""
        return self.rng.random() < 0.5

    def _workflow(self):
        self._room = self.rng.randint(3, 9)
        return self._block(0, self.rng.randint(1, 4))

    def _node(self, kind, **fields):
        return {"do": kind, "name": f"{kind}{next(self._numbers)}", **fields}

    def _failure(self, chance=0.3):
        rng = self.rng
        fails = rng.choice(["once", "broken", "broken", "always"])
        if self.has("retries", 0.4):
            return {"fails": "thrice", "error": rng.choice(["error", "error", "retry"])}
        error = rng.choice(["error", "error", "fail", "fail", "other", "retry", "snooze"])
        return self.maybe("failures", chance, fails=fails, error=error)

    def _service(self, chance=0.3):
        takes = 8 if self.has("long_jobs", 0.3) else self.rng.choice([0, 0, 0.1, 0.5, 1.5, 2.5])
        return {"takes": takes, **self._failure(chance)}

    def _block(self, depth, length, *, risk=0.25):
        nodes = []
        for _ in range(length):
            nodes += self._changed_by_deploy()
            nodes.append(self._any(depth, risk))
        return nodes

    def _changed_by_deploy(self):
        """Return nodes that a deploy removes, adds or renames."""
        if not self.has("deploy", 0.3):
            return []
        kind, fields = self.rng.choice([("wait", {}), ("sleep", {"seconds": LONG_S}), ("step", {})])
        versions = self.rng.choice([[1], [1], [2], [1, 2]])
        return [self._node(kind, only=version, **fields) for version in versions]

    def _any(self, depth, risk, kind=None):
        rng = self.rng
        self._room -= 1
        kinds = ["step", "step", *(kind for kind in _NODES if _NODES[kind] in self.features)]
        if depth < 3 and self._room > 0:
            kinds += 2 * [kind for kind in _NESTING_NODES if _NESTING_NODES[kind] in self.features]
        kinds += 2 * [kind for kind in kinds if (_NODES | _NESTING_NODES).get(kind) in self.focus]
        kind = kind or rng.choice([kind for kind in kinds if kind not in self._excluded])

        def block(least=1, risk=risk):
            length = rng.randint(least, 2) if self._room > 0 else least
            return self._block(depth + 1, length, risk=risk)

        return self._node(kind, **getattr(self, f"_{kind}_fields")(block, risk))

    def _step_fields(self, _block, risk):
        value = self.rng.choice(["time", "id", "money", "pair", "ref"])
        fields = {
            **self._service(risk),
            **self.maybe("plain", 0.4, plain=True),
            **self.maybe("values", 0.6, value=value, untyped=self.coin()),
            **self.maybe("sharing", 0.6, shares=True),
        }
        return fields | self._using(can_time_out=not (self._is_plain or "plain" in fields))

    def _transaction_fields(self, _block, risk):
        return self._failure(risk) | self._using(can_time_out=False)

    def _using(self, *, can_time_out):
        options = [("max_attempts", self.rng.randint(1, 3)), ("backoff", self.rng.choice([0, 3]))]
        options += [("timeout", 1)] * can_time_out
        using = dict(self.rng.sample(options, self.rng.randint(1, 2)))
        return self.maybe("using", 0.5, using=using)

    def _sleep_fields(self, _block, _risk):
        return {"seconds": self.rng.choice([1, 1, 3, LONG_S])}

    def _wait_fields(self, block, _risk):
        fields = self.maybe("signal_names", 0.6, signal=f"signal{next(self._numbers)}")
        if self.coin():
            return fields
        timeout = self.rng.choice([0, 1, 2, 4, LONG_S])
        if self.has("failures", 0.3):
            return fields | {"timeout": timeout, "raises": True}
        return fields | {"timeout": timeout, "then": block(0), "otherwise": block(0)}

    def _children_fields(self, _block, _risk):
        rng = self.rng
        style = rng.choice(["call", "gather", "collect"])
        tasks = rng.choices(list(self.tasks), k=1 if style == "call" else rng.randint(1, 2))
        if "leaf" in self.tasks and style != "call" and self._fan_outs:
            self._fan_outs -= 1
            tasks += ["leaf"] * rng.randint(10, 16)
        return {
            "style": style,
            "tasks": tasks,
            "options": self.maybe("locks", 0.4, lock="l1") | self.maybe("delays", 0.3, delay=2),
        }

    def _loop_fields(self, block, _risk):
        return {"times": 2, "body": block()}

    def _parallel_fields(self, block, risk):
        branches = [block(risk=max(risk, 0.4)) for _ in range(self.rng.choice([2, 2, 3]))]
        style = "race" if self.has("races", 0.5) else self.rng.choice(["gather", "group"])
        return {"style": style, "branches": branches}

    def _fork_fields(self, block, risk):
        rng = self.rng
        style = "race" if self.has("races", 0.5) else rng.choice(["map", "parallel"])
        collects = style != "race" and self.has("catching", 0.5)

        def branch():
            if not self.has("bare", 0.3):
                return block(risk=max(risk, 0.3))
            fields = self._service(0.4) | {"error": "error"} | self.maybe("plain", 0.5, plain=True)
            # Its exception would be an ordinary failure of the job's attempt.
            return [self._node("bare", **fields | ({} if collects else {"fails": None}))]

        fields = {"style": style, "collects": collects}
        if style != "map":
            return fields | {"branches": [branch() for _ in range(rng.choice([2, 2, 3]))]}
        self._room -= 2
        size = {"times": rng.choice([0, 2, 2, 2, 3, 3]), "concurrency": rng.choice([1, 2, None])}
        return fields | size | {"body": branch()}

    def _try_fields(self, block, _risk):
        if self.has("parallel", 0.4) and "parallel" not in self._excluded:
            body = [self._node("parallel", **self._parallel_fields(block, 0.4))]
        elif self.has("forks", 0.4) and "fork" not in self._excluded:
            body = [self._node("fork", **self._fork_fields(block, 0.4))]
        else:
            body = block(risk=0.55)
        return {
            "star": self.coin(),
            "body": body,
            "handler": block(self.rng.choice([0, 1, 1]), risk=0.1),
            "reraise": self.rng.random() < 0.25,
        }
