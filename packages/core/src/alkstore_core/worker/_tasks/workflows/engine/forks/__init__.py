"""Run the branches of `map`, `parallel` and `race`.

A *fork* is one call of these methods, and a `ForkBranch` runs one of its functions. Unlike a branch
that asyncio starts (see `lenient/branches.py`), a fork's branch reports what it is doing, so the
scheduler knows when all of them are waiting.
"""
