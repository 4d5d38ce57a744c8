"""The queue and its wire protocol."""
