"""Open and guard database files."""
