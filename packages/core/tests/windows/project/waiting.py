"""Wait for a job that no worker runs."""

# ruff: noqa: D103, T201
from shop import app


@app.task(name="never", keep_result=60)
def never() -> None: ...


ref = never.enqueue_sync()
try:
    print("waiting")
    ref.result_sync()
except KeyboardInterrupt:
    print("interrupted")
