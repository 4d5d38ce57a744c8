"""Settings. Each library keeps its defaults, and Django keeps its connection between requests."""

import os

from psycopg.conninfo import conninfo_to_dict

LIBRARY = os.environ["BENCH_LIBRARY"]
BROKER_URL = os.environ["BENCH_BROKER"]

_APPS = {"alkstore": ["alkstore_core.django"], "procrastinate": ["procrastinate.contrib.django"]}
# The models of `auth` make Django load its database backend at start-up, as in any real site.
_DJANGO = ["django.contrib.auth", "django.contrib.contenttypes"]
INSTALLED_APPS = [*_DJANGO, *_APPS.get(LIBRARY, []), "benchmarks.peers.django_site"]

_parameters = conninfo_to_dict(os.environ["BENCH_DATABASE"])
DATABASES = {
    "default": {
        "ENGINE": "django.db.backends.postgresql",
        "NAME": _parameters.pop("dbname"),
        **{key.upper(): _parameters.pop(key, "") for key in ("host", "port", "user", "password")},
        "OPTIONS": _parameters,
        "CONN_MAX_AGE": None,
    }
}
ALLOWED_HOSTS = ["127.0.0.1"]
ROOT_URLCONF = "benchmarks.peers.django_site.urls"
SECRET_KEY = "benchmark"

# Without DEBUG, Django would not print the exception of a failed request.
LOGGING = {
    "version": 1,
    "disable_existing_loggers": False,
    "handlers": {"stderr": {"class": "logging.StreamHandler"}},
    "loggers": {"django.request": {"handlers": ["stderr"]}},
}
