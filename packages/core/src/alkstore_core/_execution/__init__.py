"""Admit, run and schedule the jobs of tasks."""
