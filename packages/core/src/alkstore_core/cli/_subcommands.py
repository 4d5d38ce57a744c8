"""The list of subcommands. Each is imported when it is used, which shortens every start."""

from __future__ import annotations

import pkgutil
from collections.abc import Iterator, Mapping
from typing import Final

import click

SECTIONS: Final = {
    "Run": {
        "worker": ("worker", "Run an App's tasks, handlers and schedules."),
        "web": ("web", "Serve the status page until Ctrl-C or SIGTERM."),
    },
    "Monitor": {
        "status": ("status", "Show queues, streams, consumers, locks and schedules."),
        "top": ("top", "Show the status live."),
        "doctor": ("doctor", "Check the database and report stalled work."),
        "tasks": ("tasks", "List tasks with their backlog, failure rate and run time."),
        "workers": ("workers", "List live workers, their queues and running jobs."),
    },
    "Find jobs": {
        "search": ("search", "Find jobs, and act on all that match."),
        "jobs": ("jobs", "List the jobs of a queue, or show one."),
        "logs": ("logs", "Print a job's log."),
    },
    "Control jobs": {
        "enqueue": ("enqueue", "Add a job to a queue or an outbox."),
        "cancel": ("fleet", "Cancel a pending or running job."),
        "run-now": ("fleet", "Run a delayed job, periodic task or schedule now."),
        "rerun": ("search", "Run a finished or dead job again."),
        "pause": ("fleet", "Pause a queue, task or named queue."),
        "resume": ("fleet", "Resume a paused queue, task or named queue."),
        "dead": ("dead", "List, show, redrive, delete and purge dead jobs."),
        "sweep": ("jobs", "Clean up expired jobs and old dead jobs."),
        "schedules": ("schedules", "List, add, pause and remove schedules."),
    },
    "Workflows": {
        "signal": ("signal", "Send a signal to a workflow."),
        "send": ("messages", "Send a message to a workflow."),
        "get": ("messages", "Print a value that a workflow has published."),
        "discard-message": ("messages", "Discard the message that holds a workflow."),
    },
    "Streams, channels and locks": {
        "stream": ("streams", "Read and trim streams, and control consumers."),
        "listen": ("listen", "Print a channel's notifications."),
        "locks": ("locks", "List the locks that are held."),
        "release-lock": ("locks", "Release a lock whose holder is gone."),
    },
    "Other commands": {
        "copy": ("copy", "Copy a store to another database."),
        "completion": ("completion", "Print the completion script of a shell."),
    },
}
"""The sections of `alkstore --help`. Each command has its module in `_commands`, and a summary."""

_MODULES: Final = {
    name: module for section in SECTIONS.values() for name, (module, _) in section.items()
}


class Subcommands(Mapping[str, click.Command]):
    """The commands by name."""

    def __getitem__(self, name: str) -> click.Command:
        path = f"alkstore_core.cli._commands.{_MODULES[name]}:{name.replace('-', '_')}"
        command: click.Command = pkgutil.resolve_name(path)
        return command

    def __iter__(self) -> Iterator[str]:
        return iter(_MODULES)

    def __len__(self) -> int:
        return len(_MODULES)
