"""Run a workflow's checkpoints: steps, waits, children and branches.

Start with `workflow.py`. Its subclass in `strict/` adds the rules for the function's code.
These terms are used throughout:

* A *run* is one call of the task function. It first *replays* the checkpoints that earlier runs
  have saved. An attempt has several runs if the job is suspended in between.
* An *overlapping delivery* is another run of the same job at the same time, as can happen after a
  claim has expired.
* A *turn* is an outcome's position in the saved order of concurrent branches (`forks/replay.py`).
* A *deploy check* is a run that starts early because the code has changed (`../deploy_checks.py`).
"""
