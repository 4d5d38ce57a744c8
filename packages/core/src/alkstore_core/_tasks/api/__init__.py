"""The objects with which an application declares and calls tasks."""
