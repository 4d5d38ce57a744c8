"""The private or undocumented names of other libraries that core has no public alternative for."""

import asyncio
import contextlib
import inspect
import threading
import uuid
from operator import attrgetter
from pkgutil import resolve_name
from types import SimpleNamespace
from typing import Generic, TypeVar
from unittest.mock import MagicMock, Mock, patch

import anyio
import attrs
import django
import pydantic
import pytest
from asgiref.sync import SyncToAsync, ThreadSensitiveContext, sync_to_async
from django.db.backends.base.creation import BaseDatabaseCreation

from alkstore_core._codec import fields
from alkstore_core._codec.pydantic_fields import doubtful_classes
from alkstore_core._tasks.definition.hashes import _is_hashed_by_attrs
from alkstore_core._tasks.running.context import running_job
from alkstore_core._workflows.engine.step_calls import dropped_coroutines
from alkstore_core._workflows.loop_hooks import tracking
from alkstore_core.django._tenants import JobConnections
from alkstore_core.django._testing import alias_being_created
from alkstore_core.support.frames import module_of, waiting_frames
from alkstore_core.support.shards import check_caller_keeps_context

T = TypeVar("T")
TASKS = "django.tasks" if django.VERSION >= (6,) else "django_tasks"


def itself(found):
    """Check the module or class, instead of an instance."""
    return found


# Each row has a path, a function that returns the object to check, and the object's attributes.
USES = [
    ("asgiref.sync", itself, "_restore_context"),
    ("asgiref.sync:SyncToAsync", itself, "context_to_thread_executor thread_sensitive_context"),
    ("asgiref.sync", itself, "SyncToAsync.deadlock_context AsyncToSync.executors"),
    ("cattrs:override", lambda override: override(), "rename struct_hook"),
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
        commit_on_exit on_commit run_on_commit execute_wrappers
        creation.clone_test_db creation.connection creation.create_test_db
        creation.destroy_test_db creation.set_as_test_mirror ops.execute_sql_flush""",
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
    ("json", itself, "detect_encoding"),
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


# A change in what the following tests check would raise no error in an application.


def test_pydantics_schema_shows_the_fields_that_json_can_lose():
    """The core schema reveals an output-only alias, a default factory and each kind of omission."""

    def described(**options):
        field = pydantic.Field(default_factory=uuid.uuid4, **options)
        model = pydantic.create_model("Order", key=(uuid.UUID, field))
        return doubtful_classes(model).get(model, {}).get("key")

    key, is_output_only, schema = described(serialization_alias="id")
    assert ("id", True, uuid.uuid4) == (key, is_output_only, schema["default_factory"])
    assert described(exclude=True)
    assert described(exclude_if=bool)
    assert described(alias="id") is None


def test_pydantics_special_attributes_describe_its_classes():
    """The codec finds generic origins, private values, root models and a dataclass's settings."""

    class Page(pydantic.BaseModel, Generic[T]):
        _cursor: int = 7

    @pydantic.dataclasses.dataclass(config={"extra": "allow"})
    class Line:
        count: int = pydantic.Field(alias="n")

    assert Page is fields.generic_origin(Page[int])
    assert not fields.is_same_class(Page[int], Page[str])
    assert {"_cursor": 7} == fields.attributes_of(Page())
    assert pydantic.RootModel[int].__pydantic_root_model__
    assert "allow" == fields.pydantic_config(Line)["extra"]
    assert {"n": "count"} == fields.aliases_of(Line)


@pytest.mark.parametrize("cached", [False, True])
@pytest.mark.parametrize("way", ["docstring", *{"inspect"} & vars(attrs).keys()])
def test_a_hash_that_attrs_generated_is_recognized(way, cached, monkeypatch):
    """Either way alone tells a generated or inherited hash from a written or assigned one."""

    @attrs.frozen(cache_hash=cached)
    class Generated:
        pass

    class Inherited(Generated):
        pass

    class Overridden(Generated):
        def __hash__(self):
            return 1

    @attrs.frozen
    class Written:
        def __hash__(self):
            return 1

    assigned = attrs.make_class("Assigned", [], frozen=True)
    assigned.__hash__ = lambda _: 1
    if way == "inspect":
        Generated.__hash__.__doc__ = None
    else:
        monkeypatch.delattr(attrs, "inspect", raising=False)
    kinds = (Generated, Inherited, Overridden, Written, assigned)
    assert [Generated, Inherited] == list(filter(_is_hashed_by_attrs, kinds))


def test_a_generated_hash_is_recognized_in_a_class_that_reuses_it():
    """A subclass keeps its base's hash beside its own `__eq__`. Their names end alike."""

    @attrs.frozen
    class BaseOrder:
        pass

    @attrs.frozen
    class Order(BaseOrder):
        __eq__, __hash__ = object.__eq__, BaseOrder.__hash__

    assert _is_hashed_by_attrs(Order)


async def test_the_thread_of_sync_to_async_is_found():
    """The tenant check finds a job's own thread through asgiref's executor. It needs no lock for a
    thread that is listed, because an interrupted query could leave that locked.
    """
    async with ThreadSensitiveContext() as context:
        thread = await sync_to_async(threading.current_thread)()
        executor = SyncToAsync.context_to_thread_executor[context]
        with patch.object(executor, "_shutdown_lock", None):
            assert [thread] == JobConnections.own_threads(SimpleNamespace(_context=context))


def test_the_creation_of_a_test_database_is_seen_on_the_stack():
    """Code that Django's `create_test_db` calls can tell which alias is being created."""

    class Creation(BaseDatabaseCreation):
        def _create_test_db(self, *_, **__):
            raise LookupError(alias_being_created())

    with pytest.raises(LookupError, match="orders"):
        Creation(MagicMock(alias="orders")).create_test_db(verbosity=0)


async def test_the_timers_of_asyncio_and_anyio_are_recognized():
    """The event loop's hooks report each way to sleep or to set a timeout, with its kind."""

    @contextlib.contextmanager
    def reporting(expected):
        token = running_job.set(attempt := Mock())
        try:
            yield
        finally:
            running_job.reset(token)
        assert {expected} == {call.args[0] for call in attempt.note_timer.call_args_list}

    loop = asyncio.get_running_loop()
    with tracking(loop):
        with reporting("sleep"):
            await asyncio.sleep(0.01)
        with reporting("timeout"):
            await asyncio.wait([loop.create_future()], timeout=0.01)
        with reporting("timeout"):
            async with asyncio.timeout(3600):
                await asyncio.sleep(0)
        with reporting("timeout"), anyio.fail_after(3600):
            await asyncio.sleep(0)


async def test_a_generator_that_anyios_thread_enters_is_recognized():
    """The check of `use_shard` sees the frames with which FastAPI enters a plain dependency."""

    def use_shard():
        check_caller_keeps_context()

    @contextlib.contextmanager
    def dependency():
        yield use_shard()

    with pytest.raises(RuntimeError, match="plain def dependency"):
        await anyio.to_thread.run_sync(dependency().__enter__)


def test_the_warning_of_a_dropped_coroutine_is_recognized():
    """Python still words the warning as `dropped_coroutines` expects."""
    with dropped_coroutines() as dropped:
        asyncio.sleep(0)
    assert 1 == len(dropped)


@pytest.mark.parametrize(
    ("wait", "module", "name"),
    [
        (lambda: asyncio.Queue().get(), "asyncio.queues", "get"),
        (lambda: asyncio.Semaphore(0).acquire(), "asyncio.locks", "acquire"),
        (lambda: asyncio.sleep(3600), "asyncio.tasks", "sleep"),
    ],
)
async def test_asyncios_waits_end_in_the_known_frames(wait, module, name):
    """A task's branches are classified by the module and function in which they wait."""
    with contextlib.closing(wait()) as coroutine:
        coroutine.send(None)
        innermost = waiting_frames(coroutine)[0]
        assert (module, name) == (module_of(innermost), innermost.f_code.co_name)


def test_asyncios_loop_calls_a_task_from_the_known_module():
    """Stack reports and a workflow's locations end at that frame."""

    async def caller():
        return module_of(inspect.currentframe().f_back)

    with contextlib.closing(asyncio.SelectorEventLoop()) as loop:
        assert "asyncio.events" == loop.run_until_complete(caller())
