"""Decide whether a claimed job may start."""
