"""The recipes run on Postgres as well, and the clean-up leaves the jobs of tasks alone."""

import ast
import json
import os
import subprocess
import sys

import pytest
from test_examples import RUNNER, fences

from alkstore_core import App, EnqueueOpts, ManualClock
from alkstore_mem import MemStore
from wheelhouse import ROOT

PAGE = ROOT / "docs/messaging/recipes.md"
CHANGES = {
    "from alkstore_sqlite import SqliteStore": (
        "import os\nfrom alkstore_postgres import PostgresStore"
    ),
    'SqliteStore("app.db")': 'PostgresStore(os.environ["DATABASE_URL"])',
    "INTEGER PRIMARY KEY": "BIGSERIAL PRIMARY KEY",
}


@pytest.mark.parametrize(("line", "source"), [(at, body) for at, _, body in fences(PAGE, "python")])
def test_each_recipe_runs_on_postgres(line, source, postgres_url, tmp_path):
    """Each Python example on the recipes page is written for SQLite. It also runs on Postgres
    once its store class and its SQL primary key type are replaced.
    """
    for old, new in CHANGES.items():
        source = source.replace(old, new)
    done = subprocess.run(
        [sys.executable, "-W", "error", RUNNER],
        check=False,
        cwd=tmp_path,
        env={**os.environ, "DATABASE_URL": postgres_url},
        input=json.dumps({"page": PAGE.name, "blocks": [(line, source)]}),
        capture_output=True,
        text=True,
        timeout=60,
    )
    assert done.returncode == 0, done.stderr


async def test_the_clean_up_recipe_leaves_the_jobs_of_tasks_alone():
    """The documentation's recipes page has a `clean_up` function for old dead jobs. It is run on a
    store whose jobs have been dead for 31 days. It deletes those in plain queues and outboxes, and
    changes no job of an alkstore task or a Celery task.
    """
    source = next(body for _, _, body in fences(PAGE, "python") if "def clean_up" in body)
    module, recipe = ast.parse(source), {"__name__": "recipe"}
    module.body.pop()  # The demonstration, which opens the page's own store.
    exec(compile(module, PAGE.name, "exec"), recipe)
    async with MemStore(clock=(clock := ManualClock())) as store:
        recipe["store"] = store

        @App(store, queues=["urgent"]).task(name="bill", keep_dead=None, visibility_timeout="60d")
        def bill() -> None: ...

        plain = [store.queue("mails"), store.outbox("hooks").backing]
        others = [store.queue(name) for name in ("bill", "bill@urgent", "celery")]
        for _ in range(2):
            await bill.using(expires=60).enqueue()
            await bill.using(expires=60, queue="urgent").enqueue()
            await store.queue("celery").enqueue({}, EnqueueOpts(expires=60))
        await store.queue("mails").enqueue({})
        await store.outbox("hooks").enqueue({})
        for queue in *plain, *others:
            await (await queue.claim_one("worker")).fail("broken")
        await store.queue("bill").claim_one("worker")  # It is still running when it expires.
        await clock.advance(31 * 86_400)

        before = [(await queue.jobs(), await queue.dead_jobs()) for queue in others]
        await recipe["clean_up"]()
        assert before == [(await queue.jobs(), await queue.dead_jobs()) for queue in others]
        assert [0, 0] == [(await queue.stats()).dead for queue in plain]
