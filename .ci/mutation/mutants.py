"""Choose one-line bugs to plant, with mutmut's operators.

Only function bodies are mutated, because a mutant is applied by replacing a function's code.
Annotations, docstrings, log calls and the wording of errors are left alone.
"""

import contextlib
import difflib
import itertools
import random
import sys
from collections.abc import Iterable, Iterator
from dataclasses import dataclass
from pathlib import Path

import libcst as cst
from libcst import matchers
from libcst.metadata import MetadataWrapper, PositionProvider
from mutmut.mutation.mutators import mutation_operators

AREAS = {
    "workflows": [
        "alkstore_core/_workflows/engine/**/*.py",
        "alkstore_core/_workflows/strict/*.py",
    ],
    "joining": [
        "alkstore_core/_store/joined.py",
        "alkstore_core/sql/join.py",
        "alkstore_core/sql/joining/*.py",
        "alkstore_postgres/_adapters/*.py",
        "alkstore_sqlite/_joining.py",
    ],
    "parsers": [
        "alkstore_core/support/policy/interval.py",
        "alkstore_core/_state/timetable.py",
        "alkstore_core/support/durations.py",
        "alkstore_core/support/sizes.py",
        "alkstore_core/support/times.py",
        "alkstore_postgres/_connection/url*.py",
        "alkstore_sqlite/_urls.py",
    ],
    "worker": ["alkstore_core/_worker/jobs/*.py"],
}
# A string's third operator, `string.wrap`, changes it in the same place.
REDUNDANT = {"string.lower", "string.upper"}
LOGGER = matchers.Name(matchers.MatchRegex("_?log(ger)?"))
LOG_CALL = matchers.Call(func=matchers.Attribute(value=LOGGER))
# Files to draw mutants from, each with the lines that may change, or None for all.
Pool = dict[Path, set[int] | None]


@dataclass(frozen=True)
class Mutant:
    """A file with one change."""

    name: str
    """The file, the line and a number, which are the same in every run on the same code."""
    path: Path
    source: str
    statement: range
    """The lines from the start of the statement to the end of the change."""
    function: range
    """The lines of the outermost function, with its decorators."""

    def diff(self) -> list[str]:
        """Return the removed and added lines."""
        before = self.path.read_text().splitlines()
        lines = difflib.unified_diff(before, self.source.splitlines(), n=0)
        return list(lines)[3:]

    @contextlib.contextmanager
    def written(self) -> Iterator[None]:
        """Replace the file during the block, for the processes that tests start."""
        original = self.path.rename(self.path.with_suffix(".original"))
        try:
            self.path.write_text(self.source)
            yield
        finally:
            original.replace(self.path)


class Changes:
    """The possible changes to one file, or to some of its lines, by name."""

    def __init__(self, root: Path, path: Path, lines: set[int] | None = None) -> None:
        self._path = path
        self._module = cst.parse_module(path.read_text())
        wrapper = MetadataWrapper(self._module, unsafe_skip_copy=True)
        self._positions = wrapper.resolve(PositionProvider)
        self.found = {}
        numbers = {}
        for node, parents in _mutable(self._module, ()):
            for kind, name, operator in mutation_operators:
                if isinstance(node, kind) and name not in REDUNDANT:
                    for changed in operator(node):
                        line = self._positions[node].start.line
                        numbers[line] = numbers.get(line, 0) + 1
                        key = f"{path.relative_to(root)}:{line}:{numbers[line]}"
                        if lines is None or lines.intersection(self._lines(node, node)):
                            self.found[key] = node, changed, parents

    def mutant(self, name: str) -> Mutant:
        """Make one of the changes."""
        node, changed, parents = self.found[name]
        function = next(p for p in parents if isinstance(p, cst.FunctionDef))
        statement = next(p for p in reversed(parents) if isinstance(p, cst.BaseStatement))
        return Mutant(
            name,
            self._path,
            self._module.deep_replace(node, changed).code,
            self._lines(statement, node),
            self._lines(function.decorators[0] if function.decorators else function, function),
        )

    def _lines(self, first: cst.CSTNode, last: cst.CSTNode) -> range:
        return range(self._positions[first].start.line, self._positions[last].end.line + 1)


def _mutable(node: cst.CSTNode, parents: tuple) -> Iterator[tuple[cst.CSTNode, tuple]]:
    """Yield each node that may be changed, with the nodes that contain it."""
    if isinstance(node, cst.Annotation) or matchers.matches(node, LOG_CALL):
        return
    if isinstance(node, cst.BaseString) and any(isinstance(p, cst.Raise) for p in parents):
        return
    in_function = any(isinstance(parent, cst.FunctionDef) for parent in parents)
    if in_function:
        yield node, parents
    children = [node.body] if isinstance(node, cst.FunctionDef) else node.children
    for child in children:
        yield from _mutable(child, (*parents, node))


def matching(root: Path, patterns: Iterable[str]) -> list[Path]:
    """Return the paths that match glob patterns, and exit if a pattern matches none."""
    found = []
    for pattern in patterns:
        if Path(pattern).is_absolute() or not (paths := sorted(root.glob(pattern))):
            sys.exit(f"The pattern {pattern!r} must match a path relative to {root}.")
        found += paths
    return found


def files(root: Path, patterns: Iterable[str]) -> Pool:
    """Return the Python files that match glob patterns, or are in a folder that does."""
    paths = (sorted(p.rglob("*")) if p.is_dir() else [p] for p in matching(root, patterns))
    return {path: None for path in itertools.chain(*paths) if path.suffix == ".py"}


def sample(root: Path, pools: dict[str, Pool], seed: int, size: int) -> list[Mutant]:
    """Draw mutants at random, from each pool in turn."""
    generator = random.Random(seed)  # noqa: S311 - not a secret
    shuffled = []
    for title, pool in pools.items():
        changes = [Changes(root, path, lines) for path, lines in pool.items()]
        names = [(file, name) for file in changes for name in file.found]
        generator.shuffle(names)
        print(f"{title}: {len(names)} possible mutants")
        shuffled.append(names)
    in_turn = filter(None, itertools.chain(*itertools.zip_longest(*shuffled)))
    return [file.mutant(name) for file, name in itertools.islice(in_turn, size)]


def named(root: Path, name: str) -> Mutant:
    """Return the mutant that an earlier run printed."""
    path = root / name.partition(":")[0]
    if not path.is_file() or name not in (changes := Changes(root, path)).found:
        sys.exit(f"There is no mutant {name!r}. A name is valid only until its file changes.")
    return changes.mutant(name)
