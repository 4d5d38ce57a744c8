"""Run an App in worker processes, and restart, recycle and monitor them."""
