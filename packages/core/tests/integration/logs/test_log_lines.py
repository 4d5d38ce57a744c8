"""Which log records name their job, and which of them `keep_logs` stores."""

import asyncio
import contextvars
import inspect
import logging
import sys

import pytest
from flow_rig import on_memory, settle
from log_rig import WithLogs, log, messages

from alkstore_core import App, JobLogFilter, current_job, job_log_fields
from alkstore_core.cli._worker_logging import configure_logging
from alkstore_core.fleet import Fleet


class Exits:
    """An argument that cannot be formatted."""

    def __str__(self):  # noqa: PLE0307
        sys.exit(1)


async def lines_of(app, store, function, **options):
    """Run a function as a job that must succeed, and return its stored lines."""
    ref = await app.task(function, name="t", **options).enqueue()
    assert await settle(app) == []
    return [line for run in await Fleet(store).logs(ref.id) for line in run.lines]


class TestText(WithLogs):
    """Any text can be stored on every engine."""

    @pytest.mark.pooler
    async def test_bad_messages_do_not_fail_the_job(self, app, store, monkeypatch):
        """A job logs text that a database or a formatter rejects. It succeeds with every line."""
        monkeypatch.setattr(log, "propagate", False)

        def work():
            log.info("a\0b")
            log.info("\udc80 é \U0001f600")
            log.info("%d", "secret")
            log.info(Exits())
            log.info("a%sz", "\0" * 5000)
            log.handle(logging.makeLogRecord({"levelno": logging.INFO, "created": None}))

        *short, long = [line.message for line in await lines_of(app, store, work)]
        assert short == [
            "a\\x00b",
            "\\udc80 é \U0001f600",
            "%d (cannot be formatted: TypeError)",
            "Exits (cannot be formatted: SystemExit)",
        ]
        assert (len(long), long[0], long[1000], long[-1]) == (2000, "a", "…", "z")


@on_memory
class TestCapture(WithLogs):
    """What a run's log contains."""

    async def test_first_and_last_lines_are_kept(self, app, store, monkeypatch):
        """A job logs more than fits. The gap has the exact count, and is after the first part."""
        monkeypatch.setattr(log, "propagate", False)
        lines = await lines_of(app, store, lambda: [log.info("%0984d", n) for n in range(100)])
        assert [int(line.message) for line in lines] == [*range(8), *range(76, 100)]
        assert [line.omitted_before for line in lines] == [0] * 8 + [68] + [0] * 23

    async def test_short_line_stays_in_order(self, app, store):
        """A short line would still fit into the log's first part. It stays behind the others."""
        texts = [*["x" * 2000] * 5, "end"]
        lines = await lines_of(app, store, lambda: [log.info(text) for text in texts])
        assert [line.message for line in lines] == texts

    async def test_forked_child_leaves_the_log_alone(self, app, store, monkeypatch):
        """A line comes from another process id. It does not touch the log, or its lock."""

        async def work():
            with monkeypatch.context() as patch:
                patch.setattr("os.getpid", lambda: 0)
                log.info("child")

        assert await lines_of(app, store, work) == []

    async def test_only_the_applications_info_and_above(self, app, store):
        """Debug lines and alkstore's own are left out. A line keeps its traceback."""

        def work():
            log.debug("detail")
            logging.getLogger("alkstore_core.worker").warning("ours")
            logging.getLogger("alkstore_shop").warning("theirs", exc_info=KeyError("sku"))

        (line,) = await lines_of(app, store, work)
        assert (line.level, line.logger) == ("WARNING", "alkstore_shop")
        assert line.message == "theirs\nKeyError: 'sku'"

    async def test_handlers_redaction_applies(self, app, store, caplog, monkeypatch):
        """A handler's filter changes a record in place. The changed text is stored."""

        def redact(record):
            if record.name == log.name:
                record.args, record.exc_text = ("***",), "hidden"
            return True

        monkeypatch.setattr(caplog.handler, "filters", [redact])
        (line,) = await lines_of(app, store, lambda: log.info("%s", "key", exc_info=OSError("key")))
        assert line.message == "***\nhidden"

    async def test_handlers_see_no_difference(self, app, store, monkeypatch):
        """A handler gets no new field, and finds the caller by skipping the frames of `logging`."""
        seen = []

        class Intercept(logging.Handler):
            def emit(self, record):
                outer = (f.function for f in inspect.stack(0)[1:] if f.filename != logging.__file__)
                seen.append((next(outer), record.funcName, set(vars(record))))

        def work():
            log.info("hello")

        monkeypatch.setattr(log, "handlers", [Intercept()])
        await lines_of(app, store, work)
        assert seen == [("work", "work", set(vars(logging.makeLogRecord({}))))]

    async def test_middlewares_share_the_log(self, app, store):
        """A middleware logs, and calls the task twice. One log has all lines."""

        async def twice(job, call_next):
            log.info("before %s", job_log_fields()["task"])
            await call_next()
            await call_next()

        lines = await lines_of(app, store, lambda: log.info("work"), middlewares=[twice])
        assert [line.message for line in lines] == ["before t", "work", "work"]

    @pytest.mark.parametrize(
        ("options", "count"),
        [
            ({"keep_logs": False}, 0),
            ({"keep_finished": None}, 0),
            ({"keep_finished": None, "keep_logs": True}, 1),
        ],
    )
    async def test_task_overrides_the_app(self, app, store, options, count):
        """A task that keeps no finished job stores lines only if it asks for that itself."""
        assert len(await lines_of(app, store, lambda: log.info("work"), **options)) == count

    async def test_newer_producer_forbids_the_log(self, app, store):
        """Only the producer's code has `keep_finished=None` so far. Nothing is stored."""
        ref = await App(store).task(lambda: None, name="t", keep_finished=None).enqueue()
        assert len(await lines_of(app, store, lambda: log.info("work"))) == 1
        assert await messages(store, ref) == []

    async def test_option_must_be_a_flag(self, app):
        """`keep_logs` takes no duration, unlike the other `keep_` options."""
        with pytest.raises((TypeError, ValueError), match="keep_logs"):
            app.task(lambda: None, name="t", keep_logs="7d")


@on_memory
class TestFields(WithLogs):
    """What other handlers can learn about the job."""

    async def test_filter_names_the_job(self, app, caplog, monkeypatch):
        """Records get their job's fields unless `extra` has them, and none after the job's end."""
        monkeypatch.setattr(caplog.handler, "filters", [JobLogFilter()])
        contexts = []

        @app.task(name="t", keep_logs=False)
        async def work():
            contexts.append(contextvars.copy_context())
            await current_job().step("pay", lambda: log.info("in", extra={"job_id": "mine"}))
            await asyncio.to_thread(log.info, "thread")

        ref = await work.enqueue()
        await settle(app)
        contexts[0].run(log.info, "late")
        assert [(r.task_id, r.job_id, r.task, r.attempt, r.step) for r in caplog.records] == [
            (ref.id, "mine", "t", 1, "pay"),
            (ref.id, 1, "t", 1, None),
            (None, None, None, None, None),
        ]

    @pytest.mark.parametrize("has_console", [False, True])
    async def test_default_log(self, app, capsys, monkeypatch, has_console):
        """The default log names the job. It does not print replays that the application hides."""

        @app.workflow(name="t", keep_logs=False)
        async def flow():
            log.info("begin")
            await current_job().sleep("rest", 1)

        console = logging.StreamHandler()
        console.addFilter(JobLogFilter(drop_replayed=True))
        ref = await flow.enqueue()
        with monkeypatch.context() as patch:
            patch.setattr(logging.root, "handlers", [])
            patch.setattr(log, "handlers", [console] * has_console)
            configure_logging(logging.getLevelName(logging.root.level), shows_pid=False)
            await settle(app)
        printed = [line.split(" ", 2)[-1] for line in capsys.readouterr().err.splitlines()]
        named = [f"[t job 1 {ref.id}{mark}] INFO kept: begin" for mark in ("", " replay")]
        assert printed == (["begin"] if has_console else named)
