"""`manage.py alkstore`: the `alkstore` command on the project's database and App."""

from __future__ import annotations

import argparse
import contextlib
import copy
import os
import sys
from typing import TYPE_CHECKING, Any

from django.core.management.base import BaseCommand, CommandError

from alkstore_core.django._settings import IN_MEMORY, database_url

if TYPE_CHECKING:
    from collections.abc import Generator

    import click


class Command(BaseCommand):
    """Forwards its arguments to the `alkstore` command."""

    help = "Run an alkstore command, such as worker or status. Without arguments, list them."

    def add_arguments(self, parser: argparse.ArgumentParser) -> None:
        """Take everything from the first positional argument on."""
        parser.add_argument("args", nargs=argparse.REMAINDER, metavar="COMMAND")

    def handle(self, *args: str, **options: Any) -> None:
        """Run the command, and exit with its status if it fails."""
        try:
            from alkstore_core.cli._root import root  # noqa: PLC0415 - needs the extra
        except ImportError as error:
            raise CommandError(f"{error}; pip install 'alkstore-core[django]'") from error
        if (url := database_url()) == IN_MEMORY:
            raise CommandError("the database is in memory; in a test, run jobs with drain(app)")
        arguments = _without_django_options(args) or ["--help"]
        if arguments[0] == "worker":
            if {"-h", "--help"}.intersection(arguments):
                self.stdout.write(_worker_help(root))
                return
            arguments.insert(1, "alkstore_core.django.worker:app")
        # Child processes inherit the environment, and `ps` does not show the password in it.
        with (
            _environment(ALKSTORE_URL=url, PYTHONPATH=os.pathsep.join(map(str, sys.path))),
            contextlib.redirect_stdout(options.get("stdout") or sys.stdout),
            contextlib.redirect_stderr(options.get("stderr") or sys.stderr),
        ):
            try:
                root.main(arguments, prog_name="manage.py alkstore")
            except SystemExit as ended:
                if ended.code:
                    raise


def _worker_help(root: click.Group) -> str:
    """Return the help of `worker` without the App and the database, which the project supplies."""
    worker = copy.copy(root.commands["worker"])
    worker.params = [param for param in worker.params if param.name not in {"app", "url"}]
    paragraphs = (worker.help or "").split("\n\n")
    worker.help = "\n\n".join(text for text in paragraphs if "MODULE" not in text)
    name = "manage.py alkstore worker"
    return worker.context_class(worker, info_name=name, **root.context_settings).get_help()


def _without_django_options(args: tuple[str, ...]) -> list[str]:
    """Drop the options that `manage.py` has already applied, wherever they stand."""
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
