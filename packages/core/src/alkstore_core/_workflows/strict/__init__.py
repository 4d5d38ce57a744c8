"""The rules of checkpoints. A job that breaks one is held.

| Rule | Module |
|---|---|
| Await only checkpoints | `guard.py` |
| A branch is async, and reaches a checkpoint or calls `job.skip` | `branches.py` |
| A replay reaches the saved checkpoints, unless `job.changed` names them | `past.py` |
| It gives them the same work | `arguments.py`, `call_texts.py`, `captured.py`, `outlines.py` |
| It does not keep raising before it has reached them | `replays.py` |
| A signal has the type that its wait expects | `replays.py` |

`workflow.py` connects these to the engine. A replay must not repeat a database write; see
`writes.py`. `tasks.py` applies the rules to an `App.task`.
"""
