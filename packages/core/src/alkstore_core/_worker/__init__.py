"""Claim, start and complete any job."""
