"""Keep a long-running process alive through outages, and stop it on a signal."""
