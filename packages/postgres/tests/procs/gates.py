"""Let a test hold a worker's jobs and read its log, through files in the working directory."""

import json
import logging
import time
from pathlib import Path


def gate(scene: str, name: str) -> None:
    """Count a visit in the file `scene@name`, and wait until the file `name` exists."""
    with Path(f"{scene}@{name}").open("a") as visits:
        visits.write("x")
    while not Path(name).exists():
        time.sleep(0.1)


class _Json(logging.Formatter):
    def format(self, record):
        return json.dumps(vars(record) | {"message": record.getMessage()}, default=str)


def log_to(file):
    """Log to standard error, and to a file with a line of JSON for each record."""
    handler = logging.FileHandler(file)
    handler.setFormatter(_Json())
    logging.basicConfig(level=logging.INFO, handlers=[handler, logging.StreamHandler()])
