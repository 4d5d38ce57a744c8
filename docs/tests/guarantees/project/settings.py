"""Django's settings, from the options that the scene has saved in the working directory."""

import json
from pathlib import Path
from urllib.parse import urlsplit

SCENE = json.loads(Path("scene.json").read_text(encoding="utf-8"))
TASK_OPTIONS = {"visibility_timeout": SCENE["claim"], "timeout": SCENE["timeout"], "backoff": 1}

SECRET_KEY = "unused"
INSTALLED_APPS = ["alkstore_core.django"]
ALKSTORE = {
    "CONCURRENCY": 100,
    "GRACE": 1,
    "KEEP_FINISHED": "1h",
    "IMPORTS": ["guarantees.project.worker"],
    "LIFESPAN": "guarantees.project.worker.lifespan",
}

_url = urlsplit(SCENE["url"])
if SCENE["engine"] == "sqlite":
    _database = {
        "ENGINE": "django.db.backends.sqlite3",
        "NAME": _url.path[1:],
        "OPTIONS": {"transaction_mode": "IMMEDIATE", "timeout": 60},
    }
else:
    _database = {
        "ENGINE": "django.db.backends.postgresql",
        "NAME": _url.path[1:],
        "USER": _url.username,
        "PASSWORD": _url.password,
        "HOST": _url.hostname,
        "PORT": _url.port,
    }
    ALKSTORE["OPTIONS"] = {"pool_size": 5}
DATABASES = {"default": _database}

TASKS = {
    alias: {"BACKEND": "alkstore_core.django.AlkstoreBackend", "OPTIONS": TASK_OPTIONS | options}
    for alias, options in {
        "default": {},
        "one_attempt": {"max_attempts": 1},
        "at_most_once": {"at_most_once": True},
    }.items()
}
