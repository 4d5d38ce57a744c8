"""Compile operations and execute them on a connection."""
