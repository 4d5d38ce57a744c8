"""The list of subcommands. Each is imported when it is used, which shortens every start."""

from __future__ import annotations

import pkgutil
from collections.abc import Iterator, Mapping
from typing import Final

import click

_LISTED: Final = {
    "cancel": ("fleet", "Cancel a pending or running job."),
    "completion": ("completion", "Print the completion script of a shell."),
    "copy": ("copy", "Copy a store to another database."),
    "dead": ("dead", "List, show, redrive, delete and purge dead jobs."),
    "discard-message": ("messages", "Discard the message that holds a workflow."),
    "doctor": ("doctor", "Check the database and report stalled work."),
    "enqueue": ("enqueue", "Add a job to a queue or an outbox."),
    "get": ("messages", "Print a value that a workflow has published."),
    "jobs": ("jobs", "List the jobs of a queue, or show one."),
    "listen": ("listen", "Print a channel's notifications."),
    "locks": ("locks", "List the locks that are held."),
    "logs": ("logs", "Print a job's log."),
    "pause": ("fleet", "Pause a queue, task or named queue."),
    "release-lock": ("locks", "Release a lock whose holder is gone."),
    "rerun": ("search", "Run a finished or dead job again."),
    "resume": ("fleet", "Resume a paused queue, task or named queue."),
    "run-now": ("fleet", "Run a delayed job, periodic task or schedule now."),
    "schedules": ("schedules", "List, add, pause and remove schedules."),
    "search": ("search", "Find jobs, and act on all that match."),
    "send": ("messages", "Send a message to a workflow."),
    "signal": ("signal", "Send a signal to a workflow."),
    "status": ("status", "Show queues, streams, consumers, locks and schedules."),
    "stream": ("streams", "Read and trim streams, and control consumers."),
    "sweep": ("jobs", "Clean up expired jobs and old dead jobs."),
    "tasks": ("tasks", "List tasks with their backlog, failure rate and run time."),
    "top": ("top", "Show the status live."),
    "web": ("web", "Serve the status page until Ctrl-C or SIGTERM."),
    "worker": ("worker", "Run an App's tasks, handlers and schedules."),
    "workers": ("workers", "List live workers, their queues and running jobs."),
}
"""Each command's module in `_commands`, and its short help."""


class Subcommands(Mapping[str, click.Command]):
    """The commands by name."""

    def __getitem__(self, name: str) -> click.Command:
        module, _ = _LISTED[name]
        path = f"alkstore_core.cli._commands.{module}:{name.replace('-', '_')}"
        command: click.Command = pkgutil.resolve_name(path)
        return command

    def __iter__(self) -> Iterator[str]:
        return iter(_LISTED)

    def __len__(self) -> int:
        return len(_LISTED)


def summaries() -> list[click.Command]:
    """Return a stand-in for each command, with only what `alkstore --help` shows."""
    return [click.Command(name, help=summary) for name, (_, summary) in _LISTED.items()]
