"""Follow, cancel and signal a job after it was enqueued."""
