"""Shards under Django's test runner."""

from asyncio import CancelledError
from unittest import mock

import pytest
from asgiref.sync import async_to_sync
from django.core import checks
from django.db import connection, connections, transaction
from django.test import TestCase, TransactionTestCase
from shop.api import exceptions

from alkstore_core import InvalidArgument, ManualClock
from alkstore_core._tasks.enqueuing import idempotency
from alkstore_core.django import app
from alkstore_core.django._settings import database_url
from alkstore_core.sync import SyncStore
from alkstore_mem import MemStore
from alkstore_mem.testing import assert_enqueued, drain
from regions.models import sales
from regions.tasks import describe, once_in_default, publish, sell, spread, where


def shard_of(ref):
    """Return the prefix of a job's id."""
    return ref.id.rpartition("-")[0]


@async_to_sync
async def keyed_view(**options):
    """Enqueue with an idempotency key on a shard's connection."""
    return await where.using(tx=connections["eu"], idempotency_key="k", **options).enqueue()


class Cases:
    """Run both with and without a transaction around the test."""

    databases = "__all__"

    def setUp(self):
        """No job of a migration or an earlier test is left."""
        assert [] == drain(app)

    def test_atomic(self):
        """A job rolls back with its shard's `atomic` block, however the shard was chosen."""
        eu = connections["eu"]
        with app.use_shard("eu"):
            joined = app.store.join(eu)
        tasks = where, where.using(shard="eu"), where.using(tx=eu), where.using(tx=joined)
        for commits in False, True:
            with transaction.atomic(using="eu"):
                refs = [task.enqueue_sync() for task in tasks]
                refs += app.enqueue_many_sync([where.bind()])
                transaction.set_rollback(not commits, using="eu")
            assert {"eu"} == set(map(shard_of, refs))
            assert_enqueued(where.using(shard="eu"), count=5 * commits)
        assert_enqueued(where, count=0)

    def test_precedence(self):
        """A job goes to the explicitly chosen shard, else to the main alias if it is in `atomic`,
        else to the only shard that is.
        """
        assert "" == shard_of(where.enqueue_sync())
        with transaction.atomic(using="eu"):
            assert "" == shard_of(where.using(shard="default").enqueue_sync())
            assert "" == shard_of(where.using(tx=connection).enqueue_sync())
            for name, shard in ("us", "us"), ("default", ""), (None, ""):
                with app.use_shard(name):
                    assert shard == shard_of(where.enqueue_sync())
            with transaction.atomic(using="us"):
                with pytest.raises(InvalidArgument, match="'eu' and 'us' each have"):
                    where.enqueue_sync()
                with transaction.atomic():
                    assert "" == shard_of(where.enqueue_sync())

    def test_wrong_choices(self):
        """An unknown shard, or a transaction on another alias than the job's, raises an error that
        names the alias.
        """
        with pytest.raises(InvalidArgument, match=r"'us'.*'eu'"):
            where.using(shard="eu", tx=connections["us"]).enqueue_sync()
        with pytest.raises(ValueError, match="asia"):
            where.using(shard="asia")
        with pytest.raises(InvalidArgument, match="'copy', which stores no jobs"):
            where.using(tx=connection.copy("copy")).enqueue_sync()
        once_in_default.using(shard="eu").enqueue_sync()
        with self.assertLogs(), pytest.raises(InvalidArgument, match=r"'default'.*'eu'"):
            drain(app)

    def test_async_view(self):
        """In an async view, jobs go to the shard whose `atomic` block is open in the ORM's thread,
        and roll back with it.
        """

        async def view():
            refs = [await where.enqueue(), await where.using(tx=connections["eu"]).enqueue()]
            return [*refs, await describe.aenqueue()]

        with transaction.atomic(using="eu"):
            assert ["eu"] * 3 == list(map(shard_of, async_to_sync(view)()))
            assert_enqueued(where.using(shard="eu"), count=2)
            transaction.set_rollback(True, using="eu")
        assert [] == drain(app)

    def test_async_idempotency_key(self):
        """In async code with `tx=`, a key commits or rolls back with its job in the shard."""
        for commits in False, True:
            with transaction.atomic(using="eu"):
                assert not (ref := keyed_view()).duplicate
                transaction.set_rollback(not commits, using="eu")
        assert ref == keyed_view()
        assert_enqueued(where.using(shard="eu"), count=1)

    def test_jobs(self):
        """Inside a job, `once`, `transaction`, `app.store` and new jobs use that job's shard."""
        sell.using(shard="eu").enqueue_sync("a")
        publish.using(shard="us").enqueue_sync()
        ref = spread.using(shard="us").enqueue_sync()
        drain(app)
        assert [[], ["a", "tax"], []] == list(map(sales, connections))
        assert ["us", None] == [app.ref(each).result_sync() for each in ref.result_sync()]
        with app.use_shard("us"):
            assert_enqueued(app.store.join(connections["us"]), "plain", count=1)

    def test_clock(self):
        """A manual clock applies to every shard."""
        with app.use_clock(ManualClock()):
            where.using(shard="eu", delay=60).enqueue_sync()
            assert [] == drain(app, advance=59)
            assert ["eu"] == [each.result for each in drain(app, advance=1)]

    def test_backend(self):
        """The id of a `django.tasks` result finds its shard."""
        with app.use_shard("eu"):
            first = describe.enqueue()
        with transaction.atomic(using="us"):
            second = describe.enqueue()
        assert "READY" == describe.get_result(first.id).status
        results = {"eu": first, "us": second, None: describe.enqueue()}
        drain(describe)
        for shard, result in results.items():
            found = describe.get_result(result.id)
            assert (result.id, [shard, result.id]) == (found.id, found.return_value)
        for prefix in "", "us-", "asia-":
            with pytest.raises(exceptions.TaskResultDoesNotExist):
                describe.get_result(prefix + first.id.removeprefix("eu-"))

    def test_other_store(self):
        """Within `use_store`, jobs for every alias go to the given store."""
        with SyncStore(MemStore()) as store, app.use_store(store), transaction.atomic(using="eu"):
            where.enqueue_sync()
            where.using(shard="us").enqueue_sync()
            assert_enqueued(store, where, count=2)

    def test_left_behind(self):
        """Jobs can be left in every alias, and `setUp` checks that the next test
        does not see them.
        """
        for alias in connections:
            where.using(shard=alias).enqueue_sync()
            if connection.vendor == "postgresql":
                with app.use_shard(alias):
                    app.store.queue(where.name).enqueue({})
            assert_enqueued(where.using(shard=alias))


class RolledBack(Cases, TestCase):
    """Each test is rolled back."""

    def test_checks(self):
        """A system check reports an invalid `SHARDS` setting with its cause."""
        for shards, text in (
            (["asia"], "'asia', which is not in DATABASES"),
            ("eu", "must be a list"),
            (["main"], "reserved"),
            ([1], "invalid shard name 1"),
            ({"eu": "postgresql://"}, "must be a dict"),
        ):
            with self.settings(ALKSTORE={"SHARDS": shards}):
                (error,) = checks.run_checks()
                assert ("alkstore.E001", True) == (error.id, text in error.msg)
        with self.settings(ALKSTORE={"SHARDS": list(connections)}):
            assert [] == checks.run_checks()

    def test_options(self):
        """Shards inherit the options, except those that name the main database's server."""
        with self.settings(ALKSTORE={"OPTIONS": {"listen_url": "elsewhere", "timeout": 7}}):
            if connection.vendor == "postgresql":
                assert "elsewhere" in database_url()
                assert "timeout=7" in database_url("eu")
            assert "elsewhere" not in database_url("eu")


class Committed(Cases, TransactionTestCase):
    """The tables are flushed after each test."""

    def test_async_idempotency_key_in_autocommit(self):
        """Without `atomic`, a call that is interrupted before its job's insert stores no key."""
        take = idempotency._take

        async def interrupted(*args):
            await take(*args)
            raise CancelledError  # Unlike an error, this leaves the key to the rollback.

        with mock.patch.object(idempotency, "_take", interrupted), pytest.raises(CancelledError):
            keyed_view(unique_key="u")  # With one key, Postgres needs only one statement.
        assert not keyed_view().duplicate


class OnlyDefault(TestCase):
    """The test lists no shard."""

    def test_drain(self):
        """In a test that lists no shard, `drain` skips the shards, and enqueuing in one fails as a
        query would.
        """
        where.enqueue_sync()
        assert [None] == [each.result for each in drain(app)]
        with pytest.raises(AssertionError, match="'eu' are not allowed"):
            where.using(shard="eu").enqueue_sync()

    async def test_async_drain(self):
        """In a test that lists no shard, an awaited `drain` runs only the main store's jobs."""
        await where.enqueue()
        assert [None] == [each.result for each in await drain(app)]


class OnlyShard(TransactionTestCase):
    """The test does not list the main alias."""

    databases = frozenset({"eu"})

    def test_drain(self):
        """In a test that lists only a shard, `drain` runs its jobs and skips the main store."""
        where.using(shard="eu").enqueue_sync()
        assert ["eu"] == [each.result for each in drain(app)]
