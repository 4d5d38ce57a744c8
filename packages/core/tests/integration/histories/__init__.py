"""Run random work in six processes, kill and freeze them, and check what they saw.

The processes use only the public API. Each logs a call before making it and after its answer, so a
call without an answer may or may not have taken effect. The checks compare the logged times with
each other and with deadlines, but never require a call to be fast. The database must share the
clock of this host, so each run on Postgres starts its own server.

| Module | Role |
|---|---|
| `run`, `__main__` | Run one seed and report on it, from a test or the command line |
| `databases` | Create the SQLite file or the Postgres server |
| `faults`, `processes` | Plan the kills, freezes and crashes, and apply them |
| `process`, `transactions` | One of the six processes, and its ways to begin a transaction |
| `writing`, `reading`, `leasing`, `scheduling`, `actor` | The workloads, and what they work with |
| `log`, `history` | Record the calls, and read them back |
| `ending` | Waits for the remaining work, and reads the final state |
| `checks`, `check_*` | Compare the history with the contract |
| `activity` | Counts each kind of work, so that an idle run cannot pass |
| `planted` | Removes a safeguard from alkstore, which a run must notice |
"""
