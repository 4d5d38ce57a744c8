"""Send and receive wakes."""
