"""Compare alkstore with other job queues: `make bench-peers`."""
