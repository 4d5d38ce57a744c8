"""On Django's connection outside `atomic`, a plain enqueue and a status need no BEGIN."""

import django.db
import psycopg
import pytest
from django.db import transaction
from join_clients import _django

from alkstore_core import DatabaseError, EnqueueOpts
from alkstore_core._state.status import read_outcomes, read_status
from alkstore_core._store.joined import JoinedStore
from alkstore_core._store.records import Records
from alkstore_core.support.stored_names import REF_HEADER
from alkstore_core.sync import SyncStore
from alkstore_postgres import PostgresStore, _session
from alkstore_postgres._adapters.for_psycopg import _Psycopg
from alkstore_postgres._connection import batching

pytestmark = [pytest.mark.slow, pytest.mark.oldest]

REF = "a" * 32
JOBS = "alkstore.__alkstore_jobs"


class Site:
    """The view of a store that Django's App uses, and the first word of each of its statements."""

    def __init__(self, store, admin):
        self.view, self.admin, self.sent = JoinedStore(store.join(django.db.connection)), admin, []
        self.own = django.db.connection.cursor().execute

    def enqueue(self, count=1):
        """Enqueue jobs in one call."""
        self.sent.clear()
        return self.view.run_blocking(self.view.queue("q").enqueue_many(range(count)))

    def read(self, function, *arguments):
        """Call a function that reads about a job."""
        self.sent.clear()
        return self.view.run_blocking(function(Records(self.view), *arguments))

    def failure(self, count=1):
        """Return the message of an enqueue that must fail, with Django's error as its cause."""
        with pytest.raises(DatabaseError) as caught:
            self.enqueue(count)
        assert isinstance(caught.value.__cause__, django.db.Error)
        return str(caught.value)

    def stored(self):
        """Return the ids of the committed jobs."""
        return [n for (n,) in self.admin.execute(f"SELECT id FROM {JOBS} ORDER BY id")]

    def at_commit(self, action):
        """Run PL/pgSQL while each job is committed."""
        self.admin.execute(
            "CREATE FUNCTION hook() RETURNS trigger LANGUAGE plpgsql AS "
            f"$$ BEGIN {action}; RETURN NULL; END $$;"
            f"CREATE CONSTRAINT TRIGGER hook AFTER INSERT ON {JOBS} INITIALLY DEFERRED "
            "FOR EACH ROW EXECUTE FUNCTION hook()"
        )


@pytest.fixture
def has_tables():
    """Start with a copy of the tables."""
    return True


@pytest.fixture
def site(postgres_url, monkeypatch):
    """A `Site` whose connection the store has already verified."""
    execute = _Psycopg.execute

    def record(adapter, request):
        site.sent.append(request.sql.split()[0])
        return execute(adapter, request)

    monkeypatch.setattr(_Psycopg, "execute", record)
    # A pause of the machine would add a check of the query plans.
    monkeypatch.setattr("alkstore_postgres._ops.stale_plans.CHECK_SECONDS", 1e9)
    with (
        SyncStore(store := PostgresStore(postgres_url)),
        _django("psycopg", postgres_url),
        psycopg.connect(postgres_url, autocommit=True) as admin,
    ):
        site = Site(store, admin)
        site.enqueue()
        admin.execute(f"DELETE FROM {JOBS}")
        yield site


@pytest.mark.parametrize("level", ["read committed", "repeatable read", "serializable"])
def test_enqueue_is_one_statement(site, level):
    """It is committed on return, at any default isolation level."""
    site.own(f"SET default_transaction_isolation = '{level}'")

    assert site.enqueue() == site.stored()
    assert site.sent == ["INSERT"]


def test_enqueue_in_atomic_still_rolls_back(site):
    """The statement commits by itself only outside a transaction."""
    with transaction.atomic():
        site.enqueue()
        transaction.set_rollback(True)

    assert site.stored() == []


def test_serialization_failure_is_retried_at_read_committed(site):
    """The caller gets no error from the default isolation level, and exactly one job."""
    site.own("SET default_transaction_isolation = serializable")
    site.at_commit(
        "IF current_setting('transaction_isolation') = 'serializable' "
        "THEN RAISE serialization_failure; END IF"
    )

    assert site.enqueue() == site.stored()
    assert site.sent == ["INSERT", "BEGIN", "INSERT", "COMMIT"]


@pytest.mark.parametrize(
    "cause",
    [f"ALTER TABLE {JOBS} ADD CHECK (false)", "SET default_transaction_read_only = on"],
)
def test_rejected_job_is_a_plain_failure(site, cause):
    """The outcome is known, and nothing is retried."""
    site.own(cause)

    assert "unknown" not in site.failure()
    assert (site.sent, site.stored()) == (["INSERT"], [])


@pytest.mark.parametrize("listens", [False, True])
def test_timeout_is_a_plain_failure_unless_the_session_listens(site, listens):
    """Postgres can cancel a listening session after its commit."""
    site.own("SET lock_timeout = 50" + "; LISTEN news" * listens)
    with site.admin.transaction():
        site.admin.execute(f"LOCK {JOBS}")

        assert ("unknown" in site.failure()) == listens
    assert site.stored() == []


@pytest.mark.parametrize("is_then_lost", [False, True])
def test_cancellation_is_a_plain_failure_if_the_session_still_answers(
    site, monkeypatch, is_then_lost
):
    """Without an answer, it is not known whether the session listens."""
    execute = _Psycopg.execute

    async def cancel(adapter, request):
        if request.sql.startswith("INSERT"):
            if is_then_lost:
                django.db.connection.connection.close()
            raise psycopg.errors.QueryCanceled
        return await execute(adapter, request)

    monkeypatch.setattr(_Psycopg, "execute", cancel)

    assert ("unknown" in site.failure()) == is_then_lost


def test_argument_that_cannot_be_sent_is_a_plain_failure(site):
    """The queue's name does not exist in the connection's encoding."""
    site.own("SET client_encoding = latin1")

    with pytest.raises(DatabaseError, match="an operation on the database failed"):
        site.view.run_blocking(site.view.queue("почта").enqueue(1))


def test_failed_deallocation_leaves_the_outcome_unknown(site, monkeypatch):
    """The job has committed when psycopg drops its oldest prepared statement, which may be gone."""
    execute = _Psycopg.execute

    async def deallocate(adapter, request):
        await execute(adapter, request)
        django.db.connection.connection.execute("DEALLOCATE _pg3_0")

    monkeypatch.setattr(_Psycopg, "execute", deallocate)

    assert "unknown" in site.failure()
    assert len(site.stored()) == 1


def test_enqueue_in_a_pipeline_has_a_transaction(site):
    """A pipeline's errors need not be those of the enqueue."""
    with django.db.connection.connection.pipeline():
        assert site.enqueue() == site.stored()

    assert site.sent[-3:] == ["BEGIN", "INSERT", "COMMIT"]


def test_lost_connection_leaves_the_outcome_unknown(site):
    """Nothing is retried, and Django is told to check its connection."""
    site.at_commit("PERFORM pg_terminate_backend(pg_backend_pid()), pg_sleep(9)")

    assert "unknown" in site.failure()
    assert site.sent == ["INSERT"]
    assert django.db.connection.errors_occurred


def test_jobs_that_need_several_statements_stay_atomic(site, monkeypatch):
    """If the second statement fails, the jobs of the first are not stored."""
    for module in (_session, batching):
        monkeypatch.setattr(module, "MAX_BYTES", 1)
    site.own(f"ALTER TABLE {JOBS} ADD CHECK (payload <> '1')")

    site.failure(2)

    assert (site.sent, site.stored()) == (["BEGIN", "INSERT", "INSERT", "ROLLBACK"], [])


def test_a_block_that_may_write_again_has_a_transaction(site):
    """An enqueue with a key, for example, must commit its job together with its record."""
    site.sent.clear()
    site.view.join(django.db.connection).enqueue_tx("q", 1)

    assert site.sent == ["BEGIN", "INSERT", "COMMIT"]


@pytest.mark.parametrize("level", ["read committed", "repeatable read", "serializable"])
def test_status_and_result_are_read_without_begin(site, level):
    """The job and its records take one statement each, at any default isolation level."""
    site.own(f"SET default_transaction_isolation = '{level}'")
    enqueue = site.view.queue("q").enqueue(1, EnqueueOpts(headers={REF_HEADER: REF}))
    site.view.run_blocking(enqueue)

    assert site.read(read_status, REF)[0].state == "pending"
    assert site.sent == ["SELECT", "SELECT"]
    assert site.read(read_outcomes, "other", [REF]) == {REF: {}}
    assert site.sent[:2] == ["SELECT", "SELECT"]


def test_stream_is_still_read_at_read_committed(site):
    """A read that depends on the isolation level keeps its own transaction."""
    site.own("SET default_transaction_isolation = 'repeatable read'")

    assert site.view.run_blocking(site.view.stream("s").read_since(0, 1)) == []


@pytest.mark.parametrize("error", [psycopg.errors.SerializationFailure, psycopg.OperationalError])
def test_failed_read_is_retried_or_is_a_plain_failure(site, monkeypatch, error):
    """A serialization failure is retried at READ COMMITTED. No error leaves a write in doubt."""
    site.read(read_status, REF)
    execute = _Psycopg.execute

    def fail_once(*_):
        monkeypatch.setattr(_Psycopg, "execute", execute)
        raise error

    monkeypatch.setattr(_Psycopg, "execute", fail_once)

    if error is psycopg.errors.SerializationFailure:
        assert site.read(read_status, REF)[0].state == "unknown"
        assert site.sent[:3] == ["BEGIN", "SELECT", "COMMIT"]
    else:
        with pytest.raises(DatabaseError, match="an operation on the database failed"):
            site.read(read_status, REF)
