"""The operations whose SQL differs on Postgres."""
