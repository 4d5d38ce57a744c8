"""Run properties in child processes and collect the results."""
