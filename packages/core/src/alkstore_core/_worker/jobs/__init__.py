"""Claim jobs, run their handlers and record the outcomes."""
