"""Format command output for terminals and scripts."""
