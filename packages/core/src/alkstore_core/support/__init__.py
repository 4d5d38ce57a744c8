"""Leaves that import nothing of the store, the engine interface or the worker.

They are not public API. alkstore's other packages may use them, because they pin core exactly.
"""
