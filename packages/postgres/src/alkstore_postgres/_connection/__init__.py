"""Connect to Postgres and execute operations."""
