"""Settings for the database that the test describes in the environment."""

import json
import os

SECRET_KEY = "test"
TIME_ZONE = "UTC"
INSTALLED_APPS = ["alkstore_core.django", "shop"]
DEFAULT_AUTO_FIELD = "django.db.models.BigAutoField"
DATABASES = {"default": json.loads(os.environ["SHOP_DATABASE"])}
ALKSTORE = {"QUEUES": {"urgent": 2}, "KEEP_FINISHED": os.environ.get("SHOP_KEEP")}
BACKEND = "alkstore_core.django.AlkstoreBackend"
TASKS = {
    "default": {"BACKEND": BACKEND, "QUEUES": ["default", "mail"]},
    "retrying": {"BACKEND": BACKEND, "QUEUES": [], "OPTIONS": {"max_attempts": 2}},
}
