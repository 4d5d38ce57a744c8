"""Assemble an application from its tasks and handlers, and run it."""
