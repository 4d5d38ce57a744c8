"""The call trace under "One attempt" on the architecture page."""

import asyncio
import contextlib
import re
import sys
from pathlib import Path

import pytest
from waiting import until

from alkstore_core import StopToken
from alkstore_core.worker import App

PAGE = Path(__file__).parents[5] / "docs/internals/architecture.md"
FUNCTION = "send_mail"


def documented_stacks():
    """Return the stack of each line in the page's trees, from the top of its asyncio task."""
    section = PAGE.read_text(encoding="utf-8").split("\n## One attempt\n")[1].split("\n## ")[0]
    stacks, stack = [], ()
    for tree in re.findall(r"```text\n(.*?)```", section, re.DOTALL):
        for indent, name in re.findall(r"^( *)(\S+)", tree, re.MULTILINE):
            stack = (*stack[: len(indent) // 2], name)
            stacks.append(stack)
    return stacks


def name_of(frame):
    """Return a function's name as the page writes it, or `None` if it is not alkstore's."""
    module, code = frame.f_globals.get("__name__", ""), frame.f_code
    if module == __name__ and code.co_name == FUNCTION:
        return FUNCTION
    if not module.startswith("alkstore_"):
        return None
    is_method = "." in code.co_qualname
    return code.co_qualname if is_method else f"{module.rpartition('.')[2]}.{code.co_name}"


@contextlib.contextmanager
def recorded_stacks(names):
    """Collect the stack of every call of these functions during the block."""
    stacks = set()

    def record(frame, event, _):
        if event != "call" or name_of(frame) not in names:
            return
        stack = []
        while frame and (name := name_of(frame)):
            if not name.endswith("<listcomp>"):  # Only Python 3.11 gives these a frame.
                stack.append(name)
            frame = frame.f_back
        stacks.add(tuple(reversed(stack)))

    previous = sys.getprofile()
    sys.setprofile(record)
    try:
        yield stacks
    finally:
        sys.setprofile(previous)


@pytest.mark.parametrize("url", ["mem"], indirect=True)
async def test_a_job_makes_the_documented_calls(store):
    """A worker runs one plain job. Every function in the page's trees is called, through exactly
    the callers that the page shows above it.
    """
    app, stop = App(store), StopToken()

    @app.task
    async def send_mail():
        # A stopping worker claims nothing, so no late wake can move the flush into another task.
        stop.stop()
        await until(lambda: worker._stopping)

    await send_mail.enqueue()
    worker, *_ = app.runners(store)
    documented = documented_stacks()
    names = {stack[-1] for stack in documented}
    with recorded_stacks(names) as recorded:
        async with asyncio.timeout(60):
            await worker.run(stop)

    assert FUNCTION in names
    assert [] == [" > ".join(stack) for stack in documented if stack not in recorded]
