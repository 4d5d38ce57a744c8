"""What a process needs to define and enqueue tasks. `alkstore_core` exports its API."""
