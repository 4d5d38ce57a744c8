"""Turn calls of tasks into stored jobs."""
