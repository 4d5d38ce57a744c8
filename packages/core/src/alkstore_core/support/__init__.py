"""Leaves that import nothing of the store, the engine interface or the worker.

They are not public API. alkstore's other packages use them, so a patch release must keep them.
"""
