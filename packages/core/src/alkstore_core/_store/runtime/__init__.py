"""The state and coordination behind an open store and its handles."""
