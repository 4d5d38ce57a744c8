"""The stored form of task state, and its transitions."""
