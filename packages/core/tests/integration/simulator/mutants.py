"""Measure how many random one-line bugs in the worker and `_state` the simulator catches.

`draw` writes a sample of mutants to a JSON file. Remove those that change no behaviour, and give
the rest to `run`. Both commands work on a temporary copy of the source.
"""

# ruff: noqa: T201 - this is a command.
import argparse
import ast
import collections
import json
import os
import random
import re
import shutil
import signal
import subprocess
import sys
import tempfile
from pathlib import Path

import coverage

PACKAGES = ("_consumers", "_execution", "_state", "_worker", "_workflows")
TARGETS = ",".join(f"*/alkstore_core/{name}/*" for name in PACKAGES)
PAIRS = [(ast.Eq, ast.NotEq), (ast.Is, ast.IsNot), (ast.In, ast.NotIn), (ast.Lt, ast.LtE)]
PAIRS += [(ast.Gt, ast.GtE), (ast.And, ast.Or), (ast.Add, ast.Sub), (ast.Mult, ast.Div)]
PAIRS += [("min", "max"), ("any", "all")]
SWAPS = dict(PAIRS) | {second: first for first, second in PAIRS}

# SIGINT lets the current seed finish. A seed that needs 30 more CPU seconds is killed as a hang.
LIMITED = """
import os, resource, runpy, signal, alkstore_core
assert alkstore_core.__file__.startswith(os.getcwd()), "The copy of the source was not imported"
resource.setrlimit(resource.RLIMIT_CPU, ({seconds} + 30, {seconds} + 30))
signal.signal(signal.SIGPROF, lambda *_: signal.raise_signal(signal.SIGINT))
signal.setitimer(signal.ITIMER_PROF, {seconds})
runpy.run_module("simulator", run_name="__main__")
"""


def _replacements(node, field):
    """Yield the nodes that can replace `node`, which is in the given field of its parent."""
    if field in {"test", "ifs"} and not isinstance(node, ast.Constant):
        yield from (ast.Constant(value=True), ast.Constant(value=False))
    match node:
        case ast.Compare(left, [op, *rest], others) if type(op) in SWAPS:
            yield ast.Compare(left, [SWAPS[type(op)](), *rest], others)
        case ast.BinOp(left, op, right) if type(op) in SWAPS:
            yield ast.BinOp(left, SWAPS[type(op)](), right)
        case ast.BoolOp(op, values):
            yield ast.BoolOp(SWAPS[type(op)](), values)
        case ast.UnaryOp(ast.Not(), operand):
            yield operand
        case ast.Call(ast.Name(name), args, keywords) if name in SWAPS:
            yield ast.Call(ast.Name(SWAPS[name]), args, keywords)
        case ast.Constant(int(value) | float(value)):
            yield ast.Constant(not value if isinstance(value, bool) else value + 1)
        case (
            ast.Expr(ast.Call() | ast.Await())
            | ast.Assign([ast.Attribute() | ast.Subscript()])
            | ast.AugAssign()
            | ast.Delete()
            | ast.Raise()
            | ast.Break()
            | ast.Continue()
        ):
            yield ast.Pass()


def _nodes(parent, scope=(), *, in_function=False):
    """Yield each node inside a function's body, with the function's name and the node's field."""
    is_function = isinstance(parent, ast.FunctionDef | ast.AsyncFunctionDef)
    if is_function or isinstance(parent, ast.ClassDef):
        scope = (*scope, parent.name)
    for field, value in ast.iter_fields(parent):
        inside = field == "body" if is_function else in_function
        for node in value if isinstance(value, list) else [value]:
            if isinstance(node, ast.AST):
                if inside:
                    yield ".".join(scope), node, field
                yield from _nodes(node, scope, in_function=inside)


def _mutations(tree):
    """Yield each mutation as a description without line numbers, the old node and the new one."""
    seen = collections.Counter()
    for function, node, field in _nodes(tree):
        for new in _replacements(node, field):
            change = {"function": function, "old": ast.unparse(node), "new": ast.unparse(new)}
            seen[key := tuple(change.values())] += 1
            yield change | {"occurrence": seen[key]}, node, new


def _mutate(source, mutant):
    """Return the mutated source, or `None` if it no longer has the mutant's code."""
    tree = ast.parse(source)
    for change, node, new in _mutations(tree):
        if change.items() <= mutant.items():
            node.__class__, node.__dict__ = type(new), vars(new)
            return ast.unparse(tree)
    return None


def _simulate(folder, launcher, count):
    """Run seeds from 0. Return the failure or `None`, the output and the CPU seconds."""
    command = [sys.executable, *launcher, "--seed=0", f"--count={count}", "--no-shrink"]
    env = os.environ | {"PYTHONPATH": str(folder), "PYTHONHASHSEED": "0"}
    before = os.times()
    done = subprocess.run(command, cwd=folder, env=env, capture_output=True, text=True, check=False)
    seconds = sum(os.times()[2:4]) - sum(before[2:4])
    if done.returncode == 0:
        failure = None
    elif found := re.findall(r"^seed (\d+) FAILED, (.+?):", done.stdout, re.MULTILINE):
        failure = f"{', '.join(check for _, check in found)} at seed {found[0][0]}"
    elif done.returncode in {-signal.SIGKILL, -signal.SIGXCPU} or "Timeout (" in done.stderr:
        failure = "a hang"
    else:
        failure = f"a crash {done.stderr.splitlines()[-1:]}"
    return failure, done.stdout + done.stderr, seconds


def _control(folder, launcher, count):
    """Run the unchanged source, and return how many seeds passed. Exit if one fails."""
    failure, output, seconds = _simulate(folder, launcher, count)
    if failure:
        sys.exit(f"{output}\nThe simulator fails without a mutant: {failure}. Fix that first.")
    passed = int(re.search(r"(\d+) scenarios passed", output)[1])
    print(f"control: {passed} seeds passed in {seconds:.1f} CPU s")
    return passed


def draw(folder, options):
    """Choose covered lines at random, and save one random mutation of each."""
    data = coverage.CoverageData(options.coverage or folder / ".coverage")
    if not options.coverage:
        _control(folder, ["-m", "coverage", "run", f"--include={TARGETS}", "-m", "simulator"], 200)
    data.read()
    lines = collections.defaultdict(list)
    for path in data.measured_files():
        file, covered = path[path.rindex("alkstore_core/") :], set(data.lines(path))
        for change, node, _ in _mutations(ast.parse((folder / file).read_text())):
            if node.lineno in covered:
                lines[file, node.lineno].append({"file": file, "line": node.lineno} | change)
    rng = random.Random(options.seed)
    chosen = rng.sample(sorted(lines), options.count)
    sample = [{"id": n} | rng.choice(lines[line]) for n, line in enumerate(chosen, 1)]
    options.sample.write_text(json.dumps(sample, indent=2) + "\n")
    print(f"drew {len(sample)} of {len(lines)} covered lines that can be mutated")


def run(folder, options):
    """Run the control and then each mutant, and print the results as they arrive."""
    sample, results = json.loads(options.sample.read_text()), []
    # Mutants run only seeds that the control has passed, so the control gets more time.
    count = _control(folder, ["-c", LIMITED.format(seconds=options.seconds * 5 // 4)], 10**9)
    launcher = ["-B", "-c", LIMITED.format(seconds=options.seconds)]
    for mutant in sample:
        path, name = folder / mutant["file"], "{id} {file} {function}".format_map(mutant)
        original = path.read_text() if path.exists() else ""
        if (mutated := _mutate(original, mutant)) is None:
            print(f"{name}: skipped, because its code has changed")
            continue
        path.write_text(mutated)
        failure, _, seconds = _simulate(folder, launcher, count)
        path.write_text(original)
        results.append(failure)
        print(f"{name}: {f'caught by {failure}' if failure else 'survived'}, {seconds:.1f} CPU s")
    caught, hangs = sum(map(bool, results)), results.count("a hang")
    print(f"caught {caught} of {len(results)}, {hangs} by a hang")


def main():
    """Copy the source and the simulator, and run the command on the copy."""
    parser = argparse.ArgumentParser(prog="simulator.mutants", description=__doc__)
    add = parser.add_argument
    add("command", choices=["draw", "run"])
    add("sample", type=Path, help="the JSON file of mutants")
    add("--root", type=Path, default=Path(__file__).parents[5], help="the checkout to measure")
    add("--seed", type=int, default=0, help="draw: the seed of the random choice (default: 0)")
    add("--count", type=int, default=40, help="draw: how many mutants (default: 40)")
    add("--coverage", type=Path, help="draw: use this coverage file instead of running 200 seeds")
    add("--seconds", type=int, default=60, help="run: CPU seconds for each mutant (default: 60)")
    options = parser.parse_args()
    packages = options.root / "packages"
    # The copy of the simulator cannot find this page by its own location.
    os.environ["STORED_STATE_PAGE"] = str(options.root.resolve() / "docs/internals/stored-state.md")
    with tempfile.TemporaryDirectory() as name:
        folder = Path(name).resolve()
        for path in (*packages.glob("*/src/alk*"), packages / "core/tests/integration/simulator"):
            shutil.copytree(path, folder / path.name)
        {"draw": draw, "run": run}[options.command](folder, options)


if __name__ == "__main__":
    sys.stdout.reconfigure(line_buffering=True)
    main()
