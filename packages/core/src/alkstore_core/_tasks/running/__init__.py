"""The API that a task function uses while its job runs."""
