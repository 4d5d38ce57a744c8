"""Consume streams and save offsets."""
