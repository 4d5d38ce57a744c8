"""A Django project that uses every setting of the latest release, and prints their effects as JSON.

    python django_settings_project.py DIRECTORY

It also lists the loggers, because some modules can only be imported in a project.
"""

import contextlib
import importlib
import io
import json
import logging
import pkgutil
import sys
from pathlib import Path

import django
from asgiref.sync import sync_to_async
from django.conf import settings
from django.core.management import call_command
from django.db import connection
from django.test import Client, override_settings
from django.urls import include, path, reverse

DIRECTORY = Path(sys.argv[1])
ALKSTORE = {
    "DATABASE": "jobs",
    "SHARDS": ["eu"],
    "OPTIONS": {"timeout": 40, "pool_size": 4},
    "IMPORTS": ["shop_tasks"],
    "CONCURRENCY": 3,
    "QUEUES": {"mail": 2},
    "TIMEOUT": 50,
    "GRACE": 5,
    "MIDDLEWARES": ["__main__.middleware"],
    "TIME_ZONE": "Europe/Berlin",
    "LIFESPAN": "__main__.lifespan",
    "AROUND": ["__main__.around"],
    "ON_ENQUEUE": ["__main__.on_enqueue"],
    "ON_DEAD": "__main__.alert",
    "PREFETCH": False,
    "KEEP_FINISHED": "7d",
    "EAGER": False,
    "TENANT_ATTRIBUTES": ["organization"],
    "KEEP_LOGS": True,
}
TASK_OPTIONS = {
    "max_attempts": 2,
    "at_most_once": False,
    "backoff": 1,
    "max_backoff": 9,
    "retry_on": (OSError,),
    "timeout": 9,
    "visibility_timeout": 9,
    "keep_result": 9,
    "keep_dead": 9,
    "concurrency": 1,
    "global_concurrency": 1,
    "rate_limit": "1/s",
}
HAS_TASKS = django.VERSION >= (6,) or importlib.util.find_spec("django_tasks") is not None
CONTRIB = ("admin.apps.SimpleAdminConfig", "auth", "contenttypes", "sessions")
settings.configure(
    SECRET_KEY="secret",
    ALLOWED_HOSTS=["testserver"],
    ROOT_URLCONF="__main__",
    INSTALLED_APPS=["alkstore_core.django", *(f"django.contrib.{name}" for name in CONTRIB)],
    MIDDLEWARE=[
        "django.contrib.sessions.middleware.SessionMiddleware",
        "django.contrib.auth.middleware.AuthenticationMiddleware",
    ],
    DATABASES={
        alias: {"ENGINE": "django.db.backends.sqlite3", "NAME": DIRECTORY / f"{alias}.db"}
        for alias in ("default", "jobs", "eu")
    },
    ALKSTORE=ALKSTORE,
    TASKS={"default": {"BACKEND": "alkstore_core.django.AlkstoreBackend", "OPTIONS": TASK_OPTIONS}}
    if HAS_TASKS
    else {},
)
(DIRECTORY / "shop_tasks.py").touch()
sys.path.append(str(DIRECTORY))
django.setup()

from django.contrib import admin  # noqa: E402 - needs the settings.
from django.contrib.auth.models import Permission, User  # noqa: E402

from alkstore_core import open_store  # noqa: E402
from alkstore_core.django import app  # noqa: E402
from alkstore_core.sync import SyncStore  # noqa: E402
from alkstore_core.worker import DeadJob, Fail, current_job  # noqa: E402

urlpatterns = [
    path("admin/jobs/", include("alkstore_core.django.urls")),
    path("admin/", admin.site.urls),
]
seen = set()
logger = logging.getLogger("shop")


async def middleware(_job, call_next):
    """Note that `MIDDLEWARES` is used."""
    seen.add("middleware")
    return await call_next()


@contextlib.asynccontextmanager
async def lifespan(_store):
    """Note that `LIFESPAN` is used."""
    seen.add("lifespan")
    yield


def around(job):
    """Note that `AROUND` and `ON_ENQUEUE` are used."""
    seen.add(f"around for {job.headers['tenant']}")
    return contextlib.nullcontext()


def on_enqueue(_task, headers):
    """Add the header that `around` reads."""
    headers["tenant"] = "acme"


@app.task(name="alert")
def alert(dead: DeadJob) -> None:
    """Note that `ON_DEAD` is used."""
    seen.add(f"alert for {dead.task}")


@app.task(name="decline")
def decline() -> None:
    """Note where the job runs, and fail."""
    seen.add(f"{current_job().job.queue} in {current_job().shard}")
    logger.warning("declining")
    raise Fail("declined")


def note_tenant() -> None:
    """Note that `TENANT_ATTRIBUTES` is used, because a step has a connection of its own."""
    seen.add(f"step for {getattr(connection, 'organization', None)}")


@app.task(name="steps")
async def steps() -> None:
    """Run a step in a thread."""
    await sync_to_async(setattr)(connection, "organization", "acme")
    await current_job().step("tenant", note_tenant)


def effects():
    """Run a job, and return what shows that the settings are used."""
    call_command("migrate", verbosity=0)
    ref = decline.using(queue="mail", shard="eu").enqueue_sync()
    call_command("alkstore", "--shard", "eu", "status", "--json", stdout=(out := io.StringIO()))
    seen.update(f"status lists {q['name']}" for q in json.loads(out.getvalue())["named_queues"])
    steps.enqueue_sync()
    call_command("alkstore", "worker", "--burst")
    call_command("alkstore", "--shard", "eu", "logs", ref.id, stdout=(out := io.StringIO()))
    seen.add(f"logged {'declining' in out.getvalue()}")
    seen.add(f"imported {'shop_tasks' in sys.modules}")
    decline.bind().schedule_sync("nightly", cron="0 3 * * *")
    seen.update(f"cron in {each.timezone}" for each in app.schedules_sync())
    decline.enqueue_sync()
    with SyncStore(open_store(f"sqlite:///{DIRECTORY}/jobs.db")) as store:
        seen.add(f"{len(store.queue('decline').jobs())} job in the alias")
    search = ["search", "--state=succeeded", "--task=alert", "--count"]
    call_command("alkstore", "--shard", "eu", *search, stdout=(out := io.StringIO()))
    seen.add(f"kept {out.getvalue().strip()}")
    with override_settings(ALKSTORE=ALKSTORE | {"EAGER": True}), contextlib.suppress(Fail):
        decline.using(queue="mail").enqueue_sync()
    if HAS_TASKS:
        backend = pkgutil.resolve_name("alkstore_core.django:AlkstoreBackend")
        assert not list(backend("default", settings.TASKS["default"]).check())
    return sorted(seen)


def routes():
    """Return the address and status of each page for a user with the view permission."""
    user, client = User.objects.create(username="ada", is_staff=True), Client()
    permissions = Permission.objects.filter(content_type__app_label="alkstore")
    user.user_permissions.add(permissions.get(codename="view_job"))
    client.force_login(user)
    urls = [
        reverse(f"alkstore:{name}", kwargs=arguments | shard)
        for name, arguments in (("overview", {}), ("page", {"page": "tasks"}))
        for shard in ({}, {"shard": "eu"})
    ]
    found = [f"{url} {client.get(url).status_code}" for url in urls]
    return found + sorted(f"permission {each.codename}" for each in permissions)


def loggers():
    """Import every module, and return the names of the loggers that exist then."""
    for name in ("celery", "core", "localstores", "postgres", "sqlite"):
        package = importlib.import_module(f"alkstore_{name}")
        for module in pkgutil.walk_packages(package.__path__, f"{package.__name__}."):
            # Skip the test harnesses, which are slow to import, and modules that lack an extra.
            if not module.name.endswith((".contract", ".__main__")):
                with contextlib.suppress(ImportError):
                    importlib.import_module(module.name)
    found = logging.root.manager.loggerDict.items()
    return sorted(n for n, v in found if n.startswith("alkstore") and isinstance(v, logging.Logger))


facts = {"keys": list(ALKSTORE), "task options": list(TASK_OPTIONS)}
facts |= {"effects": effects(), "routes": routes(), "loggers": loggers()}
app.close_sync()
sys.stdout.write(json.dumps(facts))
