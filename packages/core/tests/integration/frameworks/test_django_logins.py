"""The store's connections take their login from a Django backend that fetches tokens."""

import json
import os
import subprocess
import sys
import time
from urllib.parse import parse_qsl, urlsplit

import pytest
from pgbouncer import PgBouncer, program
from test_connection_tls import self_signed

pytestmark = [pytest.mark.slow, pytest.mark.preloaded("django")]

BACKEND = """
import asyncio, importlib, json, os
from pathlib import Path

base = importlib.import_module(os.environ.get("BASE", "django.db.backends.postgresql.base"))

class DatabaseWrapper(base.DatabaseWrapper):
    def get_connection_params(self):
        assert asyncio._get_running_loop() is None
        login = json.loads(Path("login.json").read_text())
        if self.settings_dict["OPTIONS"].get("write_settings"):
            self.settings_dict["PASSWORD"] = login["password"]
        given = {**super().get_connection_params(), **login}
        own = ("use_iam_auth", "write_settings", "search_path", "sslcert")
        return {key: value for key, value in given.items() if key not in own}
"""
PROXY = """
from django.db.backends.postgresql import base

class DatabaseWrapper:
    def __init__(self, *arguments):
        self._wrapped = base.DatabaseWrapper(*arguments)

    def __getattr__(self, name):
        return getattr(self._wrapped, name)
"""
TASKS = """
from pathlib import Path
from alkstore_core.django import app

@app.task(name="touch")
def touch(name: str) -> None:
    Path(name).touch()
"""
# For each line of its input, this prints the roles of a transaction's and the listener's sessions.
ROLES = """
import asyncio, sys, django
from sqlalchemy import text

django.setup()
from alkstore_core import DatabaseError
from alkstore_core.django import app

async def roles(store):
    listener = await store._runtime.engine._connect_unpooled()
    try:
        async with store.transaction() as tx:
            pooled = await tx.connection.scalar(text("SELECT session_user"))
        return {pooled, await listener.fetchval("SELECT session_user")}
    finally:
        await listener.close()

async def main():
    try:
        async with app.async_store.open() as store:
            print("open", flush=True)
            while await asyncio.to_thread(sys.stdin.readline):
                print(*await roles(store), flush=True)
    except DatabaseError as error:
        print(str(error).replace("\\n", " "), flush=True)

asyncio.run(main())
"""


class Project:
    """A Django project whose backend reads its login from a file."""

    def __init__(self, home, roles):
        self.home, self.roles, self.children = home, roles, []
        self.env = os.environ | {"DJANGO_SETTINGS_MODULE": "settings"}
        (home / "tokens").mkdir()
        for name, text in {"__init__": "", "base": BACKEND, "tasks": TASKS}.items():
            (home / "tokens" / f"{name}.py").write_text(text)
        self.supply(password="one")

    def supply(self, **login):
        """Set the parameters that the backend replaces."""
        (self.home / "login.json").write_text(json.dumps(login))

    def configure(self, options=None, more="", **database):
        """Write the settings. They name the first role, and have no password unless given."""
        address = {"HOST": "127.0.0.1", "PORT": self.roles.port, "NAME": self.roles.database}
        database = {"ENGINE": "tokens", "USER": self.roles.first, **address, **database}
        (self.home / "settings.py").write_text(
            f"INSTALLED_APPS = ['alkstore_core.django', 'tokens']\n"
            f"DATABASES = {{'default': {database!r}}}\n"
            f"ALKSTORE = {{'OPTIONS': {options or {}!r}}}\n{more}"
        )

    def start(self, *arguments):
        """Start Python in the project."""
        pipes = {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE, "text": True}
        child = subprocess.Popen([sys.executable, *arguments], cwd=self.home, env=self.env, **pipes)
        self.children.append(child)
        return child

    def run(self, code):
        """Run code after Django's set-up, and return its output."""
        child = self.start("-c", f"import django; django.setup()\n{code}")
        output, _ = child.communicate()
        assert 0 == child.returncode
        return output.strip()

    def open(self):
        """Open the store in a process, and return "open" or the error."""
        return self.start("-c", ROLES).stdout.readline().strip()

    def role(self):
        """Return the role of that process's connections."""
        child = self.children[-1]
        print(file=child.stdin, flush=True)
        return child.stdout.readline().strip()

    def rotate(self, password):
        """Give the first role and the backend a new password, and end the role's sessions."""
        self.supply(password=password)
        self.roles.rotate(self.roles.first, password)


@pytest.fixture
def project(tmp_path, roles):
    """A project that still needs `configure`."""
    project = Project(tmp_path, roles)
    yield project
    for child in project.children:
        with child:
            child.terminate()


@pytest.mark.parametrize(
    "way", ["no_password", "first_token", "private_option", "listen_url", "no_user", "postgis"]
)
def test_the_pool_and_the_listener_follow_a_rotation(project, roles, way):
    """The password changes and all sessions end. Both kinds of connection get the new one."""
    listen_url = f"postgresql://{roles.first}@127.0.0.1:{roles.port}/{roles.database}"
    settings = {
        "first_token": {"PASSWORD": "one"},
        "private_option": {"PASSWORD": "one", "OPTIONS": {"use_iam_auth": True}},
        "listen_url": {"options": {"listen_url": listen_url}},
        "no_user": {"USER": ""},
    }
    if way == "postgis":
        if os.environ.get("ALKSTORE_TEST_GDAL") == "off":
            pytest.skip("GDAL: to include it, run .ci/tools require")
        project.env["BASE"] = "django.contrib.gis.db.backends.postgis.base"
    project.configure(**settings.get(way, {}))
    project.supply(user=roles.first, password="one")
    assert ("open", roles.first) == (project.open(), project.role())
    project.supply(user=roles.first, password="two /?&=+%")
    roles.rotate(roles.first, "two /?&=+%")
    assert roles.first == project.role()


def test_the_store_has_the_backends_role(project, roles):
    """The login in the settings works too, but Django does not use it."""
    project.configure(PASSWORD="one")
    project.supply(user=roles.second, password="one")
    assert ("open", roles.second) == (project.open(), project.role())


@pytest.mark.parametrize("has_own_login", [False, True])
def test_the_store_is_in_the_backends_database(project, roles, has_own_login):
    """The settings have placeholders. A login in `ALKSTORE` replaces only the backend's login."""
    options = {"user": roles.second, "password": "one"} if has_own_login else {}
    project.configure(options, NAME="placeholder", HOST=str(project.home))
    project.supply(dbname=roles.database, host="127.0.0.1", password="one")
    assert ("open", options.get("user", roles.first)) == (project.open(), project.role())


def test_a_listen_url_does_not_inherit_plain_text(project):
    """The main URL may lead to a local pooler, while `PGSSLMODE` protects the `listen_url`."""
    project.configure(LISTEN_URL, USER="u", OPTIONS={"sslmode": "disable"})
    url = json.loads(project.run(LOGIN))
    assert {"user": "u", "password": "one"} == dict(parse_qsl(urlsplit(url).query))


def test_a_listen_url_keeps_its_own_login(project, roles):
    """A `listen_url` with a password or another role does not get the backend's login."""
    project.configure({"listen_url": roles.url(user=roles.second)})
    project.env["PGPASSWORD"] = "one"
    assert "open" == project.open()
    assert {roles.first, roles.second} == set(project.role().split())


@pytest.mark.parametrize("way", ["own_login", "own_address"])
def test_a_token_goes_only_where_django_sends_it(project, roles, way):
    """If `ALKSTORE` chooses another address or login, the token is not used."""
    options = {"own_login": {"user": roles.first}, "own_address": {"port": roles.port}}
    project.configure(options.get(way))
    assert "password authentication failed" in project.open()


def test_a_failing_backend_fails_the_store(project, roles):
    """The settings' login would work, but is used only if `ALKSTORE` names the database."""
    project.configure(PASSWORD="one")
    (project.home / "login.json").unlink()
    assert "get_connection_params() raised FileNotFoundError" in project.open()
    project.configure({"dbname": roles.database}, PASSWORD="one")
    assert ("open", roles.first) == (project.open(), project.role())


LISTEN_URL = {"listen_url": "postgres://u@h/d"}
LOGIN = """
import json
from django.conf import settings
from alkstore_core.django import app
from alkstore_core.support.logins import LOGINS, login_key

main = app._source.configured
url = settings.ALKSTORE["OPTIONS"].get("listen_url", main)
source = LOGINS.get(login_key(url))
print(json.dumps(source and str(source(url))))
assert "token" != settings.DATABASES["default"]["PASSWORD"], "the backend has changed the settings"
"""


@pytest.mark.parametrize(
    ("settings", "expected"),
    [
        pytest.param({"ENGINE": "django.db.backends.postgresql"}, None, id="stock_backend"),
        pytest.param({"options": {"listen_url": "postgres://u:own@h/d"}}, None, id="own_password"),
        pytest.param({"options": {"listen_url": "postgres://u:p[x]@h/d"}}, None, id="bracket"),
        pytest.param({"options": {"listen_url": "postgres://u:12#x@h/d"}}, None, id="hash"),
        pytest.param({"OPTIONS": {"write_settings": True}}, ("/d?", {}), id="new_password"),
        pytest.param(
            {"OPTIONS": {"search_path": "live", "sslcert": "c.pem", "use_iam_auth": True}},
            ("/d?", {"search_path": "live", "sslcert": "c.pem"}),
            id="removed_options",
        ),
        pytest.param({"PASSWORD": "token"}, ("/d?", {}), id="same_password"),
        pytest.param(
            {"options": {"sslmode": "verify-full"}},
            ("/d?", {"sslmode": "verify-full"}),
            id="chosen_tls",
        ),
        pytest.param({"OPTIONS": {"assume_role": "owner"}}, ("/d?", {"role": "owner"}), id="role"),
        pytest.param(
            {"options": {"listen_url": "postgres://u@h/d?sslmode=verify-ca"}},
            ("h/d?", {"sslmode": "verify-ca"}),
            id="listen_url",
        ),
        pytest.param(
            {"PASSWORD": "token", "OPTIONS": {"sslmode": "require"}, "options": LISTEN_URL},
            ("h/d?", {}),
            id="listen_url_of_an_unchanged_login",
        ),
        pytest.param(
            {"OPTIONS": {"sslmode": "require"}, "options": LISTEN_URL},
            ("h/d?", {}),
            id="listen_url_gets_tls_with_the_token",
        ),
        pytest.param(
            {"options": {"sslrootcert": "ca.pem", **LISTEN_URL}},
            ("h/d?", {"sslrootcert": "ca.pem"}),
            id="listen_url_gets_the_main_urls_tls",
        ),
        pytest.param(
            {"OPTIONS": {"sslmode": "allow"}, "options": {"sslmode": "verify-ca", **LISTEN_URL}},
            ("h/d?", {"sslmode": "verify-ca"}),
            id="listen_url_gets_the_chosen_tls",
        ),
    ],
)
def test_the_backend_replaces_only_what_the_project_has_not_chosen(project, settings, expected):
    """The table gives the new URL's address and its further parameters."""
    project.configure(NAME="d", USER="u", HOST="", PORT="", **settings)
    project.supply(password="token", sslmode="require")
    code = LOGIN.partition("assert")[0] if "PASSWORD" in settings else LOGIN
    if (login := json.loads(project.run(code))) is not None:
        address, mark, query = login.partition("://")[2].partition("?")
        usual = {"user": "u", "password": "token", "sslmode": "require"}
        login = (address + mark, dict(parse_qsl(query)))
        login[1].pop("client_encoding", None)  # Django adds it, and the store ignores it.
        expected = (expected[0], usual | expected[1])
    assert expected == login


def test_a_backend_may_be_a_proxy(project):
    """Its class has no `get_connection_params`, so the store uses the login in the settings."""
    project.configure(PASSWORD="one")
    (project.home / "tokens" / "base.py").write_text(PROXY)
    assert "open" == project.open()


def test_tokens_in_the_settings_open_no_further_stores(project):
    """A backend writes each token to `settings_dict`, and the App keeps its one store."""
    project.configure(OPTIONS={"write_settings": True})
    code = """
from django.db import connection
from alkstore_core.django import app
first = app.store
connection.ensure_connection()
print(connection.settings_dict["PASSWORD"], app.store is first)
"""
    assert "one True" == project.run(code)


@pytest.mark.parametrize("is_trusted", [True, False])
def test_the_backends_tls_options_apply(project, roles, is_trusted):
    """The backend demands verification. A server that fails it gets no unverified login."""
    program()  # Skip first: a machine without PgBouncer may lack openssl too.
    for name in "server", "other":
        (project.home / name).mkdir()
        self_signed(project.home / name)
    tls = {
        "client_tls_sslmode": "require",
        "client_tls_key_file": "key.pem",
        "client_tls_cert_file": "cert.pem",
    }
    files = {path.name: path.read_bytes() for path in (project.home / "server").iterdir()}
    with PgBouncer(roles.admin_url, tls, files) as pooler:
        project.configure(USER="postgres", HOST="localhost", PORT=urlsplit(pooler.url).port)
        trusted = "server/cert.pem" if is_trusted else "other/cert.pem"
        project.supply(password="one", sslmode="verify-full", sslrootcert=trusted)
        answer = project.open()
        project.children[-1].communicate()
    assert answer.startswith("open" if is_trusted else "cannot")
    assert is_trusted != ("certificate verify failed" in answer)


def test_a_workers_child_processes_follow_a_rotation(project):
    """Each process has another name and stale token. Jobs run before and after a change."""
    more = """
own = __import__("uuid").uuid4().hex
DATABASES["default"] |= {"PASSWORD": own, "OPTIONS": {"application_name": own}}
"""
    project.configure(more=more)
    assert 0 == project.start("-m", "django", "migrate", "-v0").wait()
    worker = project.start("-m", "django", "alkstore", "worker", "--processes", "2")
    for name in "before", "after":
        project.run(f"from tokens.tasks import touch; touch.enqueue_sync({name!r})")
        while not (project.home / name).exists():
            assert worker.poll() is None
            time.sleep(0.05)
        project.rotate(name)
