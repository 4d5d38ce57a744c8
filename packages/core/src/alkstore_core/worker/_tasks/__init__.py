"""Run tasks and workflows on the worker loop."""
