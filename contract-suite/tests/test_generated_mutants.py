"""Damage each number, text and list that crosses the engine interface; a property must notice.

A first run records the values that each `Session` method takes and returns. Every argument and
result field then gets one mutant for each kind of damage that applies to its type.
"""

import collections
import functools
import inspect
import re

import attrs
import pytest
from faults import CROSS_CUTTING
from patches import Patch, primitive
from sabotage import SabotagedHarness, Saboteur

from alkstore_contract import manifest
from alkstore_contract._runner.execute import run
from alkstore_core.spi import Session
from alkstore_core.spi._claims import ClaimSession

pytestmark = [pytest.mark.slow, pytest.mark.repeat, pytest.mark.timeout(900)]

DAMAGE = {
    int: {
        "32 bits": lambda number: (number + 2**31) % 2**32 - 2**31,
        "double": lambda number: min(int(float(number)), 2**63 - 1),
    },
    str: {"254 characters": lambda text: text[:254]},
    bytes: {"1 MiB": lambda data: data[: 2**20]},
    list: {"999 items": lambda items: items[:999]},
    dict: {"999 items": lambda items: dict(list(items.items())[:999])},
}

UNDETECTABLE = (
    # The engine assigns ids, event offsets and tokens, so a property cannot make them large.
    r"\w+\.result\.(id|jobs\.id|first|last|token|position): (32 bits|double)",
    r"(acquire|append|extend|insert_jobs|insert_many|load|redrive)\.result: (32 bits|double)",
    r"read(_from)?\.result\.offset: (32 bits|double)",
    r".*\.(id|ids|job_id|token|after|after_id|horizon): double",
    r"promote_many\.jobs: double",
    # These would need billions of rows.
    r"(ack|ack_ids|purge_\w+|release|\w+_records|snooze|trim)\.result: (32 bits|double)",
    r"(end_waits|promote_many|settle|sweep|sweep_unclaimed)\.result: (32 bits|double)",
    r"\w+\.result\.(count|dead|delayed|expired|lapsed|processing|ready): (32 bits|double)",
    r"\w+\.(limit|shares\.limit|shares\.queues): double",
    r"(forget|prune)_finished\.result: (32 bits|double)",
    # These would need a value of gigabytes.
    r"\w+_previews\.(length|result\.full_size): (32 bits|double)",
    r"scan_finished\.max_bytes: double",
    # These texts are always short.
    r"(scan_finished\.after|claimed_refs\.result): 254 characters",
    r".*\.(action|kind|reason|refs?|spec|state|version): 254 characters",
    r"(\w+_records?|settle\.settlements)\.\w+\.owner: 254 characters",
    r"\w+_previews\.result\.record\.owner: 254 characters",
    r"(scan_prefixes\.result\.owner|swap_records\.swaps): 254 characters",
    # Headers are limited to 4 KiB, and the memory engine leaves these payloads out.
    r".*\.headers: 999 items",
    r"(list_deaths|locate_\w+)\.result\.payload: 1 MiB",
    # The memory engine has one writer, so no job is ever busy.
    r"reserve_jobs\.ids: .*",
    # The memory engine copies a plain finished job from its row. It also assigns the ids.
    r"settle\.settlements\.finished\.(job\.\w+|job_id): .*",
    # It does not set `resumes_on_ack`, so it may leave any wait as it is.
    r"settle\.settlements\.resumes\.\w+: .*",
    # `claim_ahead` may stop early, and takes only first attempts.
    r"claim_ahead\.(shares.*|result\.(empty|jobs|jobs\.attempts)): .*",
    # `claimed_refs` may leave out the jobs of the queues.
    r"claimed_refs\.queues: .*",
    # `replace_jobs` needs only the id and `run_at` of the old job.
    r"replace_jobs\.pairs\.(?!id:|run_at:|queue:|payload:)\w+: .*",
    # `load` ignores positions, and `dump` may return a short page.
    r"load\.records\.position: .*",
    r"dump\.result: 999 items",
)

ADDITIONS = ClaimSession.__mro__
METHODS = {
    name: inspect.signature(method)
    for name, method in inspect.getmembers(Session, inspect.iscoroutinefunction)
    if name in Session.__abstractmethods__.union(*map(vars, ADDITIONS)) and not name.startswith("_")
}


def rewrite(value, path, change, only=""):
    """Return `value` with `change(path, part)` applied to its parts, or just towards `only`."""
    if only and not f"{only}.".startswith(f"{path}."):
        return value

    def fields(items):
        return {key: rewrite(item, f"{path}.{key}", change, only) for key, item in items.items()}

    if attrs.has(type(value)):
        return type(value)(**fields(attrs.asdict(value, recurse=False)))
    if hasattr(value, "_asdict"):
        changed = type(value)(**fields(value._asdict()))
        # A claim carries its time as an attribute.
        getattr(changed, "__dict__", {}).update(getattr(value, "__dict__", {}))
        return changed
    if isinstance(value, dict):
        if path.endswith(".fields"):
            return fields(value)
        value = {key: rewrite(item, path, change, only) for key, item in value.items()}
    if isinstance(value, list | tuple):
        # The rows of a long list are alike, so its first ones are enough.
        head = [rewrite(item, path, change, only) for item in value[:20]]
        value = type(value)([*head, *value[20:]])
    return change(path, value)


class Intercept(Patch):
    """Pass the arguments and results of the engine's methods through `change`."""

    def __init__(self, change, only=""):
        super().__init__("Session")
        self._rewrite = functools.partial(rewrite, change=change, only=only)

    def seize(self, engine, notes):
        for name in METHODS:
            primitive(name, functools.partial(self._call, name)).seize(engine, notes)

    async def _call(self, name, real, *args, **kwargs):
        _, *parameters = METHODS[name].parameters
        args = [self._rewrite(a, f"{name}.{p}") for p, a in zip(parameters, args, strict=False)]
        return self._rewrite(await getattr(real, name)(*args, **kwargs), f"{name}.result")


def record():
    """Map each mutant to the properties whose values it would change, with their durations."""
    mutants = collections.defaultdict(dict)
    changed = set()

    def note(path, value):
        for damage, apply in DAMAGE.get(type(value), {}).items():
            mutants.setdefault((path, damage), {})
            if apply(value) != value:
                changed.add((path, damage))
        return value

    for id_, prop in manifest().items():
        if id_.startswith(CROSS_CUTTING):
            outcome = run(SabotagedHarness(Saboteur(Intercept(note))), prop)
            assert outcome.error is None
            while changed:
                mutants[changed.pop()][id_] = outcome.seconds
    return mutants


def is_caught(path, damage, seconds):
    """Run the properties against one mutant, quickest first, until one fails."""

    def change(where, value):
        apply = DAMAGE.get(type(value), {}).get(damage)
        return apply(value) if apply and where == path else value

    harness = SabotagedHarness(Saboteur(Intercept(change, only=path)))
    return any(
        run(harness, attrs.evolve(manifest()[id_], seconds=2 + 5 * seconds[id_])).error
        for id_ in sorted(seconds, key=seconds.get)
    )


def test_each_corrupted_argument_or_result_fails_a_property():
    """The arguments and results of an engine's methods are corrupted one at a time, for example by
    cutting an integer to 32 bits. Each corruption makes some contract property fail, unless it is
    listed in `UNDETECTABLE`.
    """
    mutants = record()
    assert set(METHODS) == {path.partition(".")[0] for path, _ in mutants}
    survivors = [
        f"{path}: {damage}"
        for (path, damage), seconds in sorted(mutants.items())
        if not is_caught(path, damage, seconds)
    ]
    unexpected = [name for name in survivors if not re.fullmatch("|".join(UNDETECTABLE), name)]
    assert not unexpected, "\n".join(unexpected)
