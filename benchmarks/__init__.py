"""Benchmarks for alkstore. See README.md in this directory."""
