"""A task's function, options, name and argument types."""
