"""The pytest fixtures, run in separate test suites under each async plugin and under none."""

import subprocess
import sys

import pytest

pytest_plugins = ["pytester"]
pytestmark = pytest.mark.slow

ASYNC_TESTS = """
import asyncio
import pytest
from alkstore_core import EnqueueOpts
from alkstore_mem.testing import assert_enqueued, assert_published, drain

{mark}

async def place_order(store, item):
    async with store.transaction() as tx:
        await tx.enqueue_tx("mails", {{"item": item}}, EnqueueOpts(delay=60))
        await tx.publish_tx("orders", {{"placed": item}})

async def test_an_order(alk_store, alk_clock):
    await place_order(alk_store, "tea")
    await assert_published(alk_store, "orders", {{"placed": "tea"}})
    await assert_enqueued(alk_store, "mails", {{"item": "tea"}}, delay=60)
    assert [] == await drain(alk_store, "mails", lambda mail: None)
    await alk_clock.advance(60)
    [handled] = await drain(alk_store, "mails", lambda mail: mail["item"])
    assert handled.result == "tea"

async def test_another_finds_nothing(alk_store):
    assert [] == await alk_store.queues()
    assert alk_store.is_open

async def test_what_is_left_open_harms_nobody(alk_store):
    tx = await alk_store.begin_tx()
    await tx.enqueue_tx("q", 1)
    wakes = await alk_store.listen("c")
    task = asyncio.create_task(wakes.recv())
    await asyncio.sleep(0)

async def test_what_is_left_open_and_held_harms_nobody(alk_store, request):
    request.node.kept = [await alk_store.begin_tx(), await alk_store.queue("q").wakes()]

async def test_the_application_may_open_and_close_it(alk_store):
    async with alk_store as store:
        await store.queue("q").enqueue(1)

async def test_not_used_at_all(alk_store):
    pass
"""


ASYNCIO = ("-p", "pytest_asyncio.plugin", "-o", "asyncio_default_fixture_loop_scope=function")
ANYIO = ("-p", "anyio.pytest_plugin")
OURS = ("-p", "alkstore_mem.pytest_plugin")


@pytest.fixture
def suite(pytester, monkeypatch):
    """Run a test suite in a process of its own, with the plugins it names; warnings fail it."""

    def run(text, *arguments, **counts):
        if arguments[: len(OURS)] == OURS:
            monkeypatch.setenv("PYTEST_DISABLE_PLUGIN_AUTOLOAD", "1")
        pytester.makepyfile(text)
        done = pytester.runpytest_subprocess(
            "-q", "-W", "error", "-p", "no:cacheprovider", *arguments
        )
        done.assert_outcomes(**counts)
        assert "Exception ignored" not in done.stderr.str()
        assert "never" not in done.stderr.str()
        return done

    return run


OF_ASYNCIO = "pytestmark = pytest.mark.asyncio"
OF_ANYIO = """pytestmark = pytest.mark.anyio

@pytest.fixture
def anyio_backend():
    return "asyncio"
"""
PLUGINS = {
    "asyncio-auto": ("", (*ASYNCIO, "-o", "asyncio_mode=auto")),
    "asyncio-strict": (OF_ASYNCIO, ASYNCIO),
    "anyio": (OF_ANYIO, ANYIO),
    "anyio-beside-asyncio": (OF_ANYIO, (*ASYNCIO, *ANYIO)),
}


@pytest.mark.parametrize("plugin", PLUGINS)
def test_alk_store_works_under_each_async_plugin(suite, plugin):
    """Under pytest-asyncio and AnyIO, each test gets a fresh, open `alk_store`, without
    warnings.
    """
    mark, arguments = PLUGINS[plugin]

    suite(ASYNC_TESTS.format(mark=mark), *OURS, *arguments, passed=6)


FIXTURE_OF_THEIRS = """
import pytest
from alkstore_mem.testing import assert_enqueued

@pytest.fixture
async def shop(alk_store):
    await alk_store.queue("mails").enqueue("opened")
    yield alk_store
    await alk_store.queue("mails").enqueue("closed")
    await assert_enqueued(alk_store, "mails", count=2)

async def test_it(shop):
    await assert_enqueued(shop, "mails", "opened")
"""


def test_an_async_fixture_can_use_alk_store(suite):
    """A user's async fixture can use `alk_store` in its setup and its teardown."""
    suite(FIXTURE_OF_THEIRS, *OURS, *ASYNCIO, "-o", "asyncio_mode=auto", passed=1)


BLOCKING_TESTS = """
import asyncio
from alkstore_core import EnqueueOpts
from alkstore_core.sync import SyncStore
from alkstore_mem.testing import assert_enqueued, assert_published, drain

def test_blocking(alk_sync_store, alk_clock):
    with alk_sync_store.transaction() as tx:
        tx.enqueue_tx("mails", {"item": "tea"}, EnqueueOpts(delay=60))
        tx.publish_tx("orders", "tea")
    assert_published(alk_sync_store, "orders", "tea")
    assert_enqueued(alk_sync_store, "mails", delay=60)
    assert [] == drain(alk_sync_store, "mails", print)
    alk_sync_store.call(alk_clock.advance, 60)
    assert ["tea"] == [h.result for h in drain(alk_sync_store, "mails", lambda mail: mail["item"])]

def test_wrapped_by_hand(alk_store):
    with SyncStore(alk_store) as store:
        store.queue("q").enqueue(1)

def test_a_loop_of_ones_own(alk_store):
    async def work():
        await alk_store.queue("q").enqueue(1)
        await assert_enqueued(alk_store, "q", 1)
    asyncio.run(work())
"""


@pytest.mark.parametrize("beside", [(), (*ASYNCIO, "-o", "asyncio_mode=auto", *ANYIO)])
def test_sync_tests_need_no_async_plugin(suite, beside):
    """Pytest runs synchronous tests that use alkstore's fixtures, without loading pytest-asyncio or
    AnyIO. The tests pass. A second case checks that they also pass with both plugins loaded.
    """
    suite(BLOCKING_TESTS, *OURS, *beside, passed=3)


def test_the_plugin_loads_automatically(suite):
    """Pytest is run with its default plugin discovery, on a test that uses the `alk_sync_store`
    fixture. The test passes without any alkstore configuration, and alkstore's plugin adds nothing
    to pytest's output.
    """
    done = suite("def test_it(alk_sync_store): alk_sync_store.queues()", *ASYNCIO[2:], passed=1)
    assert "alk" not in done.stdout.str()


def test_a_failed_assertion_points_at_the_test(suite):
    """A user's test calls `assert_enqueued` with a payload that no job has, and fails. Pytest's
    report points at that line of the user's test, and lists the jobs that are in the queue.
    """
    done = suite(
        """
        from alkstore_mem.testing import assert_enqueued

        def test_it(alk_sync_store):
            alk_sync_store.queue("mails").enqueue({"to": "ada"})
            assert_enqueued(alk_sync_store, "mails", {"to": "bob"})
        """,
        *OURS,
        failed=1,
    )
    done.stdout.fnmatch_lines(
        [
            '>*assert_enqueued(alk_sync_store, "mails", {"to": "bob"})',
            "E*AssertionError: no job in queue 'mails' with payload {'to': 'bob'}",
            "E*there is:",
            "E*payload {'to': 'ada'}, priority 0, *",
            "test_*.py:5: AssertionError",
        ]
    )


def test_a_suite_can_override_alk_clock(suite):
    """A user's test suite defines its own `alk_clock` fixture, with a clock that starts at time 5.
    A job that is enqueued through the `alk_sync_store` fixture gets the creation time 5.
    """
    suite(
        """
        import pytest
        from alkstore_core import ManualClock

        @pytest.fixture
        def alk_clock():
            return ManualClock(start=5)

        def test_it(alk_sync_store):
            job = alk_sync_store.queue("q").get_job(alk_sync_store.queue("q").enqueue(1))
            assert 5 == job.created_at
        """,
        *OURS,
        passed=1,
    )


def test_the_plugin_can_be_disabled(suite):
    """With `-p no:alkstore_mem`, pytest does not find the `alk_store` fixture."""
    done = suite("def test_it(alk_store): pass", "-p", "no:alkstore_mem", *ASYNCIO[2:], errors=1)
    done.stdout.fnmatch_lines(["*fixture 'alk_store' not found*"])


LOADED = """
import sys
import alkstore_mem.pytest_plugin
heavy = {"alkstore_core", "alkstore_mem.store", "alkstore_mem.testing", "sqlalchemy", "attrs"}
print(sorted(heavy & sys.modules.keys()))
"""


def test_importing_the_plugin_loads_no_heavy_module():
    """Pytest imports `alkstore_mem.pytest_plugin` on every run, so that import must be cheap. It
    does not load `alkstore_core`, the `MemStore` code, SQLAlchemy or attrs.
    """
    done = subprocess.run(
        [sys.executable, "-c", LOADED], check=True, capture_output=True, text=True
    )
    assert "[]" == done.stdout.strip()


def test_the_package_needs_no_pytest():
    """Importing `MemStore` and `alkstore_mem.testing` does not import pytest."""
    code = "import sys, alkstore_mem.testing; alkstore_mem.MemStore; print('pytest' in sys.modules)"
    done = subprocess.run([sys.executable, "-c", code], check=True, capture_output=True, text=True)
    assert "False" == done.stdout.strip()


def test_lazy_exports_are_listed_and_importable():
    """`alkstore_mem` imports its public names on first use. Each name in its `__all__` is listed by
    `dir(alkstore_mem)` and can be accessed. Accessing an unknown name raises `AttributeError`.
    """
    import alkstore_mem  # noqa: PLC0415 - what is under test

    for name in [*alkstore_mem.__all__, "__version__"]:
        assert name in dir(alkstore_mem)
        assert getattr(alkstore_mem, name)
    with pytest.raises(AttributeError, match="no attribute 'nothing'"):
        _ = alkstore_mem.nothing
