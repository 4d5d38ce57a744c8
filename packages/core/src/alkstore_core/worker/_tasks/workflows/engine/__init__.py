"""Run a workflow's checkpoints: steps, waits, children and branches."""
