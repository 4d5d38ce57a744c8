"""Typed tasks, built on `Worker` and on the records of contract 0.2."""
