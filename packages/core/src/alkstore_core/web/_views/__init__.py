"""The request handlers of the status page."""
