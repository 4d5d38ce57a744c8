"""Confirmation prompts, and hints about unknown names."""

from __future__ import annotations

import contextlib
import difflib
from typing import TYPE_CHECKING

import click

from alkstore_core._state.celery_messages import (
    Activity,
    uncounted_failures,
)
from alkstore_core._state.selection import select
from alkstore_core._state.task_names import TaskNames
from alkstore_core.cli._errors import Refused, say
from alkstore_core.fleet import Fleet, SearchTimeout

if TYPE_CHECKING:
    from collections.abc import Sequence

    from alkstore_core import Store


def ask(question: str, *, yes: bool) -> None:
    """Ask for confirmation unless `--yes` was given.

    Raises:
        Refused: The user declined, or there is no input.

    """
    if yes:
        return
    try:
        agreed = click.confirm(question, err=True)
    except click.Abort:
        click.echo(err=True)
        agreed = False
    if not agreed:
        raise Refused("not confirmed, so nothing was done; pass --yes to skip the prompt")


async def mention_absence(store: Store, kind: str, name: str) -> bool:
    """Print a hint and return true if the store has no queue, outbox or stream called `name`."""
    if kind == "queue":
        known = await (await TaskNames.read(store)).all()
        known += (await Activity.read(store, brief=True)).queues.difference(known)
    else:
        known = await (store.outboxes() if kind == "outbox" else store.streams())
    if name in known or (kind == "queue" and (await select(store, name)).exists):
        return False
    if kind == "queue" and name in await store.outboxes():
        say(f"{name!r} is an outbox, not a queue: add --outbox")
    elif kind == "outbox" and name in await store.queues():
        say(f"{name!r} is a queue, not an outbox: omit --outbox")
    elif kind == "queue" and (shared := await shared_queue(store, name)):
        say(
            f"{name!r} is a task of django.tasks or Celery, which shares the queue {shared!r}; "
            "use that name, or `alkstore search --task` for its jobs"
        )
    else:
        say(absence(kind, name, known))
    return True


async def mention_failures(store: Store, queue: str = "", dead: int = 0) -> None:
    """Say which failed Celery tasks the dead jobs leave out, unless `queue` is a native task."""
    note = await uncounted_failures(store, dead)
    if note and queue not in (await TaskNames.read(store)).defaults:
        say(note)


async def shared_queue(store: Store, task: str) -> str | None:
    """Return the queue of a task's latest job, if that queue is not the task's own."""
    with contextlib.suppress(SearchTimeout):
        for job in await Fleet(store).search(task=task, limit=1, timeout=0.5):
            return job.engine_queue if job.engine_queue.partition("@")[0] != task else None
    return None


def absence(kind: str, name: str, known: Sequence[str]) -> str:
    """Describe an unknown name, suggesting a similar one if possible."""
    near = difflib.get_close_matches(name, known, n=1)
    if near:
        return f"{kind} {name!r} is empty or unknown; did you mean {near[0]!r}?"
    if not known:
        return f"{kind} {name!r} is empty or unknown"
    listed = ", ".join(map(repr, known[:10])) + (", …" if len(known) > 10 else "")  # noqa: PLR2004
    return f"{kind} {name!r} is empty or unknown; names in use: {listed}"
