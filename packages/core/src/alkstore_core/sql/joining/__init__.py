"""The machinery behind `SqlStore.join`."""
