"""Branches of `map`, `parallel` and `race` that await anything, or have no checkpoint."""
