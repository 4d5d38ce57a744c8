"""Runs the `alkstore` command without a subprocess."""

from click.testing import CliRunner

from alkstore_core.cli._root import root


def run(*arguments, **environment):
    """Run `alkstore` with these arguments in this process, and return click's result."""
    environment = {"ALKSTORE_URL": None, **environment}
    return CliRunner().invoke(root, arguments, env=environment, prog_name="alkstore")
