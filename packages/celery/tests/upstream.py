"""Run Celery's own integration tests on this transport and backend.

    python packages/celery/tests/upstream.py [pytest options]

It downloads the source distribution of the installed Celery, and starts Postgres and Redis.
Celery's test tasks use Redis to report what ran; no message or result goes through it.
"""

import contextlib
import os
import re
import subprocess
import sys
import tarfile
import tempfile
from importlib.metadata import version
from pathlib import Path
from urllib.parse import urlsplit

ROOT = Path(__file__).parents[3]
sys.path.insert(0, str(ROOT))

from benchmarks.databases import databases  # noqa: E402
from benchmarks.peers.redis_server import redis_databases  # noqa: E402

OTHER_BACKEND = "tests another result backend"
NO_BROKER = "uses neither the configured broker nor the backend"
NOT_APPLICABLE = {
    "test_backend.py": OTHER_BACKEND,
    "test_backend_leak_in_fixture_teardown.py": OTHER_BACKEND,
    "test_cache_backend.py": OTHER_BACKEND,
    "test_database_backend.py": OTHER_BACKEND,
    "test_redis_backend.py": OTHER_BACKEND,
    "test_request_backend_down.py": OTHER_BACKEND,
    **{
        f"test_tasks.py::test_task_redis_result_backend::{name}": "inspects Redis's subscriptions"
        for name in (
            "test_ignoring_result_no_subscriptions",
            "test_asyncresult_forget_cancels_subscription",
            "test_asyncresult_get_cancels_subscription",
        )
    },
    "test_tasks.py::test_tasks::test_revoked_by_headers_simple_canvas": (
        "undoes a revoke by clearing the worker's memory, but revokes are stored"
    ),
    "test_canvas.py::test_chord::test_chord_on_error": "reads the Redis backend's keys",
    "test_inspect.py::test_Inspect::test_scheduled": "countdowns wait in the database",
    "test_connection_recovery.py": "tests the Redis transport",
    "test_events_state_memory_leak.py": NO_BROKER,
    "test_logfile_format.py": NO_BROKER,
    "test_mem_leak_in_exception_handling.py": NO_BROKER,
    "test_upgrade.py": NO_BROKER,
    "test_inspect.py::test_Inspect::test_report_with_multiserver_result_backend": NO_BROKER,
    "test_worker.py::test_django_fixup": NO_BROKER,
    "test_worker.py::test_run_worker": NO_BROKER,
}

# Many canvas tests are limited to Redis only because they need native chords.
REDIS_ONLY = re.compile(r"""(result_backend\.startswith\(\(?)(['"]redis['"])""")


def download(directory):
    """Unpack the source distribution, without the package itself, and return its folder."""
    release = f"celery=={version('celery')}"
    options = ["--quiet", "--no-deps", "--no-binary=celery", f"--dest={directory}"]
    subprocess.run([sys.executable, "-m", "pip", "download", *options, release], check=True)
    (archive,) = directory.glob("*.tar.gz")
    with tarfile.open(archive) as source:
        wanted = [m for m in source if m.name.split("/")[1:2] in (["t"], ["pyproject.toml"])]
        source.extractall(directory, wanted, filter="data")
    home = directory / archive.name.removesuffix(".tar.gz")
    for path in home.glob("t/integration/test_*.py"):
        path.write_text(
            REDIS_ONLY.sub(r"\1('alkstore', \2)", path.read_text()).replace(
                "(('alkstore', 'redis'), 'rpc')", "('alkstore', 'redis', 'rpc')"
            )
        )
    return home


def main():
    """Run the tests that apply, and list the others."""
    with contextlib.ExitStack() as stack:
        home = download(Path(stack.enter_context(tempfile.TemporaryDirectory())))
        url = "alkstore+" + stack.enter_context(stack.enter_context(databases("postgres"))[0]())
        redis = urlsplit(stack.enter_context(stack.enter_context(redis_databases())[0]()))
        environment = os.environ | {
            "TEST_BROKER": url,
            "TEST_BACKEND": url,
            "WORKER_LOGLEVEL": "INFO",
            "REDIS_HOST": redis.hostname,
            "REDIS_PORT": str(redis.port),
            "PATH": f"{Path(sys.executable).parent}{os.pathsep}{os.environ['PATH']}",
        }
        left_out = [
            f"--{'deselect' if '::' in name else 'ignore'}=t/integration/{name}"
            for name in NOT_APPLICABLE
        ]
        plugins = ["-palkstore_celery", "-pcelery.contrib.pytest", "-pno:asyncio"]
        command = [sys.executable, "-m", "pytest", *plugins, "-ra", "t/integration"]
        status = subprocess.call([*command, *left_out, *sys.argv[1:]], cwd=home, env=environment)
    for name, reason in NOT_APPLICABLE.items():
        sys.stdout.write(f"Not applicable: {name}: {reason}\n")
    return status


if __name__ == "__main__":
    sys.exit(main())
