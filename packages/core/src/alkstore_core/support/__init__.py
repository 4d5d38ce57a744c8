"""Code shared with alkstore's other packages, which pin core exactly. It is not public API."""
