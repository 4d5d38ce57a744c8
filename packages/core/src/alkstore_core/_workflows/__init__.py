"""Run the checkpoints of workflows, and resume the jobs that wait."""
