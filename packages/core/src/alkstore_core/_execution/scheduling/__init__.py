"""Enqueue the jobs of periodic tasks and saved schedules."""
