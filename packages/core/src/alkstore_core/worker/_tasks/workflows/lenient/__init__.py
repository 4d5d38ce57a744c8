"""What only `App.task` needs to replay any program, partly by inference.

This package is frozen. It gets exact repairs, but no new inference.
"""
