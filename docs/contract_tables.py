"""Generate the tables of the properties page, which `conf.py` inserts when the docs are built."""

from verification_backlog import BACKLOG, ids_of

from alkstore_contract import manifest
from alkstore_contract._report.render import properties_markdown


def backlog_table() -> str:
    """Return the table that maps the specification's requirements to properties."""
    known = list(manifest())
    rows = [
        f"| {item.wanted} | {', '.join(f'`{id_}`' for id_ in ids_of(item, known))} |"
        for item in BACKLOG
    ]
    return "\n".join(["| To be verified | Properties |", "|---|---|", *rows]) + "\n"


def with_tables(text: str) -> str:
    """Return a page with each comment `<!-- table: NAME -->` replaced by its table."""
    tables = {
        "properties": properties_markdown(manifest().values()),
        "verification": backlog_table(),
    }
    for name, table in tables.items():
        text = text.replace(f"<!-- table: {name} -->", table)
    return text
