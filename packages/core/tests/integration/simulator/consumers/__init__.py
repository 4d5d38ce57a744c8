"""Run stream consumers under faults, while an operator pauses, skips, moves and trims.

| Module | Role |
|---|---|
| `generating` | Generates a scenario |
| `running` | Declares its consumers, applies its events, and records what each consumer did |
| `checks` | Compares that record with the stream |
| `planted` | Checks that planted bugs fail a seed |
"""
