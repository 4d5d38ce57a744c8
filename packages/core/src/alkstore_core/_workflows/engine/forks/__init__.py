"""Run the branches of `map`, `parallel` and `race`.

A *fork* is one call of these methods, and a `ForkBranch` runs one of its functions.
"""
