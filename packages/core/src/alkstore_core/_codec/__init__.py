"""Conversion between typed objects and JSON values. `structuring` is the entry point."""
