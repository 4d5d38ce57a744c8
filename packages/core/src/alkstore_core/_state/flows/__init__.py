"""The stored state of workflows and groups, whose jobs wait until a worker resumes them."""
