"""Scenarios in which an application talks to running workflows.

They share the workers, the faults and the history with the other scenarios. A *chain* is a job with
its successors, which all have the same key.

| Module | Role |
|---|---|
| `generating` | Generates one workflow, and the events |
| `changes` | Adds a deploy that renames or removes clean-ups, or shortens the loop |
| `program` | Interprets that workflow, and records what its runs do |
| `running` | Applies the events while it reads values and finds jobs, then finishes all jobs |
| `repeating` | Repeats the requests that have an idempotency key, and checks their answers |
| `checks` | Accounts for every message, signal, clean-up and successor |
| `check_cancels` | Checks when clean-ups start, and that a cancel ends its chain |
| `check_changes` | Checks the reports of leftover clean-ups and dropped messages |
| `planted` | Runs the simulator with a bug that it must catch |
"""
