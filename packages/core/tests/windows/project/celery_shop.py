"""A Celery application."""

# ruff: noqa: D103, T201
import os

from celery import Celery

import alkstore_celery  # noqa: F401 - registers the URL schemes.

url = f"alkstore+{os.environ['ALKSTORE_URL']}"
app = Celery("shop", broker=url, backend=url)


@app.task(name="add")
def add(a, b):
    return a + b


if __name__ == "__main__":
    print("result", (add.s(1, 2) | add.s(4)).delay().get(timeout=300))
