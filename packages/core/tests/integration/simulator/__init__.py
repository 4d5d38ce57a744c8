"""Generate applications and events from a seed, run them on real workers, and check the promises.

| Module | Role |
|---|---|
| `scenarios`, `branching`, `bursts`, `programs` | Generate a scenario, which is plain data |
| `source` | Writes the scenario's tasks as Python modules |
| `probe` | What those tasks call: the outside world, which records what it sees |
| `history`, `facts` | What happened, and which jobs a fault has touched |
| `simulation`, `world`, `process` | Run one scenario, on workers and a client |
| `events`, `faults`, `searches`, `serverless`, `ending` | Apply the events, then finish all jobs |
| `sql_view` | Stores a job as an `INSERT` into the enqueue view does |
| `loop`, `threads`, `determinism` | Virtual time, and an order of execution that a seed fixes |
| `engine`, `databases` | Inject faults between a worker and a real engine |
| `failovers`, `epochs` | Restart the database, lose its last commits, and rewind the history |
| `planted_failovers` | Plants bugs in the handling of lost commits, which a seed must catch |
| `model`, `workflow`, `check_*` | Compare the history with the guides' promises |
| `episodes` | Adds `at_most_once`, cancels, second tries and executor calls to a scenario |
| `planted_attempts` | Plants bugs in those, and in the finality of `save_offset_tx` |
| `replacing` | Generates, runs and checks the scenarios for `replace=True` |
| `strictness` | Makes a scenario's workflows follow the rules, and chooses their decorator |
| `holds` | Generates, runs and checks deploys that change such a workflow or break its rules |
| `conversations` | The same for messages, published values, clean-ups and successors |
| `consumers` | The same for stream consumers and their operator |
| `shrinking` | Reduces a failing scenario |
| `mutants` | Measures how many planted bugs the simulator catches |
"""
