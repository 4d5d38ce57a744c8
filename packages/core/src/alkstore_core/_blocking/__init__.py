"""Run asynchronous calls for synchronous callers, on a background event loop."""
