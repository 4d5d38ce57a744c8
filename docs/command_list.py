"""Generate the command reference's list of commands, which `conf.py` inserts in the build."""

from click import Context, Group, HelpFormatter

from alkstore_core.cli._root import root


def commands_of(group: Group) -> str:
    """Return the part of a group's `--help` that lists its commands."""
    formatter = HelpFormatter(width=90)
    group.format_commands(Context(group), formatter)
    return formatter.getvalue()


def with_commands(text: str) -> str:
    """Return a page with the comment `<!-- list of commands -->` replaced by that list."""
    parts = [commands_of(root)]
    for name, command in root.commands.items():
        if isinstance(command, Group):
            parts.append(commands_of(command).replace("Commands:", f"alkstore {name}:", 1))
    listing = "\n".join(parts)
    return text.replace("<!-- list of commands -->", f"```text\n{listing}```")
