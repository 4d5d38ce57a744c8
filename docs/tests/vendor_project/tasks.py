"""The project's task."""

from alkstore_core.django import app


@app.task
def send(text: str) -> None:
    """Print a line in one write, because jobs run concurrently."""
    print(f"sent {text}\n", end="", flush=True)
