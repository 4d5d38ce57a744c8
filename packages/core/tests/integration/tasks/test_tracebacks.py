"""Stored tracebacks begin in the application's code."""

import logging
import re
import traceback

import pytest
from task_rig import OnEveryEngine, reaches, running

from alkstore_core import validate_cron
from alkstore_core.cli._render.escaping import EscapingFormatter
from alkstore_core.support.tracebacks import trimmed_traceback
from alkstore_core.worker import current_job


def plain():
    """Fail inside a function of core."""
    validate_cron("never")


async def awaited():
    """Fail on the event loop."""
    plain()


def first_functions(text):
    """Return the function with which each traceback in a text begins."""
    return re.findall(r"Traceback .*\n.*, in (\w+)", text)


class TestTracebacks(OnEveryEngine):
    """What a worker stores and logs when a job dies."""

    @pytest.mark.parametrize("function", [plain, awaited])
    async def test_only_our_own_text_is_trimmed(self, app, caplog, function):
        """A task raises in a call to core. The stored traceback begins at the task and includes
        that call. Log handlers, such as error trackers, still get the worker's frames.
        """
        ref = await app.task(function, name="t", max_attempts=1).enqueue()
        async with running(app):
            await reaches(ref, state="failed")
        text = (await ref.status()).errors[-1].traceback
        assert function.__name__ == first_functions(text)[-1]
        assert "in validate_cron" in text
        _, error, frames = next(each.exc_info for each in caplog.records if each.exc_info)
        assert frames is error.__traceback__
        assert traceback.extract_tb(frames)[0].filename != __file__
        record = logging.makeLogRecord({"exc_info": (type(error), error, frames)})
        assert function.__name__ == first_functions(EscapingFormatter().format(record))[-1]
        assert record.exc_text is None

    async def test_causes_are_trimmed(self, app):
        """A workflow dies of a failed step. The tracebacks of both begin in their functions, and
        that of the worker's own exception, which has only core's frames, keeps them.
        """

        @app.workflow(name="w", max_attempts=1)
        async def flow():
            await current_job().step("s", plain)

        ref = await flow.enqueue()
        async with running(app):
            await reaches(ref, state="failed")
        text = (await ref.status()).errors[-1].traceback
        assert ["plain", "flow", "execute"] == first_functions(text)[-3:]


def test_other_exceptions_are_formatted_as_by_python():
    """An exception group has a cycle of causes and no frame of core. Its text is Python's own."""
    inner = ValueError("inner")
    inner.__cause__ = group = ExceptionGroup("outer", [inner])
    assert "".join(traceback.format_exception(group)) == trimmed_traceback(group)
