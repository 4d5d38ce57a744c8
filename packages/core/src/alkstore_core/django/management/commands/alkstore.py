"""`manage.py alkstore`: the `alkstore` command on the project's database and App."""

from __future__ import annotations

import argparse
import contextlib
import copy
import os
import sys
from typing import TYPE_CHECKING, Any

from django.conf import settings
from django.core.management.base import BaseCommand, CommandError

from alkstore_core.django._search_path import check_search_path
from alkstore_core.django._settings import IN_MEMORY, database_url, project_shards, setting

if TYPE_CHECKING:
    from collections.abc import Generator

    import click


class Command(BaseCommand):
    """Forwards its arguments to the `alkstore` command."""

    help = "Run an alkstore command, such as worker or status. Without arguments, list them."

    _is_from_shell = False

    def run_from_argv(self, argv: list[str]) -> None:
        """Run the command for `manage.py`, as opposed to `call_command`."""
        self._is_from_shell = True
        super().run_from_argv(argv)

    def add_arguments(self, parser: argparse.ArgumentParser) -> None:
        """Accept `--shard`, and collect the subcommand and its arguments unparsed."""
        parser.add_argument(
            "--shard", action="append", metavar="NAME", help="Use this shard; see COMMAND --help."
        )
        parser.add_argument("args", nargs=argparse.REMAINDER, metavar="COMMAND")

    def handle(self, *args: str, **options: Any) -> None:
        """Run the command, and exit with its status if it fails."""
        try:
            from alkstore_core.cli._root import root  # noqa: PLC0415 - needs the extra
        except ImportError as error:
            raise CommandError(
                f"{error}; install alkstore-core[django] from the same source as alkstore-core"
            ) from error
        if (url := database_url()) == IN_MEMORY:
            raise CommandError("the database is in memory; in a test, run jobs with drain(app)")
        arguments = _without_django_options(args) or ["--help"]
        if arguments[0] == "worker":
            if {"-h", "--help"}.intersection(arguments):
                self.stdout.write(_worker_help(root))
                return
            arguments.insert(1, "alkstore_core.django.worker:app")
        if arguments[0] in {"worker", "doctor"} and "--help" not in arguments:
            check_search_path(setting("DATABASE"))
        shards = options.get("shard") or []
        before = [f"--shard={name}" for name in ([shards] if isinstance(shards, str) else shards)]
        app = "alkstore_core.django:app" if project_shards() else ""
        path = os.pathsep.join(map(str, sys.path))
        # A child process would lack what a script has set up, such as `settings.configure()`.
        can_repeat = self._is_from_shell and settings.SETTINGS_MODULE
        defaults = {} if can_repeat else {"worker": {"processes": 0}}
        # Pass the URL in the environment: child processes inherit it, and `ps` does not show its
        # password.
        with (
            _environment(ALKSTORE_URL=url, ALKSTORE_APP=app, PYTHONPATH=path),
            contextlib.redirect_stdout(options.get("stdout") or sys.stdout),
            contextlib.redirect_stderr(options.get("stderr") or sys.stderr),
        ):
            try:
                root.main(
                    [*before, *arguments], prog_name="manage.py alkstore", default_map=defaults
                )
            except SystemExit as ended:
                if ended.code:
                    raise


def _worker_help(root: click.Group) -> str:
    """Return the help of `worker` without the App argument and `--url`, which Django supplies."""
    worker = copy.copy(root.commands["worker"])
    worker.params = [param for param in worker.params if param.name not in {"app", "url"}]
    paragraphs = (worker.help or "").split("\n\n")
    worker.help = "\n\n".join(text for text in paragraphs if "MODULE" not in text)
    name = "manage.py alkstore worker"
    return worker.context_class(worker, info_name=name, **root.context_settings).get_help()


def _without_django_options(args: tuple[str, ...]) -> list[str]:
    """Drop `--settings` and `--pythonpath`, which `manage.py` has already applied."""
    kept: list[str] = []
    rest = iter(args)
    for argument in rest:
        name, has_value, _ = argument.partition("=")
        if "--" in kept or name not in {"--settings", "--pythonpath"}:
            kept.append(argument)
        elif not has_value:
            next(rest, None)
    return kept


@contextlib.contextmanager
def _environment(**variables: str) -> Generator[None]:
    previous = {name: os.environ[name] for name in variables if name in os.environ}
    os.environ.update(variables)
    try:
        yield
    finally:
        for name in variables:
            os.environ.pop(name, None)
        os.environ.update(previous)
