"""The rules of `App.task`, which replay any program, partly by inferring what it has done.

This package is frozen: bugs with an exact fix are fixed, but no new inference is added. A *branch*
here is an asyncio task, except in `forks/`. A *busy* branch awaits something that is neither a
checkpoint nor another task.
"""
