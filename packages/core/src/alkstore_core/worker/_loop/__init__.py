"""Claim, start and complete any job, and consume streams."""
