"""The SQL of each engine operation, written once for all drivers."""
