"""`doctor` names the privileges that its Postgres role lacks."""

import json
import secrets
from urllib.parse import urlsplit

import psycopg
import pytest
from click.testing import CliRunner

from alkstore_core import open_store
from alkstore_core.cli._root import root
from alkstore_core.sync import SyncStore


@pytest.fixture
def owner(postgres_url):
    """A connection of the tables' owner."""
    with SyncStore(open_store(postgres_url)), psycopg.connect(postgres_url) as connection:
        connection.autocommit = True
        yield connection


@pytest.fixture
def reader_url(postgres_url, owner):
    """The URL of a role that may only read the tables, and whose name needs quotes."""
    name, parts = f"Reader-{secrets.token_hex(4)}", urlsplit(postgres_url)
    owner.execute(f"CREATE ROLE \"{name}\" LOGIN PASSWORD 'secret'")
    owner.execute(f'GRANT USAGE ON SCHEMA alkstore TO "{name}"')
    owner.execute(f'GRANT SELECT ON ALL TABLES IN SCHEMA alkstore TO "{name}"')
    yield parts._replace(netloc=f"{name}:secret@{parts.netloc.rpartition('@')[2]}").geturl()
    owner.execute(f'DROP OWNED BY "{name}"; DROP ROLE "{name}"')


def doctor(url):
    """Return the status of `doctor --strict`, and the statements that it says to run."""
    result = CliRunner().invoke(root, ["doctor", "--strict", "--json", "--url", url])
    found = [each for each in json.loads(result.stdout)["findings"] if each["code"] == "privileges"]
    return result.exit_code, "".join(each["message"].partition("owner: ")[2] for each in found)


def test_doctor_prints_the_grants_that_a_role_needs(owner, reader_url):
    """`doctor --strict` fails for a role that cannot write. Its statements let the role run a job.
    A single privilege that is then revoked is named alone.
    """
    status, grants = doctor(reader_url)
    assert (1, True, False) == (status, "GRANT SELECT, USAGE" in grants, "revision" in grants)
    owner.execute(grants)
    assert "" == doctor(reader_url)[1]
    with SyncStore(open_store(reader_url)) as store:
        store.queue("mail").enqueue(1)
        assert store.queue("mail").claim_one("worker").ack()

    role = f'"{urlsplit(reader_url).username}"'
    owner.execute(f"REVOKE DELETE ON alkstore.__alkstore_jobs FROM {role}")
    assert (1, f'GRANT DELETE ON "alkstore".__alkstore_jobs TO {role};') == doctor(reader_url)
