"""A call that joins a transaction needs only that transaction's connection, even the first one.

The pooler has one server connection for each database, so a second one would never come.
"""

import asyncio
import contextlib
import os
import secrets
import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor
from urllib.parse import urlsplit

import psycopg
import pytest
from join_clients import KINDS, connect, done
from old_schemas import old_postgres
from pgbouncer import PgBouncer
from server import sqlalchemy_url
from sqlalchemy.ext.asyncio import create_async_engine

from alkstore_core import App, Closed, DatabaseError, InvalidArgument, QueueOpts, open_store
from alkstore_core.sync import SyncStore
from alkstore_postgres import PostgresOpts, PostgresStore
from alkstore_postgres._connection import second_connection
from alkstore_postgres.migrations import REVISION_TABLE, VERSION_TABLE

pytestmark = pytest.mark.slow

ONE_CONNECTION = {"default_pool_size": "1", "query_wait_timeout": "60", "server_login_retry": "0"}
POSTGRES_KINDS = [kind for kind in KINDS if "sqlite" not in kind and "django" not in kind]


@pytest.fixture
def has_tables():
    """Start with alkstore's tables."""
    return True


@pytest.fixture(scope="module")
def pooler(server_url):
    """A pooler with one server connection for each database."""
    with PgBouncer(server_url, ONE_CONNECTION) as pooler:
        yield pooler


def through(pooler, url):
    """Return the URL of a database through a pooler."""
    return urlsplit(pooler.url)._replace(path=urlsplit(url).path).geturl()


@pytest.fixture
def pooled(pooler, postgres_url):
    """The URL of a database with alkstore's tables, through the pooler."""
    return through(pooler, postgres_url)


@pytest.fixture
def empty_url(databases):
    """The URL of a database without alkstore's tables."""
    with databases.empty() as url:
        yield url


@pytest.fixture
def short_wait(monkeypatch):
    """Make callers give up on a second connection sooner."""
    monkeypatch.setattr(second_connection, "WAIT_SECONDS", 0.3)


@pytest.fixture
def make_app():
    """Build an App with the task `mail`, and return both."""
    apps = []

    def make(store, **options):
        apps.append(app := App(store, **options))

        @app.task(name="mail", priority=7)
        def mail() -> None: ...

        return app, mail

    yield make
    for app in apps:
        app.close_sync()


@contextlib.contextmanager
def transaction(url, *statements):
    """Provide a connection whose transaction holds a server connection."""
    with psycopg.connect(url, prepare_threshold=None) as db:
        for statement in statements or ["SELECT 1"]:
            db.execute(statement)
        yield db


def query(url, sql):
    """Run a statement, and return its first column."""
    with psycopg.connect(url) as db:
        cursor = db.execute(sql)
        return [row[0] for row in cursor] if cursor.description else None


def queues(url):
    """Return the queue of each stored job."""
    return query(url, "SELECT queue FROM alkstore.__alkstore_jobs ORDER BY id")


def publish_options(make_app, url):
    """Run a worker of the task `mail` once, so that `send` can read the task's options."""
    asyncio.run(make_app(url)[0].run(burst=True, signals=False))


@pytest.mark.parametrize("kind", POSTGRES_KINDS)
async def test_first_call_needs_one_connection_with_every_driver(
    kind, pooled, postgres_url, make_app
):
    """An application's transaction holds PgBouncer's only server connection. With each Postgres
    driver, a new App's very first call, such as `enqueue` or `send`, succeeds in that transaction.
    """
    async with connect(kind, pooled) as client, client.transaction():
        await client.execute("SELECT 1")
        tx = client.subject
        await make_app(pooled)[1].using(tx=tx).enqueue()
        await make_app(pooled)[0].send("remote", tx=tx)
        store = make_app(pooled)[0].store
        queue = store.queue("raw", QueueOpts(max_attempts=9)).wrapped
        await done(store.join(tx).enqueue_tx(queue, 1))
    assert queues(postgres_url) == ["mail", "remote", "raw"]


@pytest.mark.parametrize("level", ["READ COMMITTED", "REPEATABLE READ", "SERIALIZABLE"])
def test_each_sync_call_needs_one_connection_at_any_isolation_level(
    level, pooled, postgres_url, make_app
):
    """An application's transaction holds PgBouncer's only server connection. An App that has never
    connected makes a call such as `send` or `schedule` in that transaction. The call succeeds at
    every isolation level.
    """
    publish_options(make_app, postgres_url)
    sender = App(pooled)
    with contextlib.closing(psycopg.connect(pooled, prepare_threshold=None)) as db:
        db.execute(f"SET TRANSACTION ISOLATION LEVEL {level}")
        sent = sender.send_sync("mail", tx=db, unique_key="a")
        assert make_app(pooled)[0].ref(sent.id).signal_sync("go", tx=db)
        make_app(pooled)[1].bind().schedule_sync("daily", cron="@daily", tx=db)
        app, mail = make_app(pooled)
        app.enqueue_many_sync([mail.using(group="g").bind()], tx=db)
        db.commit()
    assert [schedule.name for schedule in sender.schedules_sync()] == ["daily"]
    sender.close_sync()
    assert query(postgres_url, "SELECT priority FROM alkstore.__alkstore_jobs") == [7, 7]


def test_app_does_not_connect_for_calls_in_a_transaction(postgres_url, make_app):
    """An App enqueues jobs in an application's Postgres transactions, and opens no connection of
    its own to do so. It opens one only when it is later asked for a job's status outside a
    transaction.
    """
    app, mail = make_app(postgres_url)
    own = "SELECT pid FROM pg_stat_activity WHERE application_name = 'alkstore'"
    own += " AND datname = current_database()"
    with transaction(postgres_url) as db:
        ref = mail.using(tx=db).enqueue_sync()
        app.send_sync("remote", tx=db)
    assert query(postgres_url, own) == []
    assert ref.status_sync().state == "pending"
    assert len(query(postgres_url, own)) == 1


def test_call_that_waits_for_the_pooler_does_not_block_one_with_tx(pooled, postgres_url, make_app):
    """A transaction holds PgBouncer's only server connection, so an enqueue without `tx` in another
    thread has to wait. Meanwhile, the same App can still enqueue in that transaction.
    """
    _, mail = make_app(pooled)
    with ThreadPoolExecutor(1) as threads:
        with transaction(pooled) as db:
            waiting = threads.submit(mail.enqueue_sync)
            with pytest.raises(TimeoutError):
                waiting.result(0.5)
            mail.using(tx=db).enqueue_sync()
        waiting.result()
    assert queues(postgres_url) == ["mail", "mail"]


async def test_store_on_a_pool_of_one_opens_through_the_transaction(postgres_url):
    """A store shares the application's SQLAlchemy pool, which has one connection. A transaction
    holds that connection before the store has been opened. `app.send` still enqueues a job in that
    transaction.
    """
    engine = create_async_engine(sqlalchemy_url(postgres_url), pool_size=1, max_overflow=0)
    app = App(PostgresStore(engine))
    async with engine.begin() as tx:
        await app.send("remote", tx=tx)
    await app.close()
    await engine.dispose()
    assert queues(postgres_url) == ["remote"]


@pytest.mark.parametrize(
    ("store_host", "own_host"),
    [("localhost", "127.0.0.1"), ("127.0.0.1", "localhost"), ("LOCALHOST", "localhost")],
)
@pytest.mark.parametrize("kind", ["raw-psycopg", "raw-psycopg2", "connection-asyncpg"])
async def test_localhost_and_its_ip_address_are_one_server(
    kind, store_host, own_host, pooled, make_app
):
    """An App that has never connected enqueues in a transaction that holds PgBouncer's only server
    connection. The App's URL says `localhost` and the transaction's says `127.0.0.1`, or the
    reverse. Both count as the same server, so the enqueue succeeds.
    """
    _, mail = make_app(pooled.replace("127.0.0.1", store_host))
    async with connect(kind, pooled.replace("127.0.0.1", own_host)) as client, client.transaction():
        await client.execute("SELECT 1")
        await mail.using(tx=client.subject).enqueue()
    assert queues(pooled) == ["mail"]


@pytest.mark.parametrize("kind", ["raw-psycopg", "raw-psycopg2", "raw-asyncpg"])
async def test_first_call_works_with_a_schema_name_that_needs_quoting(
    kind, pooled, empty_url, pooler
):
    """An App that has never connected calls `send` in an application's transaction. The job is
    stored although the name of alkstore's Postgres schema contains quotes and `%s`.
    """
    opts, url = PostgresOpts(schema="a\"%s'b"), through(pooler, empty_url)
    async with PostgresStore(empty_url, opts=opts) as reader:
        app = App(PostgresStore(url, opts=opts))
        async with connect(kind, url) as client, client.transaction():
            await client.execute("SELECT 1")
            await app.send("remote", tx=client.subject)
        await app.close()
        assert await reader.queues() == ["remote"]


def test_compatible_newer_schema_needs_no_second_connection(pooled, postgres_url, make_app):
    """A newer release has migrated alkstore's tables in a compatible way. An App that has never
    connected enqueues in a transaction that holds PgBouncer's only server connection. The enqueue
    succeeds.
    """
    query(postgres_url, f"UPDATE alkstore.{REVISION_TABLE} SET version_num = '0099'")
    with transaction(pooled) as db:
        make_app(pooled)[1].using(tx=db).enqueue_sync()
    assert queues(postgres_url) == ["mail"]


def test_incompatible_newer_schema_is_rejected(postgres_url, make_app):
    """A newer release has migrated alkstore's tables in an incompatible way. An App that has never
    connected enqueues in an application's transaction. The enqueue raises `DatabaseError`, and the
    transaction stays usable.
    """
    for table in (REVISION_TABLE, VERSION_TABLE):
        query(postgres_url, f"UPDATE alkstore.{table} SET version_num = '0099'")
    with transaction(postgres_url) as db:
        with pytest.raises(DatabaseError, match="upgrade the package"):
            make_app(postgres_url)[1].using(tx=db).enqueue_sync()
        db.execute("SELECT 1")
    assert queues(postgres_url) == []


@pytest.mark.parametrize(("migrate", "revision"), [(True, "0004"), (False, "0003")])
def test_older_schema_is_upgraded_or_used_as_it_is(migrate, revision, pooler, empty_url, make_app):
    """A database has an older version of alkstore's schema, and an App that has never connected
    enqueues in an application's transaction. With `migrate=True`, the schema is upgraded, and with
    `migrate=False` it is left unchanged. The job is stored in both cases.
    """
    asyncio.run(old_postgres(empty_url, to="0003"))
    url = empty_url if migrate else through(pooler, empty_url)
    with transaction(url) as db:
        _, mail = make_app(PostgresStore(url, opts=PostgresOpts(migrate=migrate)))
        mail.using(tx=db).enqueue_sync()
    assert query(empty_url, f"SELECT version_num FROM alkstore.{REVISION_TABLE}") == [revision]
    assert queues(empty_url) == ["mail"]


@pytest.mark.usefixtures("short_wait")
@pytest.mark.parametrize("sharded", [False, True])
def test_missing_schema_fails_with_advice_until_it_is_created(
    sharded, pooler, empty_url, pooled, make_app
):
    """A database has no alkstore tables yet, and four threads keep enqueuing in transactions that
    occupy PgBouncer's only server connection. At first, their enqueues fail with advice to run
    `alkstore-postgres upgrade`. Once alkstore has had a turn on the connection to create its
    tables, every thread succeeds.
    """
    url = through(pooler, empty_url)
    _, mail = make_app(pooled, shards={"eu": url}) if sharded else make_app(url)

    def request_until_served(_):
        errors = []
        while len(errors) < 500:
            try:
                with transaction(url) as db:
                    mail.using(tx=db).enqueue_sync()
                break
            except DatabaseError as error:
                errors.append(str(error))
        return errors

    with ThreadPoolExecutor(4) as threads:
        errors = [text for each in threads.map(request_until_served, range(4)) for text in each]
    assert errors
    assert all("run `alkstore-postgres upgrade`" in text for text in errors)
    assert queues(empty_url) == ["mail"] * 4


@pytest.mark.usefixtures("short_wait")
def test_the_error_names_every_database_that_cannot_be_opened(pooler, empty_url, pooled, make_app):
    """A transaction is on a shard without tables, while the main database has no free connection.
    The error gives both reasons, since either could be the transaction's database.
    """
    url = through(pooler, empty_url)
    _, mail = make_app(pooled, shards={"eu": url})
    with transaction(pooled), transaction(url) as db, pytest.raises(DatabaseError) as raised:
        mail.using(tx=db).enqueue_sync()
    raised.match("'main' cannot be opened")
    raised.match("'eu' cannot be opened.*alkstore-postgres upgrade")


@pytest.mark.usefixtures("short_wait")
async def test_a_missing_schema_does_not_block_the_event_loop(pooler, empty_url, make_app):
    """A database has no alkstore tables, and they cannot be created because a transaction holds
    PgBouncer's only connection. An async enqueue in that transaction waits without blocking the
    event loop, and then fails with "tables are missing".
    """
    url = through(pooler, empty_url)
    async with connect("connection-asyncpg", url) as client, client.transaction():
        await client.execute("SELECT 1")
        app, mail = make_app(url)
        handle = app.store.join(client.subject)
        call = asyncio.create_task(handle.enqueue_tx("raw", 1))
        assert not (await asyncio.wait([call], timeout=0.1))[0]
        with pytest.raises(DatabaseError, match="tables are missing") as raised:
            await call
    assert raised.value.not_written
    await mail.enqueue()
    assert queues(empty_url) == ["mail"]


@pytest.mark.parametrize("kind", ["raw-psycopg", "raw-psycopg2", "raw-asyncpg", "scoped-asyncpg"])
@pytest.mark.parametrize("url", ["empty_url", "pooled"])
async def test_first_call_works_as_the_first_query_of_repeatable_read(kind, url, request, make_app):
    """An App that has never connected enqueues a job as the first query of an application's
    REPEATABLE READ transaction. The job is stored, even if alkstore's tables do not exist yet and
    must be created first.
    """
    url = request.getfixturevalue(url)
    async with connect(kind, url) as client, client.transaction():
        await client.execute("SET TRANSACTION ISOLATION LEVEL REPEATABLE READ")
        await make_app(url)[1].using(tx=client.subject).enqueue()
    assert queues(url) == ["mail"]


def test_blocking_first_call_on_the_background_loop_raises(postgres_url, make_app):
    """Blocking methods such as `enqueue_sync` do their work on a background event loop. Code that
    runs on that same loop calls `enqueue_sync`, for an App that has not opened its store yet. The
    call raises a "would deadlock" error instead of hanging.
    """
    app, mail = make_app(postgres_url)

    async def blocking(call):
        with pytest.raises(DatabaseError, match="would deadlock"):
            call()

    with SyncStore(open_store(postgres_url)) as other, transaction(postgres_url) as db:
        other.call(blocking, mail.using(tx=db).enqueue_sync)
        other.call(blocking, lambda store=app.store: store.join(db).enqueue_tx("raw", 1))


def test_use_store_joins_a_transaction_before_the_app_has_connected(pooled, postgres_url, make_app):
    """The transaction `db` holds PgBouncer's only server connection, and an App has never
    connected. Inside `use_store(app.store.join(db))`, the App can enqueue a job and read its
    status. Other connections do not see the job while `db` is uncommitted.
    """
    app, mail = make_app(pooled)
    with transaction(pooled) as db, app.use_store(app.store.join(db)):
        app.store.open()
        assert mail.enqueue_sync().status_sync().state == "pending"
        assert queues(postgres_url) == []


def test_another_database_is_rejected(postgres_url, databases, migrated, make_app):
    """An App that has never connected is asked to enqueue in a transaction on a database other than
    its own. The call raises `InvalidArgument` and writes nothing. A later enqueue in a transaction
    on the App's database works.
    """
    _, mail = make_app(postgres_url)
    with databases.empty(migrated) as other:
        with transaction(other) as db, pytest.raises(InvalidArgument, match="another database"):
            mail.using(tx=db).enqueue_sync()
        assert queues(other) == []
    with transaction(postgres_url) as db:
        mail.using(tx=db).enqueue_sync()
    assert queues(postgres_url) == ["mail"]


def test_another_server_is_rejected(own_server, postgres_url, make_app):
    """An App that has never connected is asked to enqueue in a transaction on a Postgres server
    other than its own. The call raises `InvalidArgument`, although the database and user names are
    the same on both servers.
    """
    name = urlsplit(postgres_url).path
    with psycopg.connect(own_server.url, autocommit=True) as admin:
        admin.execute(f"CREATE DATABASE {name[1:]}")
    make_app(other := urlsplit(own_server.url)._replace(path=name).geturl())[0].open_sync()
    with transaction(other) as db, pytest.raises(InvalidArgument, match="another database"):
        make_app(postgres_url)[1].using(tx=db).enqueue_sync()


def test_transaction_finds_its_shard_across_server_restarts(own_server, make_app):
    """An App's main database is unreachable, and the App enqueues in transactions on one of its
    shards. Each job is stored in that shard, both before and after restarts of the shard's server.
    """
    with psycopg.connect(own_server.url, autocommit=True) as admin:
        admin.execute("CREATE DATABASE eu")
    direct = urlsplit(own_server.url)._replace(path="/eu").geturl()
    with SyncStore(open_store(direct)), PgBouncer(own_server.url, ONE_CONNECTION) as pooler:
        url, missing = through(pooler, direct), through(pooler, "postgresql:///missing")
        _, mail = make_app(missing, shards={"eu": url})

        async def enqueue():
            async with await psycopg.AsyncConnection.connect(url) as db:
                await db.execute("SELECT 1")
                return await mail.using(tx=db).enqueue()

        refs = [asyncio.run(enqueue())]
        own_server.restart()
        with transaction(url) as db:
            refs.append(mail.using(tx=db).enqueue_sync())
        own_server.restart()
        refs.append(asyncio.run(enqueue()))
    assert all(ref.id.startswith("eu") for ref in refs)
    assert queues(direct) == ["mail"] * 3


def test_promoted_standby_is_recognized_as_the_same_shard(own_server, pooled, make_app):
    """A shard's URL lists a primary Postgres server and its standby. After the App has connected
    through the primary, the standby is promoted. An enqueue in a transaction on the promoted server
    is recognized as belonging to that shard.
    """
    make_app(own_server.url)[0].open_sync()
    standby = own_server.standby()
    try:
        own_server.restart()
        with PgBouncer(standby.url, ONE_CONNECTION) as second:
            with PgBouncer(own_server.url, ONE_CONNECTION) as first:
                both = f"{first.url.rpartition('/')[0]},{second.url.rpartition('@')[2]}"
                app, mail = make_app(pooled, shards={"eu": both})
                app.open_sync()
            standby.promote()
            with transaction(second.url) as db:
                assert mail.using(tx=db).enqueue_sync().id.startswith("eu")
    finally:
        standby.stop()


def test_restored_database_is_still_recognized(own_server, make_app):
    """While an App is open, alkstore's tables are dropped, Postgres restarts, and the tables are
    created again, as in a restore. The App still recognizes a transaction on that database as being
    on its own database, and enqueues in it.
    """
    make_app(own_server.url)[0].open_sync()
    with PgBouncer(own_server.url, ONE_CONNECTION) as pooler:
        app, mail = make_app(pooler.url)
        app.open_sync()
        query(own_server.url, "DROP SCHEMA alkstore CASCADE")
        own_server.restart()
        make_app(own_server.url)[0].open_sync()
        with transaction(pooler.url) as db:
            mail.using(tx=db).enqueue_sync()
    assert queues(own_server.url) == ["mail"]


FORKING = """
import os, sys, psycopg
from alkstore_core import App, open_store
from alkstore_core.sync import SyncStore

url = sys.argv[1]
store = SyncStore(open_store(url))
store.open()
apps = [App(url), App(open_store(url)), App(SyncStore(open_store(url)))]
for app in apps:
    app.open_sync()
if not os.fork():
    with psycopg.connect(url, prepare_threshold=None) as db:
        db.execute("SELECT 1")
        store.join(db).enqueue_tx("raw", 1)
        for app in apps:
            app.send_sync("remote", tx=db)
    os._exit(0)
sys.exit(os.wait()[1] != 0)
"""


def test_forked_child_needs_no_second_connection(pooled, postgres_url):
    """A process opens a store and several Apps, and then forks. The child starts a transaction that
    holds PgBouncer's only server connection. The inherited store and Apps can all enqueue in that
    transaction.
    """
    environment = os.environ | {"PYTHONWARNINGS": "ignore"}
    subprocess.run([sys.executable, "-c", FORKING, pooled], env=environment, check=True, timeout=50)
    assert queues(postgres_url) == ["raw"] + ["remote"] * 3


DJANGO = """
import sys
from urllib.parse import urlsplit

import django.core.wsgi
from django.conf import settings
from django.db import connections, transaction

def alias(url):
    parts = urlsplit(url)
    return {"ENGINE": "django.db.backends.postgresql", "NAME": parts.path[1:],
            "HOST": parts.hostname, "PORT": parts.port, "USER": parts.username,
            "PASSWORD": parts.password or ""}

settings.configure(
    INSTALLED_APPS=["alkstore_core.django"],
    DATABASES={"default": alias(sys.argv[1]), "eu": alias(sys.argv[2])},
    ALKSTORE={"SHARDS": ["eu"]},
)
django.core.wsgi.get_wsgi_application()
assert "alkstore_postgres" in sys.modules
from alkstore_core.django import app

@app.task(name="mail")
def mail() -> None: ...

for name in ("default", "eu"):
    connection = connections[name]
    for call in (
        mail.enqueue_sync,
        lambda: app.send_sync("remote", tx=connection),
        lambda: app.store.join(connection).enqueue_tx("raw", 1),
        lambda: mail.using(tx=connection.connection).enqueue_sync(),
    ):
        with transaction.atomic(name), app.use_shard(name):
            connection.cursor().execute("SELECT 1")
            call()
        app.close_sync()
"""


SECOND_ALIAS = """
with transaction.atomic("audit"):
    connections["audit"].cursor().execute("SELECT 1")
    mail.using(tx=connections["audit"]).enqueue_sync()
"""


def test_django_enqueues_through_a_second_alias_on_one_connection(pooled):
    """Django has two aliases for one database, and alkstore uses the default alias. A transaction
    on the other alias holds PgBouncer's only server connection. The process's first enqueue
    succeeds in that transaction.
    """
    script = DJANGO.partition("for name in")[0].replace('["eu"]', "[]").replace('"eu"', '"audit"')
    command = [sys.executable, "-c", script + SECOND_ALIAS, pooled, pooled]
    subprocess.run(command, check=True, timeout=50)
    assert queues(pooled) == ["mail"]


def test_django_first_calls_need_no_second_connection(pooler, pooled, databases, migrated):
    """A Django project has a main database and a shard, and PgBouncer allows one server connection
    to each. A `transaction.atomic` block holds that connection before alkstore has ever connected.
    Enqueuing inside the block still succeeds, on either database.
    """
    with databases.empty(migrated) as shard:
        command = [sys.executable, "-c", DJANGO, pooled, through(pooler, shard)]
        subprocess.run(command, check=True, timeout=50)
        assert queues(pooled) == queues(shard) == ["mail", "remote", "raw", "mail"]


@pytest.fixture
def inserting_role(postgres_url):
    """A role that can insert jobs, but cannot read the records or the schema's revision."""
    role = f"inserter_{secrets.token_hex(4)}"
    query(
        postgres_url,
        f"CREATE ROLE {role}; GRANT USAGE ON SCHEMA alkstore TO {role}; "
        f"GRANT SELECT, INSERT ON alkstore.__alkstore_jobs TO {role}; "
        f"GRANT USAGE ON ALL SEQUENCES IN SCHEMA alkstore TO {role}",
    )
    yield role
    query(postgres_url, f"DROP OWNED BY {role}; DROP ROLE {role}")


def test_send_applies_task_options_under_a_restricted_role(inserting_role, postgres_url, make_app):
    """A task's priority is saved in one of alkstore's tables. `App.send` enqueues that task by
    name, in a transaction whose Postgres role may not read that table. The job is stored, and still
    has the task's priority.
    """
    publish_options(make_app, postgres_url)
    sender = App(postgres_url)
    with transaction(postgres_url, f"SET ROLE {inserting_role}") as db:
        sender.send_sync("mail", tx=db)
    sender.close_sync()
    assert query(postgres_url, "SELECT priority FROM alkstore.__alkstore_jobs") == [7]


def test_serializable_sends_do_not_conflict(postgres_url, make_app):
    """Two overlapping SERIALIZABLE transactions each enqueue jobs with `send`, using different
    unique keys. Both transactions commit without a serialization failure.
    """
    app, _ = make_app(postgres_url)
    app.open_sync()
    level = "SET TRANSACTION ISOLATION LEVEL SERIALIZABLE"
    with transaction(postgres_url, level) as first, transaction(postgres_url, level) as second:
        for key, db in enumerate([first, second, first, second]):
            app.send_sync("remote", tx=db, unique_key=key)
    assert queues(postgres_url) == ["remote"] * 4


def test_signal_returns_true_if_it_cannot_tell_whether_the_job_exists(pooled, make_app):
    """A REPEATABLE READ transaction holds PgBouncer's only server connection, and signals a job
    that it cannot see. The job could be newer than the transaction's snapshot, and no second
    connection is free to check. `signal` assumes that the job exists, and returns true.
    """
    app, mail = make_app(pooled)
    (ref := mail.enqueue_sync()).cancel_sync()
    with transaction(pooled, "SET TRANSACTION ISOLATION LEVEL REPEATABLE READ") as db:
        assert app.ref(ref.id).signal_sync("go", tx=db)


def test_app_store_opens_itself_on_first_use(empty_url, make_app):
    """On an empty database, `app.store` can be used without opening it first: an enqueue creates
    alkstore's tables and succeeds. After the App is closed, calls on that store raise `Closed`.
    """
    app, _ = make_app(empty_url)
    store = app.store
    assert store.is_open
    assert store.queue("raw").enqueue(1) == 1
    app.close_sync()
    assert not store.is_open
    with pytest.raises(Closed):
        store.queues()
