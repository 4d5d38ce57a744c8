"""Scenarios in which deploys change an `App.workflow`, or make it break its rules.

The other checks assume that no job is held and that the code has two versions, so these scenarios
have their own programs and checks. They share the workers, the faults and the history.

| Module | Role |
|---|---|
| `releases` | Generates the versions of one workflow, and the events |
| `code`, `tracer` | Write a version as Python, and record what each of its runs does |
| `running` | Applies the events, then corrects the code and finishes all jobs |
| `rules` | Works out from the recorded runs which of them break a rule |
| `checks` | Compares the holds with that |
"""
