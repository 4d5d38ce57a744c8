"""The SQL behind the expressions, where a reviewer can read it in a diff.

`ALKSTORE_UPDATE_GOLDEN=1` rewrites the files.
"""

import importlib
import os
from pathlib import Path

import pytest
from sqlalchemy import CompoundSelect, Delete, Insert, Select, Update
from sqlalchemy.dialects import sqlite
from sqlalchemy.schema import CreateIndex, CreateTable

from alkstore_core.sql.tables import ddl, metadata

GOLDEN = Path(__file__).parents[1] / "golden" / "sqlite"
NOUNS = (
    "bulk",
    "children",
    "claim_shares",
    "claims",
    "dead_letters",
    "finished",
    "inspection",
    "job_control",
    "locks",
    "many_streams",
    "monitoring",
    "record_previews",
    "record_pruning",
    "records",
    "replacing",
    "batching",
    "queues",
    "schedules",
    "search",
    "settling",
    "signals",
    "stream_control",
    "streams",
    "transfer",
    "upkeep",
    "waits",
)


def statements(noun):
    """Return the statements of a module in `sql.ops`, by name."""
    module = importlib.import_module(f"alkstore_core.sql.ops.{noun}")
    kinds = (Select, CompoundSelect, Insert, Update, Delete)
    return {
        name: value
        for name, value in vars(module).items()
        if name.isupper() and not name.startswith("_") and isinstance(value, kinds)
    }


def text(compiled):
    """Return compiled SQL without trailing whitespace."""
    return "\n".join(line.rstrip() for line in str(compiled).strip().splitlines()) + ";\n"


def check(name, content):
    """Compare `content` with its golden file, rewriting the file first if updates are on."""
    path = GOLDEN / f"{name}.sql"
    if os.environ.get("ALKSTORE_UPDATE_GOLDEN"):
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_text(content, encoding="utf-8")
    assert path.read_text(encoding="utf-8") == content


@pytest.mark.parametrize("noun", NOUNS)
def test_statements_match_their_golden_files(noun):
    """Each module of `sql.ops` has a golden file, which records its expected SQL. Compiling the
    module's statements for SQLite gives exactly the text in that file.
    """
    dialect = sqlite.dialect(paramstyle="named")
    content = "\n".join(
        f"-- {name}\n{text(statement.compile(dialect=dialect))}"
        for name, statement in statements(noun).items()
    )
    check(noun, content)


def test_the_schema_matches_its_golden_file():
    """The DDL of all tables and indexes for SQLite equals the golden file `tables.sql`."""
    dialect = sqlite.dialect()
    content = ""
    for table in metadata.sorted_tables:
        content += text(CreateTable(table).compile(dialect=dialect))
        for index in sorted(table.indexes, key=lambda index: str(index.name)):
            content += text(CreateIndex(index).compile(dialect=dialect))
        content += "\n"
    content += "".join(text(each) for each in ddl(dialect) if each.startswith("ALTER"))
    check("tables", content)


@pytest.mark.parametrize("noun", NOUNS)
def test_no_bind_parameter_has_a_preset_value(noun):
    """No SQL statement in `sql.ops` has a bind parameter with a value built into the statement.
    alkstore supplies every parameter's value when it executes a statement, so a built-in value
    would never reach the database.
    """
    dialect = sqlite.dialect()
    for name, statement in statements(noun).items():
        compiled = statement.compile(dialect=dialect)
        bound = {key for key, value in compiled.params.items() if value is not None}
        assert (name, set()) == (name, bound)


def test_no_golden_file_is_left_over():
    """Golden files hold the expected SQL for the schema and for each tested module of `sql.ops`.
    Their folder contains exactly those files, and none left over from a removed module.
    """
    assert {*NOUNS, "tables"} == {path.stem for path in GOLDEN.iterdir()}
