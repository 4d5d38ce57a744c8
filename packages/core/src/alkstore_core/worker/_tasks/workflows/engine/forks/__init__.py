"""Run the branches of `map`, `parallel` and `race`.

A *fork* is one call of these, and a *strand* is one of its branches. Unlike a branch that asyncio
starts, a strand reports what it is doing, so the scheduler knows when all of them wait.
"""
