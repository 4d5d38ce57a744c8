"""The queue server, or owner: the only process that opens a state directory's queues.

Serving HTTP requires the `http` extra. `QueueOwner` itself does not.
"""
