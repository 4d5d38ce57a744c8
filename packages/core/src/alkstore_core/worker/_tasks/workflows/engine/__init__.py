"""Run a workflow's checkpoints: steps, waits, children and branches.

Start with `workflow.py`. Wherever the decorators differ, the engine calls a method of `Rules`.
"""
