"""Call a task's function for one attempt."""
