"""Report a process's workers and their statistics to the database."""
