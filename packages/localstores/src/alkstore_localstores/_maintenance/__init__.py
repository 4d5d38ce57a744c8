"""Inspect and migrate stopped stores."""
