"""`migrate` succeeds only with a current schema, and the checks report misspelt options."""

import json
import subprocess
import sys
from importlib import resources

import pytest
from psycopg.conninfo import conninfo_to_dict

from alkstore_postgres.migrations import head, scripts
from alkstore_sqlite._schema import REVISION

pytestmark = [pytest.mark.slow, pytest.mark.preloaded("django")]

DEPLOY = """
import io, json, sys

import django, pytest
from django.conf import settings
from django.core import checks
from django.core.management import CommandError, call_command
from django.db import connections

database = json.loads(sys.argv[1])
settings.configure(
    INSTALLED_APPS=["alkstore_core.django"],
    DATABASES={"default": database, "request": database},
    ALKSTORE={},
)
django.setup()
request = connections["request"].cursor()
call_command("migrate", "alkstore", "0001")

if request.db.vendor == "sqlite":
    from alkstore_sqlite import _schema

    _schema.REVISION += 1
    _schema.UPGRADES[_schema.REVISION] = ("CREATE TABLE upgraded (id)",)
    request.execute("BEGIN IMMEDIATE")
    proof, misspelt = "SELECT * FROM upgraded", "alkstore.W005"
else:
    from alkstore_postgres import _engine, _schema, migrations

    _schema.LOCK_TIMEOUT, _engine.OPEN_WAIT_S = 0.1, 0
    script = migrations.as_sql("alkstore", migrations.scripts())
    request.execute("DROP SCHEMA alkstore CASCADE")
    request.execute(script.partition("-- Running upgrade 0002 ->")[0] + "COMMIT")
    request.execute("BEGIN; SELECT FROM alkstore.__alkstore_jobs")
    proof = "SELECT 'alkstore.__alkstore_dead_jobs_unreported'::regclass"
    misspelt = "alkstore.E006"

with pytest.raises(CommandError, match="cannot migrate alkstore's tables.*locked"):
    call_command("migrate")
with pytest.raises(SystemExit, match="1"):
    call_command("migrate", "--check")
request.execute("COMMIT")
_schema.LOCK_TIMEOUT = 60
call_command("migrate")
call_command("migrate", "--check")
request.execute(proof)

# The application's own schema changes, which rebuild a table on SQLite, ignore the enqueue view.
from django.db import models

class Order(models.Model):
    class Meta:
        app_label = "shop"

field = models.IntegerField(default=1)
field.set_attributes_from_name("total")
with connections["default"].schema_editor() as editor:
    editor.create_model(Order)
    editor.add_field(Order, field)
call_command("flush", "--no-input")
call_command("makemigrations", "--check", "--dry-run")
call_command("inspectdb", stdout=(found := io.StringIO()))
assert "shop_order" in found.getvalue() and "__alkstore_enqueue" not in found.getvalue()
prefix = "" if request.db.vendor == "sqlite" else "alkstore."
request.execute(f"INSERT INTO {prefix}__alkstore_enqueue (task) VALUES ('t')")

keys = ["pool_sise", "LISTEN_URL", "pool_size", "pool_timeout", "sslcert", "app.pool_size"]
if request.db.vendor != "sqlite":
    keys += [name for (name,) in request.execute("SELECT name FROM pg_settings")]
settings.ALKSTORE["OPTIONS"] = dict.fromkeys(keys, 1)
hints = [each.hint for each in checks.run_checks() if each.id == misspelt]
assert ["Did you mean 'pool_size'?", "Did you mean 'listen_url'?"] == hints, hints
"""


@pytest.mark.parametrize("engine", ["sqlite", "postgres"])
def test_migrate_fails_while_a_transaction_blocks_the_upgrade(engine, request, tmp_path):
    """While an open transaction blocks the upgrade of alkstore's tables, Django's `migrate` and
    `migrate --check` fail. Both succeed once that transaction has ended.
    """
    if engine == "sqlite":
        backend, name, options = "sqlite3", "shop.db", {"timeout": 0.1}
    else:
        options = conninfo_to_dict(request.getfixturevalue("postgres_url"))
        backend, name = "postgresql", options.pop("dbname")
    database = {"ENGINE": f"django.db.backends.{backend}", "NAME": name, "OPTIONS": options}
    subprocess.run([sys.executable, "-c", DEPLOY, json.dumps(database)], cwd=tmp_path, check=True)


ROUTED = """
import django
from django.conf import settings
from django.core.management import call_command


class Router:
    def allow_migrate(self, db, app_label, **hints):
        return db == "default"


aliases = ("default", "jobs")
settings.configure(
    INSTALLED_APPS=["alkstore_core.django"],
    DATABASES={each: {"ENGINE": "django.db.backends.sqlite3", "NAME": each} for each in aliases},
    DATABASE_ROUTERS=[Router()],
    ALKSTORE={"DATABASE": "jobs"},
)
django.setup()
call_command("migrate", database="jobs")

from alkstore_sqlite import _forks

assert [0] == list(_forks._open.values())
"""


def test_migrate_closes_the_store_of_a_database_without_models(tmp_path):
    """A Django project keeps its jobs in a second database, and a database router allows no Django
    models there. Running `migrate` on that database opens alkstore's store to set up its tables.
    The store is closed again when the command returns.
    """
    subprocess.run([sys.executable, "-c", ROUTED], cwd=tmp_path, check=True)


def test_the_newest_revision_has_a_migration():
    """Each engine's newest schema revision has a Django migration, without which `migrate --check`
    would miss the upgrade.
    """
    names = [
        each.name for each in (resources.files("alkstore_core") / "django/migrations").iterdir()
    ]
    for revision in REVISION, int(head(scripts())):
        assert any(name.endswith(f"_schema_revision_{revision}.py") for name in names)
