"""The private or undocumented names of other libraries that core has no public alternative for."""

import asyncio
from operator import attrgetter
from pkgutil import resolve_name

import django
import pytest

TASKS = "django.tasks" if django.VERSION >= (6,) else "django_tasks"


def itself(found):
    """Check the module or class, instead of an instance."""
    return found


# Each row has a path, a function that returns the object to check, and the object's attributes.
USES = [
    ("asgiref.sync", itself, "_restore_context"),
    ("asgiref.sync:SyncToAsync", itself, "context_to_thread_executor thread_sensitive_context"),
    ("asgiref.sync:AsyncToSync", lambda kind: kind(asyncio.sleep), "awaitable"),
    ("asyncio:Task", itself, "_asyncio_future_blocking _fut_waiter _log_traceback"),
    ("anyio._backends._asyncio", itself, "CancelScope"),
    ("django.db:connections", itself, "all close_all"),
    ("django.db.backends.postgresql.base:DatabaseWrapper", itself, "pool"),
    (
        "django.db.backends.sqlite3.base:DatabaseWrapper",
        lambda kind: kind({}),
        """atomic_blocks autocommit close_if_health_check_failed health_check_done in_atomic_block
        is_in_memory_db is_usable validate_no_broken_transaction wrap_database_errors
        commit_on_exit on_commit run_on_commit
        creation.clone_test_db creation.connection creation.create_test_db
        creation.set_as_test_mirror ops.execute_sql_flush""",
    ),
    ("django.db.transaction", itself, "get_connection"),
    ("django.db.transaction:atomic", lambda atomic: atomic(), "_from_testcase using"),
    ("django.test.testcases", itself, "_DatabaseFailure TestCase._rollback_atomics.__func__"),
    ("django.test.utils", itself, "_TestState"),
    ("django.utils.connection", itself, "ConnectionProxy"),
    (
        "django.utils.connection:BaseConnectionHandler",
        lambda kind: kind({}),
        "__delitem__ create_connection settings thread_critical",
    ),
    (f"{TASKS}.base:TaskResult", itself, "_return_value"),
    ("psycopg_pool:ConnectionPool", lambda kind: kind(open=False), "_check"),
    (
        "sqlalchemy.engine.default:DefaultDialect",
        lambda kind: kind(),
        "_on_connect_isolation_level",
    ),
    ("sqlalchemy.engine.default:DefaultExecutionContext", itself, "rowcount"),
    ("sqlalchemy.exc", itself, "DBAPIError.instance"),
    ("sqlalchemy.orm:Session", lambda kind: kind().begin(), "_connections"),
    ("sqlalchemy.util", itself, "await_only greenlet_spawn"),
    ("sqlalchemy:select", lambda select: select(1).compile(), "bind_names positiontup"),
    ("subprocess", itself, "_args_from_interpreter_flags"),
    ("uvicorn:Server", lambda kind: kind(None), "capture_signals should_exit"),
]


@pytest.mark.parametrize(("path", "make", "names"), USES, ids=[use[0] for use in USES])
def test_private_names_of_other_libraries_still_exist(path, make, names):
    """The core package relies on some private or undocumented attributes of other libraries. Each
    of those attributes exists in the installed version of its library.
    """
    attrgetter(*names.split())(make(resolve_name(path)))
