"""Support for older engines and schemas. Shared with alkstore's own packages, but not public."""
