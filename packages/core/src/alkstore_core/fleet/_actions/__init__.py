"""The changes that an operator can make to jobs and consumers."""
