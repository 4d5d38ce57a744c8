"""The hooks, time zone and system checks of the `ALKSTORE` setting."""

import logging
from datetime import UTC, datetime

import django
from django.core import checks, mail
from django.test import SimpleTestCase, TestCase, override_settings
from django.utils import translation
from django.utils.log import AdminEmailHandler

from alkstore_core import ManualClock
from alkstore_core.django import app
from alkstore_core.django._settings import _postgres_url, _sqlite_url, database_url
from alkstore_core.worker import current_job
from alkstore_mem.testing import drain
from alkstore_sqlite import SqliteOpts
from alkstore_sqlite._urls import parse
from shop import hooks, jobs, tasks
from shop.models import notes

ADMIN = "admin@example.com" if django.VERSION >= (6,) else ("Admin", "admin@example.com")


def problems(*ids):
    """Return the messages of the system checks with some ids."""
    return [each.msg for each in checks.run_checks() if each.id in ids]


def hour() -> int:
    """Return the hour of the occurrence in UTC."""
    return current_job().scheduled_at.astimezone(UTC).hour


@override_settings(ALKSTORE=hooks.SETTING, ADMINS=[ADMIN])
class Hooks(TestCase):
    """Tasks of the App and of `django.tasks` get the same hooks."""

    def check_hooks(self, enqueue, name):
        """Let a job die, and check what each hook saw."""
        hooks.seen.clear()
        with translation.override("de"):
            job_id = enqueue("a", times=2).id
        with self.assertLogs(level="ERROR") as logs:
            *_, alert = drain(app, collect_errors=True)
        assert ["start", (name, "de"), (name, "de"), "end"] == hooks.seen
        assert [name, job_id, {"text": "a", "times": 2}, "KeyError: 1"] == alert.result
        assert [] == notes()
        assert [(name, job_id)] == [(each.task, each.task_id) for each in logs.records]
        return job_id

    def test_app_task(self):
        """The hooks in `ALKSTORE` see the name, language and death of a failing task of the App."""
        self.check_hooks(tasks.spoil.enqueue_sync, "shop.tasks.spoil")

    def test_backend_task(self):
        """The hooks see a `django.tasks` job under its function's name, and its failed result
        survives a hook's rollback.
        """
        result = jobs.spoil.get_result(self.check_hooks(jobs.spoil.enqueue, "shop.jobs.spoil"))
        assert ("FAILED", KeyError) == (result.status, result.errors[0].exception_class)

    def test_admin_mail(self):
        """The admins get one mail for each death."""
        logger, handler = logging.getLogger("alkstore_core"), AdminEmailHandler()
        handler.setLevel(logging.ERROR)
        logger.addHandler(handler)
        self.addCleanup(logger.removeHandler, handler)
        tasks.spoil.enqueue_sync("a")
        jobs.spoil.enqueue("a")
        drain(app, collect_errors=True)
        assert ["KeyError" in each.body for each in mail.outbox] == [True, True]

    def test_bad_values(self):
        """A system check names the key and the value of each invalid hook or time zone."""
        assert [] == problems("alkstore.E001", "alkstore.E004")
        for key, value, named in [
            ("AROUND", "shop.hooks.restore", "shop.hooks.restore"),
            ("AROUND", [print], "print"),
            ("ON_ENQUEUE", ["shop.hooks.typo"], "typo"),
            ("ON_ENQUEUE", ["shop.hooks.seen"], "seen"),
            ("ON_DEAD", "shop.hooks.remember", "remember"),
            ("ON_DEAD", "shop.tasks.write", "write"),
            ("LIFESPAN", "lifespan", "lifespan"),
            ("MIDDLEWARES", None, "None"),
            ("TIME_ZONE", "Mars/Base", "Mars/Base"),
        ]:
            with self.settings(ALKSTORE={key: value}):
                (message,) = problems("alkstore.E001", "alkstore.E004")
                assert key in message and named in message, message  # noqa: PT018


class Options(SimpleTestCase):
    """The options of alkstore's own connections."""

    @override_settings(ALKSTORE={"OPTIONS": {"pool_size": 3}})
    def test_pool_size(self):
        """`pool_size` in `OPTIONS` is added to the Postgres URL, also for a shard, but not to a
        SQLite URL.
        """
        for url in database_url(), database_url("default"):
            assert url.startswith("postgres") == ("pool_size=3" in url)

    def test_foreign_keys(self):
        """`foreign_keys` in `OPTIONS` reaches SQLite, with any file name, but not Postgres."""
        for name, value in ("/a.db", True), ("/a.db", False), ("/%41.db", True), ("/a?.db", True):
            url = _sqlite_url({"NAME": name, "OPTIONS": {"timeout": 9}}, {"foreign_keys": value})
            assert parse(url) == (name, SqliteOpts(busy_timeout=9, foreign_keys=value))
        postgres = dict.fromkeys(("NAME", "USER", "PASSWORD", "HOST", "PORT"), "") | {"OPTIONS": {}}
        assert "foreign_keys" not in _postgres_url(postgres, {"foreign_keys": True})


@override_settings(TIME_ZONE="Asia/Tokyo")
class TimeZone(TestCase):
    """Tokyo is nine hours ahead all year."""

    def declare(self, name, **options):
        """Declare a task until the test ends."""
        self.addCleanup(app._tasks.pop, name)
        self.addCleanup(app._crons_without_zone.pop, name, None)
        return app.task(name=name, **options)(hour)

    def test_error(self):
        """A system check rejects only the cron tasks that default to UTC and would fire differently
        in the project's time zone.
        """
        self.declare("explicit", cron="0 9 * * *", timezone="UTC")
        self.declare("hourly", cron="5 * * * *")
        self.declare("mondays", cron="5 * * * 1")
        names = [message.split("'")[1] for message in problems("alkstore.E007")]
        assert ["mondays", "shop.tasks.report"] == sorted(names)
        for chosen in {"ALKSTORE": {"TIME_ZONE": "UTC"}}, {"TIME_ZONE": "Etc/UTC"}:
            with self.settings(**chosen):
                assert [] == problems("alkstore.E007")

    @override_settings(ALKSTORE={"TIME_ZONE": "Asia/Tokyo"})
    def test_default(self):
        """`ALKSTORE["TIME_ZONE"]` applies to periodic tasks and schedules that name no zone."""
        self.declare("explicit", cron="0 12 * * *", timezone="UTC")
        self.declare("implicit", cron="0 12 * * *")
        call = self.declare("scheduled").bind()
        with app.use_clock(ManualClock(int(datetime(2030, 1, 1, tzinfo=UTC).timestamp()))):
            call.schedule_sync("implicit", cron="0 13 * * *")
            call.schedule_sync("explicit", cron="0 13 * * *", timezone="UTC")
            assert [3, 4, 12, 13] == [each.result for each in drain(app, advance=86_399)]
